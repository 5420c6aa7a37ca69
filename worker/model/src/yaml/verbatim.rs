//! A document of another program's format, for a reader of its own. Every single value is the text
//! that was written, so `0440` and `1.10` stay as they are. Aliases and merge keys are resolved, and
//! a place is where the value is written, since that is where it must be edited.

use serde_yaml::NonFiniteFloatPolicy;

use super::at::{At, placed};
use super::read::{options, text};
use super::spaces::between_values;
use super::traps;
use super::tree::{Placed, Tree, range};
use crate::finding::Finding;
use crate::snapshot::as_text;

pub type Written = At<YamlContent>;

#[derive(Debug, Clone)]
pub enum YamlContent {
    Map(Vec<(At<String>, Written)>),
    List(Vec<Written>),
    Text(String),
    Null,
}

impl YamlContent {
    /// Empty unless it is a map.
    pub fn entries(&self) -> &[(At<String>, Written)] {
        match self {
            Self::Map(entries) => entries,
            _ => &[],
        }
    }

    /// The value of a key; an empty one counts as absent.
    pub fn get(&self, key: &str) -> Option<&Written> {
        let (_, value) = self.entries().iter().find(|(name, _)| name.value == key)?;
        (!matches!(value.value, Self::Null)).then_some(value)
    }

    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            _ => None,
        }
    }

    pub fn is_map(&self) -> bool {
        matches!(self, Self::Map(_))
    }
}

impl Written {
    /// One value is a list of one.
    pub(crate) fn items(&self) -> &[Self] {
        match &self.value {
            YamlContent::List(items) => items,
            YamlContent::Null => &[],
            _ => std::slice::from_ref(self),
        }
    }
}

pub fn as_tree(file: &str, bytes: &[u8]) -> Result<Written, Box<Finding>> {
    let bytes = as_text(bytes);
    let text = between_values(text(file, &bytes)?);
    let mut options = options();
    options.leading_zero_numbers_as_strings = true;
    options.allow_numeric_underscores = false;
    options.non_finite_float_policy = NonFiniteFloatPolicy::PassThrough;
    match serde_yaml::from_str_with_options(&text, options) {
        Ok(parsed) => Ok(convert(parsed, &text)),
        Err(error) => Err(Box::new(traps::finding(file, &text, &error))),
    }
}

fn convert(parsed: Placed, text: &str) -> Written {
    let content = match parsed.tree {
        Tree::Map(entries) => {
            let entries = entries.into_iter();
            let entries = entries
                .map(|(key, value)| (value.key_defined.with(key.value), convert(value, text)));
            YamlContent::Map(entries.collect())
        }
        Tree::List(items) => {
            YamlContent::List(items.into_iter().map(|item| convert(item, text)).collect())
        }
        Tree::Plain(understood) if understood.parse::<bool>().is_err() => {
            let written = range(&parsed.defined).and_then(|range| text.get(range));
            let word = written.and_then(|written| written.split_whitespace().next());
            let word = word.filter(|word| !word.starts_with(['"', '\'', '!', '&', '*']));
            YamlContent::Text(word.map_or(understood, str::to_owned))
        }
        Tree::Text(text) | Tree::Plain(text) => YamlContent::Text(text),
        Tree::Null => YamlContent::Null,
    };
    placed(content, &parsed.defined)
}
