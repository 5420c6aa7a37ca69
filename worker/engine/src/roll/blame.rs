//! Names the probable causes of a failure: the lines that a gate follows from, and what this roll
//! changed.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::finding::Location;
use windlass_model::gate::{Gate, Probe, Source, SourceKind, subject};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::ProbeFailure;

use super::event::TurnAction;
use crate::outcome::{Cause, RollFailure};
use crate::plan::{BY_HAND, FileChange, Plan, Turn};
use crate::regression::Regression;

/// How many places are named. More than that lead nowhere.
const MOST: usize = 3;
/// The same for an unreachable node, which any of its components may have cut off.
const MOST_OF_TURN: usize = 5;

/// The causes of a failed gate. What the roll changed comes first: everything else is as it was
/// when the gate held.
pub(super) fn of_gate(
    plan: &Plan,
    turn_of: &NodeName,
    act: TurnAction,
    failure: &RollFailure,
) -> Vec<Cause> {
    let (node, label) = (&failure.node, failure.what.as_str());
    let sources = plan
        .sources
        .get(subject(label, node))
        .map_or(&[][..], Vec::as_slice);
    let gate = find_gate(plan, node, label);
    if label == Regression::FAILURE {
        return of_turn(plan, turn_of);
    }
    let is_instance = match gate.map(|gate| &gate.probe) {
        Some(Probe::Login { .. }) => return of_turn(plan, turn_of),
        Some(Probe::Instance(_)) => true,
        _ => false,
    };
    let seen = match ProbeFailure::parse(&failure.message) {
        // An edge would have answered so in its place.
        seen if is_instance && seen.is_silent() => ProbeFailure::Status(503),
        seen => seen,
    };
    let lines = likely(sources, seen, port_of(plan, sources));
    if act == TurnAction::Before {
        // Nothing was changed on the node yet.
        return lines;
    }
    let changed = of_component(plan, gate, failure);
    let edits_of = |node: &NodeName| match plan.turns.get(node) {
        Some(turn) if has_edits(turn) => of_turn(plan, node),
        _ => Vec::new(),
    };
    if is_away(sources, seen) {
        // The service in front of the applications is down, or its port cannot be reached.
        let causes = [changed, edits_of(node), edits_of(turn_of), lines];
        let found = causes.into_iter().find(|causes| !causes.is_empty());
        return found.unwrap_or_default();
    }
    let is_changed = |cause: &Cause| {
        let changes = plan.turns.values().flat_map(|turn| &turn.changes);
        let mut files = changes.flat_map(|change| &change.because);
        files.any(|(file, _)| *file == cause.at.file)
    };
    if lines.iter().any(is_changed) {
        // A component's gate shares its file with much else, so its line is the less likely cause.
        let is_plain = sources.iter().all(|source| source.kind == SourceKind::Gate);
        return if is_plain {
            [changed, lines].concat()
        } else {
            lines
        };
    }
    // An application or a node in between may have broken it, not the gate's component.
    let is_site = sources.iter().any(|source| source.kind == SourceKind::Port);
    let in_turn = if is_site || turn_of != node {
        edits_of(turn_of)
    } else {
        Vec::new()
    };
    let causes = if is_instance || turn_of != node {
        [in_turn, changed, lines]
    } else {
        [changed, in_turn, lines]
    };
    let found = causes.into_iter().find(|causes| !causes.is_empty());
    found.unwrap_or_default()
}

/// The causes of a failed action: what the turn changed of its component, the node's own file first.
pub(super) fn of_action(plan: &Plan, failure: &RollFailure) -> Vec<Cause> {
    let Some(turn) = plan.turns.get(&failure.node).filter(|turn| has_edits(turn)) else {
        return Vec::new();
    };
    let failed: BTreeSet<&ComponentName> = turn
        .forward
        .iter()
        .filter(|action| failure.message.starts_with(&format!("{}:", action.label)))
        .map(|action| &action.component)
        .collect();
    let changes = turn
        .changes
        .iter()
        .filter(|change| failed.contains(&change.component));
    let mut causes = changed(changes.map(|change| (change, 0)), usize::MAX);
    let node_file = format!("nodes/{}.yaml", failure.node);
    causes.sort_by_key(|cause| cause.at.file != node_file);
    shortened(named_first(causes, failure), MOST)
}

