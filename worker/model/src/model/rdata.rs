//! Owner names and values of DNS records. The common types are checked here, because name servers
//! accept many wrong values. All are written in the one form that zone files have, because the text
//! comes from outside and must not be able to end its line and begin another record.

use std::net::{Ipv4Addr, Ipv6Addr};

mod names;
mod problem;
pub mod refused;
pub mod soa;
mod text;
pub(super) mod wire;
mod words;

pub use names::owner;
pub(crate) use names::{Pointer, is_host, is_name};
pub use problem::Problem;
pub use text::{joined, quoted, unquoted};

use super::names::DomainName;
use super::zone::RecordType;
use problem::shown;
use soa::Soa;
use words::number;

/// A value as a zone file has it, with the name it points to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rdata {
    pub text: String,
    pub target: Option<Pointer>,
    /// What is valid, and probably not meant.
    pub(crate) doubt: Option<Problem>,
}

impl Rdata {
    fn plain(text: String) -> Self {
        Self {
            text,
            target: None,
            doubt: None,
        }
    }
}

/// Checks a value and writes it as zone files have it, all names absolute.
pub fn rdata(kind: RecordType, value: &str, zone: &DomainName) -> Result<Rdata, Problem> {
    if let Some(problem) = whole_line(kind, value) {
        return Err(problem);
    }
    let unfit = |form: &str| {
        let message = format!("`{}` is not a valid value of {kind} records", shown(value));
        Problem::of_value(message, format!("write {form}"))
    };
    let is_generic = value.split_ascii_whitespace().find(|word| *word != "(") == Some("\\#");
    if !is_generic && (kind == RecordType::Txt || kind.name() == "SPF") {
        let text = text::txt(value)?;
        let doubt = text::doubt(value, &text);
        return Ok(Rdata {
            doubt,
            ..Rdata::plain(text)
        });
    }
    if !is_generic && kind == RecordType::Caa {
        let text = text::caa(value).ok_or_else(|| unfit(form(kind)))?;
        return Ok(Rdata::plain(text));
    }
    let words = words::words(value)?;
    let words: Vec<&str> = words.iter().map(|word| word.text).collect();
    if is_generic {
        let bytes = words.get(1..).and_then(wire::bytes).ok_or_else(|| {
            unfit("`\\#`, the number of bytes, and two hexadecimal digits for each")
        })?;
        return match wire::spelt(kind, &bytes) {
            Some(spelt) => rdata(kind, &spelt, zone),
            None if kind.is_other() => Ok(Rdata::plain(wire::generic(&bytes))),
            None => Err(unfit(form(kind))),
        };
    }
    let read = match kind {
        RecordType::Other(_) => other(kind, &words, zone)?,
        _ => strict(kind, &words, zone)?,
    };
    read.ok_or_else(|| unfit(names::other_type(kind, value).unwrap_or_else(|| form(kind))))
}

/// Finds `name IN TXT "…"` in the place of a value, which would be published as the text.
fn whole_line(kind: RecordType, value: &str) -> Option<Problem> {
    let start: Vec<&str> = value.split_ascii_whitespace().take(5).collect();
    let at = start.iter().take(4).position(|word| *word == kind.name())?;
    let (before, after) = start.split_at(at);
    let is_line = match kind {
        RecordType::Txt => after.get(1)?.starts_with(['"', '(']),
        _ => before.contains(&"IN"),
    };
    if !is_line || before.iter().any(|word| word.contains(['"', ';', '('])) {
        return None;
    }
    let name = before.first().filter(|word| **word != "IN");
    let name = name.map_or_else(String::new, |name| {
        format!("`name: \"{}\"`, and ", shown(name))
    });
    Some(Problem::of_value(
        "the value is a whole line of a zone file",
        format!("write {name}as the value only what follows `{kind}`"),
    ))
}

/// `None` if the words do not have the type's form.
fn strict(kind: RecordType, words: &[&str], zone: &DomainName) -> Result<Option<Rdata>, Problem> {
    let are_short = |numbers: &[&str]| numbers.iter().all(|own| number(own, 65535).is_some());
    let text = match (kind, words) {
        (RecordType::A, [address]) => address.parse().ok().map(|ip: Ipv4Addr| ip.to_string()),
        (RecordType::Aaaa, [address]) => address.parse().ok().map(|ip: Ipv6Addr| ip.to_string()),
        (RecordType::Ds | RecordType::Sshfp | RecordType::Tlsa, _) => digest(kind, words)?,
        (RecordType::Cname | RecordType::Dname | RecordType::Ns | RecordType::Ptr, [_])
        | (RecordType::Mx, [_, _])
        | (RecordType::Srv, [_, _, _, _]) => {
            let last = words.len() - 1;
            let pointing = pointing(kind, words, last, zone)?;
            return Ok(pointing.filter(|_| are_short(&words[..last])));
        }
        (RecordType::Soa, [primary, ..]) => {
            let pointing = pointing(kind, &[primary], 0, zone)?;
            return Ok(pointing.filter(|_| Soa::read(words, zone).is_some()));
        }
        _ => None,
    };
    Ok(text.map(Rdata::plain))
}

