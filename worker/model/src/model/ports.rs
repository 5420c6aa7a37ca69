//! Ports with their protocol, as forwards and components write them.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::scalars::Port;
use crate::yaml::nearest;

#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    Tcp,
    Udp,
}

impl Protocol {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Tcp => "tcp",
            Self::Udp => "udp",
        }
    }
}

/// One or more ports of a protocol, written `8090`, `51820/udp`, `6000-6010` or `6000:6010/tcp`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PortRange {
    pub protocol: Protocol,
    pub first: u16,
    /// The same as `first` for a single port.
    pub last: u16,
}

impl PortRange {
    pub const fn tcp(port: u16) -> Self {
        Self {
            protocol: Protocol::Tcp,
            first: port,
            last: port,
        }
    }

    fn read(text: &str) -> Option<Self> {
        let (numbers, protocol) = text.split_once('/').unwrap_or((text, "tcp"));
        let protocol = match protocol {
            "tcp" => Protocol::Tcp,
            "udp" => Protocol::Udp,
            _ => return None,
        };
        let (first, last) = numbers.split_once([':', '-']).unwrap_or((numbers, numbers));
        let number = |text: &str| text.parse::<u16>().ok().filter(|port| *port != 0);
        let (first, last) = (number(first)?, number(last)?);
        (first <= last).then_some(Self {
            protocol,
            first,
            last,
        })
    }

    /// "8090", "6000:6010".
    pub fn numbers(self) -> String {
        if self.first == self.last {
            self.first.to_string()
        } else {
            format!("{}:{}", self.first, self.last)
        }
    }
}

impl fmt::Display for PortRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.numbers(), self.protocol.as_str())
    }
}

impl FromStr for PortRange {
    /// What to write instead.
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::read(text).ok_or_else(|| hint(text))
    }
}

impl Serialize for PortRange {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_string().replace(':', "-"))
    }
}

/// As a forward writes it.
impl<'de> Deserialize<'de> for PortRange {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;
        impl Visitor<'_> for Either {
            type Value = PortRange;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a port such as `25`, `6000-6010` or `27015/udp`")
            }
            fn visit_i64<E: de::Error>(self, value: i64) -> Result<PortRange, E> {
                let port = Port::try_from(value).map_err(E::custom)?;
                Ok(PortRange::tcp(port.get()))
            }
            fn visit_u64<E: de::Error>(self, value: u64) -> Result<PortRange, E> {
                self.visit_i64(i64::try_from(value).unwrap_or(i64::MAX))
            }
            fn visit_str<E: de::Error>(self, value: &str) -> Result<PortRange, E> {
                let shown: String = value.chars().take(80).collect();
                let refused = |hint| E::custom(format!("{shown:?} is not a port: {hint}"));
                // Docker writes a mapping like this, and iptables a range.
                if is_docker_pair(value) {
                    return Err(refused("`:` would be a mapping or a range".to_owned()));
                }
                value.parse().map_err(refused)
            }
        }
        deserializer.deserialize_any(Either)
    }
}

fn is_docker_pair(text: &str) -> bool {
    text.split_once(':')
        .is_some_and(|(_, last)| last.starts_with(|c: char| c.is_ascii_digit()))
}

impl JsonSchema for PortRange {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "PortRange".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let text = json_schema!({ "type": "string", "pattern": "^[0-9]+(-[0-9]+)?(/(tcp|udp))?$" });
        json_schema!({ "anyOf": [generator.subschema_for::<Port>(), text] })
    }
}

/// What to write instead of a text that is no port.
fn hint(text: &str) -> String {
    if let Some(meant) = meant(text) {
        return format!("did you mean `{meant}`?");
    }
    let protocol = text.split_once('/').map(|(_, protocol)| protocol);
    if protocol.is_some_and(|own| !matches!(own, "tcp" | "udp")) {
        return "after the `/` write `tcp` or `udp`".to_owned();
    }
    "write a number from 1 to 65535, or a range such as 6000-6010".to_owned()
}

/// The port that people mean who write it as other programs do: `8080:tcp`, `tcp/8080`.
fn meant(text: &str) -> Option<String> {
    let text = text.to_ascii_lowercase();
    let (numbers, protocol) = text.split_once('/').unwrap_or((text.as_str(), "tcp"));
    let near = nearest(protocol, ["tcp", "udp"]).unwrap_or(protocol);
    let parted = text.rsplit_once([':', ' ', '-']);
    let others = [
        Some(format!("{numbers}/{near}")),
        parted.map(|(numbers, protocol)| format!("{numbers}/{protocol}")),
        Some(format!("{protocol}/{numbers}")),
    ];
    let mut others = others.into_iter().flatten();
    others.find(|other| PortRange::read(other).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_written_as_they_are_read() {
        let read = |text: &str| text.parse::<PortRange>().map(|range| range.to_string());
        assert_eq!(read("8090").unwrap(), "8090/tcp");
        assert_eq!(read("51820/udp").unwrap(), "51820/udp");
        assert_eq!(read("6000:6010").unwrap(), "6000:6010/tcp");
        for (written, meant) in [
            ("53/upd", "53/udp"),
            ("53/UDP", "53/udp"),
            ("8080:tcp", "8080/tcp"),
            ("8080 udp", "8080/udp"),
            ("tcp/8080", "8080/tcp"),
        ] {
            let hint = format!("did you mean `{meant}`?");
            assert_eq!(read(written).unwrap_err(), hint, "{written}");
        }
        assert_eq!(read("6000-6010/udp").unwrap(), "6000:6010/udp");
        for wrong in [
            "", "0", "65536", "-1", "http", "10:9", "1:", "1 2", "53/icmp",
        ] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
