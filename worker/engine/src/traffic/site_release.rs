//! A site's releases, as the watch needs them: when each began, and whether it still serves.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::gate::lineage;
use crate::releases::{AppHistory, PastRelease, ReleaseFate};

/// So many versions are read to recognise a rollback. The nodes keep the images of two.
const SEARCHED_VERSIONS: usize = 4;

/// A roll that changed the site or its application.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteRelease {
    pub result: ReleaseResult,
    pub started: i64,
    pub ended: i64,
    pub commit: String,
    pub subject: String,
    /// The roll's name in the reports.
    pub roll: Option<String>,
    /// The commits of the site's latest former versions. The last of them ran before this roll.
    pub former: Vec<String>,
    #[serde(default)]
    pub tenure: ReleaseTenure,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReleaseResult {
    RolledOut,
    /// The roll failed, and left the former version in place.
    Failed,
    /// A rollback after the roll.
    Undone,
    /// A commit that brings back an earlier version, such as a revert or `app rollback`.
    Returned,
    /// A commit that brings back earlier settings of the same version. The end of maintenance
    /// cannot be told from the revert of a variable.
    Reset,
}

/// Whether what a release has brought is still in place.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReleaseTenure {
    Serving,
    #[default]
    Over,
    /// It was rolled back, by a roll that ended at this time.
    Withdrawn(i64),
}

impl SiteRelease {
    /// The oldest first, without the releases whose rolls have no report or have reached no node.
    /// `subject` gives that of a report, by its id.
    pub fn all(history: &AppHistory, subject: impl Fn(i64) -> String) -> Vec<Self> {
        let releases = &history.releases;
        let all = releases.iter().zip(standings(releases)).enumerate();
        let all = all.filter(|(_, (release, _))| release.fate != ReleaseFate::Refused);
        let all = all.filter_map(|(index, (release, (result, tenure)))| {
            let roll = release.roll.as_ref()?;
            Some(Self {
                result,
                started: roll.started.as_second(),
                ended: roll.ended.as_second(),
                commit: roll.commit.clone(),
                subject: subject(roll.report),
                roll: roll.name.clone(),
                former: latest_versions(&releases[..index]),
                tenure,
            })
        });
        all.collect()
    }

    /// The time in which visitors may have got it, if it was rolled back.
    pub(super) fn withdrawn_period(&self) -> Option<Range<i64>> {
        match self.tenure {
            ReleaseTenure::Withdrawn(end) => Some(self.started..end),
            ReleaseTenure::Serving | ReleaseTenure::Over => None,
        }
    }
}

/// The commits of the versions that lead to the last one that served, including their settings.
pub fn latest_versions(releases: &[PastRelease]) -> Vec<String> {
    let served = Vec::from_iter(releases.iter().filter(|it| it.served.is_some()));
    let kept = lineage(&served, |one, other| one.files.digest == other.files.digest);
    let latest = &kept[kept.len().saturating_sub(SEARCHED_VERSIONS)..];
    let commits = latest.iter().map(|release| match &release.roll {
        // A rollback's report names the commit that it has undone.
        Some(roll) if release.fate != ReleaseFate::Restored => roll.commit.clone(),
        _ => release.files.commit.clone(),
    });
    commits.collect()
}

fn standings(releases: &[PastRelease]) -> Vec<(ReleaseResult, ReleaseTenure)> {
    let mut standings = Vec::new();
    // The positions of the releases that have served, and that nothing has rolled back.
    let mut kept: Vec<usize> = Vec::new();
    for (index, release) in releases.iter().enumerate() {
        let end = release.roll.as_ref().map(|roll| roll.ended.as_second());
        let withdrawn = end.map_or(ReleaseTenure::Over, ReleaseTenure::Withdrawn);
        if release.served.is_none() {
            standings.push((ReleaseResult::Failed, withdrawn));
            continue;
        }
        let earlier = Vec::from_iter(kept.iter().map(|at| &releases[*at]));
        let target = return_target(&earlier, release);
        let result = match target {
            _ if release.fate == ReleaseFate::Restored => ReleaseResult::Undone,
            Some(_)
                if earlier
                    .last()
                    .is_some_and(|it| it.files.version.is_like(&release.files.version)) =>
            {
                ReleaseResult::Reset
            }
            Some(_) => ReleaseResult::Returned,
            None => ReleaseResult::RolledOut,
        };
        standings.push((result, ReleaseTenure::Over));
        for undone in kept.split_off(target.map_or(kept.len(), |target| target + 1)) {
            standings[undone].1 = withdrawn;
        }
        kept.push(index);
    }
    let is_own = |at: &&usize| standings[**at].0 == ReleaseResult::RolledOut;
    let own = Vec::from_iter(kept.iter().filter(is_own).copied());
    // Later settings, such as maintenance, leave the running code with the release that brought it.
    let version = |at: &usize| &releases[*at].files.version;
    let has_running_code = |at: &&usize| {
        own.last()
            .is_some_and(|it| version(it).is_like(version(at)))
    };
    let code = own.iter().rev().take_while(has_running_code).last();
    for serving in code.into_iter().chain(own.last()) {
        standings[*serving].1 = ReleaseTenure::Serving;
    }
    standings
}

/// The position of the release that `new` returns to: one with the same files, or else with the
/// same code, if the last one has other code.
fn return_target(earlier: &[&PastRelease], new: &PastRelease) -> Option<usize> {
    let has_its_code = |it: &&PastRelease| it.files.version.is_like(&new.files.version);
    let mut all = earlier.iter();
    let same_files = all.rposition(|it| it.files.digest == new.files.digest);
    let same_code = earlier.iter().rposition(has_its_code);
    same_files.or_else(|| same_code.filter(|at| at + 1 < earlier.len()))
}
