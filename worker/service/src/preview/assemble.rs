//! Fills in the `Preview` from findings, plan and differences.

use std::collections::BTreeMap;

use windlass_engine::observed::{NodeObservation, Observed};
use windlass_engine::plan::{Inventory, Plan, harm};
use windlass_model::codes::git as codes;
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::{Against, Preview, RenderedFinding, Roll, Verdict};
use windlass_report::report::diff::{self, FileDiff, Fingerprints};

/// Further findings are left out, so that a broken pull request cannot fill the database and the
/// comment.
const MOST_FINDINGS: usize = 200;

pub(crate) type Diffs = BTreeMap<NodeName, Vec<FileDiff>>;

/// A finding for each file that cannot be merged.
pub fn conflicts(files: &[String]) -> Findings {
    let findings = files.iter().map(|file| {
        let message =
            "the pull request and the branch both changed this file, and cannot be merged";
        Finding::error(codes::CONFLICT, message)
            .at(Location::file(file))
            .hint("merge or rebase the branch into the pull request and resolve the conflict there")
    });
    findings.collect()
}

pub(super) fn conflicted(preview: &mut Preview, files: Vec<String>) {
    preview.findings = RenderedFinding::all(&conflicts(&files), &Snapshot::default());
    preview.verdict = Verdict::Conflicted { files };
}

pub fn findings(preview: &mut Preview, findings: &Findings, snapshot: &Snapshot) {
    let findings = findings.iter().take(MOST_FINDINGS);
    let shown = findings.map(|finding| RenderedFinding::from_finding(finding, snapshot));
    preview.findings.extend(shown);
    if preview.has_errors() {
        preview.verdict = Verdict::Refused;
    }
}

/// Warns if the roll will wait for acceptance of a warning that the preview has.
pub(crate) fn predict_acceptance(preview: &mut Preview, model: &Model) {
    let added = preview.findings.iter().map(|shown| shown.finding.clone());
    let predicted = harm::predicted(model, &added.collect());
    preview
        .findings
        .splice(..0, RenderedFinding::all(&predicted, &Snapshot::default()));
}

/// The differences between what base and pull request render to.
pub(super) fn against_base(base: Option<&Bundle>, head: &Bundle, key: &[u8]) -> Diffs {
    let none = BTreeMap::new();
    let old = base.map_or(&none, |base| &base.releases);
    let nodes = head.releases.keys().chain(old.keys());
    let diffs = nodes.map(|node| {
        let (before, after) = (old.get(node), head.releases.get(node));
        let files = diff::releases(before, after, &Fingerprints(key));
        (node.clone(), files)
    });
    diffs.filter(|(_, files)| !files.is_empty()).collect_map()
}

/// Whether every node of the plan reported its state.
pub(super) fn all_answered(observed: &Observed) -> bool {
    let mut seen = observed.nodes.values();
    seen.all(|seen| matches!(seen, NodeObservation::State(_)))
}

/// The verdict without a base to compare with: every node would get the whole release.
pub(super) fn alone(preview: &mut Preview, head: &Bundle) {
    if !matches!(preview.verdict, Verdict::Refused) {
        let nodes = head.releases.len();
        let files = head.releases.values();
        preview.verdict = Verdict::WouldChange {
            nodes,
            of: nodes,
            files: files.map(|release| release.meta.files.len()).sum(),
        };
    }
}

/// Adds plan, differences and verdict. The verdict needs `preview.commands`, so set those first.
pub fn planned(
    preview: &mut Preview,
    plan: &Plan,
    inventories: (Option<&Inventory>, &Inventory),
    against: Against,
    diffs: &Diffs,
) {
    preview.roll = Some(Roll::from_plan(plan, inventories.0, inventories.1));
    preview.against = against;
    preview.diffs = diff::shared(diffs);
    if matches!(preview.verdict, Verdict::Refused) {
        return;
    }
    let of = plan.turns.len() + plan.unchanged.len() + plan.skipped.len();
    let verdict = match against {
        Against::Base => Verdict::of_nodes(diffs, of),
        Against::Nodes => Verdict::of_plan(plan),
    };
    preview.verdict = verdict.with(&preview.commands, of);
}
