//! `erased` must change neither a value nor an error.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::num::NonZeroU8;

use serde::Deserialize;
use serde_yaml::{Spanned, with_deserializer_from_str};

use super::erased;

#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "lowercase")]
enum Sample {
    Unit,
    Number(Spanned<NonZeroU8>),
    Pair(i128, f32),
    Address(Option<IpAddr>),
    Flags(BTreeMap<String, bool>),
    List(Vec<Spanned<Self>>),
    Fields {
        #[serde(alias = "b")]
        a: Spanned<String>,
    },
}

#[test]
fn values_and_errors_are_those_of_the_parser() {
    let values = "unit|7|0|-1|300|1.5|true|~|'7'|\"a\\tb\"|127.0.0.1|!number 7|!!binary /w==|[]|[1]|[1, 2.5]|[1, 2, 3]|\
        {}|{a: true}|{a: x, b: y}|{a: x, a: y}|{c: x}|{<<: {a: x}}|[&x unit, *x]|[{number: 0}]|[{fields: {}}]|[|*y";
    let mut valid = 0;
    for key in "unit number pair address flags list fields other".split(' ') {
        for value in values.split('|') {
            let text = format!("{key}:\n  {value}\n");
            let direct = with_deserializer_from_str(&text, |parser| Sample::deserialize(parser));
            let erased = with_deserializer_from_str(&text, |parser| {
                let mut value = None::<Sample>;
                erased::fill(&mut value, parser).map(|()| value.unwrap())
            });
            valid += usize::from(direct.is_ok());
            let [direct, erased] = [direct, erased].map(|read| {
                read.map_err(|error| {
                    (
                        std::mem::discriminant(error.without_snippet()),
                        error.location(),
                        error.to_string(),
                    )
                })
            });
            assert_eq!(erased, direct, "{text}");
        }
    }
    assert!(valid >= 10, "{valid}");
}
