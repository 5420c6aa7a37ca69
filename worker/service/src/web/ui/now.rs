//! The view "Now": how the cluster is, what needs a person, its nodes, and what is coming up.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use jiff::ZonedDateTime;
use serde::Serialize;
use serde_json::{Value, json};
use windlass_model::ids::NodeName;
use windlass_model::model::{Model, published_address};
use windlass_report::report::alert::Alert;
use windlass_report::report::escape::clean;
use windlass_report::report::status;

use super::html::sentence;
use super::layout::{self, Frame, Template, Visitor};
use super::top::{self, Top, link};
use super::view::{PageView, digits, menu};
use super::{certificates, delivery, grid, node, roll, traffic, waiting};
use crate::overview::headline::{StateMark, headline};
use crate::roll::observation_details::RollbackTurn;
use crate::worker_state::Api;

static NOW: Template = Template::new(include_str!("now.html"));
static START: Template = Template::new(include_str!("start.html"));

#[derive(Serialize)]
struct NodeRow {
    name: NodeName,
    mark: &'static str,
    state: String,
    holds: String,
    changed: String,
    address: String,
    roles: String,
}

impl NodeRow {
    fn follow(&mut self, rollback: &RollbackTurn) {
        let (mark, state) = if self.name == rollback.node {
            (StateMark::Busy, "rolls back")
        } else if rollback.back.contains(&self.name) {
            self.holds.clear();
            (StateMark::Back, "has its previous files again")
        } else {
            return;
        };
        (self.mark, self.state) = (mark.class(), state.to_owned());
    }
}

/// The only cluster's view, or the sentence of each, the worst first.
pub(super) async fn start(
    State(api): State<Arc<Api>>,
    Extension(visitor): Extension<Visitor>,
) -> Response {
    let mut views = Vec::new();
    for cluster in &api.clusters {
        match PageView::read(&api, cluster, visitor.clone()).await {
            Ok(view) => views.push(view),
            Err(error) => return layout::failed(&error),
        }
    }
    if let [only] = views.as_slice() {
        return respond(only).await;
    }
    views.sort_by_key(|view| headline(&view.overview).mark);
    let rows = views.iter().map(|view| {
        let own = headline(&view.overview);
        let html = view.sentence(&own.message.headline);
        json!({ "name": view.known().cluster, "mark": own.mark.class(), "headline_html": html })
    });
    let needing = views
        .iter()
        .filter(|view| view.overview.alerts.firing().next().is_some());
    let title = match (needing.count(), views.len()) {
        (0, all) => format!("None of {all} clusters needs attention"),
        (1, all) => format!("1 of {all} clusters needs attention"),
        (some, all) => format!("{some} of {all} clusters need attention"),
    };
    let main = START.render(&json!({ "title": title, "clusters": rows.collect::<Vec<_>>() }));
    let frame = Frame {
        title,
        visitor,
        menu: Some(menu(&ZonedDateTime::now())),
        ..Frame::default()
    };
    layout::respond(StatusCode::OK, &frame, main)
}

pub(super) async fn show(view: PageView) -> Response {
    respond(&view).await
}

async fn respond(view: &PageView) -> Response {
    let title = headline(&view.overview).message.headline;
    let hold = waiting::hold(view).await;
    let warnings = delivery::warnings(&view.api.store).await;
    let traffic = traffic::of_applications(view).await;
    let main = hold.and_then(|hold| main(view, hold, &warnings, &traffic?));
    view.respond("now", &title, main)
}

fn main(
    view: &PageView,
    hold: Option<String>,
    warnings: &[String],
    traffic: &BTreeMap<String, Value>,
) -> anyhow::Result<String> {
    let (known, first) = (view.known(), headline(&view.overview));
    let mut top = match first.alert {
        Some(alert) => Top::of_alert(view, alert),
        None => Top::new(view, first.mark, &first.message),
    };
    let others = view
        .overview
        .alerts
        .firing()
        .filter(|own| Some(*own) != first.alert);
    let others: Vec<_> = others.collect();
    match (first.alert, others.len()) {
        (None, 0) if first.mark == StateMark::Warn => {
            top.add("The worker checks again before it raises an alert.")
        }
        (None, 0) if known.taken_back().is_none() => top.add("Nothing needs attention."),
        (_, 0) => {}
        (_, 1) => top.add("1 open problem below."),
        (_, more) => top.add(&format!("{more} open problems below.")),
    }
    for warning in warnings {
        top.add(warning);
    }
    let path = first.alert.map(|alert| known.alert_path(alert));
    match (path, &known.rolling, &known.latest) {
        (Some(path), ..) if path != known.path("") => top.add(&link(&path, "Details")),
        (None, Some(trace), _) => {
            let what = view.credited(&trace.commit, &trace.subject);
            let watch = link(&roll::path(view, trace), "Watch it");
            top.add(&format!("Rolling out {what}. {watch}"));
        }
        (None, None, Some(report))
            if first.mark == StateMark::Ok
                && known.record.rolled.as_ref() == Some(&report.commit) =>
        {
            top.add(&(link(&known.roll_path(report), "See the roll") + "."));
        }
        (None, None, Some(report)) => {
            let last = link(&known.roll_path(report), "The last commit");
            top.add(&format!(
                "{last} was {}.",
                view.credited(&report.commit, &report.subject)
            ));
        }
        _ => {}
    }
    if first.mark == StateMark::Ok {
        for summary in grid::summaries(view) {
            top.add(&sentence(&summary));
        }
    }
    add_deeds(view, &mut top, hold);
    let is_back = first.alert.is_none() && !known.is_busy() && known.taken_back().is_some();
    if is_back {
        top.buttons_html = view.button("Retry", "retry", None);
    }
    top.shape = format!("{} {is_back}", top::shape(view.overview.alerts.firing()));
    render(view, top, &others, traffic)
}

