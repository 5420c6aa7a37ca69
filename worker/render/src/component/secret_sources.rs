//! The entries of `secrets` that stand for names given elsewhere: `databases.password` for those in
//! definitions, `offers.registries.secret` for those in an offered list.

use windlass_model::model::{SECRET_KEYS, is_taken_kind};

/// The list and the key of an entry such as `offers.registries.secret`.
pub(crate) fn offered(entry: &str) -> Option<(&str, &str)> {
    let (list, key) = entry.strip_prefix("offers.")?.split_once('.')?;
    let is_word = |word: &str| {
        !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    (is_word(list) && is_word(key)).then_some((list, key))
}

pub(super) fn is_source(entry: &str) -> bool {
    let Some((kind, field)) = entry.split_once('.') else {
        return false;
    };
    let is_key = |key: &str| {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
        key == "*" || (!key.is_empty() && key.chars().all(is_allowed))
    };
    let is_field = kind != "*" && is_key(kind) && field.split('.').all(is_key);
    SECRET_KEYS.contains(&entry)
        || offered(entry).is_some()
        || (is_field && kind != "offers" && !is_taken_kind(kind))
}
