//! Limits how much one roll may remove. A mistake that empties a zone is valid YAML and passes
//! every check; only the share that would vanish reveals it. Intended edits remove large shares of
//! small clusters, so a limit counts only from `FROM` existing things up.

use windlass_model::codes::plan::{TOO_MUCH, UNMEASURED};
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::ComponentName;
use windlass_model::model::scalars::Percent;

use super::departing_nodes;
use super::input::{Input, base_commit};
use crate::observed::NodeObservation;

/// The same floor as octoDNS has: below it a share says little.
const FROM: usize = 10;
/// Our modules, which an update can move by the hundred. They count only if their component leaves.
const MODULES: &str = "/usr/local/lib/windlass/";

pub(super) fn limits(input: &Input<'_>) -> Findings {
    let limits = &input.outline.policy.limits;
    let mut findings = Findings::default();
    let (removed, existing) = files_removed(input);
    findings.extend(over(limits.files, "files", removed, existing));
    match input.base {
        Some(base) => {
            let gone = base
                .dns_records
                .difference(&input.outline.inventory.dns_records)
                .count();
            let records = base.dns_records.len();
            findings.extend(over(limits.dns_records, "DNS records", gone, records));
            let gone = departing_nodes::backends_lost(input, base);
            findings.extend(over(limits.backends, "backends", gone, base.backends.len()));
        }
        None if base_is_missed(input) => {
            let message = "cannot read the commit that the nodes run, so removed DNS records and backends are not counted";
            findings.push(Finding::warning(UNMEASURED, message));
        }
        None => {}
    }
    findings
}

fn base_is_missed(input: &Input<'_>) -> bool {
    base_commit(input.observed).is_some()
}

fn files_removed(input: &Input<'_>) -> (usize, usize) {
    let mut removed = 0;
    let mut existing = 0;
    let staying = input.bundle.releases.iter();
    for (node, release) in staying.filter(|(node, _)| !input.outline.retired.contains(*node)) {
        let Some(NodeObservation::State(state)) = input.observed.nodes.get(node) else {
            continue;
        };
        let Some(base) = &state.current else {
            continue;
        };
        existing += base.files.len();
        let stays =
            |name: &ComponentName| release.meta.components.iter().any(|own| own.name == *name);
        removed += base
            .files
            .iter()
            .filter(|(path, _)| !release.meta.files.contains_key(*path))
            .filter(|(path, file)| !(path.as_str().starts_with(MODULES) && stays(&file.component)))
            .count();
    }
    (removed, existing)
}

fn over(limit: Percent, what: &str, removed: usize, existing: usize) -> Option<Finding> {
    let limit = usize::from(limit.get());
    let too_much = existing >= FROM && removed * 100 > existing * limit;
    too_much.then(|| {
        let share = removed * 100 / existing;
        let message = format!(
            "the roll would remove {removed} of {existing} {what} ({share} %), more than the {limit} % that the policy allows"
        );
        Finding::error(TOO_MUCH, message)
            .hint("raise the limit under `policy.limits` in cluster.yaml in the same commit, if this is intended")
    })
}