fn render(
    view: &PageView,
    mut top: Top,
    others: &[&Alert],
    traffic: &BTreeMap<String, Value>,
) -> anyhow::Result<String> {
    let (known, mut nodes) = (view.known(), nodes(view));
    if let Some(observation) = known.nodes() {
        nodes
            .iter_mut()
            .for_each(|row| describe(row, &observation.model));
    }
    let groups = grid::groups(view, &Vec::from_iter(nodes.iter().map(|row| &row.name)));
    let (applications, sites) = (grid::applications(view, traffic), grid::sites(view));
    top.shape = format!(
        "{} {} {} {} {}",
        top.shape,
        applications.is_empty(),
        nodes.len(),
        groups.len(),
        sites.len()
    );
    NOW.render(&json!({
        "top_html": top.render()?,
        "others_html": top::articles(view, others)?,
        "root": known.path(""),
        "nodes": nodes,
        "groups": groups,
        "single_points_html": known.observation.single_points.as_deref().map(sentence).unwrap_or_default(),
        "applications": applications,
        "sites": sites,
        "has_more_sites": sites.len() == grid::MOST_SITES,
        "asked": known.nodes().map(|own| view.moment(own.at)),
        "look_html": view.button("Check now", "look", None),
        "visitor": view.visitor,
        "freezes": waiting::freezes(view),
        "certificate_html": certificates::first_to_end(view),
    }))
}

/// What came of a button, and needs nobody.
fn add_deeds(view: &PageView, top: &mut Top, hold: Option<String>) {
    let known = view.known();
    if let Some(report) = &known.refused_rollback {
        let refusal = view.sentence(&known.told(report, &report.outcome).headline);
        let why = link(&known.roll_path(report), "Why");
        top.add(&format!("<b>{refusal}</b> {why}"));
    }
    if let Some(hold) = hold {
        top.add(&format!(
            "{hold}. {}",
            link(&known.path("waiting"), "Waiting")
        ));
    }
}

/// In the order of their turns.
fn nodes(view: &PageView) -> Vec<NodeRow> {
    let known = view.known();
    let mut rows = Vec::new();
    if let Some(observation) = known.nodes() {
        let (_, table) = status::table(&observation.facts);
        for (name, [_, state, holds]) in observation.facts.order.iter().zip(table) {
            let changed = observation.changed.get(name).map(|at| view.moment(*at));
            rows.push(NodeRow {
                name: name.clone(),
                mark: node::mark(&state).class(),
                state,
                address: String::new(),
                roles: String::new(),
                holds,
                changed: changed.unwrap_or_default(),
            });
        }
    }
    if let Some(turn) = &known.observation.rollback {
        rows.iter_mut().for_each(|row| row.follow(turn));
    } else if known.has_unchecked_rollback() {
        rows.iter_mut().for_each(|row| row.holds.clear());
    }
    let Some(trace) = &known.rolling else {
        return rows;
    };
    for own in &trace.nodes {
        let at = rows.iter().position(|row| row.name == own.node);
        let before = at.and_then(|at| rows.get(at));
        let mark = roll::mark(own.stand);
        let row = NodeRow {
            name: own.node.clone(),
            mark: mark.class(),
            state: clean(&own.doing),
            address: String::new(),
            roles: String::new(),
            holds: match mark {
                StateMark::Ok => digits(&trace.commit),
                _ => before.map(|row| row.holds.clone()).unwrap_or_default(),
            },
            changed: match own.steps.last().filter(|_| mark != StateMark::Wait) {
                Some(step) => view.moment(step.at),
                None => before.map(|row| row.changed.clone()).unwrap_or_default(),
            },
        };
        match at.and_then(|at| rows.get_mut(at)) {
            Some(before) => *before = row,
            None => rows.push(row),
        }
    }
    rows
}

fn describe(row: &mut NodeRow, model: &Model) {
    let roles = model
        .nodes
        .get(&row.name)
        .into_iter()
        .flat_map(|node| &node.roles);
    row.roles = Vec::from_iter(roles.map(|role| role.as_str())).join(", ");
    row.address = published_address(model, &row.name)
        .map(|ip| ip.to_string())
        .unwrap_or_default();
}
