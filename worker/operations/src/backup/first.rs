//! The backups that a new cluster's first database or volume brings. cluster.yaml asks for them
//! until they have begun, so neither an older cluster nor an owner who removes them gets any unasked.

use anyhow::Result;
use windlass_model::ids::NodeName;
use windlass_model::model;
use windlass_report::report::message::Text;

use super::layout::{BACKUPS, BackupLayout, STORE};
use super::{coverage, store};
use crate::checkout::Checkout;
use crate::pins;
use crate::setup::change::RepoChange;
use crate::setup::risks;

const NEEDS_AGE_KEY: &str = "Backups need `secrets.recipients` in cluster.yaml for their keys: see `windlass help secrets`.";

/// Adds backups to a change that leaves a new cluster with data, and offers them to other clusters.
/// Returns what the owner must be told. The caller makes the secrets, and reports any errors in
/// the definitions.
pub(crate) fn bring(session: &Checkout, change: &mut RepoChange) -> Result<Vec<Text>> {
    let Some(model) = model::load(change.snapshot()).model else {
        return Ok(Vec::new());
    };
    let layout = BackupLayout::of(&model, change.snapshot());
    if !layout.stores.is_empty() {
        store::end_waiting(change)?;
        return Ok(Vec::new());
    }
    if layout.data.is_empty() {
        return Ok(Vec::new());
    }
    let offer = coverage::gap_line(&layout);
    if !model.cluster.awaits_backups() {
        return Ok(Vec::from_iter(offer.filter(|_| adds_data(change, &layout))));
    }
    let mut secrets = model.cluster.secrets.iter();
    if secrets.all(|it| it.recipients.is_empty()) {
        let why = Text::told(NEEDS_AGE_KEY);
        return Ok(Vec::from_iter(offer.into_iter().chain([why])));
    }
    let components = vec![BACKUPS.to_owned(), STORE.to_owned()];
    pins::add::add(session, change, components)?;
    store::choose(session, change, &model, &layout, None)?;
    let limit = store::begin(change)?;
    let risk = risks::accept_keys_in_swarm(change)?;
    let after = BackupLayout::of(&*change.model()?, change.snapshot());
    let stores = Text::list(after.stores.iter().map(NodeName::as_str), usize::MAX);
    let headline = Text::from("The cluster's first data brings backups to ").join(stores);
    let notes = [
        Some(headline.ended()),
        limit,
        coverage::gap_line(&after),
        risk,
    ];
    Ok(notes.into_iter().flatten().collect())
}

fn adds_data(change: &RepoChange, after: &BackupLayout) -> bool {
    let before = model::load(change.before()).model;
    before.is_none_or(|it| BackupLayout::of(&it, change.before()).data.len() < after.data.len())
}
