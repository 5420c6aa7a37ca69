//! Finds the rolls that changed a site or its stack, in the worker's reports and its mirror.

use std::collections::BTreeMap;

use anyhow::Result;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_engine::traffic::{ReleaseResult, SiteRelease, lineage};
use windlass_model::model::names::Label;
use windlass_model::model::{Defined, Site};

use super::versions::SiteVersions;

/// So many versions are read to recognise a rollback. The nodes keep the images of two.
const SEARCHED_VERSIONS: usize = 4;

/// The ids of the site's file and of its stack's folder.
type FileIds = [Option<String>; 2];

/// So many reports are searched.
pub(crate) const SEARCHED_REPORTS: u32 = 200;

#[derive(Debug, Default)]
pub(crate) struct SiteHistory {
    /// The oldest first.
    pub(crate) releases: Vec<SiteRelease>,
    /// The commits of the latest versions. The last of them runs.
    pub(crate) versions: Vec<String>,
}

/// `reports` begin with the newest.
pub(crate) async fn site_history(
    source: &GitSource,
    reports: &[Report],
    site: &Defined<Site>,
) -> Result<SiteHistory> {
    let rolls = reports
        .iter()
        .filter(|report| !matches!(report.outcome, Outcome::Refused { .. }));
    let commits = Vec::from_iter(rolls.map(|report| report.commit.clone()));
    let files = source
        .folder_versions(commits.clone(), site.file.to_string())
        .await?;
    let stacks = match site.stack() {
        Some(stack) => {
            source
                .folder_versions(commits, format!("stacks/{stack}"))
                .await?
        }
        None => files.clone(),
    };
    let ids = files.into_iter().filter_map(|(commit, file)| {
        let stack = stacks.get(&commit)?.clone();
        Some((commit, [file, stack]))
    });
    Ok(history(reports, &BTreeMap::from_iter(ids)))
}

/// Leaves out the commits that cannot be read.
pub(crate) async fn site_versions(
    source: &GitSource,
    site: &Label,
    commits: &[String],
) -> Vec<SiteVersions> {
    let mut versions = Vec::new();
    for commit in commits {
        if let Ok(snapshot) = source.rolled_snapshot(commit).await {
            let site = site.clone();
            let loading =
                tokio::task::spawn_blocking(move || SiteVersions::in_snapshot(&snapshot, &site));
            versions.extend(loading.await.ok().flatten());
        }
    }
    versions
}

fn history(reports: &[Report], ids: &BTreeMap<String, FileIds>) -> SiteHistory {
    // The versions that were rolled out and not undone, each with its first commit.
    let mut live: Vec<(&FileIds, &String)> = Vec::new();
    let mut releases = Vec::new();
    for report in reports.iter().rev() {
        let Some(own) = ids.get(&report.commit) else {
            continue;
        };
        let (former, last) = (latest_commits(&live), live.last().copied());
        let result = match report.outcome {
            Outcome::TakenBack { .. } if last.is_some_and(|(_, it)| *it == report.commit) => {
                live.pop();
                ReleaseResult::Undone
            }
            _ if own[0].is_none() || last.is_some_and(|(ids, _)| ids == own) => continue,
            Outcome::RolledOut { .. } => {
                live.push((own, &report.commit));
                ReleaseResult::RolledOut
            }
            Outcome::RolledBack { .. } => ReleaseResult::Failed,
            // A new worker finds the version that runs, or an edit has changed no file.
            Outcome::Unchanged { .. } => {
                live.push((own, &report.commit));
                continue;
            }
            _ => continue,
        };
        releases.push(SiteRelease {
            result,
            started: report.started.as_second(),
            ended: report.ended.as_second(),
            commit: report.commit.clone(),
            subject: report.subject.clone(),
            roll: report.roll.clone(),
            former,
        });
    }
    SiteHistory {
        releases,
        versions: latest_commits(&live),
    }
}

fn latest_commits(live: &[(&FileIds, &String)]) -> Vec<String> {
    let kept = lineage(live, |(one, _), (other, _)| one == other);
    let latest = &kept[kept.len().saturating_sub(SEARCHED_VERSIONS)..];
    latest.iter().map(|(_, commit)| (*commit).clone()).collect()
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use windlass_engine::outcome::RollFailure;

    use super::*;

    /// Each roll is its outcome's sign and the site's version, which is also its commit.
    fn after(rolls: &str) -> SiteHistory {
        let reports = rolls.rsplit(' ').map(|roll| {
            let (sign, commit) = roll.split_at(1);
            let (nodes, skipped) = (Vec::new(), Vec::new());
            let outcome = match sign {
                "=" => Outcome::Unchanged { skipped },
                "+" => Outcome::RolledOut {
                    nodes,
                    skipped,
                    uncounted: [].into(),
                },
                "-" => Outcome::TakenBack {
                    nodes,
                    deferred: Vec::new(),
                },
                _ => Outcome::RolledBack {
                    failure: RollFailure::new(&"vps1".parse().unwrap(), "soak", "", ""),
                    nodes,
                    kept: Vec::new(),
                    deferred: Vec::new(),
                },
            };
            Report {
                id: 0,
                roll: None,
                cluster: "example".parse().unwrap(),
                commit: commit.to_owned(),
                subject: String::new(),
                bundle: None,
                reviewed: None,
                trigger: String::new(),
                started: Timestamp::UNIX_EPOCH,
                ended: Timestamp::UNIX_EPOCH,
                outcome,
            }
        });
        let ids = ('a'..='f').map(|it| (it.to_string(), [Some(it.to_string()), None]));
        history(&Vec::from_iter(reports), &BTreeMap::from_iter(ids))
    }

    #[test]
    fn a_release_knows_the_versions_that_led_to_it() {
        for (case, rolls, former, versions) in [
            ("the first", "+a", "", "a"),
            ("a new worker", "=a +b", "a", "ab"),
            ("another site's roll", "+a +b +b", "a", "ab"),
            ("after a failure", "+a !b +c", "a", "ac"),
            ("after a rollback", "+a +b -b +c", "a", "ac"),
            ("two reverts", "+a +b +a +c +a", "ac", "a"),
            ("many", "+a +b +c +d +e +f", "bcde", "cdef"),
        ] {
            let history = after(rolls);
            let last = history.releases.last().unwrap();
            assert_eq!(
                [last.former.concat(), history.versions.concat()],
                [former, versions],
                "{case}"
            );
        }
    }
}
