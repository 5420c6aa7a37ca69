//! Finds a refused line of a rendered file among the `vars` of sites, forwards and zones. The
//! owner wrote it there word for word, so nothing needs to be rendered again.

use memchr::memmem;
use windlass_model::finding::{Finding, Location};
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::single_values;

const FOLDERS: [&str; 3] = ["sites/", "forwards/", "zones/"];

/// A whole line is looked for in all files; a part of one only in the file that the finding names.
pub(super) fn own_line(finding: &Finding, snapshot: &Snapshot) -> Option<Location> {
    let refused = finding.excerpt.as_ref()?.text.trim();
    if refused.is_empty() {
        return None;
    }
    let named = finding.at.as_ref().map(|at| at.file.as_str());
    let within = |file: &str| {
        find(snapshot, file, |own| {
            refused.ends_with(own) || refused.contains(&format!("[{own}]"))
        })
    };
    let mut files = snapshot.entries.keys().filter(|file| {
        snapshot
            .file(file)
            .is_some_and(|bytes| memmem::find(bytes, refused.as_bytes()).is_some())
    });
    let whole = |file: &str| find(snapshot, file, |own| own == refused);
    let found = named
        .and_then(whole)
        .or_else(|| files.find_map(|file| whole(file)));
    found.or_else(|| within(named?))
}

fn find(snapshot: &Snapshot, file: &str, fits: impl Fn(&str) -> bool) -> Option<Location> {
    FOLDERS.iter().find(|folder| file.starts_with(**folder))?;
    let bytes = snapshot.file(file)?;
    let values = single_values(file, bytes).into_iter();
    let mut own = values.filter(|value| value.path.first().is_some_and(|key| key == "vars"));
    own.find_map(|value| {
        let text = std::str::from_utf8(bytes.get(value.range)?).ok()?;
        let unquoted = text
            .strip_prefix(['"', '\''])
            .and_then(|rest| rest.strip_suffix(['"', '\'']));
        let mut lines = (0..).zip(unquoted.unwrap_or(text).lines().map(str::trim));
        let (index, _) = lines.find(|(_, line)| !line.is_empty() && fits(line))?;
        Some(Location::new(file, value.at.line + index, value.at.column))
    })
}
