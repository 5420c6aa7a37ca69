//! An application's log, or that of one of its builds. They may name visitors or quote code, so
//! reading the other views is not enough to see them.

use std::sync::Weak;

use axum::http::StatusCode;
use axum::response::Response;
use serde_json::json;
use tokio::sync::Mutex;
use windlass_report::report::escape::clean;

use super::html::encoded;
use super::layout::{self, Frame, Template};
use super::view::{PageView, missing};
use crate::roll::application_log;

const LONGEST_TAG: usize = 128;

static LOGS: Template = Template::new(include_str!("logs.html"));
/// Leaves the SSH sessions to the health check, however often the page is reloaded.
static READING: Mutex<()> = Mutex::const_new(());

pub(super) fn path(view: &PageView, application: &str) -> String {
    view.known()
        .path(&format!("applications/{}/logs", encoded(application)))
}

/// For a build of the application that the view is about.
pub(super) fn build_path(view: &PageView, tag: &str) -> String {
    view.known().path(&format!(
        "applications/{}/builds/{}",
        encoded(&view.name),
        encoded(tag)
    ))
}

/// A digest, which may follow a commit's first digits.
fn is_tag(text: &str) -> bool {
    text.len() <= LONGEST_TAG && text.chars().all(|c| c.is_ascii_hexdigit() || c == '-')
}

pub(super) async fn show(view: PageView) -> Response {
    if view.visitor.name.is_none() {
        return respond(&view, StatusCode::FORBIDDEN, "");
    }
    let observation = &view.known().observation;
    let sources = match (&observation.health, &view.build) {
        (Some(health), Some(tag)) if is_tag(tag) => {
            application_log::build_sources(&health.facts, &view.name, tag)
        }
        (Some(health), None) => Vec::from_iter(application_log::sources(&health.facts, &view.name)),
        _ => Vec::new(),
    };
    let reader = observation.logs.as_ref().and_then(Weak::upgrade);
    let Some(reader) = reader.filter(|_| !sources.is_empty()) else {
        return missing("No reachable node has a log of this application.");
    };
    let _alone = READING.lock().await;
    match reader.read_log(&sources).await {
        Ok(log) => respond(&view, StatusCode::OK, &log),
        Err(error) => respond(&view, StatusCode::BAD_GATEWAY, &error.to_string()),
    }
}

/// Without the menu, whose script would run the task again every few seconds.
fn respond(view: &PageView, status: StatusCode, text: &str) -> Response {
    let (known, name) = (view.known(), clean(&view.name));
    let (kind, path) = match &view.build {
        Some(tag) => ("Build log", build_path(view, tag)),
        None => ("Log", path(view, &view.name)),
    };
    let frame = Frame {
        title: format!("{kind} of {name}"),
        cluster: Some(known.cluster.to_string()),
        ..Frame::default()
    };
    let lines = text
        .trim_end()
        .lines()
        .map(|line| clean(&line.replace('\t', "    ")));
    let main = LOGS.render(&json!({
        "name": name,
        "root": known.path(""),
        "path": path,
        "kind": kind,
        "build": view.build.as_deref().map(clean),
        "visitor": view.visitor,
        "has_failed": !status.is_success(),
        "time": view.time(known.now.timestamp(), "%H:%M:%S"),
        "lines": Vec::from_iter(lines),
    }));
    layout::respond(status, &frame, main)
}
