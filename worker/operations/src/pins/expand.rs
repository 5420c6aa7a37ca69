//! Adds the pinned components' files to a snapshot, and checks that the owner's copies fit them.

use std::sync::Arc;

use anyhow::Result;
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::pin::{CLUSTER, ComponentPin, PinExpansion};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_model::yaml::{At, nearest};

use crate::copies::catalog::ComponentCatalog;
use crate::copies::files::{self, FolderFiles};
use crate::copies::installed::{InstalledCopy, Lineage};
use crate::copies::set::ComponentSet;

/// Further unknown names get no finding.
const MOST_UNKNOWN: usize = 20;

/// Leaves the snapshot as it is if the program lacks the pinned release.
pub(crate) fn expand(
    catalog: &ComponentCatalog,
    pin: &ComponentPin,
    snapshot: &mut Snapshot,
) -> Result<()> {
    let Some(set) = ComponentSet::pinned(catalog, pin) else {
        return Ok(());
    };
    let folders = files::folders(snapshot);
    let mut expansion = PinExpansion::default();
    for name in pin
        .names
        .iter()
        .filter(|name| !folders.contains_key(name.as_str()))
    {
        if set.components.contains_key(name.as_str()) {
            expansion.pinned.insert(name.value.clone());
        } else if expansion.findings.len() < MOST_UNKNOWN {
            expansion.findings.push(unknown(catalog, &set, name));
        }
    }
    let pinned = || {
        set.components
            .iter()
            .filter(|(name, _)| expansion.pinned.contains(*name))
    };
    for (name, folder) in folders {
        if pin.uses(&name) && !folder.files.contains_key("component.yaml") {
            expansion.findings.push(partial(&name));
            continue;
        }
        let copy = InstalledCopy::new(catalog, name, folder)?;
        if copy.differs_in_release_from(&set)? {
            let ours = (copy.name.as_str(), &copy.folder.files);
            let partner = pinned().find(|(name, files)| catalog.must_match(ours, (name, files)));
            expansion
                .findings
                .push(misfit(&copy, &set, partner.map(|(name, _)| name)));
        }
    }
    for (name, files) in pinned() {
        put_folder(snapshot, name, files);
    }
    expansion.add_to(snapshot);
    Ok(())
}

/// Tests are left out: an owner could neither adapt nor delete them.
pub(super) fn put_folder(snapshot: &mut Snapshot, name: &str, files: &FolderFiles) {
    for (file, bytes) in files::without_tests(files) {
        let entry = SnapshotEntry::File(Arc::clone(bytes));
        snapshot
            .entries
            .insert(format!("components/{name}/{file}"), entry);
    }
}

fn unknown(catalog: &ComponentCatalog, set: &ComponentSet<'_>, name: &At<String>) -> Finding {
    let hint = match nearest(name, set.components.keys().map(String::as_str)) {
        _ if catalog.names().any(|known| known == name.as_str()) => {
            "run `windlass component update`, because a later release has it".to_owned()
        }
        Some(near) => format!("did you mean `{near}`?"),
        None => "`windlass component list` shows the names".to_owned(),
    };
    let message = format!("Windlass {} has no component `{name}`", set.release);
    let finding = Finding::error(codes::UNKNOWN_BUILT_IN, message);
    finding.at(name.location(CLUSTER)).hint(hint)
}

fn partial(name: &str) -> Finding {
    let message =
        format!("a folder replaces the whole pinned component `{name}`, not single files");
    let hint = format!(
        "move the folder away, run `windlass component eject {name}`, and put your files back"
    );
    let at = Location::file(format!("components/{name}"));
    Finding::error(codes::FILE_MISSING, message)
        .at(at)
        .hint(hint)
}

/// `partner`: a pinned component that works only with its own release of the copied one.
fn misfit(copy: &InstalledCopy<'_>, set: &ComponentSet<'_>, partner: Option<&String>) -> Finding {
    let name = &copy.name;
    let message = format!(
        "your copy of `{name}` is based on another release than the pinned {}",
        set.release
    );
    let finding = match partner.filter(|_| !matches!(copy.lineage, Lineage::Guessed(_))) {
        Some(partner) => Finding::error(
            codes::MISFIT_COPY,
            format!("{message}, so it does not fit `{partner}`"),
        ),
        None => Finding::warning(codes::MISFIT_COPY, message),
    };
    let at = Location::file(format!("components/{name}/component.yaml"));
    finding
        .at(at)
        .hint("run `windlass component update`, which keeps your changes")
}
