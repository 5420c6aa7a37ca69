//! Reads the keys for which the definitions' public structs have no field. Those structs have checked
//! the file already; what they had to drop is read again here, and kept beside them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::cluster::WrittenOverride;
use super::definitions::{PlacementForm, Upstream, UpstreamForm, WrittenForward};
use super::dns_provider::WrittenChallengeZone;
use super::names::Label;
use super::regressions::RegressionPolicy;
use super::scalars::Several;
use super::{Defined, Model, Node, Placement};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::ids::{ComponentName, NodeName};
use crate::snapshot::Snapshot;
use crate::yaml::{self, At};

#[derive(Deserialize, JsonSchema)]
struct OfCluster {
    internal: Option<Several<Label>>,
    #[serde(default)]
    components: BTreeMap<ComponentName, WrittenOverride>,
    #[serde(default)]
    policy: RegressionPolicy,
    acme: Option<OfAcme>,
}

#[derive(Deserialize, JsonSchema)]
struct OfAcme {
    dns: Option<WrittenChallengeZone>,
}

#[derive(Deserialize, JsonSchema)]
struct OfSite {
    on: UpstreamForm,
}

#[derive(Deserialize, JsonSchema)]
struct OfZone {
    secondaries: OfSecondaries,
}

#[derive(Deserialize, JsonSchema)]
struct OfSecondaries {
    roles: Option<Vec<At<Label>>>,
}

struct SecondReading<'a> {
    snapshot: &'a Snapshot,
    nodes: &'a BTreeMap<NodeName, Defined<Node>>,
    findings: &'a mut Findings,
}

/// A placement by `roles` was parsed as an empty list of nodes, which is filled here.
pub(super) fn add(snapshot: &Snapshot, model: &mut Model, findings: &mut Findings) {
    let mut reading = SecondReading {
        snapshot,
        nodes: &model.nodes,
        findings,
    };
    if let Some(OfCluster {
        internal,
        components,
        policy,
        acme,
    }) = reading.parse(&model.cluster.file)
    {
        let further = &mut model.cluster.further;
        further.regressions = policy;
        *further.acme_dns = acme.and_then(|acme| acme.dns).unwrap_or_default();
        further.internals = internal.as_deref().unwrap_or_default().to_vec();
        further.placements = components
            .into_iter()
            .filter_map(|(name, entry)| Some((name, entry.on?)))
            .collect();
    }
    for site in model.sites.values_mut() {
        if matches!(&site.on, Some(Upstream::Nodes(nodes)) if nodes.is_empty())
            && let Some(OfSite { on }) = reading.parse(&site.file)
            && let UpstreamForm::Roles(roles) = on
        {
            let nodes = reading.nodes_with(roles, site);
            site.make_mut().on = Some(Upstream::Nodes(nodes));
        }
    }
    for forward in model.forwards.values_mut() {
        let Some(WrittenForward { on, by, to, .. }) = reading.parse(&forward.file) else {
            continue;
        };
        forward.further.by = by;
        forward.further.stack = to.stack.as_ref().map(ToString::to_string);
        if let PlacementForm::Roles(roles) = on {
            let nodes = reading.nodes_with(roles, forward);
            forward.make_mut().on = Placement::Nodes(nodes);
        }
    }
    for zone in model.zones.values_mut() {
        if matches!(&zone.secondaries.placement, Some(Placement::Nodes(nodes)) if nodes.is_empty())
            && let Some(OfZone { secondaries }) = reading.parse(&zone.file)
            && let Some(roles) = secondaries.roles
        {
            let nodes = reading.nodes_with(roles, zone);
            zone.make_mut().secondaries.placement = Some(Placement::Nodes(nodes));
        }
    }
}

impl SecondReading<'_> {
    fn parse<T: DeserializeOwned + JsonSchema>(&mut self, file: &str) -> Option<T> {
        let parsed = yaml::parse(file, self.snapshot.file(file)?);
        parsed.map_err(|found| self.findings.extend(found)).ok()
    }

    /// Each node has the place of the role that chose it. The definition keeps the roles.
    fn nodes_with<T>(
        &mut self,
        roles: Vec<At<Label>>,
        definition: &mut Defined<T>,
    ) -> Vec<At<NodeName>> {
        if roles.is_empty() {
            let finding = Finding::error(codes::EMPTY_LIST, "`roles` is empty");
            let finding = finding.at(definition.whole());
            self.findings.push(finding.hint("name at least one role"));
        }
        let nodes = self.nodes.iter().filter_map(|(name, node)| {
            let role = roles.iter().find(|role| node.has_role(role.as_str()))?;
            Some(role.with(name.clone()))
        });
        let nodes = nodes.collect();
        definition.further.roles = roles;
        nodes
    }
}
