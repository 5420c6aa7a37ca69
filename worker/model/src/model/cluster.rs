//! `cluster.yaml`: the cluster's name, networks, order of nodes and policy.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use ipnet::IpNet;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use super::acme::Acme;
use super::freeze::Freeze;
use super::names::{DomainName, Label};
use super::recipient::Recipient;
use super::regressions::{OnRegression, RegressionId, RegressionPolicy};
use super::scalars::{OneOrMany, Percent, Seconds, Several};
use super::selector::Selector;
use crate::ids::{ClusterName, ComponentName, NodeName};
use crate::pin::ComponentPin;
use crate::yaml::At;

/// The settings of the whole cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// The cluster's name. Nodes record it and refuse another cluster's worker, so a new name needs
    /// `renamed_from`.
    pub name: ClusterName,
    /// The previous name. Remove it once every node has been rolled with the new name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renamed_from: Option<At<ClusterName>>,
    /// The cluster's domain, for templates.
    pub domain: DomainName,
    /// The CIDR ranges of each network, by name. A node's address must be inside the network that
    /// it names.
    #[schemars(with = "BTreeMap<Label, OneOrMany<String>>")]
    pub networks: BTreeMap<Label, At<OneOrMany<IpNet>>>,
    /// Every node once, in the order of their turns. A zone's primary may come before or after its
    /// secondaries.
    pub order: Vec<At<NodeName>>,
    /// Where sites are published.
    pub edge: Edge,
    /// The network for traffic between nodes: site instances, zone transfers and forwards. With a
    /// list, two nodes use the first network that they share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "internal_schema")]
    internal: Option<Several<Label>>,
    /// Waves, deadlines and safety limits of rolls.
    #[serde(default)]
    pub policy: Policy,
    /// Enables automatic certificates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acme: Option<Acme>,
    /// Who can decrypt the files in `secrets/`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secrets: Option<Secrets>,
    /// Cluster-wide settings of each component, by name.
    #[serde(default)]
    pub components: BTreeMap<ComponentName, ComponentOverride>,
    /// The components of Windlass that the cluster uses, and their release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub built_in: Option<ComponentPin>,
    /// With `with-first-data`, which `init` writes, the first database or volume brings backups.
    /// Windlass then removes the key. Delete it earlier if the cluster needs no backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<BackupStart>,
}

impl Cluster {
    /// The networks of `internal`, the preferred one first.
    pub fn internals(&self) -> &[At<Label>] {
        self.internal.as_deref().unwrap_or_default()
    }

    /// The nodes that `components.NAME.on` chooses for a component.
    pub fn placement(&self, component: &str) -> Option<&At<Selector>> {
        self.components.get(component)?.on.as_ref()
    }

    pub(super) fn placements(&self) -> impl Iterator<Item = &At<Selector>> {
        let entries = self.components.values();
        entries.filter_map(|entry| entry.on.as_ref())
    }

    /// Whether the first database or volume will bring backups.
    pub fn awaits_backups(&self) -> bool {
        self.backups == Some(BackupStart::WithFirstData)
    }
}

/// The encrypted secrets of the repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Secrets {
    /// The age public keys of the worker and of everyone who edits secrets, as `age-keygen -y`
    /// prints them.
    pub recipients: Vec<At<Recipient>>,
}

/// The nodes that the sites' host names resolve to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Edge {
    /// The role of the edge nodes. Each needs an address in `network` or `network6`.
    pub role: At<Label>,
    /// The edge network, whose addresses are published in DNS.
    pub network: At<Label>,
    /// A second network to publish, usually for IPv6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network6: Option<At<Label>>,
    /// A domain for DNS failover, such as Consul's. Where a CNAME is possible, a site's hosts
    /// become aliases of `<site>.<domain>`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aliases: Option<At<DomainName>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ComponentOverride {
    /// Overrides the component's variables on all nodes. A node's own `vars` take precedence.
    #[serde(default)]
    pub vars: Map<String, Value>,
    /// The nodes that get the component. Default: `on` of its component.yaml.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on: Option<At<Selector>>,
}

fn internal_schema(generator: &mut SchemaGenerator) -> Schema {
    let one = generator.subschema_for::<Option<Label>>();
    let several = generator.subschema_for::<Vec<Label>>();
    json_schema!({ "anyOf": [one, several] })
}

/// How a roll proceeds, and what stops it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Policy {
    /// The waves, each a count, a share of the roll's nodes (`30%`, rounded down, at least one) or
    /// a list of nodes. Remaining nodes go one at a time.
    pub serial: Vec<At<Wave>>,
    /// How long a node's gates must keep passing before the next turn.
    pub min_healthy_time: At<Seconds>,
    pub soak_turns: SoakTurns,
    /// How long a node may take to become healthy.
    pub healthy_deadline: At<Seconds>,
    /// How long the roll may continue without any node becoming healthy. It starts anew after a
    /// node's actions, which have their own timeouts.
    pub progress_deadline: At<Seconds>,
    /// The rollback timer: how long a changed node waits for a new SSH connection before it rolls
    /// back automatically.
    pub reconnect_deadline: At<Seconds>,
    pub on_failure: OnFailure,
    pub on_newer_commit: OnNewerCommit,
    pub unreachable: Unreachable,
    pub drift: Drift,
    pub on_divergence: OnDivergence,
    /// How many nodes of each role must be reachable before a roll starts, such as `{ edge: 2 }`.
    pub quorum: BTreeMap<Label, At<u32>>,
    /// Guards against mass deletion.
    pub limits: Limits,
    /// Periods in which nothing is rolled.
    pub freeze: Vec<At<Freeze>>,
    /// Blocks all rolls until it is removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lock: Option<Lock>,
    pub on_regression: OnRegression,
    /// Intended regressions, as the roll's report names them.
    pub accept: Vec<RegressionId>,
}

