//! A cluster with only what a test needs.

use std::fs;

use anyhow::Result;

use super::fixture::Cluster;
use crate::lab::Lab;

/// The starter with these components alone, and without sites: quick to roll.
pub fn bare(lab: &Lab, kept: &[&str]) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    for folder in ["sites", "zones", "certificates"] {
        fs::remove_dir_all(cluster.checkout().join(folder))?;
    }
    for entry in fs::read_dir(cluster.checkout().join("components"))? {
        let entry = entry?;
        let is_needed = entry.file_name() == "python-library" && kept.contains(&"galera");
        if !is_needed && !kept.iter().any(|name| entry.file_name() == *name) {
            fs::remove_dir_all(entry.path())?;
        }
    }
    Ok(cluster)
}
