//! Refuses a commit that undoes a revocation, as a revert or an accepted force push would.

use std::collections::BTreeSet;

use windlass_adapters::git::GitError;
use windlass_adapters::git::source::GitSource;
use windlass_engine::releases::BranchHistory as _;
use windlass_model::codes::git as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::ids::short_commit;
use windlass_model::model::revocations::{self, FILE};
use windlass_model::release::area_of;

/// `bases` are the commits that were rolled out last. A revocation after them counts too, although
/// it may never have reached a node.
pub(super) async fn examine(
    source: &GitSource,
    commit: &str,
    mut bases: BTreeSet<String>,
) -> Result<Option<Finding>, GitError> {
    bases.remove(commit);
    let head = commit.to_owned();
    let lost = source.with_history(move |history| {
        let later = bases.iter().flat_map(|base| history.commits(base, &head));
        let later = later.filter(|(id, areas)| *id != head && areas.contains(area_of(FILE)));
        let mut earlier = bases.iter().cloned().chain(later.map(|(id, _)| id));
        earlier.find_map(|id| {
            let record = history.snapshot(&id).filter(|it| it.file(FILE).is_some())?;
            let key = revocations::lost(&record, &*history.snapshot(&head)?).pop()?;
            Some((id, key))
        })
    });
    Ok(lost.await?.map(|(earlier, key)| {
        let message = format!("this commit undoes the revocation of {}", key.id);
        let range = format!("{}..", short_commit(&earlier));
        let hint = format!(
            "revert the commit that removed its line; `git log {range} -- {FILE}` shows it"
        );
        let finding = Finding::error(codes::REVOCATION_UNDONE, message);
        finding.at(Location::file(FILE)).hint(hint)
    }))
}
