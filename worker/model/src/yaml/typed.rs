//! Takes names, ports and paths from a refused value, to fill an example with them. Nothing is
//! taken from what may be a password.

use std::net::IpAddr;

use ipnet::IpNet;

use super::tree::Tree;

/// So many values fill an example at most, each of so many bytes.
pub(super) const MOST_VALUES: usize = 12;
pub(super) const LONGEST_VALUE: usize = 200;

/// Whether a password may be written below this key.
pub(super) fn is_confidential(key: &str) -> bool {
    let key = key.to_lowercase();
    let words = ["password", "passwd", "passphrase", "credential"];
    words.iter().any(|word| key.contains(word))
        || key.contains("auth") && !key.contains("authorit") && key != "authors"
        || ["pass", "pw", "login"].contains(&key.as_str())
}

/// Whether the text has `name:password@` before a host.
pub(super) fn has_login(text: &str) -> bool {
    text.split_whitespace().any(|word| {
        let rest = word.split_once("://").map_or(word, |(_, rest)| rest);
        let login = rest.split_once('@').map(|(login, _)| login);
        login.is_some_and(|login| {
            login.contains(':') && !login.contains('/') && !login.contains("mailto:")
        })
    })
}

/// Whether a line of a definition may have a password, and is better not shown.
pub fn may_have_password(line: &str) -> bool {
    let line = line.split(" #").next().unwrap_or(line);
    let words = line.split(|c: char| c.is_whitespace() || "{},".contains(c));
    let mut keys = words
        .filter_map(|word| word.split_once(':'))
        .map(|(key, _)| key);
    keys.any(|key| !key.contains('.') && is_confidential(key)) || has_login(line)
}

/// A name as DNS has it: `xn--bcher-kva.example.org` for `Bücher.example.org`.
pub(crate) fn ascii_name(name: &str) -> Option<String> {
    let ascii = (name.len() <= LONGEST_VALUE).then(|| idna::domain_to_ascii(name).ok())??;
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.*".contains(c);
    (!ascii.is_empty() && ascii.chars().all(is_allowed)).then_some(ascii)
}

/// `yes`, `Off` and the like.
pub(super) fn as_boolean(word: &str) -> Option<bool> {
    match word.to_lowercase().as_str() {
        "true" | "yes" | "y" | "on" | "enabled" | "enable" | "1" => Some(true),
        "false" | "no" | "n" | "off" | "disabled" | "disable" | "none" | "0" => Some(false),
        _ => None,
    }
}

/// A text as a value within brackets or braces.
pub(super) fn quoted(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "./-_:%+=@ ".contains(c);
    let is_plain = text.chars().all(is_plain)
        && text.starts_with(|c: char| c.is_ascii_alphanumeric() || "/_".contains(c))
        && !text.ends_with([':', ' '])
        && !text.contains(": ");
    match is_plain {
        true => text.to_owned(),
        false => serde_json::Value::from(text).to_string(),
    }
}

/// The parts of `https://a.org:8443/api`, `root@vps1` or `8080:80`.
#[derive(Default)]
struct Endpoint<'a> {
    scheme: Option<&'a str>,
    user: Option<&'a str>,
    host: Option<String>,
    port: Option<u16>,
    path: Option<&'a str>,
}

impl<'a> Endpoint<'a> {
    fn of(word: &'a str) -> Self {
        let (scheme, rest) = split_off(word, "://");
        let (user, rest) = match rest.rsplit_once('@') {
            Some((user, rest)) => (user.split(':').next(), rest),
            None => (None, rest),
        };
        let (rest, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (host, ports) = match rest.strip_prefix('[') {
            Some(bracketed) => bracketed.split_once(']').unwrap_or((bracketed, "")),
            None if rest.parse::<IpAddr>().is_ok() => (rest, ""),
            None => match rest.split_once(':').unwrap_or((rest, "")) {
                (first, _) if first.parse::<u64>().is_ok() => ("", rest),
                parts => parts,
            },
        };
        let port = ports.split(':').find_map(|port| port.parse().ok());
        let host = match host.parse::<IpAddr>() {
            Ok(address) => Some(address.to_string()),
            Err(_) => ascii_name(host.trim_matches('.')),
        };
        let path = path.trim_end_matches(['*', '/', '.', '$']);
        let is_protocol = port.is_some() && ["/tcp", "/udp"].contains(&path);
        Self {
            scheme,
            user,
            host,
            port: port.filter(|port| *port != 0),
            path: (!path.is_empty() && !is_protocol).then_some(path),
        }
    }

    fn address(&self) -> Option<IpAddr> {
        self.host.as_ref()?.parse().ok()
    }

    /// A name with a domain.
    fn full_name(&self) -> Option<&str> {
        let host = self.host.as_deref()?;
        let (_, last) = host.rsplit_once('.')?;
        last.starts_with(char::is_alphabetic).then_some(host)
    }

    /// A machine other than the one that is asked.
    fn remote(&self) -> Option<&str> {
        match self.address() {
            Some(address) if address.is_loopback() || address.is_unspecified() => None,
            Some(_) => self.host.as_deref(),
            None => self.full_name(),
        }
    }
}

fn split_off<'a>(text: &'a str, separator: &str) -> (Option<&'a str>, &'a str) {
    match text.split_once(separator) {
        Some((first, rest)) => (Some(first), rest),
        None => (None, text),
    }
}

/// What the owner wrote at one key.
#[derive(Default)]
pub(super) struct Typed<'a> {
    key: &'a str,
    is_list: bool,
    texts: Vec<&'a str>,
}

