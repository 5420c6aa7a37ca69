//! Finds data that has no backup, or whose backup would be lost with the same machine.

use std::collections::BTreeSet;

use windlass_model::model::{self, Model};
use windlass_model::snapshot::Snapshot;
use windlass_report::report::message::Text;

use super::kit;
use super::kit_record::KitState;
use super::layout::{BackupLayout, OwnedData};
use super::offsite::is_path;

/// Further names are counted.
const MOST_NAMED: usize = 3;
pub(super) const NOTHING_OFFSITE: &str = "Nothing is kept off-site, so the backups would be lost with the nodes: see `windlass help disaster-recovery`.";
const NO_KIT: &str = "The off-site password would be lost with this repository: run `windlass backup kit FILE`, and keep that file elsewhere.";
const UNKNOWN_KIT: &str = "It is not known whether your recovery kit still fits: run `windlass backup kit --check FILE`, or write a new one.";
const UNTESTED_KIT: &str = "Your recovery kit has not been tested: run `windlass backup kit --check FILE` with the files that you keep.";
const OTHER_AGE_KEY: &str = "The age key that you tested with your recovery kit no longer decrypts the secrets: keep a copy of the current key, and run `windlass backup kit --check FILE`.";

/// The worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum BackupGap {
    NoStore,
    /// The data's nodes lack the component `backups`.
    NodeLeftOut,
    SameMachine,
    /// The off-site repository is a path, which may or may not be a remote mount.
    CopiedToPath,
}

fn gap(layout: &BackupLayout, data: &OwnedData) -> Option<BackupGap> {
    if layout.stores.is_empty() {
        return Some(BackupGap::NoStore);
    }
    if !data.nodes.iter().any(|node| layout.sources.contains(node)) {
        return Some(BackupGap::NodeLeftOut);
    }
    if data.nodes.len() > 1 || data.nodes != layout.stores {
        return None;
    }
    match &layout.offsite {
        None => Some(BackupGap::SameMachine),
        Some(repository) => is_path(repository).then_some(BackupGap::CopiedToPath),
    }
}

fn worst_gap(layout: &BackupLayout) -> Option<BackupGap> {
    layout.data.iter().filter_map(|it| gap(layout, it)).min()
}

/// What the cluster's backups lack.
pub struct BackupShortfall {
    /// The names of the data that has no backup at all.
    pub missing: BTreeSet<String>,
    /// One line about what would be lost first.
    pub line: Text,
}

/// `None` if they lack nothing, or if the definitions have errors.
pub fn shortfall(snapshot: &Snapshot) -> Option<BackupShortfall> {
    let model = model::load(snapshot).model?;
    let layout = BackupLayout::of(&model, snapshot);
    let is_missing =
        |it: &&OwnedData| gap(&layout, it).is_some_and(|gap| gap < BackupGap::SameMachine);
    let missing = layout.data.iter().filter(is_missing);
    Some(BackupShortfall {
        missing: missing.map(|it| it.name.clone()).collect(),
        line: line(snapshot, &model, &layout)?,
    })
}

fn line(snapshot: &Snapshot, model: &Model, layout: &BackupLayout) -> Option<Text> {
    if worst_gap(layout).is_some_and(|worst| worst < BackupGap::CopiedToPath) {
        return gap_line(layout);
    }
    let Some(sources) = kit::sources(snapshot, model, layout) else {
        return (!layout.data.is_empty()).then(|| Text::from(NOTHING_OFFSITE));
    };
    match sources.state() {
        KitState::Missing => Some(Text::from(NO_KIT)),
        KitState::Outdated(part) => Some(Text::from(format!(
            "The off-site {part} has changed, so your recovery kit no longer fits: run `windlass backup kit FILE`, and keep that file elsewhere."
        ))),
        KitState::Unknown => Some(Text::from(UNKNOWN_KIT)),
        KitState::OtherAgeKey => Some(Text::from(OTHER_AGE_KEY)),
        // The owner's computer seldom has the store's disk.
        KitState::Untested if !is_path(sources.address) => Some(Text::from(UNTESTED_KIT)),
        KitState::Untested | KitState::Tested => gap_line(layout),
    }
}

pub(super) fn gap_line(layout: &BackupLayout) -> Option<Text> {
    let worst = worst_gap(layout)?;
    let data = layout.data.iter();
    let affected = data.filter(|it| gap(layout, it) == Some(worst));
    let names = BTreeSet::from_iter(affected.map(|it| &it.name));
    let (before, after) = match worst {
        BackupGap::NoStore => ("There is no backup of ", ": run `windlass backup enable`."),
        BackupGap::NodeLeftOut => (
            "There is no backup of ",
            ": its node lacks the component `backups`.",
        ),
        BackupGap::SameMachine => (
            "The only backup of ",
            " is on the same machine: see `windlass help backups`.",
        ),
        BackupGap::CopiedToPath => (
            "The only backup of ",
            " is on the same machine, unless the off-site path is a remote mount.",
        ),
    };
    let names = Text::list(names, MOST_NAMED);
    Some(Text::from(before).join(names).words(after))
}
