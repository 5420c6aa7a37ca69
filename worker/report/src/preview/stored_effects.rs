//! A preview's JSON has its changes in two lists.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use windlass_engine::effects::{PublicChange, ShownChange};

#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct StoredEffects {
    /// What changes for the outside.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    effects: Vec<PublicChange>,
    /// What changes in the components' `offers.shows`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    shows: Vec<ShownChange>,
}

pub(super) fn serialize<S: Serializer>(
    changes: &[PublicChange],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let others = changes.iter().filter(|change| change.shown().is_none());
    let stored = StoredEffects {
        effects: others.cloned().collect(),
        shows: ShownChange::among(changes),
    };
    stored.serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<PublicChange>, D::Error> {
    let StoredEffects { mut effects, shows } = StoredEffects::deserialize(deserializer)?;
    effects.extend(shows.into_iter().map(PublicChange::from));
    Ok(effects)
}