/// The words as they are, for the name server's check. Where the type is known to have a name among
/// them, that is read like other targets: no check finds a dot that is missing.
fn other(kind: RecordType, words: &[&str], zone: &DomainName) -> Result<Option<Rdata>, Problem> {
    let target = match kind.name() {
        "AFSDB" | "HTTPS" | "KX" | "LP" | "RT" | "SVCB" => Some(1),
        "DSYNC" => Some(3),
        "NAPTR" => Some(5),
        _ => None,
    };
    if let Some(target) = target
        && let Some(rdata) = pointing(kind, words, target, zone)?
    {
        return Ok(Some(rdata));
    }
    let written = |word: &&str| {
        if word.ends_with('.') && !word.contains('"') && !word.is_ascii() {
            return Ok(words::printable(&names::ascii(word)?));
        }
        Ok(words::printable(word))
    };
    let words = words
        .iter()
        .map(written)
        .collect::<Result<Vec<String>, Problem>>()?;
    Ok((!words.is_empty()).then(|| Rdata::plain(words.join(" "))))
}

/// The words with the one at `index` as an absolute name; `None` if that is no name.
fn pointing(
    kind: RecordType,
    words: &[&str],
    index: usize,
    zone: &DomainName,
) -> Result<Option<Rdata>, Problem> {
    let Some(word) = words.get(index) else {
        return Ok(None);
    };
    let Some(pointer) = names::pointer(&names::ascii(word)?, zone) else {
        return Ok(None);
    };
    let to_host = matches!(
        kind,
        RecordType::Mx | RecordType::Ns | RecordType::Soa | RecordType::Srv
    );
    if to_host && let Some(problem) = names::not_a_host(kind, word, &pointer) {
        return Err(problem);
    }
    let written = words
        .iter()
        .enumerate()
        .map(|(at, word)| match at == index {
            true => format!("{}.", pointer.name),
            false => words::printable(word),
        });
    Ok(Some(Rdata {
        text: written.collect::<Vec<String>>().join(" "),
        target: Some(pointer).filter(|pointer| !pointer.name.is_empty()),
        doubt: None,
    }))
}

fn form(kind: RecordType) -> &'static str {
    match kind {
        RecordType::A => "one IPv4 address; several go into `values`",
        RecordType::Aaaa => "one IPv6 address; several go into `values`",
        RecordType::Caa => "`0 issue \"letsencrypt.org\"`",
        RecordType::Cname | RecordType::Dname | RecordType::Ns | RecordType::Ptr => {
            "one name: relative to the zone, or with a trailing dot"
        }
        RecordType::Ds => "`key-tag algorithm digest-type hex`",
        RecordType::Mx => "`10 mail.example.org.`",
        RecordType::Soa => "the name of the primary, `ns1.example.org.`, or all seven fields",
        RecordType::Srv => "`priority weight port target`",
        RecordType::Sshfp => "`algorithm type hex`",
        RecordType::Tlsa => "`usage selector type hex`",
        RecordType::Txt => "the text",
        RecordType::Other(_) => "what follows the type in a zone file",
    }
}

/// Small numbers, then hexadecimal digits that may be split by white space.
fn digest(kind: RecordType, words: &[&str]) -> Result<Option<String>, Problem> {
    let limits: &[u32] = match kind {
        RecordType::Ds => &[65535, 255, 255],
        RecordType::Sshfp => &[255, 255],
        _ => &[255, 255, 255],
    };
    let Some((numbers, hex)) = words.split_at_checked(limits.len()) else {
        return Ok(None);
    };
    let read = numbers.iter().zip(limits);
    let read: Option<Vec<u32>> = read.map(|(word, most)| number(word, *most)).collect();
    let hex = hex.concat().to_ascii_lowercase();
    // A TLSA record may hold a whole certificate.
    let is_hex = (2..=16384).contains(&hex.len()) && hex.bytes().all(|own| own.is_ascii_hexdigit());
    let digits = match (kind, read.as_deref().filter(|_| is_hex)) {
        (_, None) => return Ok(None),
        (RecordType::Ds | RecordType::Sshfp, Some([.., 1])) => 40,
        (RecordType::Ds | RecordType::Sshfp, Some([.., 2])) => 64,
        (RecordType::Ds, Some([.., 4])) => 96,
        _ if hex.len().is_multiple_of(2) => hex.len(),
        _ => return Ok(None),
    };
    if hex.len() != digits {
        let message = format!(
            "the digest has {} digits, and one of its type has {digits}",
            hex.len()
        );
        let hint = "copy the whole digest; several records go into `values`";
        return Err(Problem::of_value(message, hint));
    }
    Ok(Some(format!("{} {hex}", numbers.join(" "))))
}

#[cfg(test)]
mod tests;
