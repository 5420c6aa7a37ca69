//! Renders the releases of all nodes in parallel, and joins them in a fixed order, so that the
//! number of threads does not change the bundle.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rayon::prelude::*;
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::Digest;
use windlass_model::release::{Bundle, Release, ReleaseMeta};

use super::acme_reachability::{unanswered, unreachable_paths};
use super::cache::{Compiled, Engines, RenderCache};
use super::carriers::{uncarried, unclosed};
use super::certificates::{missing, needing_action, pending, pending_hosts};
use super::context::{NodeScope, SharedContext};
use super::engine::Engine;
use super::files::RenderedFile;
use super::forward_carriers::unclear;
use super::inputs::Inputs;
use super::keys::malformed;
use super::lockouts::lockouts;
use super::member_rules::at_risk;
use super::node_values::unread_listen;
use super::offered::Offered;
use super::own_lines::own_lines;
use super::placement_rules::{bare_edges, unread_internals};
use super::release::NodeRelease;
use super::roles::unused_roles;
use super::secret_exposure::exposed;
use super::slow_failover::slow_failover;
use super::sources::{Places, sources};
use super::typed_vars::typed;
use super::unread::{how_to_update, unread};
use super::users::unusable_users;
use super::vars::{at_override, overrides};
use super::worker_login::ended_logins;
use super::{application_files, gate_values, node_programs, zone_values};
use crate::component::{Components, Folder};

/// Has a bundle only where no finding is an error.
#[derive(Debug)]
pub struct RenderResult {
    pub bundle: Option<Bundle>,
    pub findings: Findings,
}

/// Renders every node. The cache then holds what this render used, and nothing else.
pub fn render(inputs: Inputs<'_>, cache: &mut RenderCache) -> RenderResult {
    let engines = engines(inputs.components, cache);
    let mut findings: Findings = engines.values().flat_map(|c| c.findings.clone()).collect();
    // Before the values change their form, because it leads to the lines as they are written.
    findings.extend(own_lines(&inputs));
    let (model, found) = typed(&inputs);
    findings.extend(found);
    let inputs = Inputs {
        model: &model,
        ..inputs
    };
    findings.extend(before_rendering(&inputs, &engines));
    if findings.has_errors() {
        return refused(findings);
    }
    let shared = SharedContext::new(inputs, &engines);
    let nodes = shared.scopes();
    let (offered, found) = Offered::new(&inputs, &engines, &nodes);
    findings.extend(found.into_iter().map(|own| at_variable(&inputs, own)));
    if findings.has_errors() {
        return refused(findings);
    }
    let nodes = with_gates(nodes, (&shared, &engines, cache, &offered));
    let results: Vec<(Release, Vec<RenderedFile>, Findings, Places)> = nodes
        .into_par_iter()
        .map(|node| NodeRelease::new(&shared, &engines, cache, &offered, &node).make())
        .collect();
    let mut releases = BTreeMap::new();
    let mut used = Vec::new();
    let mut rendered = 0;
    let mut places = Places::new();
    for (mut release, outputs, found, written) in results {
        add_offers(&offered, &mut release.meta);
        places.extend(written);
        findings.extend(found.into_iter().map(|own| at_variable(&inputs, own)));
        for output in outputs {
            rendered += usize::from(output.fresh);
            used.push((output.key, output.made));
        }
        releases.insert(release.meta.node.clone(), release);
    }
    *cache = RenderCache {
        engines: by_digest(inputs.components, engines),
        files: used.into_iter().collect_map(),
        rendered,
    };
    if findings.has_errors() {
        return refused(findings);
    }
    let findings = once(findings);
    let mut bundle = Bundle::new(inputs.snapshot.commit.clone(), releases);
    bundle.incomplete = missing(&inputs, &bundle, &offered);
    bundle.pending = pending_hosts(&inputs);
    (bundle.ports, bundle.remarks) = (offered.ports, offered.remarks);
    // Freeing the values of many sites takes as long as this does.
    (bundle.sources, ()) = rayon::join(|| sources(&inputs, &bundle, &places), || drop(shared));
    let findings = findings.into_iter().chain(needing_action(&inputs, &bundle));
    let findings = findings.chain(pending(&inputs));
    RenderResult {
        findings: findings.collect(),
        bundle: Some(bundle),
    }
}

