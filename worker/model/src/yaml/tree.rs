//! A document as it is written, with the places of its keys and values. It finds a value by its
//! JSON pointer, keys that a map has twice, and the text of each single value.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::{Deref, Range};

use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_yaml::Spanned;

use super::at::{At, placed};
use super::read::{read, text};
use super::spaces::between_values;
use crate::finding::Location;
use crate::snapshot::as_text;

/// A place in the document: the number of the entry at each level from the root. Entries are
/// counted, because a key may be of any type, or wrong itself.
pub(super) type Steps = Vec<usize>;

pub(super) enum Tree {
    Map(Vec<(At<String>, Placed)>),
    List(Vec<Placed>),
    Text(String),
    /// A number or a boolean, as YAML understands it.
    Plain(String),
    Null,
}

/// A part of the document with its place there.
pub(super) struct Placed {
    pub(super) tree: Tree,
    at: serde_yaml::Location,
    /// Differs from `at` where an alias or `<<` brings it.
    pub(super) defined: serde_yaml::Location,
    /// The same of its key, in a map.
    pub(super) key_defined: At<()>,
}

impl Placed {
    pub(super) fn location(&self, file: &str) -> Location {
        placed((), &self.at).location(file)
    }

    /// Whether nothing is written here, not even `null`.
    pub(super) fn is_blank(&self, text: &str) -> bool {
        let written = range(&self.at).and_then(|range| text.get(range));
        let is_spelt = matches!(written, Some("~" | "null" | "Null" | "NULL"));
        matches!(self.tree, Tree::Null) && !is_spelt
    }

    fn collect(&self, file: &str, text: &str, path: &mut Vec<String>, to: &mut Vec<SingleValue>) {
        let mut below = |key: String, value: &Self| {
            path.push(key);
            value.collect(file, text, path, to);
            path.pop();
        };
        match &self.tree {
            Tree::Map(entries) => {
                for (key, value) in entries {
                    below(key.value.clone(), value);
                }
            }
            Tree::List(values) => {
                for (index, value) in values.iter().enumerate() {
                    below(index.to_string(), value);
                }
            }
            Tree::Text(_) | Tree::Plain(_) | Tree::Null => {
                let range = range(&self.at).and_then(|range| {
                    let length = text.get(range.clone())?.trim_end().len();
                    Some(range.start..range.start + length)
                });
                to.extend(range.map(|range| SingleValue {
                    path: path.clone(),
                    at: self.location(file),
                    range,
                }));
            }
        }
    }
}

impl Deref for Placed {
    type Target = Tree;
    fn deref(&self) -> &Tree {
        &self.tree
    }
}

impl<'de> Deserialize<'de> for Placed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let spanned = Spanned::<Tree>::deserialize(deserializer)?;
        Ok(Self {
            tree: spanned.value,
            at: spanned.referenced,
            defined: spanned.defined,
            key_defined: At::nowhere(()),
        })
    }
}

/// Bytes of the text that a place covers.
pub(super) fn range(at: &serde_yaml::Location) -> Option<Range<usize>> {
    let span = at.span();
    let start = usize::try_from(span.byte_offset()?).ok()?;
    Some(start..start + usize::try_from(span.byte_len()?).ok()?)
}

/// A value that holds no others.
pub struct SingleValue {
    /// The keys and indexes that lead to it.
    pub path: Vec<String>,
    pub at: Location,
    /// Its bytes in the file.
    pub range: Range<usize>,
}

/// The single values of a file, in their order; none of a file that cannot be read.
pub fn single_values(file: &str, bytes: &[u8]) -> Vec<SingleValue> {
    let mut found = Vec::new();
    if let Ok(text) = text(file, bytes)
        && let Ok(document) = read::<Placed>(text)
    {
        document.collect(file, text, &mut Vec::new(), &mut found);
    }
    found
}

/// The place of the value that a JSON pointer names, or of the nearest value around it.
pub fn locate(file: &str, bytes: &[u8], pointer: &str) -> Location {
    let Some(tree) = document(file, bytes) else {
        return Location::file(file);
    };
    let mut at = &tree;
    for step in pointer.split('/').skip(1) {
        let step = step.replace("~1", "/").replace("~0", "~");
        let below = match &at.tree {
            Tree::List(values) => step
                .parse::<usize>()
                .ok()
                .and_then(|index| values.get(index)),
            _ => at.named(&step).map(|(_, value)| value),
        };
        match below {
            Some(below) => at = below,
            None => break,
        }
    }
    at.location(file)
}

