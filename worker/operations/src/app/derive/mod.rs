//! The one derivation: edits a stack, its sites, its database and its secrets by the difference
//! between two descriptions. What does not differ stays as the owner has written it.

mod address;
mod database;
mod draft;
pub(super) mod migration;
mod placement;
pub(super) mod ports;
pub(super) mod queues;
pub(super) mod renaming;
mod servers;
pub(super) mod sibling;
pub(super) mod site;
pub(super) mod stack_values;
mod variables;
mod volumes;

use anyhow::Result;

use crate::app::compose::{commands, document};
pub(super) use draft::{Difference, StackDraft};
pub(super) use placement::place;
pub(super) use site::leads_to;
pub(super) use volumes::verify as verify_volumes;

/// Leaves the result in the draft's change. New data still needs `place`.
pub(super) fn apply(draft: &mut StackDraft<'_>, difference: &Difference<'_>) -> Result<()> {
    let before = difference
        .existing
        .map(|_| document::data(&draft.compose.tree));
    variables::derive(draft, difference)?;
    volumes::derive(draft, difference)?;
    // The job copies the application's service, so it follows what changes that.
    migration::derive(draft, difference)?;
    servers::add_database(draft, difference)?;
    database::provide(draft, difference)?;
    servers::add_redis(draft, difference)?;
    match &difference.old.site.file {
        Some(file) => address::derive(draft, difference, file)?,
        None if difference.is_addition() => site::create(draft, difference.new)?,
        None => {}
    }
    site::require_password(draft, difference)?;
    // Only once the site has its port can a worker be told from the service that answers visitors.
    queues::derive(draft, difference)?;
    commands::seal(
        &mut draft.compose,
        &before.unwrap_or_default(),
        &mut draft.secrets,
    )?;
    draft.save()
}
