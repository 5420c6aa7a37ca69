//! The view "Waiting": commits that are not rolled, dead events, open pull requests, locks and
//! freezes.

use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use serde_json::{Value, json};
use windlass_adapters::store::pull_requests::{PullRequestPhase, PullRequestRecord};
use windlass_model::model::freeze::{Freeze, Window};
use windlass_report::preview::CommitState;
use windlass_report::report::alert::AlertKind;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;
use windlass_report::report::public::public_reason;
use windlass_report::report::times::moment;

use super::html::{escaped, sentence};
use super::layout::Template;
use super::top::{self, Top};
use super::view::{MOST_ROWS, PageView, digits};
use crate::overview::dead_events;
use crate::overview::headline::StateMark;
use crate::roll::cluster_observation::DeadEvent;

static WAITING: Template = Template::new(include_str!("waiting.html"));

/// Of dead events, and of freezes.
const MOST_SHOWN: usize = 20;
/// After that the view shows the dead events that were read last.
const LONGEST_REFRESH: Duration = Duration::from_secs(3);

pub(super) async fn show(view: PageView) -> Response {
    let main = main(&view).await;
    view.respond("waiting", &"Waiting".into(), main)
}

async fn main(view: &PageView) -> anyhow::Result<String> {
    let (api, known) = (&view.api, view.known());
    let (cluster, dead) = (&known.cluster, dead(view).await);
    let events = dead.iter().take(MOST_SHOWN).map(|own| {
        let of = Some(("event", own.id.as_str()));
        let buttons = [
            view.button("Replay it", "replay", of),
            view.button("Delete it", "forget", of),
        ];
        json!({
            "html": view.sentence(&own.step.text),
            "command": own.step.command.as_deref().map(clean),
            "buttons_html": buttons.join(" ").trim(),
        })
    });
    let open = view.overview.alerts.open.iter();
    let commits =
        open.filter(|alert| matches!(alert.key.kind, AlertKind::RolledBack | AlertKind::Refused));
    let commits: Vec<_> = commits.collect();
    let hold = hold(view).await?;
    let is_held = hold.is_some();
    let taken_back = known.taken_back().map(|own| {
        let what = view.credited(&own.commit, &own.subject);
        json!({ "html": what, "retry_html": view.button("Retry", "retry", None) })
    });
    let waiting = commits.len() + usize::from(taken_back.is_some());
    let mut top = top(waiting.max(usize::from(is_held)) + dead.len());
    let pull_requests = api.store.pull_requests(cluster).await?;
    let pull_requests = pull_requests
        .iter()
        .filter(|own| own.stage == PullRequestPhase::Open);
    let pull_requests: Vec<_> = pull_requests.take(MOST_ROWS).map(pull_request).collect();
    top.shape = format!(
        "{} {waiting} {} {is_held} {}",
        top::shape(commits.iter().copied()),
        dead.len(),
        pull_requests.len()
    );
    let lock = known
        .nodes()
        .and_then(|own| own.model.cluster.policy.lock.as_ref());
    WAITING.render(&json!({
        "top_html": top.render()?,
        "commits_html": top::articles(view, &commits)?,
        "taken_back": taken_back,
        "hold_html": hold,
        "release_html": is_held.then(|| view.button("Release", "release", None)),
        "holding_html": (!is_held).then(|| view.button("Hold the branch", "hold", None)),
        "events": events.collect::<Vec<_>>(),
        "more_events": dead.len().saturating_sub(MOST_SHOWN),
        "requests": pull_requests,
        "lock": lock.map(|own| clean(&own.reason)),
        "freezes": freezes(view),
    }))
}

async fn dead(view: &PageView) -> Arc<Vec<DeadEvent>> {
    let (api, known) = (&view.api, view.known());
    let (cluster, observations) = (&known.cluster, api.live.observations());
    // One may just have been replayed.
    if known
        .observation
        .dead
        .as_ref()
        .is_some_and(|own| !own.is_empty())
        && !api.queue.is_away()
    {
        let refresh = dead_events::refresh(&api.queue, observations, cluster);
        drop(tokio::time::timeout(LONGEST_REFRESH, refresh).await);
    }
    observations.get(cluster).dead.unwrap_or_default()
}

pub(super) async fn hold(view: &PageView) -> anyhow::Result<Option<String>> {
    let hold = view.api.store.hold(&view.known().cluster).await?;
    Ok(hold.map(|own| {
        let (by, since) = (escaped(&own.by), view.moment(own.since));
        format!(
            "The branch is held by <bdi>{by}</bdi> since {since}: <q>{}</q>",
            escaped(&own.reason)
        )
    }))
}

fn top(count: usize) -> Top {
    match count {
        0 => Top::plain(StateMark::Ok, &"Nothing is waiting".into()),
        1 => Top::plain(StateMark::Warn, &"One item is waiting".into()),
        more => Top::plain(StateMark::Warn, &format!("{more} items are waiting").into()),
    }
}

fn pull_request(own: &PullRequestRecord) -> Value {
    let status = own.status.as_ref().map(|(_, status)| status);
    let mark = match status.map(|own| own.state) {
        Some(CommitState::Success) => StateMark::Ok,
        Some(CommitState::Failure | CommitState::Error) => StateMark::Warn,
        Some(CommitState::Pending) | None => StateMark::Wait,
    };
    let page = own.preview.as_ref().and_then(|own| own.page.as_deref());
    let id = page.and_then(|page| page.rsplit('/').next());
    json!({
        "number": own.number,
        "head": digits(&own.head),
        "preview": id.map(super::html::encoded),
        "mark": mark.class(),
        "verdict": status.map_or_else(|| "not checked yet".to_owned(), |own| clean(&public_reason(&own.description))),
    })
}

/// Those that are not over, as HTML.
pub(super) fn freezes(view: &PageView) -> Vec<String> {
    let now = &view.known().now;
    let all = view
        .known()
        .nodes()
        .into_iter()
        .flat_map(|own| &own.model.cluster.policy.freeze);
    let coming = all.filter_map(|freeze| {
        let time = match &freeze.window {
            Window::Once { until, .. } if until.timestamp() <= now.timestamp() => return None,
            Window::Once { from, until } => {
                let [from, until] = [from, until].map(|own| moment(own.timestamp(), now));
                format!("from {from} to {until}")
            }
            Window::Weekly { .. } => weekly(freeze)?,
        };
        let is_now = if freeze.covers(now.timestamp()) {
            ", which is now"
        } else {
            ""
        };
        let time = sentence(&Text::told(&time));
        Some(format!(
            "Nothing is rolled {time}{is_now}: <q>{}</q>",
            escaped(&freeze.reason)
        ))
    });
    coming.take(MOST_SHOWN).collect()
}

/// As its definition writes it.
fn weekly(freeze: &Freeze) -> Option<String> {
    let written = serde_json::to_value(freeze).ok()?;
    let zone = written
        .get("timezone")
        .and_then(Value::as_str)
        .unwrap_or("UTC");
    Some(format!(
        "each week {} ({zone})",
        written.get("weekly")?.as_str()?
    ))
}
