//! Lets an owner's edit follow a file that an update moves within its folder.

use std::collections::HashSet;

use super::ancestor::MergeBase;
use super::files::FolderFiles;

/// The base and the owner's files, with each edited file at the path that it has in `new`.
pub(super) fn follow(
    base: &MergeBase,
    yours: &FolderFiles,
    new: &FolderFiles,
) -> (MergeBase, FolderFiles) {
    let mut moved_base = base.clone();
    let mut moved_yours = yours.clone();
    for (path, old) in base
        .files
        .iter()
        .filter(|(path, _)| !new.contains_key(*path))
    {
        if yours.get(path).is_none_or(|own| own == old) {
            continue;
        }
        let is_free =
            |to: &String| !moved_base.ids.contains_key(to) && !moved_yours.contains_key(to);
        let candidates = new.iter().filter(|(to, _)| is_free(to));
        let best = candidates
            .filter_map(|(to, text)| Some((common_lines(old, text)?, to)))
            .max();
        let Some((_, to)) = best else {
            continue;
        };
        for files in [&mut moved_base.files, &mut moved_yours] {
            let text = files.remove(path);
            files.extend(text.map(|text| (to.clone(), text)));
        }
        let id = moved_base.ids.remove(path);
        moved_base.ids.extend(id.map(|id| (to.clone(), id)));
    }
    (moved_base, moved_yours)
}

/// How many lines of `old` the new text has; `None` if fewer than half.
fn common_lines(old: &[u8], new: &[u8]) -> Option<usize> {
    let [old, new] = [old, new].map(|text| -> HashSet<&[u8]> {
        let lines = text.split(|byte| *byte == b'\n');
        lines.filter(|line| !line.is_empty()).collect()
    });
    let common = old.intersection(&new).count();
    (common > 0 && 2 * common >= old.len()).then_some(common)
}
