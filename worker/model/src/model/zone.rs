//! `zones/*.yaml`: a DNS zone, served by a primary and its secondaries.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

mod record_type;
mod secondaries;

pub use record_type::RecordType;
pub use secondaries::Secondaries;

use super::definitions::{OwnVars, Placement};
use super::names::{DomainName, HostName};
use super::scalars::Seconds;
use crate::yaml::At;

/// A DNS zone, named after its file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Zone {
    /// The default TTL of the records.
    #[serde(default = "hour")]
    pub ttl: At<Seconds>,
    /// The mail address of the zone's operator.
    pub contact: At<String>,
    /// The single node that has the zone file.
    pub primary: Placement,
    /// The servers that transfer and serve the zone. Without any, list the primary in
    /// `nameservers`.
    #[serde(default, skip_serializing_if = "Secondaries::is_left_out")]
    pub secondaries: Secondaries,
    /// The names for the NS records. `<node>.<zone>` gets that node's addresses; any other name
    /// inside the zone needs an address record.
    pub nameservers: Vec<At<HostName>>,
    /// How often secondaries check the serial.
    #[serde(default = "hour")]
    pub refresh: At<Seconds>,
    /// How soon secondaries retry a failed refresh.
    #[serde(default = "quarter")]
    pub retry: At<Seconds>,
    /// How long secondaries serve the zone without reaching the primary.
    #[serde(default = "fortnight")]
    pub expire: At<Seconds>,
    /// How long resolvers cache negative answers.
    #[serde(default = "five_minutes")]
    pub minimum: At<Seconds>,
    /// All records that are not derived from sites and name servers.
    #[serde(default)]
    pub records: Vec<Record>,
    /// Custom configuration, under the name of the component that uses it.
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

/// A record set. Set either `value` or `values`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Record {
    /// A relative name, `@` for the apex, or an absolute name with a final dot.
    pub name: At<String>,
    /// Any record type, in upper or lower case, or by number as in `TYPE65`.
    #[serde(rename = "type")]
    pub kind: At<RecordType>,
    /// What follows the type in a zone file. A TXT value needs no quotes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<At<String>>,
    /// Several values, one for each record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values: Option<Vec<At<String>>>,
    /// Records with the same name and type all get the first one's TTL. Zero or more than 7 days
    /// gets a warning. Default: the zone's.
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
