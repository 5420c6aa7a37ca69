//! Names changes that people made on the nodes, and that the rollout overwrites.

use std::collections::BTreeSet;

use windlass_model::ids::{NodeName, NodePath};

use super::words::{MOST, nodes};
use super::{Preview, counted};
use crate::report::message::Text;

/// Where a node keeps what stood in such files.
const KEPT: &str = "/var/lib/windlass/adopted";

/// "overwrites a change made by hand on vps1: `/etc/motd`"; `None` where nobody made one.
pub(super) fn overwrites(preview: &Preview) -> Option<Text> {
    let roll = preview.roll.as_ref()?;
    let turns = roll.turns.iter().filter(|turn| !turn.replaced.is_empty());
    let on: Vec<&NodeName> = turns.clone().map(|turn| &turn.node).collect();
    let files: Vec<&NodePath> = turns.flat_map(|turn| &turn.replaced).collect();
    let what = match files.len() {
        0 => return None,
        1 => "a change".to_owned(),
        count => counted(count, "change"),
    };
    let on = nodes(on, roll.radius.of_nodes);
    let paths: BTreeSet<&str> = files.into_iter().map(NodePath::as_str).collect();
    let text = Text::from(format!("overwrites {what} made by hand on {on}: "));
    Some(text.join(Text::list(paths, MOST)))
}

/// Where to find it again. `is_told`: the first sentence says what is overwritten.
pub(super) fn kept(preview: &Preview, is_told: bool) -> Option<Text> {
    let overwrites = overwrites(preview)?;
    let kept = Text::fill("A copy is kept on the node, in {}.", [KEPT]);
    Some(match is_told {
        true => kept,
        false => Text::from("The rollout ")
            .join(overwrites)
            .words(". ")
            .join(kept),
    })
}
