//! The secrets that definitions of the repository's own kinds name.

use crate::finding::Location;

/// What `windlass secret make` makes for a definition.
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
