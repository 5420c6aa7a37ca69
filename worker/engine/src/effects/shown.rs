//! How two commits differ in `offers.shows`, and in the sites that are closed.

use windlass_model::model::Model;
use windlass_model::release::{Remarks, ShownThing};

use super::change::{PublicChange, ShownChange, ShownChangeKind};

/// To be added to the result of `between`.
pub fn shown_between(base: &Remarks, result: &Remarks) -> Vec<PublicChange> {
    let mut changes = Vec::new();
    let mut add = |what: &String, change, detail| {
        let what = what.clone();
        changes.push(PublicChange::from(ShownChange {
            what,
            change,
            detail,
        }));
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
    changes
}

pub(super) fn closed_between(base: &Model, result: &Model) -> Vec<PublicChange> {
    let shows = result.sites.iter().filter_map(|(name, site)| {
        let was_closed = base.sites.get(name).is_some_and(|was| was.is_closed());
        let detail = match (was_closed, site.is_closed()) {
            (false, true) => "open → closed",
            (true, false) => "closed → open",
            _ => return None,
        };
        Some(ShownChange {
            what: format!("site {name}"),
            change: ShownChangeKind::Changed,
            detail: detail.to_owned(),
        })
    });
    shows.map(PublicChange::from).collect()
}

fn values(thing: &ShownThing) -> Option<String> {
    let values: Vec<&str> = thing.values.iter().map(String::as_str).collect();
    (!values.is_empty()).then(|| values.join(", "))
}
