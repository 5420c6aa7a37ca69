//! The roll as a numbered list: an item for each wave, and for each node its files, reasons and gates.

use std::collections::BTreeMap;

use serde::Serialize;
use windlass_model::ids::NodeName;
use windlass_report::preview::{TurnWords, counted};
use windlass_report::report::diff::SharedDiff;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;

use crate::web::ui::diff::extent;
use crate::web::ui::html::sentence;

/// Of a node's gates and reasons. A thousand sites have as many gates on every node.
const MOST_LISTED: usize = 100;

#[derive(Debug, Serialize)]
pub(super) struct TurnView {
    node: String,
    /// HTML: what happens there.
    does: String,
    /// The line that unfolds the rest.
    summary: String,
    files: Vec<FileLink>,
    lists: Vec<(&'static str, Vec<String>)>,
}

#[derive(Debug, Serialize)]
struct FileLink {
    /// Among all differences.
    index: usize,
    path: String,
    extent: String,
}

pub(super) fn waves(turns: &[TurnWords], diffs: &[SharedDiff]) -> Vec<Vec<TurnView>> {
    let mut files = links(diffs);
    let mut waves: BTreeMap<usize, Vec<TurnView>> = BTreeMap::new();
    let mut before = None;
    for turn in turns {
        let files = files.remove(&turn.node).unwrap_or_default();
        let paths: Vec<String> = files.iter().map(|file| file.path.clone()).collect();
        let now = Some((sentence(&does(turn)), paths));
        let does = match &now {
            Some((does, _)) if now != before => does.clone(),
            _ => "the same".to_owned(),
        };
        before = now;
        waves.entry(turn.wave).or_default().push(TurnView {
            node: turn.node.to_string(),
            does,
            summary: summary(turn),
            files,
            lists: lists(turn),
        });
    }
    waves.into_values().collect()
}

fn links(diffs: &[SharedDiff]) -> BTreeMap<&NodeName, Vec<FileLink>> {
    let mut links: BTreeMap<&NodeName, Vec<FileLink>> = BTreeMap::new();
    for (index, shared) in diffs.iter().enumerate() {
        for node in &shared.nodes {
            links.entry(node).or_default().push(FileLink {
                index,
                path: clean(shared.file.path.as_str()),
                extent: extent(&shared.file),
            });
        }
    }
    links
}

/// "4 files, then reload the firewall and reload haproxy".
fn does(turn: &TurnWords) -> Text {
    let mut text = Text::from(counted(turn.files, "file"));
    let commands = [
        (", then ", &turn.actions),
        ("; drains with ", &turn.drain),
        ("; undrains with ", &turn.undrain),
    ];
    for (words, labels) in commands {
        if !labels.is_empty() {
            text = text.words(words).join(Text::list(labels, usize::MAX));
        }
    }
    text
}

fn summary(turn: &TurnWords) -> String {
    match turn.gates.len() {
        0 => "no gate; which files, and why".to_owned(),
        1 => "until 1 gate passes; which files, and why".to_owned(),
        gates => format!("until {gates} gates pass; which files, and why"),
    }
}

fn lists(turn: &TurnWords) -> Vec<(&'static str, Vec<String>)> {
    let lists = [("Because", &turn.because), ("Gates", &turn.gates)];
    let lists = lists.into_iter().filter(|(_, texts)| !texts.is_empty());
    lists.map(|(name, texts)| (name, listed(texts))).collect()
}

fn listed(texts: &[String]) -> Vec<String> {
    let rest = texts.len().saturating_sub(MOST_LISTED);
    let rest = (rest > 0).then(|| format!("and {rest} more"));
    let shown = texts.iter().take(MOST_LISTED).map(|text| clean(text));
    shown.chain(rest).collect()
}
