//! The view of one node: what it holds and why, what was changed by hand, and its last releases.

use axum::response::Response;
use serde_json::{Value, json};
use windlass_adapters::store::reports::Report;
use windlass_engine::observed::DriftKind;
use windlass_model::gate::Probe;
use windlass_model::ids::NodeName;
use windlass_model::release::FileMeta;
use windlass_report::report::alert::AlertKind;
use windlass_report::report::drift::HandChange;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;
use windlass_report::report::status;

use super::history::MOST_REPORTS;
use super::html::sentence;
use super::layout::{self, Template};
use super::top::{self, Top};
use super::view::{PageView, digits, missing};
use crate::overview::headline::StateMark;
use crate::overview::latest::touched;
use crate::roll::cluster_observation::ObservedNodes;

static NODE: Template = Template::new(include_str!("node.html"));

const MOST_RELEASES: usize = 5;
/// Of files changed by hand, of the lines of each, of sites that fail, and of gates.
const MOST_SHOWN: usize = 20;
/// Characters of a changed line.
const LONGEST_LINE: usize = 200;
/// Of what a file is made from; the rest is counted.
const MOST_INPUTS: usize = 3;

/// For a word of `windlass status`.
pub(super) fn mark(state: &str) -> StateMark {
    match state {
        "stuck" => StateMark::Stop,
        "going back" => StateMark::Back,
        "in its turn" => StateMark::Busy,
        "current" | "healthy" => StateMark::Ok,
        "empty" => StateMark::Wait,
        _ => StateMark::Warn,
    }
}

pub(super) async fn show(view: PageView) -> Response {
    let found = view.known().nodes().and_then(|nodes| {
        let (name, _) = nodes.model.nodes.get_key_value(view.name.as_str())?;
        Some((nodes, name))
    });
    let Some((nodes, name)) = found else {
        return missing("No node of this name has been checked yet.");
    };
    let reports = view
        .api
        .store
        .reports(Some(&view.known().cluster), MOST_REPORTS);
    match reports.await {
        Ok(reports) => {
            let main = main(&view, nodes, name, &reports);
            view.respond("now", &name.as_str().into(), main)
        }
        Err(error) => layout::failed(&error.into()),
    }
}

fn top(view: &PageView, nodes: &ObservedNodes, name: &NodeName) -> Top {
    let mut open = view.overview.alerts.open.iter();
    let is_reachable = nodes.facts.observed.state(name).is_some();
    let alert = open.find(|alert| {
        let is = |kind| alert.is(kind, name.as_str());
        is(AlertKind::Stuck) || is(AlertKind::Drift) || (is(AlertKind::NodeAway) && !is_reachable)
    });
    if let Some(alert) = alert {
        return Top::of_alert(view, alert);
    }
    let (_, table) = status::table(&nodes.facts);
    let row = table.into_iter().find(|[own, ..]| own == name.as_str());
    let [_, state, holds] = row.unwrap_or_default();
    let headline = match state.as_str() {
        "current" | "healthy" => Text::fill(&format!("{name} runs {{}}"), [holds]),
        "behind" => Text::fill(
            &format!("{name} is behind: its files are from {{}}"),
            [holds],
        ),
        state => format!("{name} is {state}").into(),
    };
    Top::plain(mark(&state), &headline)
}

