//! Holds the phrasebook to the types, and shows what first guesses are answered with.

use std::collections::BTreeSet;

use schemars::SchemaGenerator;
use serde_json::{Value, json};

use super::phrasebook::{AND, PHRASES, Phrase, Phrasebook, filled, split, switches};
use super::shape::Shape;
use super::typed::Typed;
use super::*;
use crate::model::{Certificate, Cluster, Forward, Node, Site, Zone};

const RECIPIENT: &str = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";

struct Kind {
    name: &'static str,
    /// A valid file, with each map and list that has required keys.
    base: &'static str,
    findings: fn(&str) -> Findings,
    schema: Value,
}

fn kind<T: DeserializeOwned + JsonSchema>(name: &'static str, base: &'static str) -> Kind {
    assert_eq!(T::schema_name(), name);
    Kind {
        name,
        base,
        findings: |text| {
            parse::<T>("x.yaml", text.as_bytes())
                .err()
                .unwrap_or_default()
        },
        schema: SchemaGenerator::default()
            .into_root_schema_for::<T>()
            .to_value(),
    }
}

fn kinds() -> [Kind; 6] {
    [
        kind::<Site>("Site", "hosts: [a.org]\non: { role: web }\nport: 80\n"),
        kind::<Forward>(
            "Forward",
            "listen: 25\non: { role: edge }\nto: { address: 10.0.0.1, port: 25 }\n",
        ),
        kind::<Node>("Node", "roles: []\naddresses: {}\nssh: { host_keys: [] }\n"),
        kind::<Zone>(
            "Zone",
            "contact: a@a.org\nprimary: { role: dns }\nsecondaries: { role: dns }\nnameservers: []\n\
             records: [{ name: a, type: A }]\n",
        ),
        kind::<Certificate>("Certificate", "names: [a.org]\n"),
        kind::<Cluster>(
            "Cluster",
            "name: a\ndomain: a.org\nnetworks: {}\norder: []\nedge: { role: a, network: a }\n\
             acme: { authorities: [{ name: a, directory: a, eab: { key_id: a, secret: a } }] }\n",
        ),
    ]
}

impl Kind {
    fn phrases(&self) -> impl Iterator<Item = &'static Phrase> {
        PHRASES.iter().filter(|phrase| phrase.kind == self.name)
    }

    /// The base with these keys below `above`, as JSON.
    fn with(&self, above: &str, keys: &Value, replacing: bool) -> String {
        let mut root: Value = parse("x.yaml", self.base.as_bytes()).unwrap();
        let mut map = &mut root;
        for key in above.split('.').filter(|key| !key.is_empty()) {
            map = &mut map[key];
            if key == "freeze" {
                *map = json!([{ "reason": "none" }]);
            }
            if map.is_array() {
                map = &mut map[0];
            }
        }
        if replacing && !above.is_empty() {
            *map = json!({});
        }
        for (key, value) in keys.as_object().unwrap() {
            map[key] = value.clone();
        }
        root.to_string()
    }
}

