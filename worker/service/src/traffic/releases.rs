//! A site's releases: its application's history, and the changes to the site's own file.

use anyhow::Result;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::reports::Report;
use windlass_engine::releases::{AppFiles, AppHistory, AppVersion, application_of};
use windlass_engine::traffic::{SiteRelease, latest_versions};
use windlass_model::ids::Digest;
use windlass_model::model::names::Label;
use windlass_model::model::{Defined, Site};
use windlass_model::release::RolledFiles;

use super::versions::SiteVersions;
use crate::app_history::ReportedRolls;

/// So many reports are searched.
pub(crate) const SEARCHED_REPORTS: u32 = 200;

#[derive(Debug, Default)]
pub(crate) struct SiteHistory {
    /// The oldest first.
    pub(crate) releases: Vec<SiteRelease>,
    /// The commits of the latest versions. The last of them runs.
    pub(crate) versions: Vec<String>,
}

/// `reports` begin with the newest. `live` is what the nodes run, if that is known.
pub(crate) async fn site_history(
    source: &GitSource,
    (reports, live): (&[Report], Option<&RolledFiles>),
    site: &Defined<Site>,
) -> Result<SiteHistory> {
    let stack = site.stack().unwrap_or_default();
    let (all, cache, live) = (reports.to_vec(), source.clone(), live.cloned());
    let reading = source.with_app(stack, move |reader| {
        let rolls = ReportedRolls::of(&all, &|commit| cache.known_files(commit)).of_app(reader);
        (rolls, live.and_then(|live| reader.files(&live)))
    });
    let (mut rolls, mut live) = reading.await?;
    if application_of(&site.file, &[stack.to_owned()].into()).is_none() {
        let commits = rolls.iter().map(|it| it.roll.commit.clone()).collect();
        let ids = source
            .folder_versions(commits, site.file.to_string())
            .await?;
        for roll in &mut rolls {
            let (commit, files) = (&roll.roll.commit, roll.files.take());
            let id = ids.get(commit).and_then(Option::as_deref);
            roll.files = id.map(|id| with_site_file(files, id, commit));
        }
        // Its digest lacks the site's file.
        live = None;
    }
    let history = AppHistory::derive(&rolls, live.as_ref());
    let subject = |id| {
        let report = reports.iter().find(|report| report.id == id);
        report.map(|it| it.subject.clone()).unwrap_or_default()
    };
    Ok(SiteHistory {
        releases: SiteRelease::all(&history, subject),
        versions: latest_versions(&history.releases),
    })
}

/// Adds the file of a site that is not named after a stack. Without a stack, it is the whole version.
fn with_site_file(files: Option<AppFiles>, id: &str, commit: &str) -> AppFiles {
    let digest = files.as_ref().map(|it| it.digest.to_string());
    let own_version = || AppVersion {
        origins: [(String::new(), id.to_owned())].into(),
        ..AppVersion::default()
    };
    AppFiles {
        digest: Digest::of_parts([id.as_bytes(), digest.unwrap_or_default().as_bytes()]),
        registries: None,
        version: files.map_or_else(own_version, |it| it.version),
        commit: commit.to_owned(),
        subject: String::new(),
        author: String::new(),
    }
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
