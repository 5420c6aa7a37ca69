//! Checks that nodes with the cluster's old name hold commits of this repository. Without that, a
//! wrong address would be enough to take over a node of another cluster (`engine/plan/renaming`).

use std::collections::BTreeSet;

use windlass_adapters::git::GitError;
use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::git::source::GitSource;
use windlass_engine::observed::Observed;
use windlass_engine::plan::{claimed, refuse};
use windlass_model::ids::is_full_commit;
use windlass_model::model::Model;

/// Refuses the nodes whose commit is not in this commit's history.
pub(crate) async fn examine(
    source: &GitSource,
    commit: &str,
    model: &Model,
    observed: &mut Observed,
) -> Result<(), GitError> {
    let mut unknown = BTreeSet::new();
    for held in claimed(model, observed) {
        if is_full_commit(&held) && source.step(&held, commit).await? == BranchMove::Rewound {
            unknown.insert(held);
        }
    }
    refuse(model, observed, &unknown);
    Ok(())
}

/// The same for a checkout; `has` says whether it contains a commit.
pub fn examine_with(model: &Model, observed: &mut Observed, has: impl Fn(&str) -> bool) {
    let mut unknown = claimed(model, observed);
    unknown.retain(|commit| is_full_commit(commit) && !has(commit));
    refuse(model, observed, &unknown);
}