impl Policy {
    pub fn regressions(&self) -> RegressionPolicy {
        RegressionPolicy {
            on_regression: self.on_regression,
            accept: self.accept.clone(),
        }
    }
}

impl Default for Policy {
    fn default() -> Self {
        let seconds = |seconds| At::nowhere(Seconds::new(seconds));
        Self {
            serial: vec![At::nowhere(Wave::Count(1))],
            min_healthy_time: seconds(10),
            soak_turns: SoakTurns::default(),
            healthy_deadline: seconds(120),
            progress_deadline: seconds(600),
            reconnect_deadline: seconds(30),
            on_failure: OnFailure::default(),
            on_newer_commit: OnNewerCommit::default(),
            unreachable: Unreachable::default(),
            drift: Drift::default(),
            on_divergence: OnDivergence::default(),
            quorum: BTreeMap::new(),
            limits: Limits::default(),
            freeze: Vec::new(),
            lock: None,
            on_regression: OnRegression::default(),
            accept: Vec::new(),
        }
    }
}

/// When a cluster gets its backups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum BackupStart {
    /// In the commit that adds the first database or volume.
    WithFirstData,
}

/// Which turns wait for `min_healthy_time`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SoakTurns {
    /// Every turn.
    #[default]
    All,
    /// The first turn of each change, the last turn, and turns that put a quorum at stake. The
    /// starter repository sets this.
    Canary,
}

/// What happens when a node fails.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OnFailure {
    /// All nodes of the roll are rolled back, in reverse order.
    #[default]
    RollbackAll,
    /// The failed node is rolled back; finished nodes keep the release unless their gates are still
    /// pending.
    Stop,
}

/// What a healthy roll does when a newer commit arrives. A roll with a failing gate is always
/// rolled back.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OnNewerCommit {
    /// It finishes first.
    #[default]
    Wait,
    /// It ends after the current turns, without a rollback.
    Stop,
}

/// What happens if a node is unreachable when a roll starts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Unreachable {
    /// The node is skipped, and catches up when it returns.
    #[default]
    Skip,
    /// Nothing is rolled.
    Refuse,
}

/// What happens if managed files were edited on a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Drift {
    /// The roll is refused.
    #[default]
    Refuse,
    /// The files are replaced, and a copy is kept.
    Overwrite,
}

/// What happens if a merged pull request differs from its preview.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OnDivergence {
    /// It is rolled, and the difference is reported.
    #[default]
    Roll,
    /// Nothing is rolled until someone with merge rights comments `windlass release`.
    Wait,
}

/// How much one roll may remove. A limit applies once at least 10 such items exist.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// The share of DNS records.
    pub dns_records: Percent,
    /// The share of backends.
    pub backends: Percent,
    /// The share of managed files.
    pub files: Percent,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            dns_records: Percent::new(30),
            backends: Percent::new(30),
            files: Percent::new(50),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Lock {
    /// The reason shown when a roll is refused.
    pub reason: String,
}

/// One wave of a roll.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Wave {
    Count(u32),
    Share(Percent),
    Nodes(Vec<At<NodeName>>),
}

impl<'de> Deserialize<'de> for Wave {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Waves;
        impl<'de> Visitor<'de> for Waves {
            type Value = Wave;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number of nodes, a share such as `30%`, or a list of nodes")
            }
            fn visit_u64<E: de::Error>(self, value: u64) -> Result<Wave, E> {
                u32::try_from(value)
                    .ok()
                    .filter(|count| *count > 0)
                    .map(Wave::Count)
                    .ok_or_else(|| E::custom("a wave has at least one node"))
            }
            fn visit_i64<E: de::Error>(self, value: i64) -> Result<Wave, E> {
                self.visit_u64(u64::try_from(value).unwrap_or(0))
            }
            fn visit_str<E: de::Error>(self, value: &str) -> Result<Wave, E> {
                Percent::try_from(value.to_owned())
                    .map(Wave::Share)
                    .map_err(E::custom)
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Wave, A::Error> {
                let mut nodes = Vec::new();
                while let Some(node) = seq.next_element()? {
                    nodes.push(node);
                }
                Ok(Wave::Nodes(nodes))
            }
        }
        deserializer.deserialize_any(Waves)
    }
}

impl JsonSchema for Wave {
    fn schema_name() -> Cow<'static, str> {
        "Wave".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let share = generator.subschema_for::<Percent>();
        let node = generator.subschema_for::<NodeName>();
        json_schema!({
            "anyOf": [
                { "type": "integer", "minimum": 1 },
                share,
                { "type": "array", "items": node, "minItems": 1 },
            ]
        })
    }
}
