//! Reads `ssh.jump`: one jump node, or several.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

use super::scalars::Several;
use crate::ids::NodeName;
use crate::yaml::At;

pub(super) fn all<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<At<NodeName>>, D::Error> {
    let written = Option::<Several<NodeName>>::deserialize(from)?;
    match written.as_deref() {
        Some([]) => Err(D::Error::custom(
            "the list is empty: name a jump node, or remove `jump`",
        )),
        nodes => Ok(nodes.unwrap_or_default().to_vec()),
    }
}

/// `Ssh::jump` has room for one.
pub(super) fn first<'de, D: Deserializer<'de>>(from: D) -> Result<Option<At<NodeName>>, D::Error> {
    Ok(all(from)?.into_iter().next())
}
