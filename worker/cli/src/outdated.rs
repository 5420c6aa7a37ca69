//! What `check`, `status` and `diff` add about the repository's copies of our components.

use anyhow::Result;
use windlass_model::codes::components::{INSECURE_COPY, UNUSED_ROLE};
use windlass_model::finding::Findings;
use windlass_model::model;
use windlass_model::snapshot::Snapshot;
use windlass_operations::copies::installed::{Lineage, installed};
use windlass_operations::copies::{advice, files};
use windlass_report::report::message::Text;

use super::BuiltInFiles;

/// Adds warnings to the findings, and `component add` to those of unused roles. Returns the
/// sentence about outdated copies.
pub(super) fn advise(
    built_in: &BuiltInFiles,
    snapshot: &Snapshot,
    findings: &mut Findings,
) -> Result<Option<Text>> {
    let catalog = built_in.components()?;
    let copies = installed(&catalog, snapshot)?;
    let has_unused_role = findings.iter().any(|finding| finding.code == UNUSED_ROLE);
    let hints = has_unused_role
        .then(|| model::load(snapshot).model)
        .flatten()
        .map(|model| advice::role_hints(&catalog, &copies, &model))
        .unwrap_or_default();
    let hinted = std::mem::take(findings).into_iter().map(|finding| {
        match finding.at.as_ref().and_then(|at| hints.get(at)) {
            Some(hint) if finding.code == UNUSED_ROLE => finding.hint(hint),
            _ => finding,
        }
    });
    let advised: Findings = hinted.chain(advice::warnings(&catalog, &copies)).collect();
    *findings = advised.sorted();
    Ok(advice::outdated_line(&copies))
}

/// The sentence about outdated copies, with a count in place of the warnings, which would bury the
/// answer of `status`.
pub(super) fn summary(built_in: &BuiltInFiles, snapshot: &Snapshot) -> Result<Option<Text>> {
    let catalog = built_in.components()?;
    let copies = installed(&catalog, snapshot)?;
    let warnings = advice::warnings(&catalog, &copies);
    let missing = match warnings
        .iter()
        .filter(|it| it.code == INSECURE_COPY)
        .count()
    {
        0 => String::new(),
        1 => format!(" A security or data safety fix is missing ({INSECURE_COPY})."),
        count => format!(" {count} security or data safety fixes are missing ({INSECURE_COPY})."),
    };
    Ok(advice::outdated_line(&copies).map(|line| line.words(missing)))
}

/// Tells a reviewer which changed folders are exactly what this program ships, and which copies
/// differ from that. It goes by the files: anyone can write an `.origin`.
pub(super) fn provenance(
    built_in: &BuiltInFiles,
    old: &Snapshot,
    new: &Snapshot,
) -> Result<Vec<Text>> {
    let catalog = built_in.components()?;
    let before = files::folders(old);
    let (mut equal, mut different) = (Vec::new(), Vec::new());
    for copy in installed(&catalog, new)? {
        let files = &copy.folder.files;
        let is_unchanged = before
            .get(&copy.name)
            .is_some_and(|old| files::without_tests(&old.files).eq(files::without_tests(files)));
        if is_unchanged || copy.is_pinned || matches!(copy.lineage, Lineage::Unrelated) {
            continue;
        }
        if catalog
            .today(&copy.name)
            .is_some_and(|ours| ours.files == files)
        {
            equal.push(copy.name);
        } else {
            different.push(copy.name);
        }
    }
    let sentences = [
        (
            "Changed, and identical to Windlass' current component: ",
            equal,
        ),
        (
            "Changed, and different from Windlass' current component: ",
            different,
        ),
    ];
    Ok(sentences
        .into_iter()
        .filter(|(_, names)| !names.is_empty())
        .map(|(words, names)| {
            Text::from(words)
                .join(Text::list(names, usize::MAX))
                .ended()
        })
        .collect())
}
