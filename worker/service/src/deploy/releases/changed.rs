//! Finds the applications that differ between two commits.

use std::collections::BTreeSet;

use windlass_adapters::git::GitError;
use windlass_adapters::git::source::GitSource;
use windlass_engine::releases::{BranchHistory as _, application_of};

/// Those of `commit` whose files differ from `base`. None if a commit cannot be read.
pub(crate) async fn changed_applications(
    source: &GitSource,
    base: &str,
    commit: &str,
) -> Result<BTreeSet<String>, GitError> {
    let (base, commit) = (base.to_owned(), commit.to_owned());
    let finding = source.with_history(move |history| {
        let areas = history.changed(&base, &commit).unwrap_or_default();
        let stacks = history.stacks(&commit);
        let names = areas
            .iter()
            .filter_map(|area| application_of(area, &stacks));
        names.map(str::to_owned).collect()
    });
    finding.await
}
