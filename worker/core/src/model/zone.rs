//! `zones/*.yaml`: a DNS zone, served by a primary and its secondaries.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

mod record_type;
mod secondaries;

pub use record_type::RecordType;
pub use secondaries::{Secondaries, SecondaryAddress};

use super::definitions::{OwnVars, Placement};
use super::names::{DomainName, HostName};
use super::scalars::Seconds;
use crate::yaml::At;

/// A zone; its name is the file's. Addresses of sites are derived, everything else stands in `records`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Zone {
    /// Of every record that has none of its own.
    #[serde(default = "hour")]
    pub ttl: At<Seconds>,
    /// Mail address of whoever looks after the zone.
    pub contact: At<String>,
    /// The one node that holds the zone file.
    pub primary: Placement,
    /// The servers that fetch the zone and answer for it. Without any, the primary answers.
    #[serde(default, skip_serializing_if = "Secondaries::is_left_out")]
    pub secondaries: Secondaries,
    /// Names for the NS records. One called `<node>.<zone>` gets that node's address; any other name inside the
    /// zone needs an address record.
    pub nameservers: Vec<At<HostName>>,
    #[serde(default = "hour")]
    pub refresh: At<Seconds>,
    #[serde(default = "quarter")]
    pub retry: At<Seconds>,
    #[serde(default = "fortnight")]
    pub expire: At<Seconds>,
    /// How long a "there is no such name" is remembered.
    #[serde(default = "five_minutes")]
    pub minimum: At<Seconds>,
    #[serde(default)]
    pub records: Vec<Record>,
    /// Lines of your own, below the name of the component that writes them.
    #[serde(default, skip_serializing_if = "OwnVars::is_empty")]
    pub vars: OwnVars,
}

impl Zone {
    /// The names of the secrets that the zone needs.
    pub fn secrets(&self) -> impl Iterator<Item = &At<String>> {
        self.secondaries.key.iter()
    }

    /// The nodes to ask what the zone holds: its secondaries, else its primary.
    pub fn answering(&self) -> &Placement {
        self.secondaries.placement.as_ref().unwrap_or(&self.primary)
    }

    pub fn records_of(&self, kind: RecordType) -> impl Iterator<Item = &Record> {
        self.records
            .iter()
            .filter(move |own| own.kind.value == kind)
    }
}

fn hour() -> At<Seconds> {
    At::nowhere(Seconds::new(3600))
}

fn quarter() -> At<Seconds> {
    At::nowhere(Seconds::new(900))
}

fn fortnight() -> At<Seconds> {
    At::nowhere(Seconds::new(14 * 86400))
}

fn five_minutes() -> At<Seconds> {
    At::nowhere(Seconds::new(300))
}

/// One record set. Exactly one of `value` and `values`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Record {
    /// `www`, `@` for the zone itself, or a full name with a dot at its end.
    pub name: At<String>,
    #[serde(rename = "type")]
    pub kind: At<RecordType>,
    /// What follows the type in a zone file. A text needs no quotes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<At<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values: Option<Vec<At<String>>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl: Option<At<Seconds>>,
}

impl Record {
    pub fn values(&self) -> impl Iterator<Item = &At<String>> {
        self.value.iter().chain(self.values.iter().flatten())
    }
}

/// A zone's name as a part of a path: `+` stands for the `/` that a reverse zone may have.
pub fn file_name(zone: &DomainName) -> String {
    zone.as_str().replace('/', "+")
}

/// A mail address as the SOA has it (`hostmaster.example.org.`); `None` where it is none.
pub fn soa_contact(address: &str) -> Option<String> {
    let (user, domain) = address.split_once('@')?;
    let domain: DomainName = domain.parse().ok()?;
    let allowed = |c: char| c.is_ascii_alphanumeric() || "._+-".contains(c);
    let fits = !user.is_empty() && user.len() <= 63 && user.chars().all(allowed);
    fits.then(|| format!("{}.{domain}.", user.replace('.', "\\.")))
}
