//! Shows a plan: what it would do and for whom, what is against it, then turn by turn the files and
//! commands. What several nodes have in common is shown once.

use std::collections::{BTreeMap, BTreeSet};

use windlass_engine::effects::PublicChange;
use windlass_engine::plan::{BY_HAND, ChangeKind, FileChange, Plan, Turn};
use windlass_model::codes::plan::MEMBER_REMOVED;
use windlass_model::gate::Probe;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::SkipReason;
use windlass_model::release::Command;

use super::effects::{self, Tense};
use super::message::{Level, Message, Step, Text};
use super::node_list::{WIDEST_NAME, node_list, part, part_with_verb};
use super::refusal::{refusal, warnings};
use super::terminal::{Layout, SCREEN};

/// Further causes are counted, not shown.
const MOST_CAUSES: usize = 3;
/// With more files in its turn, a node has a line for each component.
const MOST_FILES: usize = 8;
const MOST_EFFECTS: usize = 12;

/// What belongs to a plan, and is not part of it.
#[derive(Debug, Clone, Copy, Default)]
pub struct PlanSubject<'a> {
    /// What changes for the outside.
    pub effects: &'a [PublicChange],
    /// How many commits the nodes hold that the plan's commit does not contain.
    pub taken_back: usize,
    /// Changed files that are in no commit, and so not in the plan.
    pub uncommitted: &'a [String],
    /// The differences of the files, as text.
    pub differences: Option<&'a str>,
    /// What to type to try again what went back.
    pub retry: &'a str,
    /// What a person may do next.
    pub options: &'a [Step],
}

pub fn text(plan: &Plan, of: &PlanSubject<'_>, layout: &Layout) -> String {
    let message = message(plan, of);
    let mut text = layout.message(&message) + &details(plan, of, layout);
    // Its length is that of its content, and not of lines that a narrow terminal breaks.
    let length = details(plan, of, &Layout::default()).lines().count();
    if length > SCREEN {
        text.push('\n');
        // What a person decides on, because a question may follow.
        text.push_str(&layout.headline(message.level, &message.headline, &message.about));
    }
    if !of.options.is_empty() {
        text.push('\n');
        text.push_str(&layout.steps(of.options, false));
    }
    text
}

/// What changes outside, the turns, the reason and the differences, each after an empty line.
fn details(plan: &Plan, of: &PlanSubject<'_>, layout: &Layout) -> String {
    let mut text = String::new();
    if of.effects.len() > 1 {
        text.push('\n');
        text.push_str(&layout.changes(&effects::lines(of.effects, MOST_EFFECTS)));
    }
    let reason = shared_reason(plan);
    let turns = turns(plan, reason.is_none(), layout);
    if !turns.is_empty() {
        text.push('\n');
        text.push_str(&turns);
    }
    if let Some(reason) = reason {
        text.push('\n');
        text.push_str(&layout.paragraph(&Text::from("Reason: ").join(reason).ended()));
    }
    if let Some(differences) = of.differences {
        text.push('\n');
        text.push_str(differences);
    }
    text
}

fn message(plan: &Plan, of: &PlanSubject<'_>) -> Message {
    let commit = Text::commit(&plan.commit, &plan.subject);
    let (turns, skipped) = (plan.turns.len(), plan.skipped.len());
    let all = turns + plan.unchanged.len() + skipped;
    let mut message = if plan.findings.has_errors() {
        refusal(
            commit.words(" cannot be rolled out"),
            &plan.findings,
            of.retry,
        )
    } else {
        let level = match skipped {
            0 => Level::Fine,
            _ => Level::Attention,
        };
        let reasons = plan.skipped.iter().map(|node| SkipReason::parse(&node.why));
        let waiting = reasons
            .filter(|reason| matches!(reason, SkipReason::WaitsForMembers(_)))
            .count();
        let headline = match turns {
            0 if waiting > 0 => {
                let nodes = part(waiting, all);
                commit.words(format!(
                    " would change {nodes}, once their clustered services are ready."
                ))
            }
            0 => {
                let hold = part_with_verb(all - skipped, all, "runs", "run");
                let held = Text::from(format!("Nothing to do: {hold} "));
                held.join(commit).words(" already.")
            }
            _ => {
                let order = order(plan);
                commit.words(format!(" would change {}{order}.", part(turns, all)))
            }
        };
        let message = match removals(plan) {
            Some(removals) => Message::new(Level::Attention, removals).about(headline),
            None => Message::new(level, headline),
        };
        warnings(&plan.findings).fold(message, Message::option)
    };
    if turns == 0 {
        return message;
    }
    let effects = effects::describe(of.effects, Tense::Going);
    message.about.extend(effects.map(Text::ended));
    message.about.extend(taken_back(of.taken_back));
    message.about.extend(uncommitted(of.uncommitted));
    message.about.extend(new_gates(plan));
    message.about.extend(late_sites(plan));
    message
}

