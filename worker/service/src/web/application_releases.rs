//! An application's recent releases: the rolls of commits that changed its stack's folder.

use std::collections::{BTreeMap, BTreeSet};

use windlass_adapters::git::folder_versions::FolderVersions;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_model::model::names::Label;
use windlass_model::model::{self, Model};
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::repeats;
use windlass_report::report::message::Text;

use crate::roll::application_code;

const MOST_RELEASES: usize = 10;
/// How the names of the images begin that nodes build.
const BUILT: &str = "localhost:0/";

#[derive(Debug, Default)]
pub(crate) struct ReleasedCode {
    /// The commit of the application's own repository.
    pub(crate) commit: Option<Text>,
    /// The services of each built image, by its tag.
    pub(crate) builds: BTreeMap<String, BTreeSet<String>>,
}

impl ReleasedCode {
    fn of(snapshot: &Snapshot, stack: &Label) -> Option<Self> {
        let model = model::load(snapshot).model?;
        Some(Self {
            commit: application_code::of_stacks(&model, snapshot).remove(stack.as_str()),
            builds: builds(&model, stack)?,
        })
    }
}

fn builds(model: &Model, stack: &Label) -> Option<BTreeMap<String, BTreeSet<String>>> {
    let mut builds: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (name, service) in &model.stack(stack.as_str())?.services {
        let built = service.image.strip_prefix(BUILT);
        if let Some((_, tag)) = built.and_then(|it| it.split_once(':')) {
            builds
                .entry(tag.to_owned())
                .or_default()
                .insert(name.clone());
        }
    }
    Some(builds)
}

/// Each release with the report that decided it. Both `reports` and the result begin with the newest.
pub(crate) async fn recent<'a>(
    source: &GitSource,
    reports: &'a [Report],
    stack: &Label,
) -> anyhow::Result<Vec<(&'a Report, ReleasedCode)>> {
    let commits = reports.iter().map(|it| it.commit.clone()).collect();
    let versions = source
        .folder_versions(commits, format!("stacks/{stack}"))
        .await?;
    let mut releases = Vec::new();
    for report in deciding(reports, &versions) {
        let mut code = None;
        // A commit without a bundle may be unsigned, or beyond the limits of rendering.
        if report.bundle.is_some() {
            let snapshot = source.snapshot(&report.commit).await?;
            let stack = stack.clone();
            code = tokio::task::spawn_blocking(move || ReleasedCode::of(&snapshot, &stack)).await?;
        }
        releases.push((report, code.unwrap_or_default()));
    }
    Ok(releases)
}

fn deciding<'a>(reports: &'a [Report], versions: &FolderVersions) -> Vec<&'a Report> {
    let mut releases: Vec<(Option<&str>, &Report)> = Vec::new();
    // An earlier commit can roll again, as for a certificate, and still belongs to its own release.
    let mut places = BTreeMap::new();
    for report in reports.iter().rev() {
        let Some(version) = versions.get(&report.commit).map(Option::as_deref) else {
            continue;
        };
        let place = *places.entry(&report.commit).or_insert_with(|| {
            if releases.last().is_none_or(|(last, _)| *last != version) {
                releases.push((version, report));
            }
            releases.len() - 1
        });
        if let Some((_, known)) = releases.get_mut(place)
            && supersedes(report, known)
        {
            *known = report;
        }
    }
    let present = releases
        .into_iter()
        .rev()
        .filter_map(|(version, report)| version.and(Some(report)));
    present.take(MOST_RELEASES).collect()
}

/// Once a release is live, the failure of a later roll is not its own.
fn supersedes(later: &Report, known: &Report) -> bool {
    match (&known.outcome, &later.outcome) {
        (_, Outcome::TakenBack { .. }) => later.commit == known.commit,
        (Outcome::RolledOut { .. } | Outcome::Unchanged { .. }, _) => false,
        (earlier, Outcome::Refused { .. }) => {
            matches!(earlier, Outcome::Refused { .. }) && !repeats(&later.outcome)
        }
        _ => true,
    }
}
