//! Shows the commands and gates of a roll, and those that a pull request changes. Their names come
//! from the request.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use windlass_engine::effects::{PublicChange, PublicThing};
use windlass_model::gate::subject;

use super::built_in::is_folded;
use super::differences::hunks;
use super::markdown::{code, fence, text};
use super::part::CommentPart;
use super::words::{MOST, nodes, of_nodes};
use super::{Preview, Roll, TurnWords, counted};
use crate::report::commands::CommandDiff;
use crate::report::message::Text;

/// A single command with so many changed lines needs no fold.
const SHORT: usize = 10;
/// Nodes, and commands, of one line.
const MOST_OF_LINE: usize = 8;

/// What the nodes would run, or be asked, otherwise than now.
pub(super) fn changed(preview: &Preview) -> Option<CommentPart<'_>> {
    let of = of_nodes(preview);
    let commands = preview.commands.iter();
    let commands = commands.filter(|it| !is_folded(it.note.as_deref()));
    let count = commands.clone().count();
    let gates = commands.clone().filter(|it| !it.runs).count();
    let counts = [(count - gates, "changed command"), (gates, "changed gate")];
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let summary: Vec<String> = counts.map(|(count, what)| counted(count, what)).collect();
    (count > 0).then(|| CommentPart {
        summary: summary.join(" and "),
        items: Box::new(commands.map(move |change| item(change, of))),
        count,
        what: "command",
    })
}

/// The only changed command, if it is short and nothing else changes.
pub(super) fn open(preview: &Preview) -> Option<String> {
    let [only] = &preview.commands[..] else {
        return None;
    };
    let is_short = only.added + only.removed <= SHORT;
    (is_short && preview.diffs.is_empty()).then(|| item(only, of_nodes(preview)))
}

fn item(change: &CommandDiff, of: usize) -> String {
    let (on, due, verb) = (nodes(&change.nodes, of), change.due(), change.verb());
    let mut text = format!("{} on {on}, {verb}: {due}.\n\n", code(&change.label));
    if let Some(note) = &change.note {
        _ = write!(text, "{}\n\n", code(note));
    }
    if let Some(diff) = change.diff.as_deref().filter(|diff| !diff.is_empty()) {
        text.push_str(&fence("diff", hunks(diff)));
    }
    text
}

/// Each node's commands in their order, and the gates by their number: only new ones get words.
pub(super) fn turns(preview: &Preview) -> Option<CommentPart<'_>> {
    let roll = preview.roll.as_ref()?;
    let mut alike: Vec<(Vec<&String>, Vec<&TurnWords>)> = Vec::new();
    for turn in &roll.turns {
        let commands = turn.drain.iter().chain(&turn.actions).chain(&turn.undrain);
        let commands: Vec<&String> = commands.collect();
        match alike.last_mut() {
            Some((last, turns)) if *last == commands => turns.push(turn),
            _ => alike.push((commands, vec![turn])),
        }
    }
    let gates = gates(roll, &preview.effects);
    let count = alike.len() + usize::from(gates.is_some());
    let lines = alike.into_iter().enumerate();
    let lines = lines.map(|(index, (commands, turns))| {
        let commands = match commands.is_empty() {
            true => "no command".to_owned(),
            false => text(&Text::list(commands, MOST_OF_LINE)),
        };
        format!("{}. {}: {commands}\n", index + 1, in_order(&turns))
    });
    (count > 0).then(|| CommentPart {
        summary: "Commands and gates".to_owned(),
        items: Box::new(lines.chain(gates)),
        count,
        what: "line",
    })
}

/// "vps1, then vps2 with vps3"
fn in_order(turns: &[&TurnWords]) -> String {
    let mut text = String::new();
    let mut wave = None;
    for turn in turns.iter().take(MOST_OF_LINE) {
        let between = match wave {
            None => "",
            Some(wave) if wave == turn.wave => " with ",
            Some(_) => ", then ",
        };
        _ = write!(text, "{between}{}", turn.node);
        wave = Some(turn.wave);
    }
    match turns.len().saturating_sub(MOST_OF_LINE) {
        0 => text,
        more => format!("{text}, then {more} more"),
    }
}

fn gates(roll: &Roll, effects: &[PublicChange]) -> Option<String> {
    let site = |change: &PublicChange, added: bool| match &change.what {
        PublicThing::Site { url } if change.added == added => Some(url.clone()),
        _ => None,
    };
    let sites = |added| effects.iter().filter_map(move |change| site(change, added));
    let gone: BTreeSet<String> = sites(false).collect();
    let new: BTreeSet<String> = sites(true).filter(|url| !gone.contains(url)).collect();
    let all = roll.turns.iter().flat_map(|turn| {
        let gates = turn.gates.iter();
        gates.map(move |gate| subject(gate, &turn.node))
    });
    let count = all.clone().count();
    let of_new: Vec<&str> = all.filter(|gate| new.contains(site_of(gate))).collect();
    if count == 0 {
        return None;
    }
    let mut words = Text::from(format!("\n{} must pass", counted(count, "gate")));
    if !of_new.is_empty() {
        let names: BTreeSet<&str> = of_new.iter().copied().collect();
        words = words.words(format!(", {} of them new: ", of_new.len()));
        words = words.join(Text::list(names, MOST));
    }
    Some(format!("{}.\n\n", text(&words)))
}

/// The site's address in "haproxy: https://blog.example.org/healthz", with the slash after its host.
pub(super) fn site_of(gate: &str) -> &str {
    let url = gate.split_once(": ").map_or(gate, |(_, url)| url);
    let slashes = url.match_indices('/').nth(2);
    slashes.map_or(url, |(end, _)| &url[..=end])
}
