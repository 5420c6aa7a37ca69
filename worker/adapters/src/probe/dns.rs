//! Compares what one name server answers with what it should answer.

use std::net::SocketAddr;
use std::str::FromStr as _;
use std::time::Duration;

use hickory_proto::op::Message;
use hickory_proto::rr::{RData, RecordType};
use hickory_proto::serialize::binary::BinEncodable as _;
use windlass_model::gate::DnsExpect;
use windlass_model::model::{self, derive::spellings};

use super::tcp;
use crate::dns_client::{self, NoAnswer, value_text};

pub(super) async fn probe(
    server: SocketAddr,
    name: &str,
    rtype: &str,
    expect: &DnsExpect,
    timeout: Duration,
) -> Result<String, String> {
    let kind = match expect {
        DnsExpect::Answer(_) => record_type(rtype)?,
        DnsExpect::Serial { .. } | DnsExpect::Authoritative => RecordType::SOA,
    };
    let answer = ask(server, name, kind, timeout).await?;
    match expect {
        DnsExpect::Answer(expected) => compare_records(&answer, kind, expected),
        DnsExpect::Authoritative => {
            let serial = serial(&answer)?;
            Ok(format!("authoritative, serial {serial}"))
        }
        DnsExpect::Serial { primary } => {
            let here = serial(&answer)?;
            let answer = ask(*primary, name, kind, timeout).await;
            let there = answer.and_then(|answer| serial(&answer));
            let there = there.map_err(|why| format!("the primary {primary}: {why}"))?;
            if is_current(here, there) {
                Ok(format!("serial {here}"))
            } else {
                Err(format!("serial {here} is behind {there}"))
            }
        }
    }
}

pub(super) fn record_type(name: &str) -> Result<RecordType, String> {
    match name.parse::<model::RecordType>() {
        Ok(kind) => Ok(kind.number().into()),
        Err(why) => RecordType::from_str(&name.to_ascii_uppercase()).map_err(|_| why),
    }
}

pub(super) async fn serial_of(
    server: SocketAddr,
    zone: &str,
    timeout: Duration,
) -> Result<u32, String> {
    serial(&ask(server, zone, RecordType::SOA, timeout).await?)
}

/// Serials wrap around (RFC 1982), so the smaller number may be the newer one.
fn is_current(here: u32, there: u32) -> bool {
    here.wrapping_sub(there) < 1 << 31
}

pub(super) async fn ask(
    server: SocketAddr,
    name: &str,
    kind: RecordType,
    timeout: Duration,
) -> Result<Message, String> {
    let answer = dns_client::query(server, name, kind, timeout).await;
    answer.map_err(|why| match why {
        NoAnswer::Silence => tcp::no_answer(timeout),
        NoAnswer::Io(error) => tcp::error_text(&error),
        other => other.to_string(),
    })
}

fn serial(answer: &Message) -> Result<u32, String> {
    let serial = answer.answers.iter().find_map(|record| match &record.data {
        RData::SOA(soa) => Some(soa.serial),
        _ => None,
    });
    match serial {
        None => Err("there is no SOA record: not a zone of this server".to_owned()),
        Some(_) if !answer.metadata.authoritative => {
            Err("the answer is not authoritative".to_owned())
        }
        Some(serial) => Ok(serial),
    }
}

/// Whether the answer has all expected records, compared as zone files write them.
pub(super) fn compare_records(
    answer: &Message,
    kind: RecordType,
    expected: &[String],
) -> Result<String, String> {
    let seen: Vec<Vec<String>> = answer
        .answers
        .iter()
        .filter(|record| record.record_type() == kind)
        .map(|record| texts(&record.data))
        .collect();
    let all = seen.iter().filter_map(|texts| texts.first().cloned());
    let all = all.collect::<Vec<String>>().join(", ");
    for record in expected {
        if !seen
            .iter()
            .flatten()
            .any(|seen| normalized(seen, kind) == normalized(record, kind))
        {
            return Err(match seen.is_empty() {
                true => format!("no {} record", model::RecordType::of_number(kind.into())),
                false => format!("{all} instead of {record}"),
            });
        }
    }
    Ok(all)
}

/// The ways to write a record, the most readable first.
fn texts(data: &RData) -> Vec<String> {
    let kind = model::RecordType::of_number(data.record_type().into());
    let bytes = data.to_bytes().ok();
    let others = bytes.into_iter().flat_map(|bytes| spellings(kind, &bytes));
    let known = (!matches!(data, RData::Unknown { .. })).then(|| value_text(data));
    known.into_iter().chain(others).collect()
}

/// One form for each meaning: case, white space, the last dot and the quotes of a text do not
/// count.
fn normalized(record: &str, kind: RecordType) -> String {
    if kind == RecordType::TXT {
        return match record.contains('"') {
            true => record.split('"').skip(1).step_by(2).collect(),
            false => record.to_owned(),
        };
    }
    let words = record.split_whitespace().map(|word| {
        // The lists of HTTPS records are printed with a comma at their end, and flags with `=`.
        let word = word.replace('"', "").to_ascii_lowercase();
        let word = word.trim_end_matches(['.', ',', '=']);
        match word.parse::<std::net::Ipv6Addr>() {
            Ok(address) => address.to_string(),
            Err(_) => word.to_owned(),
        }
    });
    words.collect::<Vec<_>>().join(" ")
}
