//! How one file differs, on one node or on several.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_engine::plan::ChangeKind;
use windlass_model::ids::{NodeName, NodePath};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileDiff {
    pub path: NodePath,
    pub kind: ChangeKind,
    /// Added and removed lines; 0 for secret and binary files.
    pub added: usize,
    pub removed: usize,
    /// A unified diff; absent for secret and binary files.
    pub diff: Option<String>,
    /// Instead of the difference: "changed (fingerprint a1b2c3d4 → e5f60718)", "binary".
    pub note: Option<String>,
}

/// A difference with all nodes that it is made on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Shared")]
pub struct SharedDiff {
    pub nodes: Vec<NodeName>,
    #[serde(flatten)]
    pub file: FileDiff,
}

/// Groups equal differences, so that each is shown once.
pub fn shared(nodes: &BTreeMap<NodeName, Vec<FileDiff>>) -> Vec<SharedDiff> {
    let mut groups: Vec<SharedDiff> = Vec::new();
    let mut of_path: BTreeMap<&NodePath, Vec<usize>> = BTreeMap::new();
    for (node, files) in nodes {
        for file in files {
            let known = of_path.entry(&file.path).or_default();
            match known.iter().find(|index| groups[**index].file == *file) {
                Some(index) => groups[*index].nodes.push(node.clone()),
                None => {
                    known.push(groups.len());
                    groups.push(SharedDiff {
                        nodes: vec![node.clone()],
                        file: file.clone(),
                    });
                }
            }
        }
    }
    groups
}
