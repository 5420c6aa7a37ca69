//! Refuses a commit that does not contain the one rolled out last, unless an operator accepted it.
//! A force push would otherwise undo merged work on the nodes.

use std::collections::BTreeSet;

use windlass_adapters::git::GitError;
use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::clusters::ClusterRecord;
use windlass_engine::observed::Observed;
use windlass_model::codes::git as codes;
use windlass_model::finding::Finding;
use windlass_model::ids::{ClusterName, is_full_commit, short_commit};

/// `is_shared`: other workers roll this cluster too.
pub(super) async fn examine(
    source: &GitSource,
    (cluster, commit): (&ClusterName, &str),
    record: ClusterRecord,
    observed: &Observed,
    is_shared: bool,
) -> Result<Option<Finding>, GitError> {
    if record.accepted.as_deref() == Some(commit) {
        return Ok(None);
    }
    let mut rewound = None;
    for base in bases(record.rolled, observed, is_shared) {
        if source.step(&base, commit).await? == BranchMove::Rewound {
            rewound = Some(base);
        }
    }
    Ok(rewound.map(|base| {
        let (new, old) = (short_commit(commit), short_commit(&base));
        let message = format!(
            "the watched branch points at {new}, which does not contain {old}, the commit rolled out last"
        );
        let hint = format!(
            "push the branch forward again, or run `windlass accept-rewind {cluster} {commit}`"
        );
        Finding::error(codes::REWOUND, message).hint(hint)
    }))
}

/// The commits that must be contained. Where other workers roll too, this worker's database may be
/// behind, and after a loss it is empty: then the nodes' commits count.
pub(super) fn bases(
    rolled: Option<String>,
    observed: &Observed,
    is_shared: bool,
) -> BTreeSet<String> {
    let held = observed.states().filter_map(|state| state.current.as_ref());
    let held = held.map(|current| current.commit.clone());
    let of_nodes: BTreeSet<String> = held.filter(|commit| is_full_commit(commit)).collect();
    match rolled.filter(|commit| is_full_commit(commit)) {
        Some(rolled) if !is_shared || of_nodes.is_empty() => BTreeSet::from([rolled]),
        _ => of_nodes,
    }
}
