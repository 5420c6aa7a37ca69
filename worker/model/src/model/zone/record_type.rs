//! The types of DNS records, by name or number. A misspelt type is answered here: a name server
//! would take it for a part of the value.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::yaml::nearest;

/// The named ones are read strictly. The value of any other is left to the name server's check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum RecordType {
    A,
    Aaaa,
    Caa,
    Cname,
    Ds,
    Mx,
    Ns,
    Ptr,
    Srv,
    Sshfp,
    Tlsa,
    Txt,
    Dname,
    Soa,
    Other(u16),
}

const STRICT: [(&str, u16, RecordType); 14] = [
    ("A", 1, RecordType::A),
    ("AAAA", 28, RecordType::Aaaa),
    ("CAA", 257, RecordType::Caa),
    ("CNAME", 5, RecordType::Cname),
    ("DS", 43, RecordType::Ds),
    ("MX", 15, RecordType::Mx),
    ("NS", 2, RecordType::Ns),
    ("PTR", 12, RecordType::Ptr),
    ("SRV", 33, RecordType::Srv),
    ("SSHFP", 44, RecordType::Sshfp),
    ("TLSA", 52, RecordType::Tlsa),
    ("TXT", 16, RecordType::Txt),
    ("DNAME", 39, RecordType::Dname),
    ("SOA", 6, RecordType::Soa),
];

/// The other types that zones can hold. One that is registered later is written `TYPE<number>`.
#[rustfmt::skip]
const OTHERS: [(&str, u16); 74] = [
    ("MD", 3), ("MF", 4), ("MB", 7), ("MG", 8), ("MR", 9), ("NULL", 10), ("WKS", 11),
    ("HINFO", 13), ("MINFO", 14), ("RP", 17), ("AFSDB", 18), ("X25", 19), ("ISDN", 20), ("RT", 21),
    ("NSAP", 22), ("NSAP-PTR", 23), ("SIG", 24), ("KEY", 25), ("PX", 26), ("GPOS", 27),
    ("LOC", 29), ("NXT", 30), ("EID", 31), ("NIMLOC", 32), ("ATMA", 34), ("NAPTR", 35), ("KX", 36),
    ("CERT", 37), ("A6", 38), ("SINK", 40), ("APL", 42), ("IPSECKEY", 45), ("RRSIG", 46),
    ("NSEC", 47), ("DNSKEY", 48), ("DHCID", 49), ("NSEC3", 50), ("NSEC3PARAM", 51), ("SMIMEA", 53),
    ("HIP", 55), ("NINFO", 56), ("RKEY", 57), ("TALINK", 58), ("CDS", 59), ("CDNSKEY", 60),
    ("OPENPGPKEY", 61), ("CSYNC", 62), ("ZONEMD", 63), ("SVCB", 64), ("HTTPS", 65), ("DSYNC", 66),
    ("HHIT", 67), ("BRID", 68), ("SPF", 99), ("UINFO", 100), ("UID", 101), ("GID", 102),
    ("UNSPEC", 103), ("NID", 104), ("L32", 105), ("L64", 106), ("LP", 107), ("EUI48", 108),
    ("EUI64", 109), ("URI", 256), ("AVC", 258), ("DOA", 259), ("AMTRELAY", 260), ("RESINFO", 261),
    ("WALLET", 262), ("CLA", 263), ("IPN", 264), ("TA", 32768), ("DLV", 32769),
];

fn names() -> impl Iterator<Item = (&'static str, u16)> {
    let strict = STRICT.iter().map(|(name, number, _)| (*name, *number));
    strict.chain(OTHERS)
}

impl RecordType {
    pub const fn is_other(self) -> bool {
        matches!(self, Self::Other(_))
    }

    pub fn of_number(number: u16) -> Self {
        let strict = STRICT.iter().find(|(_, own, _)| *own == number);
        strict.map_or(Self::Other(number), |(.., kind)| *kind)
    }

    pub fn number(self) -> u16 {
        match self {
            Self::Other(number) => number,
            _ => {
                let strict = STRICT.iter().find(|(.., kind)| *kind == self);
                strict.map_or(0, |(_, number, _)| *number)
            }
        }
    }

    /// Empty for a type that has only a number.
    pub fn name(self) -> &'static str {
        let number = self.number();
        let named = names().find(|(_, own)| *own == number);
        named.map_or("", |(name, _)| name)
    }
}

impl FromStr for RecordType {
    type Err = String;