/// "Removes vps3 from galera: 3 members become 2."
fn removals(plan: &Plan) -> Option<Text> {
    let findings = plan.findings.iter();
    let removals: Vec<&str> = findings
        .filter(|finding| finding.code == MEMBER_REMOVED)
        .map(|finding| finding.message.as_str())
        .collect();
    let mut text = removals.join("; ");
    text.get_mut(..1)?.make_ascii_uppercase();
    Some(Text::from(text).ended())
}

/// Names the serving nodes that come after an edge which depends on them.
fn late_sites(plan: &Plan) -> Option<Text> {
    let wave = |node: &NodeName| plan.waves.iter().position(|wave| wave.contains(node));
    let late: BTreeSet<&NodeName> = plan
        .turns
        .iter()
        .flat_map(|(edge, turn)| turn.gates.iter().map(move |gate| (edge, gate)))
        .filter(|(_, gate)| matches!(gate.probe, Probe::Http(_)))
        .flat_map(|(edge, gate)| {
            gate.needs
                .iter()
                .filter(move |node| wave(node) > wave(edge))
        })
        .collect();
    (!late.is_empty()).then(|| {
        let nodes = node_list(late);
        format!("Sites that run on {nodes} are probed only from that turn on, after earlier edges have changed.").into()
    })
}

fn order(plan: &Plan) -> String {
    let waves = plan.waves.iter().map(Vec::len);
    match waves.max().unwrap_or_default() {
        _ if plan.turns.len() < 2 => String::new(),
        0 | 1 => ", one after the other".to_owned(),
        most if most == plan.turns.len() => ", in parallel".to_owned(),
        most => format!(", up to {most} in parallel"),
    }
}

fn taken_back(commits: usize) -> Option<Text> {
    match commits {
        0 => None,
        1 => Some("It reverts 1 commit that the nodes run.".into()),
        more => Some(format!("It reverts {more} commits that the nodes run.").into()),
    }
}

fn uncommitted(files: &[String]) -> Option<Text> {
    let words = match files.len() {
        0 => return None,
        1 => " is not committed, so it is not in this plan.",
        _ => " are not committed, so they are not in this plan.",
    };
    Some(Text::list(files, MOST_CAUSES).words(words))
}

fn new_gates(plan: &Plan) -> Option<Text> {
    let turns = plan.turns.iter();
    let gates = turns.flat_map(|(node, turn)| turn.gates.iter().map(move |gate| (node, gate)));
    let new = gates.filter(|(node, gate)| !gate.before && !plan.known.has(node, gate));
    match new.count() {
        0 => None,
        1 => Some("1 new gate must pass.".into()),
        count => Some(format!("{count} new gates must pass.").into()),
    }
}

/// The nodes in their order. Those that begin together have one number.
fn turns(plan: &Plan, reasons: bool, layout: &Layout) -> String {
    let nodes = plan.waves.iter().flatten();
    let nodes = nodes.chain(plan.skipped.iter().map(|skipped| &skipped.node));
    let widths = nodes.map(|node| node.as_str().len());
    let widest = widths.filter(|width| *width <= WIDEST_NAME).max();
    let columns = Columns {
        number: plan.waves.len().to_string().len() + 2,
        node: widest.unwrap_or_default(),
        layout,
    };
    let mut text = String::new();
    let mut shown: Vec<(&NodeName, Vec<Text>)> = Vec::new();
    for (index, wave) in plan.waves.iter().enumerate() {
        let mut number = format!("{}.", index + 1);
        for (node, turn) in wave
            .iter()
            .filter_map(|node| plan.turns.get_key_value(node))
        {
            let parts = parts(turn, reasons);
            let same = shown.iter().find(|(_, other)| *other == parts);
            if let Some((first, _)) = same {
                let same = [Text::from(format!("the same as {first}"))];
                text.push_str(&columns.rows(&number, node, &same));
            } else {
                text.push_str(&columns.rows(&number, node, &parts));
                shown.push((node, parts));
            }
            number.clear();
        }
    }
    for skipped in &plan.skipped {
        let why = match SkipReason::parse(&skipped.why) {
            SkipReason::WaitsForMembers(condition) => {
                Text::from("waits ").join(Text::told(condition))
            }
            SkipReason::Other(why) => Text::from("is skipped: ").join(Text::told(why)),
        };
        text.push_str(&columns.rows("", &skipped.node, &[why]));
    }
    text
}

