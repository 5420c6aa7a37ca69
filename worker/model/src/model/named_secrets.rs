//! The secrets that definitions name. A component sees them if its `secrets` lists their key.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::definition_secrets::{NamedSecret, SecretRecipe};
use super::names::Label;
use super::{Defined, Model};
use crate::encrypted_secrets;
use crate::finding::Location;
use crate::snapshot::Snapshot;
use crate::yaml::At;

/// The keys of definitions that name a secret, as components list them.
pub const SECRET_KEYS: [&str; 2] = ["sites.auth", "zones.key"];

impl Model {
    /// The secrets that an entry of a component's `secrets` stands for, each with the place that
    /// names it. `file` is the component's.
    pub fn named_secrets<'a>(
        &'a self,
        entry: &'a At<String>,
        file: &str,
    ) -> Vec<(&'a str, Location)> {
        match entry.as_str() {
            "sites.auth" => {
                let sites = self.sites.values();
                let users = sites.filter_map(|site| Some((site, &site.auth.as_ref()?.users)));
                users
                    .map(|(site, at)| (at.as_str(), site.place(at)))
                    .collect()
            }
            "zones.key" => {
                let zones = self.zones.values();
                let keys = zones.flat_map(|zone| zone.secrets().map(move |at| (zone, at)));
                keys.map(|(zone, at)| (at.as_str(), zone.place(at)))
                    .collect()
            }
            name => match name.split_once('.') {
                Some((kind, pattern)) => {
                    let definitions = self.definitions.get(kind).into_iter().flatten();
                    definitions
                        .flat_map(|(_, definition)| &definition.secrets)
                        .filter(|secret| secret.is_below(pattern))
                        .map(|secret| (secret.name.as_str(), secret.at.clone()))
                        .collect()
                }
                None => vec![(name, entry.location(file))],
            },
        }
    }

    /// The files of the repository's own kinds that name this secret.
    pub fn files_naming(&self, secret: &str) -> Vec<String> {
        let definitions = self.definitions.values().flat_map(BTreeMap::values);
        let naming = definitions.filter(|it| it.secrets.iter().any(|it| it.name == secret));
        naming.map(|it| it.file.to_string()).collect()
    }

    /// The secrets that definitions name where their schema has `make`.
    pub fn secrets_to_make(&self) -> BTreeMap<&str, SecretRecipe> {
        let definitions = self.definitions.values().flat_map(BTreeMap::values);
        let mut recipes = BTreeMap::new();
        for secret in definitions.flat_map(|definition| &definition.secrets) {
            if let Some(recipe) = secret.make {
                // A password does wherever a random text does, but not the reverse.
                let known = recipes.entry(secret.name.as_str()).or_insert(recipe);
                *known = recipe.min(*known);
            }
        }
        recipes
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
