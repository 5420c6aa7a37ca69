//! The model: the snapshot parsed, typed and cross-checked. Either all of it is valid or there is
//! no model, so that no later stage works with half a cluster.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;

mod accepted;
pub(crate) mod acme;
mod addresses;
mod cache;
pub mod challenge;
pub mod clauses;
pub mod cluster;
mod compose;
mod conflicts;
mod crosscheck;
mod custom_kinds;
pub(crate) mod definition_secrets;
pub mod definitions;
pub mod derive;
pub mod dns_failover;
pub mod dns_provider;
#[cfg(any(test, feature = "fixtures"))]
pub mod example;
mod files;
pub mod freeze;
pub mod git_address;
mod holders;
pub mod http_routing;
#[cfg_attr(not(feature = "json-schema"), path = "no_kind_schema.rs")]
mod kind_schema;
#[cfg(feature = "json-schema")]
mod kind_values;
#[cfg(feature = "json-schema")]
mod kind_violations;
mod load;
mod named_secrets;
pub mod names;
mod placement;
pub mod ports;
pub mod rdata;
pub(crate) mod recipient;
pub mod record_set;
mod references;
pub mod regressions;
mod renamed;
pub(crate) mod retired;
pub mod revocations;
pub mod scalars;
pub mod selector;
mod site_certificates;
pub mod spelling;
mod stacks;
pub mod traffic;
pub mod trusted_proxies;
mod unread_paths;
pub mod zone;

pub use accepted::without_accepted;
pub use acme::{Authority, Challenge, Eab, KeyType};
pub use addresses::*;
pub use cache::ModelCache;
pub use cluster::{
    Cluster, Drift, OnDivergence, OnFailure, OnNewerCommit, Policy, Unreachable, Wave,
};
pub use compose::changes::{engine_changes, server_passwords, stack_changes};
pub use compose::dockerignore::DockerIgnore;
pub use compose::follow_rule;
pub use compose::secret_uses::uses_beyond_logins;
pub use compose::stack;
pub use compose::syntax as compose_syntax;
pub use compose::{is_confidential_line, is_system_path};
pub use crosscheck::caa_exclusions;
pub use definition_secrets::SecretRecipe;
pub use definitions::{Backend, Certificate, Forward, Maintenance, Node, Placement, Site, Target};
pub use files::{brought_folders, brought_kinds, is_read, is_taken as is_taken_kind};
pub use holders::SitesByHost;
pub use load::{Loaded, cluster_name, ignored_inputs, load, load_cached, load_partly};
pub use named_secrets::SECRET_KEYS;
pub use recipient::Recipient;
pub use renamed::host_keys;
pub use unread_paths::UnreadPaths;
pub use zone::{Record, RecordType, Zone};

use crate::finding::{Findings, Location};
use crate::ids::NodeName;
use crate::yaml::{self, At};
use names::{DomainName, HostName, Label};

/// A definition with the file it came from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Defined<T> {
    pub file: Arc<str>,
    value: Arc<T>,
    /// Further files that it is made from.
    pub(crate) beside: Vec<Arc<str>>,
    /// Only those of the repository's own kinds have any.
    secrets: Vec<definition_secrets::NamedSecret>,
    /// The stack whose JSON is the value.
    stack: Option<Arc<stack::Stack>>,
}

impl<T> Deref for Defined<T> {
    type Target = T;
    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T> Defined<T> {
    pub(crate) fn new(file: Arc<str>, value: Arc<T>) -> Self {
        let secrets = Vec::new();
        Self {
            file,
            value,
            secrets,
            beside: Vec::new(),
            stack: None,
        }
    }

    fn parse(file: &str, bytes: &[u8]) -> Result<Self, Findings>
    where
        T: DeserializeOwned + JsonSchema,
    {
        let value = yaml::parse(file, bytes)?;
        Ok(Self::new(Arc::from(file), Arc::new(value)))
    }

    /// The place of a value in the definition's file.
    pub fn place<V>(&self, value: &At<V>) -> Location {
        value.location(&self.file)
    }

    /// The file as a whole.
    pub fn whole(&self) -> Location {
        Location::file(&*self.file)
    }

    pub fn files_beside(&self) -> &[Arc<str>] {
        &self.beside
    }

    /// The value, copied first if another model shares it.
    pub fn make_mut(&mut self) -> &mut T
    where
        T: Clone,
    {
        Arc::make_mut(&mut self.value)
    }
}

/// A whole, valid cluster repository. Handed out behind an `Arc`, never changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Model {
    pub cluster: Defined<Cluster>,
    pub nodes: BTreeMap<NodeName, Defined<Node>>,
    pub sites: BTreeMap<Label, Defined<Site>>,
    pub zones: BTreeMap<DomainName, Defined<Zone>>,
    pub forwards: BTreeMap<Label, Defined<Forward>>,
    pub certificates: BTreeMap<Label, Defined<Certificate>>,
    /// Repository-owned kinds: kind → name → value.
    pub definitions: BTreeMap<Label, BTreeMap<Label, Defined<Value>>>,
}

/// The zone that holds a name: the longest that it ends in.
pub fn zone_of<'a>(
    model: &'a Model,
    host: &HostName,
) -> Option<(&'a DomainName, &'a Defined<Zone>)> {
    zone_above(model, host.as_str())
}

/// The same for any name.
pub(super) fn zone_above<'a>(
    model: &'a Model,
    name: &str,
) -> Option<(&'a DomainName, &'a Defined<Zone>)> {
    let mut rest = name;
    loop {
        if let Some(found) = model.zones.get_key_value(rest) {
            return Some(found);
        }
        rest = rest.split_once('.')?.1;
    }
}

#[cfg(test)]
mod tests;
