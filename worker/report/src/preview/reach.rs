//! Says how far a merge reaches: which nodes change, in which order, and what runs there.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::ids::NodeName;

use super::words::{MOST, capital, nodes};
use super::{Preview, Roll};
use crate::report::message::Text;

/// "All 4 nodes change, one after the other; `reload haproxy` runs there." `None` where there is
/// nothing to say.
pub(super) fn reach(preview: &Preview) -> Option<Text> {
    let roll = preview.roll.as_ref()?;
    let order = order(roll)?;
    let changing: Vec<&NodeName> = roll.turns.iter().map(|turn| &turn.node).collect();
    let (count, of) = (changing.len(), roll.radius.of_nodes);
    let on = nodes(changing, of);
    // The merge alone changes nothing then.
    let is_later = preview.held.is_some() || preview.blocked.is_some();
    let change = match (is_later, count) {
        (true, _) => "will change then",
        (false, 1) => "changes",
        (false, _) => "change",
    };
    // Where nothing changes for the outside, a single node was named before.
    let is_named = count == 1 && preview.effects.is_empty();
    let text = match count {
        1 if of > 1 => format!("Only {on} {change}"),
        1 => format!("{on} {change}"),
        _ => format!("{} {change}, {order}", capital(&on)),
    };
    let mut seen = BTreeSet::new();
    let labels = roll.turns.iter().flat_map(|turn| &turn.actions);
    let labels: Vec<&String> = labels.filter(|label| seen.insert(*label)).collect();
    if labels.is_empty() {
        return (!is_named).then(|| format!("{text}.").into());
    }
    let run = match (is_later, labels.len()) {
        (true, _) => "will run",
        (false, 1) => "runs",
        (false, _) => "run",
    };
    let labels = Text::list(labels, MOST);
    Some(match is_named {
        true => labels.words(format!(" {run} on {on}.")),
        false => Text::from(format!("{text}; "))
            .join(labels)
            .words(format!(" {run} there.")),
    })
}

/// `None` where no node has a turn.
fn order(roll: &Roll) -> Option<String> {
    let mut waves: BTreeMap<usize, usize> = BTreeMap::new();
    for turn in &roll.turns {
        *waves.entry(turn.wave).or_default() += 1;
    }
    Some(match waves.values().max()? {
        1 => "one after the other".to_owned(),
        all if *all == roll.turns.len() => "all at once".to_owned(),
        widest => format!("up to {widest} at once"),
    })
}
