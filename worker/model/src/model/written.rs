//! Definitions as they are written: a released struct, which cannot grow, and the keys beyond it.
//! A new key is a field of a type that `FurtherKeys` holds.

mod parse;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::cluster::{BackupStart, SoakTurns, WrittenOverride, WrittenPolicy};
use super::definitions::{PlacementForm, Ssh, UpstreamForm, WrittenForward};
use super::dns_provider::WrittenChallengeZone;
use super::names::Label;
use super::regressions::RegressionPolicy;
use super::scalars::Several;
use super::selector::Selector;
use super::traffic::TrafficPolicy;
use super::zone::WrittenSecondaries;
use super::{Acme, Cluster, Retired, Site, Zone, jumps};
use crate::extra_keys;
use crate::ids::{ComponentName, Digest, NodeName};
use crate::pin::ComponentPin;
use crate::yaml::{At, Extended};

pub use parse::{cluster, node};
pub(super) use parse::{forward, plain, site, zone};

pub type WrittenCluster = Extended<Cluster, ClusterKeys>;
pub type WrittenSite = Extended<Site, SiteKeys>;
pub type WrittenZone = Extended<Zone, ZoneKeys>;

extra_keys! {
    #[derive(Debug, Default, PartialEq, Eq, JsonSchema)]
    #[schemars(rename = "Cluster")]
    pub struct ClusterKeys {
        internal: Option<Several<Label>>,
        #[schemars(skip)]
        policy: WrittenPolicy,
        acme: Option<Extended<Acme, AcmeKeys>>,
        components: BTreeMap<ComponentName, WrittenOverride>,
        /// The components of Windlass that the cluster uses, and their release.
        built_in: Option<ComponentPin>,
        /// With `with-first-data`, which `init` writes, the first database or volume brings backups.
        /// Windlass then removes the key. Delete it earlier if the cluster needs no backups.
        backups: Option<BackupStart>,
    }
}

extra_keys! {
    #[derive(Debug, Default, PartialEq, Eq, JsonSchema)]
    #[schemars(rename = "Acme")]
    struct AcmeKeys {
        #[schemars(skip)]
        dns: Option<WrittenChallengeZone>,
    }
}

// Not an `Extended`, which cannot take a required key such as `ssh` from its base.
/// A machine of the cluster, named after its file.
#[derive(Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "Node", deny_unknown_fields)]
pub struct WrittenNode {
    /// Components and definitions select nodes by role. An unused role gets a warning (WL227).
    roles: Vec<At<Label>>,
    /// The address in each network that clients, other nodes and the worker connect to.
    addresses: BTreeMap<Label, At<IpAddr>>,
    /// Behind NAT: the address in each network that `ip addr` shows. Default: `addresses`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    listen: BTreeMap<Label, At<IpAddr>>,
    /// How the worker logs in.
    ssh: Extended<Ssh, SshKeys>,
    /// `soon` removes the node's addresses from the zones; `true` also removes its roles. Default:
    /// `false`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    retired: Option<At<Retired>>,
    /// Values for templates. Values under a component's name override that component's variables.
    #[serde(default)]
    vars: Map<String, Value>,
}

extra_keys! {
    #[derive(Debug, Default, PartialEq, Eq, JsonSchema)]
    #[schemars(rename = "Ssh")]
    struct SshKeys {
        jump: Vec<At<NodeName>> => jumps::all,
    }
}

extra_keys! {
    #[derive(Debug, Default, PartialEq, Eq, JsonSchema)]
    #[schemars(rename = "Site")]
    pub struct SiteKeys {
        on: Option<UpstreamForm>,
        /// Closes the site for maintenance: visitors get its `maintenance` page with status 503.
        #[schemars(default)]
        closed: At<bool>,
        /// While `closed`: the SHA-256 of the token that opens the site for its owner, from `windlass app maintenance`.
        bypass: Option<At<Digest>>,
        /// What follows when visitors' requests fail.
        #[schemars(default)]
        traffic: TrafficPolicy,
    }
}

extra_keys! {
    #[derive(Debug, Default, PartialEq, Eq, JsonSchema)]
    #[schemars(rename = "Zone")]
    pub struct ZoneKeys {
        #[schemars(skip)]
        secondaries: WrittenSecondaries,
    }
}

