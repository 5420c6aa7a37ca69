//! Compares the stacks of two commits, and warns of what the change does to their data.

use std::collections::{BTreeMap, BTreeSet};

use crate::collect::CollectMap as _;
use crate::finding::{Finding, Findings, Location};
use crate::model::Model;
use crate::model::compose::stack::Stack;
use crate::snapshot::Snapshot;
use crate::yaml::{Written, as_tree};
use deployed::{Deployed, services};
pub use engines::engine_changes;
use storage::{Medium, database, medium, place_of};

mod dead_ports;
mod deployed;
mod engines;
mod first_start;
pub(super) mod old_hosts;
mod storage;
mod storage_text;
mod versions;

const MOST_FINDINGS: usize = 100;

/// `snapshot` is that of `after`. `is_replaced`: whether the secret of this name has a new value.
pub fn stack_changes(
    before: &Model,
    after: &Model,
    snapshot: &Snapshot,
    is_replaced: &dyn Fn(&str) -> bool,
) -> Findings {
    let mut old = Vec::from_iter(before.stacks().cloned());
    let renamed = before.renamed_in(after);
    let old_services = old.iter_mut().flat_map(|stack| stack.services.values_mut());
    for node in old_services.flat_map(|service| &mut service.nodes) {
        if let Some(name) = renamed.get(node.as_str()) {
            *node = (*name).clone();
        }
    }
    let (old, new) = (Vec::from_iter(&old), Vec::from_iter(after.stacks()));
    let of_stacks = old.iter().filter_map(|old| {
        let new = new.iter().find(|new| new.name == old.name)?;
        let finding = storage_text::other_database(old, new)?;
        Some(finding.at(locate(snapshot, &new.file, &["x-database"])))
    });
    let successors = Successors::new(&old, &new);
    let of_services = services(&old).flat_map(|old| match successors.of(old) {
        Some(new) => changed(old, new, snapshot, is_replaced),
        None => removed(old, &successors.used),
    });
    let of_forwards = dead_ports::findings(after, &old, &new);
    let of_hosts = old_hosts::findings(before, after, &new, |file, keys| {
        locate(snapshot, file, keys)
    });
    of_stacks
        .chain(
            engine_changes(before, after)
                .map(|(file, finding)| finding.at(locate(snapshot, file, &["engine"]))),
        )
        .chain(of_services)
        .chain(of_forwards)
        .chain(of_hosts)
        .take(MOST_FINDINGS)
        .collect()
}

/// The secrets that are passwords of the stacks' own database servers, which a roll can change.
pub fn server_passwords(model: &Model) -> BTreeSet<String> {
    let stacks = Vec::from_iter(model.stacks());
    services(&stacks).flat_map(first_start::passwords).collect()
}

/// Finds what became of a service, also if it or its stack was renamed.
struct Successors<'a> {
    by_name: BTreeMap<(&'a str, &'a str), Deployed<'a>>,
    /// Services with a new name, by their image's name.
    added: BTreeMap<&'a str, Vec<Deployed<'a>>>,
    used: BTreeSet<Medium>,
}

impl<'a> Successors<'a> {
    fn new(old: &[&'a Stack], new: &[&'a Stack]) -> Self {
        let known: BTreeSet<_> = services(old).map(Deployed::key).collect();
        let mut added: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for service in services(new).filter(|service| !known.contains(&service.key())) {
            added.entry(service.image_name()).or_default().push(service);
        }
        Self {
            by_name: services(new)
                .map(|service| (service.key(), service))
                .collect_map(),
            added,
            used: services(new).flat_map(media).collect(),
        }
    }

    fn of(&self, old: Deployed<'a>) -> Option<Deployed<'a>> {
        /// Bounds the work for a commit that renames thousands of services.
        const MOST_CANDIDATES: usize = 100;
        if let Some(same) = self.by_name.get(&old.key()) {
            return Some(*same);
        }
        let stored: BTreeSet<Medium> = media(old).collect();
        let likeness = |new: &Deployed<'_>| {
            [
                media(*new).any(|medium| stored.contains(&medium)),
                new.service.name == old.service.name,
                new.stack.name == old.stack.name,
            ]
        };
        let candidates = self.added.get(old.image_name())?.iter().copied();
        let best = candidates.take(MOST_CANDIDATES).max_by_key(likeness);
        best.filter(|new| likeness(new).contains(&true))
    }
}

fn media(deployed: Deployed<'_>) -> impl Iterator<Item = Medium> {
    deployed.service.mounts.iter().filter_map(medium)
}

fn changed(
    old: Deployed<'_>,
    new: Deployed<'_>,
    snapshot: &Snapshot,
    is_replaced: &dyn Fn(&str) -> bool,
) -> Vec<Finding> {
    let at = |key: &str, entry: &str| {
        locate(
            snapshot,
            &new.stack.file,
            &["services", new.service.name.as_str(), key, entry],
        )
    };
    let mut findings = Vec::new();
    let mut detached = storage::of_mounts(old, new);
    // No edit of a mount would give another version the data.
    match versions::finding(old, new) {
        Some(finding) => findings.push(finding.at(at("image", ""))),
        None => detached.extend(storage::of_database(old, new)),
    }
    for left in &detached {
        let finding = storage_text::detached(left, old, new, snapshot);
        findings.push(finding.at(at("volumes", left.path)));
    }
    if let Some((engine, place)) = database(old)
        && database(new).is_some_and(|(_, after)| after == place)
    {
        for (variable, finding) in first_start::findings(old, new, engine, snapshot, is_replaced) {
            findings.push(finding.at(at("environment", &variable)));
        }
    }
    findings
}

fn removed(old: Deployed<'_>, used: &BTreeSet<Medium>) -> Vec<Finding> {
    let written = old
        .service
        .mounts
        .iter()
        .filter(|mount| !mount.is_read_only());
    written
        .filter_map(|mount| place_of(old.service, &mount.target))
        .filter(|place| !used.contains(&place.medium))
        .map(|place| storage_text::abandoned(old, &place).at(Location::file(&old.stack.file)))
        .collect()
}

/// Follows the keys as far as they are written. In a list, a key is a part of `a:b` or `a=b`.
fn locate(snapshot: &Snapshot, file: &str, keys: &[&str]) -> Location {
    let mut at = Location::file(file);
    let Ok(document) = as_tree(file, snapshot.file(file).unwrap_or_default()) else {
        return at;
    };
    let mut node = &document;
    for key in keys {
        let Some((name, value)) = node.entries().iter().find(|(name, _)| name.value == *key) else {
            let has_key = |item: &&Written| {
                let text = item
                    .get("target")
                    .unwrap_or(item)
                    .text()
                    .unwrap_or_default();
                text.split([':', '=']).any(|part| part == *key)
            };
            return node
                .items()
                .iter()
                .find(has_key)
                .map_or(at, |item| item.location(file));
        };
        (at, node) = (name.location(file), value);
    }
    at
}