/// The offers that a release records of its own node.
fn add_offers(offered: &Offered, meta: &mut ReleaseMeta) {
    meta.application_files = application_files::of_node(&offered.application_files, &meta.node);
    meta.request_counter = node_programs::request_counter(&offered.request_counters, &meta.node);
    meta.trials = node_programs::trials(&offered.trials, &meta.node);
}

fn before_rendering(inputs: &Inputs<'_>, engines: &Engines<'_>) -> Findings {
    let mut findings = Findings::default();
    findings.extend(overrides(inputs));
    findings.extend(unanswered(inputs));
    findings.extend(unreachable_paths(inputs.model));
    findings.extend(unread(inputs));
    findings.extend(zone_values::unread::unread(inputs, how_to_update));
    findings.extend(unread_listen(inputs, how_to_update));
    findings.extend(unread_internals(inputs));
    // A component's test renders it alone, and what the others carry or use is not its business.
    if inputs.components.is_complete() {
        findings.extend(at_risk(inputs));
        findings.extend(uncarried(inputs, engines));
        findings.extend(unclosed(inputs));
        findings.extend(unclear(inputs));
        findings.extend(bare_edges(inputs));
        findings.extend(unused_roles(inputs));
    }
    findings.extend(lockouts(inputs));
    findings.extend(ended_logins(inputs));
    findings.extend(slow_failover(inputs));
    findings.extend(unusable_users(inputs));
    findings.extend(malformed(inputs));
    findings
}

/// Adds `gates` where a component reads it. All gates are then rendered twice.
fn with_gates<'a>(
    mut nodes: Vec<NodeScope<'a>>,
    (shared, engines, cache, offered): (&SharedContext<'_>, &Engines<'_>, &RenderCache, &Offered),
) -> Vec<NodeScope<'a>> {
    if !engines.values().any(|own| own.engine.reads("gates")) {
        return nodes;
    }
    let of_node = |node| NodeRelease::new(shared, engines, cache, offered, node).promises();
    let gates = gate_values::gates(&nodes.iter().flat_map(of_node).collect::<Vec<_>>());
    for node in &mut nodes {
        node.scope.insert("gates", Arc::clone(&gates));
    }
    nodes
}

/// Moves the failure of a command, gate or offer to the line that sets its variable.
fn at_variable(inputs: &Inputs<'_>, finding: Finding) -> Finding {
    let model = inputs.model;
    let folder = finding
        .component
        .as_ref()
        .and_then(|name| inputs.components.get(name.as_str()));
    let node = finding.node.as_ref().and_then(|name| model.nodes.get(name));
    let (Some(folder), Some(node)) = (folder, node) else {
        return finding;
    };
    let files = [&model.cluster.file, &node.file].map(Arc::clone);
    at_override(inputs.snapshot, folder, &files, finding)
}

fn refused(findings: Findings) -> RenderResult {
    RenderResult {
        bundle: None,
        findings: once(findings),
    }
}

fn engines<'a>(components: &'a Components, cache: &RenderCache) -> Engines<'a> {
    let folders: Vec<&Folder> = components.iter().collect();
    folders
        .into_par_iter()
        .map(|folder| (folder.name().as_str(), engine_of(folder, cache)))
        .collect()
}

fn engine_of(folder: &Folder, cache: &RenderCache) -> Arc<Compiled> {
    let compiled = cache.engines.get(&folder.digest).cloned();
    compiled.unwrap_or_else(|| {
        let (engine, mut findings) = Engine::new(folder);
        findings.extend(exposed(folder, &engine));
        Arc::new(Compiled { engine, findings })
    })
}

fn by_digest(components: &Components, engines: Engines<'_>) -> BTreeMap<Digest, Arc<Compiled>> {
    let digests = components
        .iter()
        .map(|folder| (folder.name().as_str(), folder.digest));
    let digests: BTreeMap<&str, Digest> = digests.collect_map();
    let engines = engines.into_iter();
    engines
        .filter_map(|(name, compiled)| Some((*digests.get(name)?, compiled)))
        .collect_map()
}

/// A template's mistake is reported for the first node only.
fn once(findings: Findings) -> Findings {
    let mut seen = BTreeSet::new();
    let findings = findings.sorted().into_iter();
    findings
        .filter(|finding| seen.insert((finding.at.clone(), finding.code, finding.message.clone())))
        .collect()
}