    fn from_str(written: &str) -> Result<Self, String> {
        let word: String = written.chars().take(40).collect();
        let upper = word.to_ascii_uppercase();
        let named = names().find(|(name, _)| *name == upper);
        let numbered = || {
            let digits = upper.strip_prefix("TYPE")?;
            digits.parse().ok().filter(|_| !digits.starts_with('+'))
        };
        let advice = match named.map(|(_, number)| number).or_else(numbered) {
            Some(0 | 41 | 128..=255) => ONLY_ASKED.to_owned(),
            Some(number) => return Ok(Self::of_number(number)),
            None => advice(&upper),
        };
        let word = word.escape_debug();
        Err(format!("`{word}` is not a record type: {advice}"))
    }
}

const ONLY_ASKED: &str = "it occurs in messages only, never in a zone; remove the record";

/// What to write instead of a word that is no type.
fn advice(word: &str) -> String {
    let text = match word {
        "ALIAS" | "ANAME" => {
            "only providers have it. Write `type: CNAME`; for the zone itself, `type: A` and \
             `type: AAAA` with the target's addresses"
        }
        "DKIM" | "DMARC" | "BIMI" | "TEXT" => "write `type: TXT`",
        "URL" | "URL301" | "REDIRECT" | "FRAME" | "FWD" => {
            "only providers have it. Write a site with `redirect: https://…`"
        }
        "ANY" | "AXFR" | "IXFR" | "OPT" | "TSIG" | "TKEY" => ONLY_ASKED,
        _ if word.parse::<u16>().is_ok() => return format!("write `TYPE{word}`"),
        _ => {
            // Many rare types are one letter away from any short word.
            let common = STRICT.iter().map(|(name, ..)| *name);
            let common = common.chain(["HTTPS", "SVCB", "NAPTR"]);
            let near = nearest(word, common).or_else(|| nearest(word, names().map(|own| own.0)));
            match near {
                Some(name) => return format!("did you mean `{name}`?"),
                None => {
                    "write one such as A, AAAA, CNAME, MX, TXT or HTTPS, or `TYPE` and a number"
                }
            }
        }
    };
    text.to_owned()
}

impl TryFrom<String> for RecordType {
    type Error = String;
    fn try_from(written: String) -> Result<Self, String> {
        written.parse()
    }
}

impl From<RecordType> for String {
    fn from(kind: RecordType) -> Self {
        kind.to_string()
    }
}

impl fmt::Display for RecordType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name() {
            "" => write!(f, "TYPE{}", self.number()),
            name => f.write_str(name),
        }
    }
}

impl JsonSchema for RecordType {
    fn schema_name() -> Cow<'static, str> {
        "RecordType".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let upper: Vec<&str> = names().map(|(name, _)| name).collect();
        let lower = upper.join("|").to_ascii_lowercase();
        json_schema!({
            "description": "Any type by its name, or by its number: `TYPE65`.",
            "anyOf": [
                { "type": "string", "enum": upper },
                { "type": "string", "pattern": format!("^({lower}|(TYPE|type)[0-9]{{1,5}})$") },
            ]
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_type_has_one_spelling_however_it_is_written() {
        for (written, spelt) in [
            ("txt", "TXT"),
            ("Https", "HTTPS"),
            ("TYPE65", "HTTPS"),
            ("type1", "A"),
            ("TYPE65280", "TYPE65280"),
        ] {
            assert_eq!(written.parse::<RecordType>().unwrap().to_string(), spelt);
        }
        assert_eq!("TYPE16".parse(), Ok(RecordType::Txt));
    }

    #[test]
    fn what_is_no_type_is_answered() {
        for (written, answer) in [
            ("CNMAE", "did you mean `CNAME`?"),
            ("aaa", "did you mean `AAAA`?"),
            ("HTTP", "did you mean `HTTPS`?"),
            ("OPENPGKEY", "did you mean `OPENPGPKEY`?"),
            ("ALIAS", "Write `type: CNAME`"),
            ("DKIM", "write `type: TXT`"),
            ("65", "write `TYPE65`"),
            ("TYPE255", "never in a zone"),
            ("TYPE65536", "`TYPE` and a number"),
            ("A 192.0.2.1\n@ A", "`TYPE` and a number"),
        ] {
            let refusal = written.parse::<RecordType>().unwrap_err();
            assert!(refusal.contains(answer), "{refusal}");
        }
    }
}
