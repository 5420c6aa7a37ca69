//! Limits what one node's record can make the worker roll to the others.

use std::collections::BTreeSet;

use windlass_model::release::RolledFiles;

use super::backlog::BranchHistory;
use super::files::is_definition;

/// Whether these files all come from the commit's own history, and would take fewer than half of
/// the nodes back to something older. `running` has an entry for each node that answers.
pub fn is_credible(
    files: &RolledFiles,
    running: &[RolledFiles],
    history: &dyn BranchHistory,
) -> bool {
    let mut origins = files.earlier.values();
    let ahead = running.iter().filter(|it| is_ahead(it, files, history));
    origins.all(|origin| history.contains(&files.commit, origin))
        && 2 * ahead.count() < running.len().max(1)
}

fn is_ahead(node: &RolledFiles, files: &RolledFiles, history: &dyn BranchHistory) -> bool {
    let beyond = |origin: &str, own: &str| match history.contains(origin, own) {
        true => BTreeSet::new(),
        false => history.changed(origin, own).unwrap_or_default(),
    };
    let later = beyond(&files.commit, &node.commit);
    let mut areas = files.earlier.keys().chain(&later);
    areas.any(|it| is_definition(it) && beyond(files.origin(it), node.origin(it)).contains(it))
}
