//! What a definition of the repository's own kinds may name: `refers_to` in its schema.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
#[cfg_attr(
    not(feature = "json-schema"),
    expect(dead_code, reason = "only schemas read it")
)]
pub(super) struct References {
    pub(super) names: BTreeMap<String, BTreeSet<String>>,
    /// Some files could not be read, so a name that is not here may exist.
    pub(super) incomplete: bool,
}

impl References {
    pub(super) fn add(&mut self, kind: &str, names: impl IntoIterator<Item = impl ToString>) {
        let names = names.into_iter().map(|name| name.to_string());
        self.names.entry(kind.to_owned()).or_default().extend(names);
    }
}
