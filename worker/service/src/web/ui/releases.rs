//! An application's recent releases, with links to their rolls and build logs.

use axum::Extension;
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use windlass_model::model::names::Label;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;

use super::difference::CommitSources;
use super::history::MOST_REPORTS;
use super::html::encoded;
use super::layout::{self, Frame, Template};
use super::logs;
use super::view::{PageView, missing};
use crate::overview::headline::StateMark;
use crate::web::application_releases;

static RELEASES: Template = Template::new(include_str!("releases.html"));
/// Parsing commits takes a core, which rolls need too.
static READING: Mutex<()> = Mutex::const_new(());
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
    let reports = view
        .api
        .store
        .reports(Some(&known.cluster), MOST_REPORTS)
        .await?;
    let releases = application_releases::recent(&source, &reports, &stack).await?;
    let rows = releases.into_iter().map(|(report, code)| {
        let builds = code.builds.iter().map(|(tag, services)| {
            let services = Text::list(services, MOST_SERVICES).plain();
            json!({ "path": logs::build_path(view, tag), "services": services })
        });
        let commit = Text::commit(&report.commit, known.title(&report.commit, &report.subject));
        json!({
            "time": view.time(report.started, "%F %R %Z"),
            "code": code.commit.as_ref().map(|text| clean(&text.plain())),
            "commit": clean(&commit.plain()),
            "roll": known.roll_path(report),
            "mark": StateMark::of_outcome(&report.outcome).class(),
            "outcome": report.outcome.word(),
            "builds": Vec::from_iter(builds),
        })
    });
    Ok(rows.collect())
}
