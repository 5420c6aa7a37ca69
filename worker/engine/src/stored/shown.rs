//! In a list of `PublicChange`, a change of `offers.shows` is a DNS record without a type.
//! `EffectsView` has the two apart, and is also their JSON.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::effects::{Extent, PublicChange, PublicThing, ShownChange, ShownChangeKind};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct EffectsView {
    /// What changes for the outside.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<PublicChange>,
    /// What changes in the components' `offers.shows`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shows: Vec<ShownChange>,
}

impl EffectsView {
    pub fn of(changes: &[PublicChange]) -> Self {
        let mut view = Self::default();
        for change in changes {
            match &change.what {
                PublicThing::Record {
                    rtype, name, value, ..
                } if rtype.is_empty() => view.shows.push(ShownChange {
                    what: name.clone(),
                    change: match (change.added, change.extent.partial) {
                        (false, _) => ShownChangeKind::Removed,
                        (true, true) => ShownChangeKind::Changed,
                        (true, false) => ShownChangeKind::Added,
                    },
                    detail: value.clone(),
                }),
                _ => view.effects.push(change.clone()),
            }
        }
        view
    }

    pub fn stored(mut self) -> Vec<PublicChange> {
        self.effects.extend(self.shows.into_iter().map(as_record));
        self.effects
    }

    pub fn serialize_all<S: Serializer>(
        changes: &[PublicChange],
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        Self::of(changes).serialize(serializer)
    }

    pub fn deserialize_all<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Vec<PublicChange>, D::Error> {
        Self::deserialize(deserializer).map(Self::stored)
    }
}

fn as_record(shown: ShownChange) -> PublicChange {
    PublicChange {
        added: shown.change != ShownChangeKind::Removed,
        what: PublicThing::Record {
            rtype: String::new(),
            name: shown.what,
            value: shown.detail,
            ttl: 0,
        },
        nodes: Vec::new(),
        at: None,
        extent: Extent {
            partial: shown.change == ShownChangeKind::Changed,
            ..Extent::default()
        },
    }
}
