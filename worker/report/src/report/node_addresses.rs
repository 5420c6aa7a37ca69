//! Recognises nodes in a text by their names and addresses.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::net::{IpAddr, Ipv4Addr};

use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_model::model::{Model, address_of};

/// The names and addresses of nodes, as far as the definitions have them. Every node has its
/// addresses in the same order of networks, with `NONE` for a network that it is not in.
pub type NodeAddresses = BTreeMap<NodeName, Vec<IpAddr>>;

const NONE: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
/// Longer words are neither names nor addresses.
const LONGEST: usize = 64;

pub fn addresses(model: &Model) -> NodeAddresses {
    let nodes = model.nodes.values();
    let networks: BTreeSet<&Label> = nodes.flat_map(|node| node.addresses.keys()).collect();
    let nodes = model.nodes.iter().map(|(name, node)| {
        let addresses = networks.iter().map(|network| address_of(node, network));
        let addresses = addresses.map(|address| address.unwrap_or(NONE));
        (name.clone(), addresses.collect())
    });
    nodes.collect_map()
}

/// The numbers of nodes by what a text calls them.
pub(super) struct NodesInText<'a> {
    names: BTreeMap<&'a str, usize>,
    longest_name: usize,
    /// With the place that the address has among those of its node.
    addresses: BTreeMap<IpAddr, (usize, usize)>,
}

/// A word at the beginning of a text: how long it is, and which node it names by what.
struct WordFound {
    length: usize,
    node: Option<(usize, usize)>,
}

impl<'a> NodesInText<'a> {
    pub(super) fn new(nodes: &'a NodeAddresses) -> Self {
        let names = nodes.keys().map(NodeName::as_str).zip(0..);
        // A number is rather a port than a name.
        let names = names.filter(|(name, _)| name.contains(|c: char| c.is_ascii_alphabetic()));
        let names: BTreeMap<&str, usize> = names.collect_map();
        let mut addresses = BTreeMap::new();
        for (node, own) in nodes.values().enumerate() {
            for (place, address) in own.iter().enumerate() {
                if *address != NONE {
                    addresses.entry(*address).or_insert((node, place));
                }
            }
        }
        Self {
            longest_name: names.keys().map(|name| name.len()).max().unwrap_or(0),
            names,
            addresses,
        }
    }

    pub(super) fn number(&self, name: &NodeName) -> Option<usize> {
        self.names.get(name.as_str()).copied()
    }

    /// Adds the line to `text` with a blank for every name and address of a node, and returns these
    /// nodes in their order. A blank says whether a name or which of the addresses stood there.
    pub(super) fn blank(&self, line: &str, text: &mut String) -> Vec<usize> {
        let mut nodes = Vec::new();
        let mut rest = line;
        while let Some(first) = rest.chars().next() {
            let word = if first.is_alphanumeric() {
                self.word(rest)
            } else {
                unnamed(first.len_utf8())
            };
            let (own, after) = rest.split_at(word.length);
            if let Some((node, by)) = word.node {
                nodes.push(node);
                _ = write!(text, "\0{by}\0");
            } else {
                text.push_str(own);
            }
            rest = after;
        }
        nodes
    }

    fn word(&self, text: &str) -> WordFound {
        let found = self.address(text).or_else(|| self.name(text));
        found.unwrap_or_else(|| unnamed(other_word(text)))
    }

    /// Any address is a word of its own, so that none is found within a longer one.
    fn address(&self, text: &str) -> Option<WordFound> {
        let v6 = run(text, |byte| {
            byte.is_ascii_hexdigit() || b":.".contains(&byte)
        });
        let v4 = run(text, is_v4);
        [v6, v4].into_iter().find_map(|length| {
            let written = text[..length].trim_end_matches(['.', ':']);
            let address: IpAddr = written.parse().ok()?;
            let known = self.addresses.get(&address);
            ends_at(text, written.len()).then(|| WordFound {
                length: written.len(),
                node: known.map(|(node, place)| (*node, place + 1)),
            })
        })
    }

    /// The longest name that ends where a word does: of `vps1-old` also `vps1`, of `vps10` not.
    fn name(&self, text: &str) -> Option<WordFound> {
        let longest = run(text, |byte| byte.is_ascii_alphanumeric() || byte == b'-');
        let longest = longest.min(self.longest_name);
        let mut ends = (1..=longest).rev().filter(|end| ends_at(text, *end));
        ends.find_map(|length| {
            let node = self.names.get(&text[..length])?;
            Some(WordFound {
                length,
                node: Some((*node, 0)),
            })
        })
    }
}