/// What a definition has beyond its released struct. Only the field of its kind is set, and none
/// if it is derived.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FurtherKeys {
    cluster: Option<Arc<ClusterKeys>>,
    node: Option<Arc<WrittenNode>>,
    site: Option<Arc<SiteKeys>>,
    zone: Option<Arc<ZoneKeys>>,
    forward: Option<Arc<WrittenForward>>,
    /// Of a site: the stack in `on`. Of a forward: the stack in `to`.
    pub stack: Option<String>,
    /// Whether the service of a site or forward has `x-stopped`.
    pub(super) is_stopped: bool,
    /// Of a forward to a stack: the nodes that publish the port. `to.node` is the first.
    pub instances: Vec<NodeName>,
}

impl FurtherKeys {
    /// All networks of `internal`, the preferred one first.
    pub fn internals(&self) -> &[At<Label>] {
        let cluster = self.cluster.as_ref();
        cluster
            .and_then(|keys| keys.internal.as_deref())
            .unwrap_or_default()
    }

    /// `components.NAME.on`.
    pub fn placement(&self, component: &str) -> Option<&At<Selector>> {
        self.cluster
            .as_ref()?
            .components
            .get(component)?
            .on
            .as_ref()
    }

    pub(super) fn placements(&self) -> impl Iterator<Item = &At<Selector>> {
        let entries = self
            .cluster
            .iter()
            .flat_map(|keys| keys.components.values());
        entries.filter_map(|entry| entry.on.as_ref())
    }

    pub(super) fn pin(&self) -> Option<&ComponentPin> {
        self.cluster.as_ref()?.built_in.as_ref()
    }

    /// Whether the cluster has `backups: with-first-data`.
    pub fn awaits_backups(&self) -> bool {
        let keys = self.cluster.as_ref();
        keys.is_some_and(|keys| keys.backups.is_some())
    }

    pub fn regressions(&self) -> RegressionPolicy {
        let policy = self.cluster.as_ref().map(|keys| keys.policy.regressions());
        policy.unwrap_or_default()
    }

    pub fn soak_turns(&self) -> SoakTurns {
        let written = self.cluster.as_ref().map(|keys| keys.policy.soak_turns);
        written.unwrap_or_default()
    }

    pub(super) fn acme_dns(&self) -> Option<&WrittenChallengeZone> {
        self.cluster.as_ref()?.acme.as_ref()?.extra.dns.as_ref()
    }

    /// A node's jump nodes after the first.
    pub(super) fn later_jumps(&self) -> &[At<NodeName>] {
        let later = self
            .node
            .as_ref()
            .and_then(|node| node.ssh.extra.jump.get(1..));
        later.unwrap_or_default()
    }

    /// A site's `closed`, if it is true.
    pub fn closed(&self) -> Option<&At<bool>> {
        Some(&self.site.as_ref()?.closed).filter(|closed| closed.value)
    }

    /// Whether a site shows its maintenance page, or a forward leads to a stopped service.
    pub fn is_closed(&self) -> bool {
        self.closed().is_some() || self.is_stopped
    }

    /// A site's `bypass`, if it has `closed`.
    pub fn bypass(&self) -> Option<&At<Digest>> {
        self.closed().and(self.site.as_ref()?.bypass.as_ref())
    }

    pub fn traffic(&self) -> TrafficPolicy {
        let written = self.site.as_ref().map(|keys| keys.traffic.clone());
        written.unwrap_or_default()
    }

    pub(super) fn upstream(&self) -> Option<&UpstreamForm> {
        self.site.as_ref()?.on.as_ref()
    }

    /// The `roles` that choose the nodes of a site, a forward or a zone's secondaries.
    pub(super) fn roles(&self) -> Option<&[At<Label>]> {
        let listeners = self.forward.as_ref().map(|forward| &forward.on);
        match (self.upstream(), listeners) {
            (Some(UpstreamForm::Roles(roles)), _) | (_, Some(PlacementForm::Roles(roles))) => {
                Some(roles.as_slice())
            }
            _ => self.zone.as_ref()?.secondaries.roles.as_deref(),
        }
    }

    /// A forward's carrier.
    pub fn by(&self) -> Option<&At<ComponentName>> {
        self.forward.as_ref()?.by.as_ref()
    }
}
