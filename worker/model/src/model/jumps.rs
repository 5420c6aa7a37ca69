//! A node's jump nodes. `Ssh::jump` has room for one, so it holds the first, and the node's
//! definition keeps the whole list.

use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

use super::scalars::Several;
use crate::ids::NodeName;
use crate::yaml::{self, At};

#[derive(Deserialize, JsonSchema)]
struct NodeWithJumps {
    ssh: SshWithJumps,
}

#[derive(Deserialize, JsonSchema)]
struct SshWithJumps {
    jump: Several<NodeName>,
}

pub(super) fn first<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<At<NodeName>>, D::Error> {
    let Some(all) = Option::<Several<NodeName>>::deserialize(deserializer)? else {
        return Ok(None);
    };
    let first = all.first().cloned().map(Some);
    first.ok_or_else(|| D::Error::custom("the list is empty: name a jump node, or remove `jump`"))
}

/// Those after the first, in a file that is a valid node.
pub(super) fn further(file: &str, bytes: &[u8]) -> Vec<At<NodeName>> {
    let node = yaml::parse::<NodeWithJumps>(file, bytes);
    node.map(|node| node.ssh.jump.iter().skip(1).cloned().collect())
        .unwrap_or_default()
}