fn main(
    view: &PageView,
    nodes: &ObservedNodes,
    name: &NodeName,
    reports: &[Report],
) -> anyhow::Result<String> {
    let state = nodes.facts.observed.state(name);
    let release = state.and_then(|own| own.current.as_ref());
    let mut files: Vec<_> = release.iter().flat_map(|own| &own.files).collect();
    files.sort_by_key(|(_, file)| &file.component);
    let found = files.into_iter().filter(|(path, file)| {
        view.search
            .finds(|| format!("{path} {} {}", file.component, file.inputs.join(" ")))
    });
    let files = view.search.rows(found, |(path, file)| {
        json!({ "path": clean(path.as_str()), "component": file.component, "why_html": why(file) })
    });
    let changes = nodes.changes.iter().filter(|own| own.node == *name);
    let failing = nodes.facts.sites.failing.get(name).into_iter().flatten();
    let gates = release.iter().flat_map(|own| &own.gates);
    let (asked, others): (Vec<_>, Vec<_>) =
        gates.partition(|gate| matches!(gate.probe, Probe::Http(_)));
    let labels = others.iter().take(MOST_SHOWN);
    let labels = labels.map(|gate| {
        let own = gate.label.strip_suffix(&format!(" on {name}"));
        sentence(&Text::told(own.unwrap_or(&gate.label)))
    });
    let down = nodes.facts.sites.down.iter().filter(|_| !asked.is_empty());
    let failing = down.chain(failing).take(MOST_SHOWN);
    let failing = failing.map(|own| sentence(&Text::fill("{}: {}", [&own.url, &own.seen])));
    let own = reports
        .iter()
        .filter(|own| touched(&own.outcome).iter().any(|(node, _)| *node == name));
    let releases = own.take(MOST_RELEASES).map(|own| {
        json!({
            "time": view.moment(own.ended),
            "link_html": top::link(&view.known().roll_path(own), &digits(&own.commit)),
            "mark": StateMark::of_outcome(&own.outcome).class(),
            "outcome": own.outcome.word(),
        })
    });
    let mut top = top(view, nodes, name);
    top.shape = format!("{} {:?}", top.shape, nodes.changed.get(name));
    NODE.render(&json!({
        "top_html": top.render()?,
        "facts": facts(view, nodes, name).join(" · "),
        "login": nodes.facts.logins.get(name).map(|own| clean(own)),
        "changes": changes.take(MOST_SHOWN).map(change).collect::<Vec<_>>(),
        "has_release": release.is_some(),
        "files": files,
        "asked": view.moment(nodes.at),
        "sites": asked.len(),
        "unasked": nodes.facts.sites.unasked,
        "failing": failing.collect::<Vec<_>>(),
        "gates": labels.collect::<Vec<_>>(),
        "more_gates": others.len().saturating_sub(MOST_SHOWN),
        "releases": releases.collect::<Vec<_>>(),
    }))
}

/// Addresses, roles, system and boot time.
fn facts(view: &PageView, nodes: &ObservedNodes, name: &NodeName) -> Vec<String> {
    let mut facts = Vec::new();
    if let Some(node) = nodes.model.nodes.get(name) {
        facts.extend(node.addresses.values().map(|own| own.value.to_string()));
        facts.extend(node.roles.iter().map(|role| role.to_string()));
    }
    if let Some(system) = view.known().observation.systems.get(name) {
        facts.push(clean(&system.name));
        if nodes.facts.observed.state(name).is_some() {
            facts.push(format!("up since {}", view.moment(system.booted)));
        }
    }
    facts
}

fn why(file: &FileMeta) -> String {
    // The row names the component already, and every file comes from its component.yaml.
    let folder = format!("components/{}/", file.component);
    let inputs = file
        .inputs
        .iter()
        .map(|own| own.strip_prefix(&folder).unwrap_or(own));
    let inputs = inputs.filter(|own| *own != "component.yaml" || file.inputs.len() == 1);
    let inputs = sentence(&Text::list(inputs, MOST_INPUTS));
    match file.secret {
        true => format!("{inputs} <small>secret</small>"),
        false => inputs,
    }
}

fn change(own: &HandChange) -> Value {
    let lines = own.lines.iter().take(MOST_SHOWN).map(|line| {
        let class = if line.starts_with('+') { "new" } else { "old" };
        let text: String = line.chars().take(LONGEST_LINE).collect();
        json!({ "class": class, "text": clean(&text.replace('\t', "    ")) })
    });
    let what = match own.kind {
        DriftKind::Modified if own.lines.is_empty() => "changed; its lines are not shown",
        DriftKind::Modified => "changed",
        DriftKind::Missing => "missing",
        DriftKind::Attributes => "mode or owner changed",
    };
    json!({
        "path": clean(own.path.as_str()),
        "what": what,
        "attributes": own.attributes.as_deref().map(clean),
        "lines": lines.collect::<Vec<_>>(),
        "more": own.lines.len().saturating_sub(MOST_SHOWN),
    })
}
