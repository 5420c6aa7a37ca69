//! Plans a rendered bundle against the nodes' state, and reads the files that it would replace. Has
//! no way to write to a node.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use jiff::Timestamp;
use windlass_adapters::ports::NodeReader;
use windlass_engine::observed::Observed;
use windlass_engine::plan::harm::DefinitionChange;
use windlass_engine::plan::{self, Adopt, InstanceChecks, Inventory, Outline, Plan};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{Digest, NodeName, NodePath};
use windlass_model::model::regressions::RegressionId;
use windlass_model::model::{Loaded, Model};
use windlass_model::release::{Bundle, Release};
use windlass_model::snapshot::Snapshot;

use super::prepare::{PreparedCommit, RenderedCommit};

/// Options that an operator gives for a plan.
#[derive(Debug, Clone, Default)]
pub struct PlanOptions {
    pub retry: bool,
    pub adopt: Adopt,
}

/// `base_model` is that of the commit which the nodes hold. `base` returns another commit's
/// inventory, if that commit can still be read.
pub fn make(
    observed: &Observed,
    prepared: &PreparedCommit,
    rendered: &RenderedCommit,
    options: &PlanOptions,
    release_fences: &BTreeMap<NodeName, u64>,
    base_model: Option<&Model>,
    base: impl FnOnce(&str) -> Option<Inventory>,
) -> Plan {
    let base = plan::base_commit(observed).and_then(base);
    let components = Some(&*rendered.components);
    let base_instances = base_model.map(|model| InstanceChecks::new(model, components));
    let mut plan = plan::make(&plan::Input {
        base_instances: base_instances.as_ref(),
        release_fences,
        retry: options.retry,
        adopt: &options.adopt,
        ..plan::Input::new(
            &Outline::new(&rendered.model, components),
            &rendered.bundle,
            &prepared.snapshot.subject,
            observed,
            base.as_ref(),
            Timestamp::now(),
        )
    });
    if !plan.turns.is_empty() {
        plan.add_cautions(&rendered.bundle.remarks);
    }
    plan
}

/// `before`: the newest commit on the nodes.
pub fn object_to_harm(
    plan: &mut Plan,
    before: &Loaded,
    prepared: &PreparedCommit,
    accepted: &[RegressionId],
) {
    if let Some(rendered) = &prepared.rendered {
        let change = DefinitionChange {
            before,
            model: &rendered.model,
            bundle: &rendered.bundle,
            components: &rendered.components,
            findings: &prepared.findings,
        };
        change.object(plan, accepted);
    }
}

/// The plan of merging a pull request, without history and options.
pub(crate) fn of_pull_request(
    model: &Model,
    bundle: &Bundle,
    snapshot: &Snapshot,
    observed: &Observed,
    base: &Inventory,
) -> Plan {
    plan::make(&plan::Input::new(
        &Outline::new(model, None),
        bundle,
        &snapshot.subject,
        observed,
        Some(base),
        Timestamp::now(),
    ))
}

/// Reads from the nodes the files that the plan replaces or removes, except secret ones. A file
/// that `known` has with the same digest is taken from there, which saves reading it from its node.
pub async fn old_contents(
    nodes: &impl NodeReader,
    plan: &Plan,
    known: Option<&Bundle>,
) -> BTreeMap<NodeName, BTreeMap<NodePath, Vec<u8>>> {
    let turns = plan.turns.iter().map(async |(node, turn)| {
        let known = known.and_then(|known| known.releases.get(node));
        let (mut held, mut paths) = (BTreeMap::new(), Vec::new());
        for change in turn.changes.iter().filter(|change| !change.secret) {
            let Some(before) = change.before else {
                continue;
            };
            match known.and_then(|known| same(known, &change.path, before)) {
                Some(content) => drop(held.insert(change.path.clone(), content)),
                None => paths.push(change.path.clone()),
            }
        }
        if !paths.is_empty() {
            // A file that cannot be read is shown as changed, without its difference.
            held.extend(nodes.read_files(node, &paths).await.unwrap_or_default());
        }
        (node.clone(), held)
    });
    join_all(turns).await.into_iter().collect_map()
}

fn same(release: &Release, path: &NodePath, digest: Digest) -> Option<Vec<u8>> {
    let file = release.meta.files.get(path);
    // A node writes the SOA serial into its zone files, so their bytes differ from the release's.
    file.filter(|file| file.digest == digest && !file.secret && !file.serial)?;
    release.contents.get(path).map(|content| content.to_vec())
}
