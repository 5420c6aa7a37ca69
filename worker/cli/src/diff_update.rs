//! What `windlass diff` does for an update of Windlass' components: it folds our changes, and shows
//! the owner's edits, which must still fit the new release.

use anyhow::Result;
use windlass_adapters::git::built_in::BuiltInComponents as _;
use windlass_operations::copies::ancestor::MergeBase;
use windlass_operations::copies::files::{FolderFiles, without_tests};
use windlass_operations::copies::installed::{Lineage, installed};
use windlass_report::preview::Preview;
use windlass_report::preview::built_in::UpdateBundles;
use windlass_service::pipeline::prepare::PreparedCommit;

use super::component;
use super::session::Session;

/// For the edits of all components together. Further edits are only named.
const MOST_LINES: usize = 50;

/// Marks the preview's differences that are ours, and returns the text of the owner's edits.
pub(super) fn fold(
    session: &Session<'_>,
    preview: &mut Preview,
    old: &PreparedCommit,
    new: &PreparedCommit,
) -> Result<String> {
    let mut text = String::new();
    let Some(update) = session
        .built_in()
        .update_between(&old.snapshot, &new.snapshot)
    else {
        return Ok(text);
    };
    let alone = session.render_snapshot(update.alone.clone().into())?;
    let bundles = [old, &alone, new].map(|commit| Some(&*commit.sound()?.bundle));
    if let [Some(old), Some(alone), Some(new)] = bundles {
        update.fold(preview, UpdateBundles { old, alone, new });
    }
    let catalog = session.built_in().components()?;
    for copy in installed(&catalog, &new.snapshot)? {
        let name = &copy.name;
        let (Lineage::Known(base) | Lineage::Guessed(base)) = copy.lineage else {
            continue;
        };
        if !update.titles.contains_key(name) || update.unmodified.contains(name) {
            continue;
        }
        let [base, edited] = [base.files, &copy.folder.files].map(|files| -> FolderFiles {
            without_tests(files)
                .map(|(file, bytes)| (file.clone(), bytes.clone()))
                .collect()
        });
        let patches = component::patches(session.output, name, &MergeBase::new(&base)?, &edited);
        text += &if text.lines().count() + patches.lines().count() <= MOST_LINES {
            format!("Your edits of {name}:\n{patches}\n")
        } else {
            format!("Your edits of {name} are long: see `windlass component diff {name}`.\n\n")
        };
    }
    Ok(text)
}