fn unnamed(length: usize) -> WordFound {
    WordFound { length, node: None }
}

fn is_v4(byte: u8) -> bool {
    byte.is_ascii_digit() || byte == b'.'
}

/// How many ASCII characters of a kind the text begins with.
fn run(text: &str, is_of_it: impl Fn(u8) -> bool) -> usize {
    let bytes = text.bytes().take(LONGEST);
    bytes.take_while(|byte| is_of_it(*byte)).count()
}

fn ends_at(text: &str, end: usize) -> bool {
    let next = text[end..].chars().next();
    !next.is_some_and(char::is_alphanumeric)
}

/// The length of a word that names no node. Numbers with dots between them are one word: in
/// `5.192.0.2.11` there is no address.
fn other_word(text: &str) -> usize {
    let numbers = run(text, is_v4);
    let from = if text[..numbers].contains('.') {
        numbers
    } else {
        0
    };
    if from > 0 && text[..from].ends_with('.') {
        return from;
    }
    let rest = &text[from..];
    let length = rest.find(|c: char| !c.is_alphanumeric());
    from + length.unwrap_or(rest.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes() -> NodeAddresses {
        let nodes = [
            ("db", ["0.0.0.0", "192.0.2.3", "0.0.0.0"]),
            ("db-eu", ["0.0.0.0", "192.0.2.4", "0.0.0.0"]),
            ("vps1", ["10.0.0.1", "192.0.2.11", "2001:db8:11::11"]),
            ("443", ["0.0.0.0", "192.0.2.5", "0.0.0.0"]),
        ];
        let nodes = nodes.into_iter().map(|(name, addresses)| {
            let addresses = addresses.map(|address| address.parse().unwrap());
            (name.parse().unwrap(), addresses.to_vec())
        });
        nodes.collect()
    }

    /// The line with `<name>` for a node's name and `<name 1>` for its first address.
    fn marked(line: &str) -> String {
        let nodes = nodes();
        let names: Vec<&str> = nodes.keys().map(NodeName::as_str).collect();
        let mut text = String::new();
        let found = NodesInText::new(&nodes).blank(line, &mut text);
        let mut found = found.into_iter();
        let parts = text.split('\0').enumerate().map(|(index, part)| {
            if index % 2 == 0 {
                return part.to_owned();
            }
            let name = names[found.next().unwrap()];
            match part {
                "0" => format!("<{name}>"),
                place => format!("<{name} {place}>"),
            }
        });
        parts.collect()
    }

    #[test]
    fn names_and_addresses_are_found_as_whole_words() {
        for (line, expected) in [
            (
                "server vps1 10.0.0.1:80 check",
                "server <vps1> <vps1 1>:80 check",
            ),
            ("vps10 xvps1 vps1x Vps1", "vps10 xvps1 vps1x Vps1"),
            ("vps1.example.org. wg_vps1", "<vps1>.example.org. wg_<vps1>"),
            ("db-eu db db-us", "<db-eu> <db> <db>-us"),
            (
                "192.0.2.110 5.192.0.2.11 192.0.2.11.",
                "192.0.2.110 5.192.0.2.11 <vps1 2>.",
            ),
            (
                "ip4:192.0.2.11/32 [2001:DB8:11:0::11]:80",
                "ip4:<vps1 2>/32 [<vps1 3>]:80",
            ),
            (
                "2001:db8:11::111 ip6:2001:db8:11::11",
                "2001:db8:11::111 ip6:<vps1 3>",
            ),
            (
                "11.2.0.192.in-addr.arpa 0.0.0.0",
                "11.2.0.192.in-addr.arpa 0.0.0.0",
            ),
            ("port 443, ä vps1ä", "port 443, ä vps1ä"),
        ] {
            assert_eq!(marked(line), expected);
        }
    }

    #[test]
    fn a_long_line_is_read_once() {
        for part in ["a:", "1.", "a-", "vps1-"] {
            let line = part.repeat(200_000);
            let mut text = String::new();
            NodesInText::new(&nodes()).blank(&line, &mut text);
            assert!(!text.is_empty());
        }
    }
}
