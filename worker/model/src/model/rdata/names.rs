//! The names in records: owners, and the names that values point to. Mail and name servers need names
//! of letters, digits and `-`; other hosts may have `_` too.

use std::net::{IpAddr, Ipv4Addr};

use super::problem::{Problem, shown};
use crate::codes::definitions as codes;
use crate::model::names::{DomainName, HostName, is_under};
use crate::model::spelling;
use crate::model::zone::RecordType;

/// The name that a value points to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pointer {
    /// Absolute, without the dot at its end; empty for `.`, which says that there is none.
    pub name: String,
    /// As it is written, if that is relative although it has a dot within.
    pub(crate) dotted: Option<String>,
}

/// The absolute owner name (lower case, no dot at its end) of a record in a zone.
pub fn owner(name: &str, kind: RecordType, zone: &DomainName) -> Result<String, Problem> {
    let shown = || shown(name);
    let zone = zone.as_str();
    let code = codes::OWNER_NAME;
    let name = &ascii(name).map_err(|problem| Problem { code, ..problem })?;
    let absolute = if name == "@" {
        zone.to_owned()
    } else if let Some(absolute) = name.strip_suffix('.') {
        absolute.to_owned()
    } else if is_under(name, zone) {
        let shown = shown();
        return Err(Problem::new(
            codes::MISSING_DOT,
            format!("`{shown}` would become `{shown}.{zone}`"),
            format!("write it relative to the zone, or with a trailing dot: `{shown}.`"),
        ));
    } else {
        format!("{name}.{zone}")
    };
    let below = absolute.strip_prefix("*.").unwrap_or(&absolute);
    let of_host = matches!(kind, RecordType::A | RecordType::Aaaa | RecordType::Mx);
    let invalid = |hint: &str| {
        let message = format!("`{}` is not a valid owner name of {kind} records", shown());
        Err(Problem::new(codes::OWNER_NAME, message, hint))
    };
    if name.is_empty() {
        return invalid("write `\"@\"` for the zone itself");
    }
    let is_valid = if of_host {
        is_host(below)
    } else {
        is_name(below, false)
    };
    if absolute.len() > 253 || (name != "@" && !is_valid) {
        return invalid(
            "use letters, digits, `-` and `_`; `@` is the zone itself; `*` may only come first",
        );
    }
    match kind {
        _ if !is_under(&absolute, zone) => Err(Problem::new(
            codes::OUT_OF_ZONE,
            format!("`{}` is outside the zone {zone}", shown()),
            "move the record to the zone that contains the name; name servers ignore it here",
        )),
        RecordType::Soa if absolute != zone => invalid("write `name: \"@\"`"),
        RecordType::Ds if absolute == zone => {
            invalid("give it to the registrar: a zone's DS record belongs in the parent zone")
        }
        RecordType::Ns if below != absolute => invalid("delegate each name separately"),
        _ => Ok(absolute),
    }
}

/// Reverse zones of less than 256 addresses have a `/` in their names (RFC 2317).
pub(crate) fn is_name(name: &str, of_host: bool) -> bool {
    let also: &[u8] = match of_host {
        true => b"-",
        false if name.ends_with(".in-addr.arpa") => b"-_/",
        false => b"-_",
    };
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || also.contains(&byte);
    let label = |label: &str| {
        !label.is_empty()
            && label.len() <= 63
            && label.bytes().all(is_allowed)
            && !label.starts_with('-')
            && !(of_host && label.ends_with('-'))
    };
    name.len() <= 253 && name.split('.').all(label)
}

/// Whether clients take the name for a host's, also if name servers must be told to.
pub(crate) fn is_host(name: &str) -> bool {
    is_name(name, false) && !name.contains('/')
}

/// `None` if the word is no name.
pub(super) fn pointer(word: &str, zone: &DomainName) -> Option<Pointer> {
    let lower = spelling::ascii(word)?;
    let (name, is_dotted) = match lower.strip_suffix('.') {
        Some(absolute) => (absolute.to_owned(), false),
        None if lower == "@" => (zone.as_str().to_owned(), false),
        None => (format!("{lower}.{zone}"), lower.contains('.')),
    };
    let dotted = is_dotted.then(|| word.to_owned());
    (word == "." || is_name(&name, false)).then_some(Pointer { name, dotted })
}

/// Why a word cannot be the name of a server, although it may be a name.
pub(super) fn not_a_host(kind: RecordType, word: &str, pointer: &Pointer) -> Option<Problem> {
    let is_valid = match kind {
        RecordType::Srv => is_host(&pointer.name),
        _ => is_name(&pointer.name, true),
    };
    let hint = if word.trim_end_matches('.').parse::<Ipv4Addr>().is_ok() {
        "give the address a name with an A record, and write that name here"
    } else if !pointer.name.is_empty() && !is_valid {
        "write a name of a-z, 0-9 and `-`; one outside this zone has a trailing dot"
    } else {
        return None;
    };
    let word = shown(word);
    let message = format!("{kind} records point to the name of a host, and `{word}` is none");
    Some(Problem::of_value(message, hint))
}

/// The form that DNS has for a name.
pub(super) fn ascii(name: &str) -> Result<String, Problem> {
    spelling::ascii(name).ok_or_else(|| {
        let message = format!("`{}` has characters that no name may have", shown(name));
        Problem::of_value(message, "write it with letters, digits and `-`")
    })
}

/// The type that was meant, where a value has the form of another.
pub(super) fn other_type(kind: RecordType, value: &str) -> Option<&'static str> {
    let value = value.trim();
    let address = value.trim_end_matches('.').parse::<IpAddr>().ok();
    let is_full_name = value
        .parse::<HostName>()
        .is_ok_and(|it| !spelling::ends_in_number(it.as_str()));
    match (kind, address) {
        (RecordType::Aaaa, Some(IpAddr::V4(_))) => Some("`type: A`"),
        (RecordType::A | RecordType::Cname, Some(IpAddr::V6(_))) => Some("`type: AAAA`"),
        (RecordType::A | RecordType::Aaaa, None) if is_full_name => {
            Some("an address, or `type: CNAME` and the name with a trailing dot")
        }
        (RecordType::Cname, None) if value.contains("://") => {
            Some("only the host's name; a site with `redirect` redirects to a URL")
        }
        _ => None,
    }
}
