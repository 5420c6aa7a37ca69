//! What one name server answered.

use std::net::{IpAddr, Ipv6Addr};

use windlass_model::model::RecordType;

/// An answer without an error code.
#[derive(Debug, Clone)]
pub struct DnsAnswer {
    pub asked: RecordType,
    pub is_authoritative: bool,
    /// Of the first SOA record.
    pub serial: Option<u32>,
    /// With the aliases that led to them.
    pub records: Vec<AnswerRecord>,
}

#[derive(Debug, Clone)]
pub struct AnswerRecord {
    pub kind: RecordType,
    pub value: String,
    /// The ways in which a zone file may write the value, the most readable first.
    pub spellings: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DnsMismatch {
    #[error("there is no SOA record: not a zone of this server")]
    NoSoa,
    #[error("the answer is not authoritative")]
    NotAuthoritative,
    #[error("no {0} record")]
    NoRecord(RecordType),
    #[error("{found} instead of {expected}")]
    OtherRecords { found: String, expected: String },
}

impl DnsAnswer {
    /// The records of the type that was asked for.
    pub fn matching(&self) -> impl Iterator<Item = &AnswerRecord> {
        self.records
            .iter()
            .filter(|record| record.kind == self.asked)
    }

    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.matching()
            .filter_map(|record| record.value.parse().ok())
    }

    pub fn authoritative_serial(&self) -> Result<u32, DnsMismatch> {
        match self.serial {
            None => Err(DnsMismatch::NoSoa),
            Some(_) if !self.is_authoritative => Err(DnsMismatch::NotAuthoritative),
            Some(serial) => Ok(serial),
        }
    }

    pub(super) fn listed(&self) -> String {
        let values = self
            .matching()
            .filter_map(|record| record.spellings.first());
        Vec::from_iter(values.map(String::as_str)).join(", ")
    }

    /// Compares records as zone files write them.
    pub(crate) fn has_all(&self, expected: &[String]) -> Result<(), DnsMismatch> {
        let found: Vec<String> = self
            .matching()
            .flat_map(|record| &record.spellings)
            .map(|value| normalized(value, self.asked))
            .collect();
        let missing = expected
            .iter()
            .find(|value| !found.contains(&normalized(value, self.asked)));
        match missing {
            None => Ok(()),
            Some(_) if found.is_empty() => Err(DnsMismatch::NoRecord(self.asked)),
            Some(value) => Err(DnsMismatch::OtherRecords {
                found: self.listed(),
                expected: value.clone(),
            }),
        }
    }
}

/// One form for each meaning: case, white space, the last dot and the quotes of a text do not
/// count.
fn normalized(record: &str, kind: RecordType) -> String {
    if kind == RecordType::Txt {
        return match record.contains('"') {
            true => record.split('"').skip(1).step_by(2).collect(),
            false => record.to_owned(),
        };
    }
    let words = record.split_whitespace().map(|word| {
        // The lists of HTTPS records are printed with a comma at their end, and flags with `=`.
        let word = word.replace('"', "").to_ascii_lowercase();
        let word = word.trim_end_matches(['.', ',', '=']);
        match word.parse::<Ipv6Addr>() {
            Ok(address) => address.to_string(),
            Err(_) => word.to_owned(),
        }
    });
    words.collect::<Vec<_>>().join(" ")
}
