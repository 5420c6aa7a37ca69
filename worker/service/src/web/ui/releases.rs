//! An application's recent releases, with links to their rolls and build logs.

use axum::Extension;
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use windlass_adapters::git::source::GitSource;
use windlass_engine::releases::{PastRelease, ReleaseFate};
use windlass_model::model::names::Label;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;

use super::difference::CommitSources;
use super::html::encoded;
use super::layout::{self, Frame, Template};
use super::logs;
use super::view::{PageView, missing};
use crate::app_history;
use crate::overview::headline::StateMark;
use crate::web::release_builds;

static RELEASES: Template = Template::new(include_str!("releases.html"));
/// Parsing commits takes a core, which rolls need too.
static READING: Mutex<()> = Mutex::const_new(());
const MOST_RELEASES: usize = 10;
const MOST_SERVICES: usize = 3;

pub(super) fn path(view: &PageView, application: &str) -> String {
    view.known()
        .path(&format!("applications/{}/releases", encoded(application)))
}

/// Without the menu, whose script would read the commits again with every event.
pub(super) async fn show(view: PageView, Extension(sources): Extension<CommitSources>) -> Response {
    let rows = match rows(&view, &sources).await {
        Ok(rows) if rows.is_empty() => {
            return missing("The worker's history has no release of this application.");
        }
        Ok(rows) => rows,
        Err(error) => return layout::failed(&error),
    };
    let frame = Frame {
        title: format!("Releases of {}", view.name),
        cluster: Some(view.known().cluster.to_string()),
        ..Frame::default()
    };
    let values = json!({ "name": view.name, "root": view.known().path(""), "rows": rows });
    layout::respond(StatusCode::OK, &frame, RELEASES.render(&values))
}

async fn rows(view: &PageView, sources: &CommitSources) -> anyhow::Result<Vec<Value>> {
    let Ok(stack) = view.name.parse::<Label>() else {
        return Ok(Vec::new());
    };
    let known = view.known();
    let (source, _) = sources.of(&known.cluster)?;
    let _alone = READING.lock().await;
    let history = app_history::of_worker(&view.api.store, &source, &known.cluster, stack.as_str());
    let (history, mut rows) = (history.await?, Vec::new());
    for release in history.releases.iter().rev().take(MOST_RELEASES) {
        rows.push(row(view, &source, release, history.is_running(release)).await?);
    }
    Ok(rows)
}

async fn row(
    view: &PageView,
    source: &GitSource,
    release: &PastRelease,
    is_running: bool,
) -> anyhow::Result<Value> {
    let (known, files) = (view.known(), &release.files);
    let report = match &release.roll {
        Some(roll) => view.api.store.report(roll.report).await?,
        None => None,
    };
    let mut builds = Vec::new();
    if let Some(report) = &report {
        for (tag, services) in release_builds::of_report(source, report, &view.name).await? {
            let services = Text::list(services, MOST_SERVICES).plain();
            builds.push(json!({ "path": logs::build_path(view, &tag), "services": services }));
        }
    }
    let subject = files.version.subject.as_deref().unwrap_or_default();
    let commit = Text::commit(&files.commit, known.title(&files.commit, &files.subject));
    Ok(json!({
        "time": report.as_ref().map(|it| view.time(it.started, "%F %R %Z")).unwrap_or_default(),
        "code": Text::commit(&files.version.name, subject).plain(),
        "commit": commit.plain(),
        "by": release.author().map(clean),
        "roll": report.as_ref().map(|it| known.roll_path(it)),
        "mark": mark(release.fate).class(),
        "outcome": release.fate.word(),
        "is_running": is_running,
        "builds": builds,
    }))
}

fn mark(fate: ReleaseFate) -> StateMark {
    match fate {
        ReleaseFate::RolledOut | ReleaseFate::Restored => StateMark::Ok,
        ReleaseFate::Undone | ReleaseFate::Failed => StateMark::Back,
        ReleaseFate::Stopped => StateMark::Stop,
        ReleaseFate::Waiting => StateMark::Wait,
        ReleaseFate::Refused => StateMark::Warn,
    }
}