impl<'a> Typed<'a> {
    pub(super) fn new(key: &'a str, value: &'a Tree) -> Self {
        let mut typed = Self {
            key,
            is_list: matches!(value, Tree::List(_)),
            texts: Vec::new(),
        };
        typed.add(key, value);
        typed
    }

    fn add(&mut self, key: &str, value: &'a Tree) {
        let lower = key.to_lowercase();
        if is_confidential(key) || lower.contains("secret") || lower.contains("token") {
            return;
        }
        match value {
            Tree::Map(entries) => entries.iter().for_each(|(key, value)| self.add(key, value)),
            Tree::List(values) => values.iter().for_each(|value| self.add("", value)),
            _ => {
                let fits = |text: &&str| text.len() <= LONGEST_VALUE;
                let has_room = self.texts.len() < MOST_VALUES;
                let text = value.scalar().filter(fits).filter(|_| has_room);
                self.texts.extend(text.map(str::trim));
            }
        }
    }

    fn words(&self) -> impl Iterator<Item = &'a str> {
        let separates = |c: char| c.is_whitespace() || ",;`()|\"'“”„‘’«»".contains(c);
        let words = self
            .texts
            .iter()
            .flat_map(move |text| text.split(separates));
        words.filter(|word| !word.is_empty())
    }

    fn endpoints(&self) -> impl Iterator<Item = Endpoint<'a>> {
        self.words().map(Endpoint::of)
    }

    /// A condition of the phrasebook: a word that was typed, or `@` and a kind of value.
    pub(super) fn is(&self, condition: &str) -> bool {
        let first = self.texts.first();
        match condition.strip_prefix('@') {
            Some("list") => self.is_list,
            Some("no") => first.is_some_and(|text| as_boolean(text) == Some(false)),
            Some("https") => self.endpoints().any(|it| it.scheme == Some("https")),
            Some("udp") => self
                .words()
                .any(|word| word.to_lowercase().ends_with("udp")),
            Some(kind) => self.fill(kind).is_some(),
            None => self
                .words()
                .any(|word| word.eq_ignore_ascii_case(condition)),
        }
    }

    /// What was typed of this kind, as YAML. A kind that ends in `*` gives all, with commas.
    pub(super) fn fill(&self, kind: &str) -> Option<String> {
        let all = kind.strip_suffix('*');
        let mut values = self.values(all.unwrap_or(kind));
        values.dedup();
        values.truncate(if all.is_some() { MOST_VALUES } else { 1 });
        let values: Vec<String> = values.iter().map(|value| quoted(value)).collect();
        (!values.is_empty()).then(|| values.join(", "))
    }

    fn values(&self, kind: &str) -> Vec<String> {
        let parts = |part: fn(&Endpoint<'_>) -> Option<String>| -> Vec<String> {
            self.endpoints().filter_map(|it| part(&it)).collect()
        };
        let words = |fits: fn(&str) -> bool| -> Vec<String> {
            let words = self.words().filter(|word| fits(word));
            words.map(str::to_owned).collect()
        };
        match kind {
            "host" => parts(|it| it.full_name().map(str::to_owned)),
            "remote" => parts(|it| it.remote().map(str::to_owned)),
            "ip" => parts(|it| it.address().map(|address| address.to_string())),
            "port" => parts(|it| it.port.map(|port| port.to_string())),
            "inner_port" => self.words().filter_map(inner_port).collect(),
            "path" => parts(|it| it.path.filter(|path| is_path(path)).map(str::to_owned)),
            "user" => parts(|it| it.user.map(str::to_owned)),
            "url" => parts(url),
            "name" => parts(name),
            "network" => words(is_network),
            "client" => words(|word| is_network(word) || is_label(word) && word != "all"),
            "number" => words(|word| word.parse::<u32>().is_ok()),
            "time" => words(is_time),
            "mail" => words(|word| word.contains('@') && !word.contains(':')),
            "key" if !self.key.is_empty() => vec![self.key.to_owned()],
            "text" => self.texts.iter().map(|text| (*text).to_owned()).collect(),
            _ => Vec::new(),
        }
    }
}

/// The second port of Docker's `25:2525`.
fn inner_port(word: &str) -> Option<String> {
    let (outer, inner) = word.split('/').next()?.split_once(':')?;
    let inner = outer
        .parse::<u16>()
        .and_then(|_| inner.parse::<u16>())
        .ok()?;
    Some(inner.to_string())
}

fn url(endpoint: &Endpoint<'_>) -> Option<String> {
    let scheme = endpoint.scheme.filter(|scheme| *scheme == "http");
    let host = endpoint.full_name()?.split('$').next()?;
    let port = endpoint.port.map(|port| format!(":{port}"));
    let path = endpoint.path.filter(|path| is_path(path));
    let (port, path) = (port.unwrap_or_default(), path.unwrap_or_default());
    Some(format!(
        "{}://{host}{port}{path}",
        scheme.unwrap_or("https")
    ))
}

/// Of a node, a role, a network or a certificate.
fn name(endpoint: &Endpoint<'_>) -> Option<String> {
    let name = endpoint.host.as_ref()?.replace('_', "-");
    let is_name = is_label(&name) && name != "localhost" && as_boolean(&name).is_none();
    is_name.then_some(name)
}

fn is_label(word: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    word.starts_with(|c: char| c.is_ascii_lowercase()) && word.chars().all(is_allowed)
}

fn is_path(path: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "/-_.~".contains(c);
    path.chars().all(is_allowed)
}

fn is_network(word: &str) -> bool {
    word.parse::<IpNet>().is_ok() || word.parse::<IpAddr>().is_ok()
}

fn is_time(word: &str) -> bool {
    let number = word.strip_suffix(['s', 'm', 'h', 'd']).unwrap_or(word);
    number.parse::<u32>().is_ok()
}
