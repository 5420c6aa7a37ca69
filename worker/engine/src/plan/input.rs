//! What a plan is made from: the commit, the state of the nodes, the worker's history and the
//! operator's options.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use windlass_model::ids::{Digest, NodeName, NodePath};
use windlass_model::release::Bundle;

use super::instance_checks::InstanceChecks;
use super::outline::{Inventory, Outline};
use crate::observed::{NodeObservation, Observed};

/// All that a plan is made from.
#[derive(Debug, Clone, Copy)]
pub struct Input<'a> {
    pub outline: &'a Outline,
    pub bundle: &'a Bundle,
    /// Rendered with stand-ins for missing secrets.
    pub incomplete: bool,
    /// The commit's subject line.
    pub subject: &'a str,
    pub observed: &'a Observed,
    /// What the commit that the nodes hold (`base_commit`) defines; `None` where it cannot be read.
    pub base: Option<&'a Inventory>,
    /// How that commit probes the instances of sites.
    pub base_instances: Option<&'a InstanceChecks>,
    /// The fence of the roll that brought each node its release, which shows who is behind.
    pub release_fences: &'a BTreeMap<NodeName, u64>,
    /// Digests of this commit's bundles that were rolled back, from the worker's history.
    pub quarantined: &'a BTreeSet<Digest>,
    /// How often this bundle was rolled back; `None` if never.
    pub tried: Option<RollbackCount>,
    /// This commit was rolled out before.
    pub settled: bool,
    /// The operator wants a retry of what was rolled back.
    pub retry: bool,
    pub adopt: &'a Adopt,
    pub now: Timestamp,
}

impl<'a> Input<'a> {
    /// Without history and options: nothing like it was rolled before, and nothing is adopted.
    pub fn new(
        outline: &'a Outline,
        bundle: &'a Bundle,
        subject: &'a str,
        observed: &'a Observed,
        base: Option<&'a Inventory>,
        now: Timestamp,
    ) -> Self {
        static NO_BUNDLES: BTreeSet<Digest> = BTreeSet::new();
        static NO_FENCES: BTreeMap<NodeName, u64> = BTreeMap::new();
        static NOTHING: Adopt = Adopt {
            paths: BTreeSet::new(),
            ended: BTreeSet::new(),
        };
        Self {
            outline,
            bundle,
            incomplete: !bundle.incomplete.is_empty(),
            subject,
            observed,
            base,
            base_instances: None,
            release_fences: &NO_FENCES,
            quarantined: &NO_BUNDLES,
            tried: None,
            settled: false,
            retry: false,
            adopt: &NOTHING,
            now,
        }
    }
}

/// How often a bundle was rolled back, and when last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RollbackCount {
    pub times: u32,
    pub last: Timestamp,
}

/// Files changed by hand, or not ours yet, that the operator allows to be replaced.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Adopt {
    pub paths: BTreeSet<(NodeName, NodePath)>,
    /// What a node may stop serving, by the name that a component reported.
    pub ended: BTreeSet<(NodeName, String)>,
}

/// The commit that most nodes hold: what a plan is compared against.
pub fn base_commit(observed: &Observed) -> Option<&str> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for seen in observed.nodes.values() {
        if let NodeObservation::State(state) = seen
            && let Some(current) = &state.current
        {
            *counts.entry(&current.commit).or_default() += 1;
        }
    }
    counts
        .into_iter()
        .max_by_key(|(_, count)| *count)
        .map(|(commit, _)| commit)
}
