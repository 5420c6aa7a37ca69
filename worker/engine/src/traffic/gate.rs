//! Chooses the sites whose visitors may fail a roll. The plan carries the choice.
//!
//! A stranger who floods a failing request could hold a roll back. So only an edit of the site or
//! its stack counts, and never a renewal, a repair, or a node that catches up.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_model::model::regressions::{RegressionId, RegressionKind};
use windlass_model::model::stack::{ServiceKind, Stack};
use windlass_model::model::{Defined, Model, Site};
use windlass_model::release::{Bundle, RequestCounter};

use crate::plan::{ChangeKind, FileChange, GatedSite, Plan, SharedPart, TrafficGate};

impl TrafficGate {
    pub fn new(model: &Model, bundle: &Bundle, plan: &Plan, accepted: &[RegressionId]) -> Self {
        let edges = edges(bundle, plan);
        let turns = plan.turns.values().filter(|turn| turn.base.is_some());
        let changes = turns.flat_map(|turn| &turn.changes);
        // The reasons of a renewed certificate or secret may include old edits that changed no file.
        let plain = changes.clone().filter(|change| !change.secret);
        let edited = BTreeSet::from_iter(plain.flat_map(reasons));
        let own = changes.filter(|it| !reasons(it).any(|file| file.starts_with("secrets/")));
        let stacks = BTreeSet::from_iter(own.flat_map(reasons).filter_map(stack_of));
        let permanent = &model.cluster.policy.accept;
        let accepted = [accepted, permanent.as_slice()].concat();
        let is_rolled_out = |node: &NodeName| plan.unchanged.contains_key(node);
        let gated = |name: &Label, site: &Defined<Site>| {
            let (policy, stack) = (site.traffic.clone(), site.stack());
            let at_instances = stack.is_some_and(|stack| stacks.contains(stack))
                && !model.instances(site).into_iter().any(is_rolled_out);
            let at_edges = edited.contains(&*site.file) && !edges.keys().any(is_rolled_out);
            let defined = stack.and_then(|name| model.stack(name));
            let is_gated = policy.gate && !Self::is_accepted(name, &accepted);
            (is_gated && (at_instances || at_edges)).then(|| GatedSite {
                policy,
                stack: stack.map(str::to_owned),
                at_instances,
                at_edges,
                migrates: at_instances && defined.is_some_and(has_job),
                shared: defined.and_then(shared_part),
                error_script: None,
            })
        };
        let sites = model.sites.iter().filter(|_| !edges.is_empty());
        let sites = sites.filter_map(|(name, site)| Some((name.clone(), gated(name, site)?)));
        Self {
            sites: BTreeMap::from_iter(sites),
            edges,
        }
    }

    pub fn is_accepted(site: &Label, accepted: &[RegressionId]) -> bool {
        let mut entries = accepted.iter();
        entries.any(|it| it.kind == RegressionKind::RequestsFailing && it.subject == site.as_str())
    }

    pub fn store_in(self, plan: &mut Plan) {
        plan.traffic_gate = (!self.sites.is_empty()).then_some(self);
    }
}

fn reasons(change: &FileChange) -> impl Iterator<Item = &str> {
    change.because.iter().map(|(file, _)| file.as_str())
}

fn stack_of(file: &str) -> Option<&str> {
    Some(file.strip_prefix("stacks/")?.split_once('/')?.0)
}

/// The edges that take part in the roll, and had their counter before it.
fn edges(bundle: &Bundle, plan: &Plan) -> BTreeMap<NodeName, RequestCounter> {
    let releases = bundle.releases.iter().filter(|(node, _)| !plan.skips(node));
    let edges = releases.filter_map(|(node, release)| {
        let counter = release.meta.request_counter.clone()?;
        let mut changes = plan.turns.get(node).into_iter().flat_map(|it| &it.changes);
        let is_new =
            changes.any(|it| it.kind == ChangeKind::Create && it.path.as_str() == counter.command);
        (!is_new).then(|| (node.clone(), counter))
    });
    BTreeMap::from_iter(edges)
}

fn has_job(stack: &Stack) -> bool {
    let mut services = stack.services.values();
    services.any(|service| service.kind == ServiceKind::Job)
}

fn shared_part(stack: &Stack) -> Option<SharedPart> {
    let kind = |name: &String| stack.services.get(name).map(|service| service.kind);
    let is_code = |name: &String| {
        let is_lasting = matches!(
            kind(name),
            Some(ServiceKind::Internal | ServiceKind::Published)
        );
        is_lasting && !stack.servers.contains_key(name)
    };
    let mut callers = stack.dependencies.iter();
    if callers.any(|(name, needs)| {
        kind(name) == Some(ServiceKind::Published) && needs.iter().any(is_code)
    }) {
        return Some(SharedPart::Code);
    }
    (stack.services.len() > 1 || stack.database.is_some()).then_some(SharedPart::State)
}

/// The versions that lead to the last one, the oldest first. A return drops the versions that it
/// undoes, so that one of them is judged when it comes again.
pub(super) fn lineage<T>(versions: &[T], is_same: impl Fn(&T, &T) -> bool) -> Vec<&T> {
    let mut kept: Vec<&T> = Vec::new();
    for version in versions {
        if let Some(index) = kept.iter().position(|other| is_same(other, version)) {
            kept.truncate(index);
        }
        kept.push(version);
    }
    kept
}

/// Whether `new` ran before the last of the `earlier` versions, which begin with the oldest.
pub fn is_return<T: PartialEq>(earlier: &[T], new: &T) -> bool {
    let mut kept = lineage(earlier, T::eq);
    kept.pop();
    kept.contains(&new)
}
