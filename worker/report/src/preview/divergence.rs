//! Says how the plan after a merge differs from what its pull request showed before.

use std::collections::BTreeSet;

use windlass_engine::effects::PublicChange;
use windlass_model::ids::NodePath;

use super::differences::of_each_node;
use super::effect::unreviewed;
use super::words::{MOST, sentence, verb};
use super::{Preview, Verdict};
use crate::report::effects::{self, Tense};
use crate::report::message::Text;

pub(super) enum Divergence {
    /// It was merged before it had been checked to the end.
    Unfinished,
    /// Nothing but that it differs.
    Unknown,
    /// For the outside.
    Public(Vec<PublicChange>),
    /// Names of files and commands.
    Inside(Vec<String>),
}

impl Divergence {
    pub(super) fn new(reviewed: &Preview, planned: &Preview) -> Self {
        if reviewed.bundle.is_none() {
            return Self::Unfinished;
        }
        if reviewed.verdict == Verdict::Checking {
            // Only the bundle is known, from the comment.
            return Self::Unknown;
        }
        let changes = unreviewed(reviewed, planned);
        if effects::describe(&changes, Tense::Going).is_some() {
            return Self::Public(changes);
        }
        let files = differing(reviewed, planned);
        let files = files.iter().map(NodePath::as_str);
        let names = files.chain(other_commands(reviewed, planned));
        let names: Vec<String> = names.map(str::to_owned).collect();
        match names.is_empty() {
            true => Self::Unknown,
            false => Self::Inside(names),
        }
    }

    /// Why it is held back: "it also opens port 5432 to everyone".
    pub(super) fn reason(&self) -> Text {
        match self {
            Self::Unfinished => "it was merged before its preview had finished".into(),
            Self::Unknown => "it is not what this pull request showed".into(),
            Self::Public(changes) => {
                let effect = effects::describe(changes, Tense::Merging);
                Text::from("it also ").join(effect.unwrap_or_default())
            }
            Self::Inside(names) => {
                let are = verb(names.len(), "are", "is");
                let them = verb(names.len(), "them", "it");
                let names = Text::list(names, MOST);
                names.words(format!(" {are} not as this pull request showed {them}"))
            }
        }
    }

    /// Below a sentence about something else.
    pub(super) fn note(&self) -> Text {
        match self {
            Self::Unfinished => "It was merged before its preview had finished.".into(),
            Self::Unknown => "It is not what was shown before the merge.".into(),
            Self::Public(changes) => {
                let effect = effects::describe(changes, Tense::Going);
                let text = Text::from("Not shown before the merge: ");
                sentence(text.join(effect.unwrap_or_default()))
            }
            Self::Inside(names) => {
                let names = Text::list(names, MOST).words(".");
                Text::from("Not as shown before the merge: ").join(names)
            }
        }
    }
}

/// The files whose differences are not the ones that were reviewed.
fn differing(reviewed: &Preview, planned: &Preview) -> BTreeSet<NodePath> {
    let is_whole = |preview: &Preview| preview.left_out == 0;
    if reviewed.against != planned.against || !is_whole(reviewed) || !is_whole(planned) {
        return BTreeSet::new();
    }
    let (old, new) = (of_each_node(reviewed), of_each_node(planned));
    let differing = old.symmetric_difference(&new);
    differing.map(|(path, ..)| (*path).clone()).collect()
}

/// The names of the commands that are not as reviewed.
fn other_commands<'a>(reviewed: &'a Preview, planned: &'a Preview) -> BTreeSet<&'a str> {
    let without = |one: &'a Preview, other: &'a Preview| {
        let commands = one.commands.iter();
        commands.filter(|change| !other.commands.contains(change))
    };
    let others = without(reviewed, planned).chain(without(planned, reviewed));
    others.map(|change| change.label.as_str()).collect()
}