/// On an empty machine every file is new, so none is a likelier cause than another.
fn has_edits(turn: &Turn) -> bool {
    turn.base.is_some()
}

/// A site's port, as the probes of its instances have it.
fn port_of(plan: &Plan, sources: &[Source]) -> Option<u16> {
    let line = sources
        .iter()
        .find(|source| source.kind == SourceKind::Port)?;
    plan.turns.values().find_map(|turn| {
        turn.gates.iter().find_map(|gate| {
            let sources = plan.sources.get(gate.subject(&turn.node))?;
            let Probe::Instance(instance) = &gate.probe else {
                return None;
            };
            sources.contains(line).then_some(instance.address.port())
        })
    })
}

fn find_gate<'p>(plan: &'p Plan, node: &NodeName, label: &str) -> Option<&'p Gate> {
    let of_turn = plan.turns.get(node).map(|turn| &turn.gates);
    let gates = of_turn.or_else(|| plan.unchanged.get(node))?;
    gates.iter().find(|gate| gate.label == label)
}

/// What the roll changed, on all nodes, of the component that has the gate.
fn of_component(plan: &Plan, gate: Option<&Gate>, failure: &RollFailure) -> Vec<Cause> {
    let component = gate.map(|gate| &gate.component);
    let turns = plan.turns.values().filter(|turn| has_edits(turn));
    let changes = turns.flat_map(|turn| &turn.changes);
    let changes = changes.filter(|change| Some(&change.component) == component);
    let causes = changed(changes.map(|change| (change, 0)), usize::MAX);
    shortened(named_first(causes, failure), MOST)
}

/// One component may serve many definitions. Those that the failure names come first, a folder
/// (`stacks/shop/`) before a file (`sites/shop.yaml`).
fn named_first(mut causes: Vec<Cause>, failure: &RollFailure) -> Vec<Cause> {
    let separates = |c: char| !c.is_alphanumeric() && c != '-';
    let texts = [subject(&failure.what, &failure.node), &failure.message];
    let words: BTreeSet<&str> = texts
        .into_iter()
        .flat_map(|text| text.split(separates))
        .collect();
    causes.sort_by_key(|cause| match Vec::from_iter(cause.at.file.split('/'))[..] {
        ["components", ..] => 2,
        [_, folder, _, ..] if words.contains(folder) => 0,
        [_, file] if words.contains(file.trim_end_matches(".yaml")) => 1,
        _ => 2,
    });
    causes
}

/// The causes if a node cannot be reached after its turn: all that the turn changed there. The
/// node's own file comes first, then the components whose gates show no service for clients: those
/// concern the machine itself, its network and its logins.
pub(super) fn of_turn(plan: &Plan, node: &NodeName) -> Vec<Cause> {
    let Some(turn) = plan.turns.get(node) else {
        return Vec::new();
    };
    let serving = serving(turn);
    let rank = |change: &FileChange| 1 + usize::from(serving.contains(&change.component));
    let own = format!("nodes/{node}.yaml");
    let mut causes = changed(
        turn.changes.iter().map(|change| (change, rank(change))),
        usize::MAX,
    );
    causes.sort_by_key(|cause| cause.at.file != own);
    shortened(causes, MOST_OF_TURN)
}

fn serving(turn: &Turn) -> BTreeSet<&ComponentName> {
    let gates = turn.gates.iter().filter(|gate| gate.probe.is_of_service());
    gates.map(|gate| &gate.component).collect()
}

