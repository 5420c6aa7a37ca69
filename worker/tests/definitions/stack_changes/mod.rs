//! What owners are told before a change harms a stack's data or leaves it unreachable.

use windlass_model::model;

use crate::definitions::fixture::{Repository, lines};

mod commands;
mod data;
mod forwards;
mod rolls;
mod traffic_gate;

const FILE: &str = "stacks/wiki/compose.yaml";

/// The starter, in which these nodes have further roles.
fn cluster(nodes: &[&str], roles: &str) -> Repository {
    let others = ["backups", "backup-store", "backup-offsite"].into_iter();
    let starter = others.fold(Repository::starter(), Repository::without_component);
    nodes.iter().fold(starter, |repository, node| {
        repository.edited(
            &format!("nodes/{node}.yaml"),
            "roles: [",
            &format!("roles: [{roles}, "),
        )
    })
}

fn findings(repository: &Repository) -> String {
    lines(&model::load(&repository.snapshot).findings)
}

#[track_caller]
fn assert_names(text: &str, words: &[&str]) {
    for word in words {
        assert!(text.contains(word), "{word:?} is not in:\n{text}");
    }
}
