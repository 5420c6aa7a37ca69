//! The secrets that definitions of the repository's own kinds name.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Defined;
use super::names::Label;
use crate::encrypted_secrets;
use crate::finding::Location;
use crate::snapshot::Snapshot;

/// What `windlass secret make` makes for a definition.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SecretRecipe {
    /// 32 letters and digits, which fit into a URL.
    Password,
    /// 32 random bytes in base64.
    Random,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NamedSecret {
    /// The keys that lead to it, joined by dots: what follows `KIND.` in a component's `secrets`.
    pub(crate) field: String,
    pub(crate) name: String,
    pub(crate) at: Location,
    pub(crate) make: Option<SecretRecipe>,
}

impl NamedSecret {
    /// Whether its field begins with these keys. `*` stands for any one.
    pub(super) fn is_below(&self, pattern: &str) -> bool {
        let mut keys = self.field.split('.');
        let mut wanted = pattern.split('.');
        wanted.all(|wanted| {
            keys.next()
                .is_some_and(|key| wanted == "*" || wanted == key)
        })
    }
}

impl Defined<Value> {
    /// Components with `secrets: [KIND.FIELD]` or `[KIND.*]` then see it.
    pub(crate) fn name_secret(&mut self, secret: NamedSecret) {
        self.secrets.push(secret);
    }
}

/// The secrets that the repository has encrypted, and those that these definitions name. Files in
/// the worker's directory of secrets are not known here.
pub(crate) fn known_secrets(
    snapshot: &Snapshot,
    kinds: &BTreeMap<Label, BTreeMap<Label, Defined<Value>>>,
) -> BTreeSet<String> {
    let stored = encrypted_secrets::all(snapshot).map(|secret| secret.name);
    let definitions = kinds.values().flat_map(BTreeMap::values);
    let named = definitions.flat_map(|definition| &definition.secrets);
    stored
        .chain(named.map(|secret| secret.name.as_str()))
        .map(str::to_owned)
        .collect()
}
