use std::collections::BTreeMap;

use proptest::prelude::*;
use serde::Deserialize;

use super::*;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[expect(dead_code)]
struct Whole {
    name: String,
    size: u16,
    #[serde(default)]
    parts: Vec<At<Part>>,
    only: Option<Part>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[expect(dead_code)]
struct Part {
    port: At<u16>,
    on: bool,
    #[serde(default)]
    inner: Thing,
}

/// Code, line and column of every finding.
fn mistakes(text: &str) -> Vec<(&'static str, u32, u32)> {
    let findings = parse::<Whole>("x.yaml", text.as_bytes()).err().unwrap();
    let place = |finding: &Finding| {
        let at = finding.at.as_ref().unwrap();
        (finding.code.as_str(), at.line, at.column)
    };
    findings.iter().map(place).collect()
}

#[test]
fn all_mistakes_of_a_file_are_told_at_once() {
    let text = "size: big
parts:
  - port: 70000
    on: true
  - prot: 1
    port: 1
    on: yes
    inner:
      map: {a: x, a: y, b: [z]}
  - {}
only: {port: 1, port: 2, on: true}
what: 1
";
    assert_eq!(
        mistakes(text),
        [
            ("WL104", 1, 1),
            ("WL103", 1, 7),
            ("WL103", 3, 11),
            ("WL102", 5, 5),
            ("WL103", 7, 9),
            ("WL105", 9, 19),
            ("WL103", 9, 28),
            ("WL104", 10, 5),
            ("WL104", 10, 5),
            ("WL105", 11, 17),
            ("WL102", 12, 1),
        ]
    );
    // What is wrong is not missing too, and what is right is no mistake.
    assert_eq!(mistakes("name: x\nsize: big\n"), [("WL103", 2, 7)]);
    assert_eq!(mistakes("name: x\nsize: 1\nonly: 3\n").len(), 1);
    let all_wrong = "name: x\nsize: 1\nparts: [".to_owned() + &"1, ".repeat(5000) + "]";
    assert_eq!(mistakes(&all_wrong).len(), 20);
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Thing {
    #[serde(default)]
    port: u16,
    #[serde(default)]
    on: bool,
    #[serde(default)]
    map: BTreeMap<String, At<String>>,
}

/// Code, line and column of the one finding.
fn refused(bytes: &[u8]) -> (&'static str, u32, u32) {
    let findings = parse::<Thing>("x.yaml", bytes).unwrap_err();
    let finding = findings.iter().next().unwrap();
    let at = finding.at.as_ref().unwrap();
    (finding.code.as_str(), at.line, at.column)
}

#[test]
fn every_kind_of_mistake_has_its_code_and_place() {
    assert_eq!(refused(b"map: {a: x\n"), ("WL101", 1, 6));
    assert_eq!(refused(b"on: true\nprot: 1\n"), ("WL102", 2, 1));
    assert_eq!(refused(b"port: x\n"), ("WL103", 1, 7));
    assert_eq!(refused(b"port: 70000\n"), ("WL103", 1, 7));
    assert_eq!(refused(b"on: yes\n"), ("WL103", 1, 5));
    assert_eq!(refused(b"map: {a: x,\n b: y,\n a: z}\n"), ("WL105", 3, 2));
    assert_eq!(refused(b"port: 1\n---\nport: 2\n").0, "WL106");
    assert_eq!(refused(b"map: {a: \"\n \xff\"}"), ("WL106", 2, 2));
    assert_eq!(refused(b"on: true\np\0o\0"), ("WL106", 2, 2));
    assert_eq!(refused(b"# nothing\n---\n\n"), ("WL106", 0, 0));
    assert_eq!(refused(b""), ("WL106", 0, 0));
}

/// Its little-endian byte order mark begins like that of UTF-16.
#[test]
fn utf_32_is_refused() {
    for unit in [u32::to_le_bytes, u32::to_be_bytes] {
        let chars = "\u{feff}port: 1\r\n".chars().map(u32::from);
        let bytes = Vec::from_iter(chars.flat_map(unit));
        assert_eq!(*as_text(&bytes), *bytes);
        assert_eq!(refused(&bytes), ("WL106", 1, 1));
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[expect(dead_code)]
enum Choice {
    One(String),
    Two(Vec<i64>),
}

#[derive(Debug, Deserialize, JsonSchema)]
#[expect(dead_code)]
struct Values {
    #[serde(default)]
    count: Option<i64>,
    #[serde(default)]
    size: Option<u32>,
    #[serde(default)]
    share: Option<f64>,
    #[serde(default)]
    words: Vec<String>,
    #[serde(default)]
    word: Option<At<String>>,
    #[serde(default)]
    map: BTreeMap<String, String>,
    #[serde(default)]
    thing: Option<Thing>,
    #[serde(default)]
    choice: Option<Choice>,
}

#[test]
fn no_message_has_words_of_rust() {
    let message = |text: &str| {
        let findings = parse::<Values>("x.yaml", text.as_bytes()).unwrap_err();
        findings.iter().next().unwrap().message.clone()
    };
    let messages = [
        "count: 80a82",
        "count: [1]",
        "size: -5",
        "share: half",
        "words: {a: b}",
        "words: [[a]]",
        "word: [a]",
        "map: [a]",
        "map: one",
        "map: {a: }",
        "thing: one",
        "thing: [1]",
        "thing: {port: -1}",
        "choice: {one: a, two: [1]}",
        "choice: {two: x}",
        "choice: [one]",
        "choice: one",
        "choice: 3",
    ]
    .map(|text| format!("{text:<27} {}", message(text)));
    let messages = messages.join("\n");
    let of_rust = [
        "i64", "u32", "u16", "f64", "struct", "enum", "Vec", "Option", "variant", "scalar",
        "sequence", "mapping",
    ];
    for word in of_rust {
        assert!(!messages.contains(word), "{word}:\n{messages}");
    }
    insta::assert_snapshot!(messages);
}

#[test]
fn single_values_are_found_in_the_text() {
    let text = "a: 60 s  # why\nb: { c: \"d e\", f: [1, 'é'] }\ng:\n  - h: |\n      i\n      j\n    k: l m\n";
    let found = single_values("x.yaml", text.as_bytes());
    let found: Vec<(String, &str, u32, u32)> = found
        .iter()
        .map(|value| {
            let own = &text[value.range.clone()];
            (value.path.join("."), own, value.at.line, value.at.column)
        })
        .collect();
    assert_eq!(
        found
            .iter()
            .map(|(path, own, line, column)| format!("{path} {own:?} {line}:{column}"))
            .collect::<Vec<String>>(),
        [
            "a \"60 s\" 1:4",
            "b.c \"\\\"d e\\\"\" 2:9",
            "b.f.0 \"1\" 2:20",
            "b.f.1 \"'é'\" 2:23",
            "g.0.h \"i\\n      j\" 5:7",
            "g.0.k \"l m\" 7:8"
        ]
    );
    assert!(single_values("x.yaml", b"a: [").is_empty());
}

#[test]
fn hostile_files_break_a_limit_and_nothing_else() {
    let laughs: String = (1..12).fold("a0: &a0 [x]\n".to_owned(), |text, n| {
        let last = format!("*a{}", n - 1);
        text + &format!("a{n}: &a{n} [{}]\n", [last.as_str(); 9].join(","))
    });
    let deep = "[".repeat(100_000);
    let nested = format!("map: {}1{}", "{a: ".repeat(80), "}".repeat(80));
    let many = format!("map: [{}]", "x, ".repeat(300_000));
    for (code, text) in [
        (codes::TOO_MUCH, laughs),
        (codes::BROKEN_YAML, deep),
        (codes::TOO_MUCH, nested),
        (codes::TOO_MUCH, many),
    ] {
        let findings = parse::<serde_json::Value>("x.yaml", text.as_bytes()).unwrap_err();
        assert_eq!(
            findings.iter().next().unwrap().code,
            code,
            "{}",
            &text[..20]
        );
    }
    let deepest = format!("map: {}1{}\nprot: 1\n", "{a: ".repeat(30), "}".repeat(30));
    assert_eq!(mistakes(&deepest).len(), 4);
    let zone = format!("map: [{}]", "{name: x, type: A, value: y}, ".repeat(20_000));
    assert!(parse::<serde_json::Value>("x.yaml", zone.as_bytes()).is_ok());
}

#[test]
fn values_know_their_place() {
    let thing: Thing = parse("x.yaml", b"map:\n  a: \"x\"\n  b: y\n").unwrap();
    assert_eq!(
        thing.map["b"].location("x.yaml"),
        Location::new("x.yaml", 3, 6)
    );
    assert_eq!((thing.port, thing.on), (0, false));
    let text = b"list:\n  - a/b: [1, 2]\n";
    assert_eq!(
        locate("x", text, "/list/0/a~1b/1"),
        Location::new("x", 2, 14)
    );
    assert_eq!(locate("x", text, "/list/9"), Location::new("x", 2, 3));
}

#[test]
fn a_kind_reading_keeps_values_and_places() {
    let text = "words: 1.10\nword: \"a\u{a0}b\"\nmap:\n#  a: b\nchoice:\n\u{a0}\u{a0}two:\u{a0}7\nthing: { map: { a: 007 } }\n";
    let values: Values = parse("x.yaml", text.as_bytes()).unwrap();
    assert_eq!(values.words, ["1.10"]);
    assert_eq!(values.word.unwrap().value, "a\u{a0}b");
    assert!(values.map.is_empty());
    assert!(matches!(values.choice, Some(Choice::Two(list)) if list == [7]));
    let a = &values.thing.unwrap().map["a"];
    assert_eq!((a.as_str(), a.line, a.column), ("007", 7, 20));
    let whole: Whole = parse(
        "x.yaml",
        b"name: x\nsize: 1\nparts: { port: 1, on: true }\n",
    )
    .unwrap();
    assert_eq!((whole.parts[0].column, whole.parts[0].port.column), (8, 16));
}

#[test]
fn quotes_do_not_hide_a_number_or_a_switch() {
    let text = "port: \"80\"\non: 'true'\n";
    let things: [Thing; 2] = [
        parse("x.yaml", text.as_bytes()).unwrap(),
        from_str(text).unwrap(),
    ];
    for thing in things {
        assert_eq!((thing.port, thing.on), (80, true));
    }
}

#[test]
fn unusual_numbers_keep_their_text() {
    let long = "123456789012345678901234";
    for value in [long, &format!("-{long}"), "1_000", "0440", "0XFF"] {
        let tree = as_tree("x.yaml", format!("a: {value}\n").as_bytes()).unwrap();
        assert_eq!(tree.get("a").unwrap().text(), Some(value));
    }
    let free: serde_json::Value = parse("x.yaml", b"a: 0XFF\n").unwrap();
    assert_eq!(free["a"], "0XFF");
}

#[test]
fn a_free_value_may_exceed_64_bits() {
    let text = "a: [100000000000000000000, -100000000000000000000]\nb: 0xFFFFFFFFFFFFFFFFFF\n";
    let free: serde_json::Value = parse("x.yaml", text.as_bytes()).unwrap();
    let expected = serde_json::json!({ "a": [1e20, -1e20], "b": "0xFFFFFFFFFFFFFFFFFF" });
    assert_eq!(free, expected);
}

#[test]
fn near_words_are_offered() {
    assert_eq!(
        did_you_mean("adresses", &["addresses", "roles"]),
        "did you mean `addresses`?"
    );
    assert_eq!(
        did_you_mean("xyzzy", &["addresses", "roles"]),
        "allowed: addresses, roles"
    );
}

proptest! {
    #[test]
    fn no_text_makes_a_hint_panic(
        text in "(hosts|on|port|tls|auth|role|a\\.org|ü|“|\u{a0}|: |\n|  |[-:,*@&#'\"\\\\{}\\[\\]\t/1]){0,16}"
    ) {
        let refused = parse::<crate::model::Site>("x.yaml", text.as_bytes()).err();
        prop_assert!(refused.is_none_or(|findings| findings.has_errors()));
    }

    #[test]
    fn no_bytes_make_it_panic(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
        let _ = parse::<Thing>("x.yaml", &bytes);
        let _ = parse::<serde_json::Value>("x.yaml", &bytes);
        let _ = locate("x.yaml", &bytes, "/a/0");
    }
}

#[test]
fn an_exceeded_limit_is_named() {
    let nested = format!("map: {}1{}", "{a: ".repeat(40), "}".repeat(40));
    let aliases = format!("a: &a 1\nb: [{}]", "*a, ".repeat(101));
    for (text, limit) in [(nested, "32 levels of nesting"), (aliases, "100 aliases")] {
        let findings = parse::<serde_json::Value>("x.yaml", text.as_bytes()).unwrap_err();
        let message = &findings.iter().next().unwrap().message;
        assert!(message.contains(limit), "{message}");
    }
}