#[test]
fn each_example_is_valid() {
    let mut wrong = Vec::new();
    for kind in kinds() {
        for phrase in kind.phrases().filter(|phrase| !phrase.example.is_empty()) {
            let (example, _) = filled(phrase.example, &Typed::default());
            let example = example.replace(AND, "\n").replace("age1…", RECIPIENT);
            let keys: Value = parse("x.yaml", example.as_bytes()).unwrap();
            // Where a map has one key of several, the example replaces the base's.
            let texts = [false, true].map(|all| kind.with(split(phrase.key).0, &keys, all));
            if !texts.iter().any(|text| (kind.findings)(text).is_empty()) {
                wrong.push((kind.name, example, (kind.findings)(&texts[0])));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn each_key_has_an_example_and_no_foreign_word_is_a_key() {
    let mut wrong = BTreeSet::new();
    for kind in kinds() {
        let paths = Shape::of(&kind.schema).paths();
        let is_key = |path: &str| paths.iter().any(|own| own == path.trim_end_matches(".*"));
        for path in paths
            .iter()
            .filter(|path| Phrasebook(kind.name).key(path).is_none())
        {
            wrong.insert(format!("{}: {path} has no example", kind.name));
        }
        for phrase in kind.phrases() {
            if !phrase.key.is_empty() && !is_key(phrase.key) {
                wrong.insert(format!("{}: {} is no key", kind.name, phrase.key));
            }
            for word in phrase.words() {
                if is_key(word.trim_end_matches(':')) != word.ends_with(':') {
                    wrong.insert(format!("{}: the word {word}", kind.name));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_key_whose_absence_opens_something_must_not_be_empty() {
    let [site, forward, _, _, certificate, cluster] = kinds();
    let acme = "acme:\n  authorities: []\n  dns:\n";
    let plain_cluster = cluster.base.split("acme:").next().unwrap();
    for (kind, base, lines) in [
        (&site, site.base, "tls:\n#  certificate: wildcard\n"),
        (
            &site,
            site.base,
            "tls:   # later\n\n  # certificate: a\nbackend: balance\n",
        ),
        (&site, site.base, "\"tls\":"),
        (&site, site.base, "allow:\n  # - 192.0.2.7\n"),
        (&site, site.base, "allow: null\n"),
        (&site, site.base, "auth:\n"),
        (&forward, forward.base, "allow:\n"),
        (&certificate, "", "{ names: [a.org], acme: }"),
        (&cluster, plain_cluster, "acme:\n"),
        (&cluster, plain_cluster, acme),
    ] {
        let findings = (kind.findings)(&format!("{base}{lines}"));
        let hints: Vec<_> = findings.iter().map(|it| it.hint.as_deref()).collect();
        let mut notes = switches(kind.name).map(|phrase| Some(phrase.note));
        assert!(notes.any(|note| hints == [note]), "{lines}: {findings:?}");
    }
    for lines in [
        "tls: null\n",
        "health:\n",
        "dns:\n",
        "health:\n  status:\n",
        "maintenance:\n",
    ] {
        let read = |text: &str| parse::<Site>("x.yaml", text.as_bytes()).unwrap();
        assert_eq!(
            read(&format!("{}{lines}", site.base)),
            read(site.base),
            "{lines}"
        );
    }
}

#[test]
fn a_password_is_never_repeated() {
    let [site, _, node, ..] = kinds();
    let of_site = [
        "password: hunter2",
        "auth: ann:hunter2",
        "auth: [hunter2]",
        "auth: { ann: hunter2 }",
        "auth: { ann:hunter2 }",
        "auth: { users: { ann: hunter2 } }",
        "auth: { user: ann, password: hunter2 }",
        "basic_auth: { ann: hunter2 }",
        "password: @hunter2",
        "password: *hunter2",
        "password: hunter2: x",
        "password:hunter2",
        "password = hunter2",
        "auth:\n  ann: %hunter2",
        "upstream: http://ann:hunter2@10.0.0.1:80",
        "proxy: { password: hunter2 }",
    ];
    let of_site = of_site.map(|line| (&site, line));
    for (kind, line) in of_site
        .into_iter()
        .chain([(&node, "ansible_password: hunter2")])
    {
        let findings = (kind.findings)(&format!("{}{line}\n", kind.base));
        assert!(findings.has_errors(), "{line}");
        assert!(
            !format!("{findings:?}").contains("hunter2"),
            "{line}: {findings:?}"
        );
    }
}

/// `guesses.txt` has a kind and a line that replaces the base's line of the same key, or is added.
#[test]
fn first_guesses_are_answered() {
    let kinds = kinds();
    let mut answers = String::new();
    for guess in include_str!("guesses.txt").lines() {
        let (name, line) = guess.split_once(' ').unwrap();
        let kind = kinds.iter().find(|kind| kind.name == name).unwrap();
        let key = format!("{}:", line.split(':').next().unwrap());
        let others = kind.base.lines().filter(|own| !own.starts_with(&key));
        let mut lines = vec![line.replace("\\n", "\n").replace("\\t", "\t")];
        lines.extend(others.map(str::to_owned));
        answers.extend([guess, "\n"]);
        for finding in (kind.findings)(&lines.join("\n")) {
            let (at, hint) = (finding.at.unwrap(), finding.hint.unwrap_or_default());
            let place = format!("{}:{}", at.line, at.column);
            answers.push_str(&format!("    {place} {}\n      {hint}\n", finding.message));
        }
    }
    insta::assert_snapshot!(answers);
}
