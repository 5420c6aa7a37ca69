//! The secrets that Windlass can generate for a repository.

use std::collections::BTreeMap;

use anyhow::Context as _;
use windlass_adapters::secrets::generate;
use windlass_model::model::{self, SecretRecipe};
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;
use windlass_render::component;
use windlass_render::component::secret_entry::KeyKind;

pub struct WantedSecret {
    pub kind: KeyKind,
}

impl WantedSecret {
    pub fn generate(&self, name: &str) -> anyhow::Result<SecretText> {
        if self.kind == KeyKind::Password && (name.ends_with("_64") || name.ends_with("key_base")) {
            // Phoenix refuses a shorter SECRET_KEY_BASE.
            generate::hexadecimal(64)
        } else {
            generate::secret(self.kind, name)
        }
    }
}

/// The secrets with `make` of definitions and of the components that some node has, by their stored names.
pub fn wanted(snapshot: &Snapshot) -> anyhow::Result<BTreeMap<String, WantedSecret>> {
    let (components, broken) = component::load(snapshot);
    let model = model::load(snapshot).model;
    let model = model.filter(|_| !broken.has_errors()).context(
        "the definitions have errors, so it is not known which keys they need: `windlass check` shows them",
    )?;
    let mut wanted = BTreeMap::new();
    for (name, recipe) in model.secrets_to_make() {
        let kind = match recipe {
            SecretRecipe::Password => KeyKind::Password,
            SecretRecipe::Random => KeyKind::Random,
        };
        wanted.insert(name.to_owned(), WantedSecret { kind });
    }
    for folder in components.iter() {
        for (name, entry) in folder.declared_secrets(&model) {
            if let Some(kind) = entry.make {
                wanted.insert(name, WantedSecret { kind });
            }
        }
    }
    Ok(wanted)
}
