//! The view "History": all reports, the latest first, with a search.

use axum::response::Response;
use serde_json::{Value, json};
use windlass_adapters::store::latest_roll::ROLLBACK;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_model::finding::Severity;
use windlass_report::report::escape::clean;
use windlass_report::report::failure::failed;
use windlass_report::report::message::Text;
use windlass_report::report::node_list::{node_list, with_verb};

use super::layout::{self, Template};
use super::top::Top;
use super::view::{PageView, digits};
use crate::overview::headline::StateMark;
use crate::overview::known::{has_only_renewed, is_renewal};
use crate::overview::latest::touched;

static HISTORY: Template = Template::new(include_str!("history.html"));

/// All that are kept.
pub(super) const MOST_REPORTS: u32 = 1000;
/// The headline is about so many rolls, and so many can be compared.
const RECENT: usize = 30;
/// Characters of a row's subject or reason.
const LONGEST: usize = 120;
const OUTCOMES: [&str; 7] = [
    "rolled out",
    "rolled back",
    "refused",
    "stuck",
    "taken back",
    "overtaken",
    "unchanged",
];

pub(super) async fn show(view: PageView) -> Response {
    let reports = view
        .api
        .store
        .reports(Some(&view.known().cluster), MOST_REPORTS);
    let reports = match reports.await {
        Ok(reports) => view.shown(reports),
        Err(error) => return layout::failed(&error.into()),
    };
    let latest = match view.api.store.latest_roll(&view.known().cluster).await {
        Ok(latest) => latest,
        Err(error) => return layout::failed(&error.into()),
    };
    let can_go_back = !latest.as_ref().is_some_and(has_only_renewed);
    let main = main(&view, &headline(&reports), &reports, can_go_back);
    view.respond("history", &"History".into(), main)
}

fn headline(reports: &[Report]) -> Text {
    let rolls = reports
        .iter()
        .filter(|own| !touched(&own.outcome).is_empty());
    let rolls = rolls.filter(|own| own.trigger != ROLLBACK);
    let rolls: Vec<_> = rolls.take(RECENT).collect();
    let back = rolls.iter().filter(|own| own.outcome.quarantines()).count();
    Text::from(match (back, rolls.len()) {
        (_, 0) => "No roll has changed a node yet".to_owned(),
        (0, 1) => "The only roll did not fail".to_owned(),
        (_, 1) => "The only roll failed".to_owned(),
        (0, all) => format!("None of the last {all} rolls failed"),
        (back, all) => format!("{back} of the last {all} rolls failed"),
    })
}

fn main(
    view: &PageView,
    headline: &Text,
    reports: &[Report],
    can_go_back: bool,
) -> anyhow::Result<String> {
    let (known, search) = (view.known(), &view.search);
    let found = reports.iter().filter(|own| {
        let is_wanted = search.outcome.is_empty() || search.outcome == own.outcome.word();
        is_wanted
            && search.finds(|| {
                let nodes = touched(&own.outcome)
                    .into_iter()
                    .map(|(node, _)| node.as_str());
                let (title, why) = (known.title(&own.commit, &own.subject), reason(&own.outcome));
                let author = known.author(&own.commit).unwrap_or_default();
                let texts = [&own.commit, &own.subject, title, author, &why];
                texts.into_iter().chain(nodes).collect::<Vec<_>>().join(" ")
            })
    });
    let mut day = String::new();
    let rows = search.rows(found, |report| {
        let own = view.time(report.started, "%A %-d %B %Y");
        let is_new = std::mem::replace(&mut day, own.clone()) != own;
        row(view, report, is_new.then_some(own))
    });
    let rolled = reports
        .iter()
        .filter(|own| matches!(own.outcome, Outcome::RolledOut { .. }));
    let compared = rolled
        .clone()
        .filter(|own| own.bundle.is_some())
        .take(RECENT)
        .map(|own| {
            let title = cut(known.title(&own.commit, &own.subject), LONGEST / 3);
            json!({ "id": own.id, "name": format!("{} {title}", digits(&own.commit)) })
        });
    let last = reports.iter().find(|own| !touched(&own.outcome).is_empty());
    let last = last.filter(|own| can_go_back && matches!(own.outcome, Outcome::RolledOut { .. }));
    let mut top = Top::plain(StateMark::Wait, headline).unmarked();
    top.shape = format!("{:?}", known.stored_last);
    if let Some(trace) = &known.rolling {
        top.add(&super::top::link(
            &super::roll::path(view, trace),
            "A roll is in progress",
        ));
    }
    HISTORY.render(&json!({
        "top_html": top.render()?,
        "root": known.path(""),
        "rows": rows,
        "outcomes": OUTCOMES,
        "outcome": clean(&search.outcome),
        "compared": compared.collect::<Vec<_>>(),
        "back_html": last.map(|own| {
            view.button(&format!("Roll {} back", digits(&own.commit)), "roll-back", None)
        }),
        "can_go_back": last.is_some(),
    }))
}

fn row(view: &PageView, report: &Report, day: Option<String>) -> Value {
    let known = view.known();
    let title = match known.title(&report.commit, &report.subject) {
        title if is_renewal(report) => format!("New certificate, with {}", cut(title, LONGEST)),
        "" => "No subject".to_owned(),
        title => cut(title, LONGEST),
    };
    let seconds = report.ended.duration_since(report.started).as_secs().max(0);
    json!({
        "day": day,
        "id": report.id,
        "time": view.time(report.started, "%H:%M"),
        "title": title,
        "commit": digits(&report.commit),
        "author": report.by.as_deref().or_else(|| known.author(&report.commit)).map(|own| cut(own, LONGEST / 3)),
        "reason": cut(&reason(&report.outcome), LONGEST),
        "seconds": seconds,
        "mark": StateMark::of_outcome(&report.outcome).class(),
        "outcome": report.outcome.word(),
    })
}

fn reason(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Unchanged { skipped } if skipped.is_empty() => "no node differs".to_owned(),
        Outcome::Unchanged { skipped } => with_verb(
            skipped.iter().map(|own| &own.node),
            "was skipped",
            "were skipped",
        ),
        Outcome::RolledOut { nodes, .. } | Outcome::TakenBack { nodes, .. } => node_list(nodes),
        Outcome::RolledBack { failure, .. } => failed(failure).plain(),
        Outcome::Overtaken { by, .. } => format!("{} came after it", digits(by)),
        Outcome::Refused { findings } => {
            let error = findings.iter().find(|own| own.severity == Severity::Error);
            error.map(|own| own.message.clone()).unwrap_or_default()
        }
        Outcome::Stuck { nodes, .. } => {
            with_verb(nodes.iter().map(|own| &own.node), "was stuck", "were stuck")
        }
    }
}

/// With hidden characters written out.
fn cut(text: &str, most: usize) -> String {
    let shown = clean(&text.chars().take(most + 1).collect::<String>());
    match shown.char_indices().nth(most) {
        Some((end, _)) => format!("{}…", &shown[..end]),
        None => shown,
    }
}
