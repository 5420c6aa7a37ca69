//! A zone's own SOA record. It says the primary's name and the TTL; contact and timers are keys of
//! the zone, and the node counts the serial.

use super::names::{Pointer, pointer};
use super::words::{number, words};
use crate::model::names::DomainName;
use crate::model::scalars::Seconds;
use crate::model::zone::{RecordType, Zone};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Soa {
    pub(crate) primary: Pointer,
    /// As a mail address.
    pub(crate) contact: Option<String>,
    /// Refresh, retry, expire, minimum; or none.
    pub(crate) timers: Vec<Seconds>,
}

impl Soa {
    /// The name alone, with the contact, or all seven fields.
    pub(super) fn read(words: &[&str], zone: &DomainName) -> Option<Self> {
        let (primary, contact, timers) = match words {
            [primary] => (primary, None, &[][..]),
            [primary, contact] => (primary, Some(contact), &[][..]),
            [primary, contact, serial, timers @ ..] if timers.len() == 4 => {
                number(serial, u32::MAX)?;
                (primary, Some(contact), timers)
            }
            _ => return None,
        };
        let timers = timers.iter().map(|timer| seconds(timer).map(Seconds::new));
        Some(Self {
            primary: pointer(primary, zone).filter(|own| !own.name.is_empty())?,
            contact: contact.map(|contact| mail_address(contact, zone)),
            timers: timers.collect::<Option<_>>()?,
        })
    }

    pub(crate) fn of_value(value: &str, zone: &DomainName) -> Option<Self> {
        let words = words(value).ok()?;
        let words: Vec<&str> = words.iter().map(|word| word.text).collect();
        Self::read(&words, zone)
    }
}

/// The primary's name and the TTL of the SOA record that is served.
pub fn served(name: &DomainName, zone: &Zone) -> (String, Seconds) {
    let record = zone.records_of(RecordType::Soa).next();
    let written = record.and_then(|record| Soa::of_value(record.values().next()?, name));
    let first = || Some(zone.nameservers.first()?.to_string());
    let primary = written.map(|soa| soa.primary.name).or_else(first);
    let ttl = record.and_then(|record| record.ttl).unwrap_or(zone.ttl);
    (primary.unwrap_or_default(), ttl.value)
}

/// `host\.master.example.org.` is `host.master@example.org`.
fn mail_address(word: &str, zone: &DomainName) -> String {
    let name = match word.strip_suffix('.') {
        Some(absolute) => absolute.to_owned(),
        None if word.contains('@') => word.to_owned(),
        None => format!("{word}.{zone}"),
    };
    if name.contains('@') {
        return name;
    }
    let mut dots = name.match_indices('.').map(|(at, _)| name.split_at(at));
    match dots.find(|(user, _)| !user.ends_with('\\')) {
        Some((user, domain)) => format!("{}@{}", user.replace('\\', ""), &domain[1..]),
        None => name,
    }
}

/// The seconds of a TTL or timer in a zone file: `3600`, `1H` or `1w2d`.
pub fn seconds(word: &str) -> Option<u32> {
    let mut seconds = 0_u32;
    for part in word.split_inclusive(|c: char| c.is_ascii_alphabetic()) {
        let digits = part.trim_end_matches(|c: char| c.is_ascii_alphabetic());
        let unit = match part[digits.len()..].to_ascii_lowercase().as_str() {
            "" | "s" => 1,
            "m" => 60,
            "h" => 3600,
            "d" => 86400,
            "w" => 7 * 86400,
            _ => return None,
        };
        seconds = seconds.checked_add(number(digits, u32::MAX)?.checked_mul(unit)?)?;
    }
    (!word.is_empty()).then_some(seconds)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ttl_is_a_sum_of_numbers_with_units() {
        for (word, wanted) in [("3600", 3600), ("1H", 3600), ("1w2d", 777_600)] {
            assert_eq!(seconds(word), Some(wanted), "{word}");
        }
        for word in ["", "h", "IN", "MX", "+1", "1x", "1.5h", "4294967296"] {
            assert_eq!(seconds(word), None, "{word}");
        }
    }
}
