//! How two commits differ in `offers.shows`.

use windlass_model::release::{Remarks, ShownThing};

use super::change::{PublicChange, ShownChange, ShownChangeKind};
use crate::stored::EffectsView;

/// To be added to the result of `between`.
pub fn shown_between(base: &Remarks, result: &Remarks) -> Vec<PublicChange> {
    let mut changes = EffectsView::default();
    let mut add = |what: &String, change, detail| {
        let what = what.clone();
        changes.shows.push(ShownChange {
            what,
            change,
            detail,
        });
    };
    for (what, old) in &base.shows {
        if !result.shows.contains_key(what) {
            let note = old.removed.as_ref().map(|note| format!("({note})"));
            add(what, ShownChangeKind::Removed, note.unwrap_or_default());
        }
    }
    for (what, new) in &result.shows {
        match base.shows.get(what) {
            None => add(
                what,
                ShownChangeKind::Added,
                values(new).unwrap_or_default(),
            ),
            Some(old) if old.values != new.values => {
                let sides = [old, new].map(|side| values(side).unwrap_or_else(|| "none".into()));
                add(what, ShownChangeKind::Changed, sides.join(" → "));
            }
            Some(_) => {}
        }
    }
    changes.stored()
}

fn values(thing: &ShownThing) -> Option<String> {
    let values: Vec<&str> = thing.values.iter().map(String::as_str).collect();
    (!values.is_empty()).then(|| values.join(", "))
}
