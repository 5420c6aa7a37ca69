//! Adds components within a larger change: to the pin if the repository has one, and else as copies.

use anyhow::Result;
use windlass_model::pin::{CLUSTER, ComponentPin};

use super::entry::with_pin;
use crate::checkout::Checkout;
use crate::copies::installed::installed;
use crate::copies::update::CopyUpdater;
use crate::setup::change::RepoChange;

pub(crate) struct AddedComponents {
    /// With those that they need, and without those that the repository had.
    pub(crate) names: Vec<String>,
    /// The components of the repository that an update would change.
    pub(crate) outdated: Vec<String>,
}

pub(crate) fn add(
    session: &Checkout,
    change: &mut RepoChange,
    names: Vec<String>,
) -> Result<AddedComponents> {
    let catalog = session.built_in().components()?;
    let copies = installed(&catalog, change.snapshot())?;
    let updater = CopyUpdater {
        catalog: &catalog,
        repo: session.repo(),
        built_in: session.built_in(),
        copies: &copies,
        pin: ComponentPin::of(change.snapshot()),
    };
    let added = updater.add(names)?;
    for (path, bytes) in added.iter().flat_map(|folder| folder.writes()) {
        change.put(&path, bytes);
    }
    if let Some(set) = updater.pinned_set()? {
        let names = Vec::from_iter(added.iter().map(|folder| folder.name.as_str()));
        change.edit(CLUSTER, |text| with_pin(text, &set, &names))?;
    }
    let outdated = copies.iter().filter(|copy| copy.is_outdated);
    Ok(AddedComponents {
        names: added.into_iter().map(|folder| folder.name).collect(),
        outdated: outdated.map(|copy| copy.name.clone()).collect(),
    })
}
