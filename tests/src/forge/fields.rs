//! Objects with every field that a forge gives them, so that a client cannot rely on one being
//! absent. `fields/` lists the fields; the values are our own.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};
use serde_json::{Map, Value, json};

use super::ForgeKind;

/// What a field holds, by the sign behind its name.
enum Holds {
    /// none
    Text,
    /// `#`
    Number,
    /// `?`
    Flag,
    /// `@`
    Time,
    /// `/`
    Address,
    /// `-`
    Null,
    /// `{}`
    Nothing,
    /// `:kind`
    One(&'static str),
    /// `[kind]`, or `[]` for a list that is empty
    Some(&'static str),
}

type Kinds = BTreeMap<&'static str, Vec<(&'static str, Holds)>>;

static KINDS: LazyLock<[Kinds; 4]> = LazyLock::new(|| {
    ForgeKind::ALL.map(|forge| {
        kinds(match forge {
            ForgeKind::GitHub => include_str!("fields/github.txt"),
            ForgeKind::Gitea => include_str!("fields/gitea.txt"),
            ForgeKind::Forgejo => include_str!("fields/forgejo.txt"),
            ForgeKind::GitLab => include_str!("fields/gitlab.txt"),
        })
    })
});

fn kinds(text: &'static str) -> Kinds {
    let mut kinds = Kinds::new();
    let mut kind = "";
    for line in text.lines().skip(1) {
        if let Some(name) = line.strip_suffix(" =") {
            kind = name;
            continue;
        }
        let fields = kinds.entry(kind).or_default();
        fields.extend(line.split_whitespace().map(field));
    }
    kinds
}

fn field(text: &'static str) -> (&'static str, Holds) {
    if let Some((name, kind)) = text.split_once(':') {
        return (name, Holds::One(kind));
    }
    if let Some((name, kind)) = text.strip_suffix(']').and_then(|it| it.split_once('[')) {
        return (name, Holds::Some(kind));
    }
    if let Some(name) = text.strip_suffix("{}") {
        return (name, Holds::Nothing);
    }
    let (name, sign) = text.split_at(text.len() - 1);
    match sign {
        "#" => (name, Holds::Number),
        "?" => (name, Holds::Flag),
        "@" => (name, Holds::Time),
        "/" => (name, Holds::Address),
        "-" => (name, Holds::Null),
        _ => (text, Holds::Text),
    }
}

/// An object of this kind with every field; `known` replaces the invented values.
pub(super) fn filled(flavour: ForgeKind, kind: &str, known: Value) -> Value {
    let mut filled = plain(flavour, kind, false);
    lay(&mut filled, known);
    filled
}

/// `within`: as a part of another one like it, such as the repository that a fork was made from.
fn plain(flavour: ForgeKind, kind: &str, within: bool) -> Value {
    let fields = KINDS[flavour as usize].get(kind);
    let fields = fields.unwrap_or_else(|| panic!("{flavour:?} has no {kind}"));
    let value = |name: &str, holds: &Holds| match holds {
        Holds::Text => json!(""),
        Holds::Number => json!(u8::from(name.ends_with("id"))),
        Holds::Flag => json!(false),
        Holds::Time => time(flavour, Timestamp::from_second(1_790_000_000).unwrap()),
        Holds::Address => json!(format!("https://git.invalid/{name}")),
        Holds::Null => Value::Null,
        Holds::Nothing => json!({}),
        Holds::One(other) if *other == kind && within => Value::Null,
        Holds::One(other) => plain(flavour, other, *other == kind),
        Holds::Some("") => json!([]),
        Holds::Some(kind) => json!([plain(flavour, kind, false)]),
    };
    let fields = fields.iter();
    let fields = fields.map(|(name, holds)| ((*name).to_owned(), value(name, holds)));
    Value::Object(fields.collect::<Map<_, _>>())
}

fn lay(under: &mut Value, over: Value) {
    match (under, over) {
        (Value::Object(under), Value::Object(over)) => {
            for (name, value) in over {
                lay(under.entry(name).or_insert(Value::Null), value);
            }
        }
        // Each item has the fields of the list's one example.
        (Value::Array(under), Value::Array(over)) => {
            let like = under.first().cloned().filter(Value::is_object);
            let items = over.into_iter().map(|item| match &like {
                Some(like) if item.is_object() => {
                    let mut filled = like.clone();
                    lay(&mut filled, item);
                    filled
                }
                _ => item,
            });
            *under = items.collect();
        }
        (under, over) => *under = over,
    }
}

/// Gitea and Forgejo write times in their server's zone.
pub(super) fn time(flavour: ForgeKind, at: Timestamp) -> Value {
    match flavour {
        ForgeKind::GitHub | ForgeKind::GitLab => json!(at.to_string()),
        ForgeKind::Gitea | ForgeKind::Forgejo => {
            let zoned = at.to_zoned_datetime(TimeZone::fixed(Offset::constant(2)));
            json!(zoned.strftime("%Y-%m-%dT%H:%M:%S%.f%:z").to_string())
        }
    }
}