/// The files that the changes follow from. Within a rank one file of each folder comes first, so
/// that no folder hides the others.
fn changed<'a>(changes: impl Iterator<Item = (&'a FileChange, usize)>, most: usize) -> Vec<Cause> {
    let mut files: BTreeMap<&str, (usize, &str)> = BTreeMap::new();
    for (change, rank) in changes {
        for (file, how) in change.because.iter().filter(|(file, _)| file != BY_HAND) {
            let known = files.entry(file).or_insert((rank, how.as_str()));
            known.0 = known.0.min(rank);
        }
    }
    let mut of_folder: BTreeMap<(usize, &str), usize> = BTreeMap::new();
    let mut ranked: Vec<((usize, usize), Cause)> = Vec::new();
    for (file, (rank, how)) in files {
        let folder = file.rsplit_once('/').map_or("", |(folder, _)| folder);
        let nth = of_folder.entry((rank, folder)).or_default();
        *nth += 1;
        let cause = Cause {
            at: Location::file(file),
            why: format!("{how} in this roll"),
        };
        ranked.push(((rank, *nth), cause));
    }
    ranked.sort_by_key(|(place, _)| *place);
    shortened(ranked.into_iter().map(|(_, cause)| cause).collect(), most)
}

/// The last cause says how many are left out.
fn shortened(mut causes: Vec<Cause>, most: usize) -> Vec<Cause> {
    let more = causes.len().saturating_sub(most);
    causes.truncate(most);
    if let Some(last) = causes.last_mut().filter(|_| more > 0) {
        let files = if more == 1 { "file" } else { "files" };
        last.why = format!("{}, and {more} more {files}", last.why);
    }
    causes
}

/// Whether the probe cannot have reached an application. An edge that waits for one in vain may not
/// answer either.
fn is_away(sources: &[Source], seen: ProbeFailure) -> bool {
    let is_of_site = sources.iter().any(|source| source.kind == SourceKind::Port);
    seen.is_silent() && !(is_of_site && seen == ProbeFailure::TimedOut)
}

/// The probe's result shows which lines it may be: an edge that finds no healthy application
/// answers 503, an application something else.
fn likely(sources: &[Source], seen: ProbeFailure, port: Option<u16>) -> Vec<Cause> {
    if is_away(sources, seen) {
        let is_asked =
            |source: &&Source| matches!(source.kind, SourceKind::Gate | SourceKind::Zone);
        let asked = sources.iter().find(is_asked);
        return asked
            .map(|source| cause(source, "", port))
            .into_iter()
            .collect();
    }
    let (kinds, most) = if seen.is_bad_gateway() || seen.is_silent() {
        ([SourceKind::Port, SourceKind::Health], 2)
    } else if seen == ProbeFailure::Certificate {
        ([SourceKind::Tls, SourceKind::Host], 1)
    } else {
        ([SourceKind::Health, SourceKind::Port], 1)
    };
    let of = |kind: SourceKind| sources.iter().find(|source| source.kind == kind);
    let mut found: Vec<&Source> = kinds.into_iter().filter_map(of).take(most).collect();
    if found.is_empty() {
        found.extend(sources.first());
    }
    let causes = found.iter().zip(["probably", "or"]);
    causes
        .map(|(source, word)| cause(source, word, port))
        .collect()
}

fn cause(source: &Source, word: &str, port: Option<u16>) -> Cause {
    Cause {
        at: source.at.clone(),
        why: why(source, word, port),
    }
}

fn why(source: &Source, word: &str, port: Option<u16>) -> String {
    match source.kind {
        SourceKind::Port => {
            let place = port.map_or_else(|| "there".to_owned(), |port| format!("on {port}"));
            format!("{word} this port: does the application listen {place}?")
        }
        SourceKind::Health if source.at.line == 0 => format!(
            "{word} `/` does not answer 200: an application with a login needs `health: {{ status: [200, 302] }}`"
        ),
        SourceKind::Health => format!(
            "{word} the health check is wrong: does its path return the expected status? A login page needs `status: [200, 302]`"
        ),
        SourceKind::Host => format!("{word} this name"),
        SourceKind::Tls => format!("{word} this certificate"),
        SourceKind::Zone => "the zone that was queried".to_owned(),
        SourceKind::Gate => "the gate that failed".to_owned(),
    }
}
