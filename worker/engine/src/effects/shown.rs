//! How two commits differ in `offers.shows`.
//!
//! `PublicThing` cannot get a variant without breaking its users, so among the other changes such a
//! one is a record without a type. Only this file knows that: JSON has them apart, as `shows`.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use windlass_model::release::{Remarks, ShownThing};

use super::change::{Extent, PublicChange, PublicThing};

/// Something that a component shows, such as an application's version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShownChange {
    /// "stack shop".
    pub what: String,
    pub change: ShownChangeKind,
    /// "1.4.2", "1.4.1 → 1.4.2", "(its data stays)"; may be empty.
    pub detail: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ShownChangeKind {
    Removed,
    Changed,
    Added,
}

impl ShownChange {
    pub fn of(change: &PublicChange) -> Option<Self> {
        let PublicThing::Record {
            rtype, name, value, ..
        } = &change.what
        else {
            return None;
        };
        rtype.is_empty().then(|| Self {
            what: name.clone(),
            change: match (change.added, change.extent.partial) {
                (false, _) => ShownChangeKind::Removed,
                (true, true) => ShownChangeKind::Changed,
                (true, false) => ShownChangeKind::Added,
            },
            detail: value.clone(),
        })
    }

    /// "stack shop 1.4.1 → 1.4.2"
    pub fn text(&self) -> String {
        let text = format!("{} {}", self.what, self.detail);
        text.trim_end().to_owned()
    }

    fn into_public(self) -> PublicChange {
        PublicChange {
            added: self.change != ShownChangeKind::Removed,
            what: PublicThing::Record {
                rtype: String::new(),
                name: self.what,
                value: self.detail,
                ttl: 0,
            },
            nodes: Vec::new(),
            at: None,
            extent: Extent {
                partial: self.change == ShownChangeKind::Changed,
                ..Extent::default()
            },
        }
    }
}

/// To be added to the result of `between`.
pub fn shown_between(base: &Remarks, result: &Remarks) -> Vec<PublicChange> {
    let mut changes = Vec::new();
    let mut add = |what: &String, change, detail| {
        let what = what.clone();
        let shown = ShownChange {
            what,
            change,
            detail,
        };
        changes.push(shown.into_public());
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

fn values(thing: &ShownThing) -> Option<String> {
    let values: Vec<&str> = thing.values.iter().map(String::as_str).collect();
    (!values.is_empty()).then(|| values.join(", "))
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct StoredEffects {
    /// What changes for the outside.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    effects: Vec<PublicChange>,
    /// What changes in the components' `offers.shows`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    shows: Vec<ShownChange>,
}

impl StoredEffects {
    pub fn serialize_all<S: Serializer>(
        changes: &[PublicChange],
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let others = changes.iter().filter(|it| ShownChange::of(it).is_none());
        let stored = Self {
            effects: others.cloned().collect(),
            shows: changes.iter().filter_map(ShownChange::of).collect(),
        };
        stored.serialize(serializer)
    }

    pub fn deserialize_all<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Vec<PublicChange>, D::Error> {
        let Self { mut effects, shows } = Self::deserialize(deserializer)?;
        effects.extend(shows.into_iter().map(ShownChange::into_public));
        Ok(effects)
    }
}
