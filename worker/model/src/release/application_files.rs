//! `offers.application_files` of a release, which a plan compares with those of the release that
//! the node runs.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::NodePath;

/// The files of a release whose change affects only an application, and not the machine.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApplicationFiles(pub BTreeSet<OfferedFiles>);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OfferedFiles {
    pub prefix: String,
    pub ports: Option<String>,
}

impl ApplicationFiles {
    /// Whether both offer the file, with the same ports.
    pub fn both_contain(&self, other: &Self, path: &NodePath) -> bool {
        let mut shared = self.0.intersection(&other.0);
        shared.any(|files| path.as_str().starts_with(&files.prefix))
    }
}