struct Columns<'a> {
    number: usize,
    node: usize,
    layout: &'a Layout,
}

impl Columns<'_> {
    fn rows(&self, number: &str, node: &NodeName, parts: &[Text]) -> String {
        let (before, width) = (self.number, self.node);
        let mut text = String::new();
        let mut head = format!("{number:<before$}{node:<width$}  ");
        let mut indent = before + width + 2;
        if node.as_str().len() > width {
            text = format!("{}\n", head.trim_end());
            indent = before + 2;
            head = " ".repeat(indent);
        }
        for part in parts {
            text.push_str(&self.layout.beside(&head, part));
            head = " ".repeat(indent);
        }
        text
    }
}

/// A turn's lines: its files, and the commands before and after them.
fn parts(turn: &Turn, reasons: bool) -> Vec<Text> {
    // On an empty machine every file is new, and so is every reason.
    let reasons = reasons && turn.base.is_some();
    let mut parts = Vec::new();
    parts.extend(commands("first ", turn.drain.iter()));
    if turn.changes.len() > MOST_FILES {
        let mut components: BTreeMap<&ComponentName, Vec<&FileChange>> = BTreeMap::new();
        for change in &turn.changes {
            components
                .entry(&change.component)
                .or_default()
                .push(change);
        }
        for (component, changes) in components {
            let what = match changes.as_slice() {
                [one] => Text::default().name(one.path.as_str()),
                all => Text::from(format!("{} files of {component}", all.len())),
            };
            parts.push(changed(&changes, what, reasons));
        }
    } else {
        parts.extend(turn.changes.iter().map(|change| {
            let mut what = Text::default().name(change.path.as_str());
            if change.secret {
                what = what.words(" (secret)");
            }
            changed(&[change], what, reasons)
        }));
    }
    if !turn.adopt.is_empty() {
        let files = Text::list(turn.adopt.iter().map(|path| path.as_str()), MOST_CAUSES);
        let text = Text::from("overwrites ").join(files);
        parts.push(text.words("; a copy is kept"));
    }
    parts.extend(commands("then ", turn.forward.iter().chain(&turn.undrain)));
    if parts.is_empty() {
        parts.push("no file changes".into());
    }
    parts
}

fn changed(changes: &[&FileChange], what: Text, reasons: bool) -> Text {
    let kinds: BTreeSet<&str> = changes.iter().map(|change| sign(change.kind)).collect();
    let sign = match kinds.first() {
        Some(sign) if kinds.len() == 1 => sign,
        _ => "~",
    };
    let text = Text::from(format!("{sign} ")).join(what);
    let because = changes.iter().flat_map(|change| &change.because);
    match causes(because).filter(|_| reasons) {
        Some(causes) => text.words(" (").join(causes).words(")"),
        None => text,
    }
}

fn sign(kind: ChangeKind) -> &'static str {
    match kind {
        ChangeKind::Create => "+",
        ChangeKind::Remove => "-",
        ChangeKind::Replace => "~",
        ChangeKind::Attributes => "=",
    }
}

/// "first drain haproxy"; `None` without commands.
fn commands<'a>(word: &str, commands: impl Iterator<Item = &'a Command>) -> Option<Text> {
    let commands = commands.enumerate().map(|(index, command)| {
        let before = if index == 0 { word } else { ", " };
        Text::from(before).name(command.label.as_str())
    });
    commands.reduce(Text::join)
}

/// The reason of every change, if it is the same for all.
fn shared_reason(plan: &Plan) -> Option<Text> {
    let turns = plan.turns.values().filter(|turn| turn.base.is_some());
    let mut changes = turns.flat_map(|turn| &turn.changes);
    let first = changes.next()?;
    let is_shared = changes.all(|change| change.because == first.because);
    causes(&first.because).filter(|_| is_shared)
}

/// "sites/blog.yaml is new".
fn causes<'a>(because: impl IntoIterator<Item = &'a (String, String)>) -> Option<Text> {
    let because: BTreeSet<&(String, String)> = because.into_iter().collect();
    let more = because.len().saturating_sub(MOST_CAUSES);
    let causes = because.iter().take(MOST_CAUSES).map(|(file, how)| {
        if file == BY_HAND {
            return Text::from(how.as_str());
        }
        let how = match how.as_str() {
            "new" => " is new",
            "removed" => " is gone",
            _ => " changed",
        };
        Text::default().name(file.as_str()).words(how)
    });
    let causes = causes.reduce(|one, other| one.words(", ").join(other))?;
    Some(match more {
        0 => causes,
        more => causes.words(format!(" and {more} more")),
    })
}