/// The place of the last of these keys, each below the one before it.
pub fn locate_key(file: &str, bytes: &[u8], keys: &[&str]) -> Option<Location> {
    let tree = document(file, bytes)?;
    let (last, above) = keys.split_last()?;
    let mut above = above.iter();
    let map = above.try_fold(&tree, |at, key| Some(&at.named(key)?.1))?;
    Some(map.named(last)?.0.location(file))
}

pub(super) fn document(file: &str, bytes: &[u8]) -> Option<Placed> {
    read(&between_values(text(file, &as_text(bytes)).ok()?)).ok()
}

impl Tree {
    /// None unless it is a map.
    pub(super) fn entries(&self) -> &[(At<String>, Placed)] {
        match self {
            Self::Map(entries) => entries,
            _ => &[],
        }
    }

    pub(super) fn named(&self, key: &str) -> Option<&(At<String>, Placed)> {
        self.entries().iter().find(|(own, _)| own.value == key)
    }

    pub(super) fn scalar(&self) -> Option<&str> {
        match self {
            Self::Text(text) | Self::Plain(text) => Some(text),
            _ => None,
        }
    }

    pub(super) fn entry(&self, index: usize) -> Option<&Placed> {
        match self {
            Self::Map(entries) => entries.get(index).map(|(_, value)| value),
            Self::List(values) => values.get(index),
            _ => None,
        }
    }

    /// The entries whose key occurred before in the same map.
    pub(super) fn twice(&self) -> Vec<(Steps, At<String>)> {
        let mut found = Vec::new();
        self.find_twice(&mut Steps::new(), &mut found);
        found
    }

    fn find_twice(&self, at: &mut Steps, found: &mut Vec<(Steps, At<String>)>) {
        let mut keys = BTreeSet::new();
        let mut descend = |index: usize, value: &Placed, again: Option<&At<String>>| {
            at.push(index);
            match again {
                Some(key) => found.push((at.clone(), key.clone())),
                None => value.find_twice(at, found),
            }
            at.pop();
        };
        match self {
            Self::Map(entries) => {
                for (index, (key, value)) in entries.iter().enumerate() {
                    let again = !keys.insert(key.value.as_str());
                    descend(index, value, again.then_some(key));
                }
            }
            Self::List(values) => {
                for (index, value) in values.iter().enumerate() {
                    descend(index, value, None);
                }
            }
            _ => {}
        }
    }
}

impl<'de> Deserialize<'de> for Tree {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Any;
        impl<'de> Visitor<'de> for Any {
            type Value = Tree;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("anything")
            }
            fn visit_bool<E>(self, value: bool) -> Result<Tree, E> {
                Ok(Tree::Plain(value.to_string()))
            }
            fn visit_i64<E>(self, value: i64) -> Result<Tree, E> {
                Ok(Tree::Plain(value.to_string()))
            }
            fn visit_u64<E>(self, value: u64) -> Result<Tree, E> {
                Ok(Tree::Plain(value.to_string()))
            }
            fn visit_i128<E>(self, value: i128) -> Result<Tree, E> {
                Ok(Tree::Plain(value.to_string()))
            }
            fn visit_u128<E>(self, value: u128) -> Result<Tree, E> {
                Ok(Tree::Plain(value.to_string()))
            }
            fn visit_f64<E>(self, value: f64) -> Result<Tree, E> {
                Ok(Tree::Plain(value.to_string()))
            }
            fn visit_str<E>(self, value: &str) -> Result<Tree, E> {
                Ok(Tree::Text(value.to_owned()))
            }
            fn visit_unit<E>(self) -> Result<Tree, E> {
                Ok(Tree::Null)
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Tree, A::Error> {
                let mut values = Vec::new();
                while let Some(value) = seq.next_element()? {
                    values.push(value);
                }
                Ok(Tree::List(values))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Tree, A::Error> {
                let mut entries = Vec::new();
                while let Some((key, mut value)) = map.next_entry::<Spanned<String>, Placed>()? {
                    value.key_defined = placed((), &key.defined);
                    entries.push((placed(key.value, &key.referenced), value));
                }
                Ok(Tree::Map(entries))
            }
        }
        deserializer.deserialize_any(Any)
    }
}
