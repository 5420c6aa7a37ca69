//! Shows how files differ. Of a secret file it shows only keyed fingerprints of the old and new
//! content: people see whether two nodes get the same, but not what.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use windlass_engine::plan::{ChangeKind, FileChange, Plan};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{Digest, NodeName, NodePath};
use windlass_model::release::{Bundle, FileMeta, Release};

use super::alike::{self, NodeAddresses};
use super::escape::clean;
use super::unified_diff::{paint, painted, unified};

pub use super::file_diff::{FileDiff, SharedDiff, shared};
pub use super::unified_diff::readable;

/// Makes fingerprints of secret content that only this key's holder could make.
pub struct Fingerprints<'k>(pub &'k [u8]);

impl Fingerprints<'_> {
    /// From the content's digest, which is all that may be known; "none" for a file that does not
    /// exist.
    fn of(&self, digest: Option<&Digest>) -> String {
        let Some(digest) = digest else {
            return "none".to_owned();
        };
        let Ok(mut mac) = Hmac::<Sha256>::new_from_slice(self.0) else {
            return "?".to_owned();
        };
        mac.update(digest.as_bytes());
        hex::encode(&mac.finalize().into_bytes()[..4])
    }

    fn note(&self, before: Option<&Digest>, after: Option<&Digest>) -> String {
        let (before, after) = (self.of(before), self.of(after));
        format!("changed (fingerprint {before} → {after})")
    }
}

struct Side<'a> {
    meta: &'a FileMeta,
    content: Option<&'a [u8]>,
}

/// How a node's release differs from another; a missing one counts as empty.
pub fn releases(
    before: Option<&Release>,
    after: Option<&Release>,
    keys: &Fingerprints<'_>,
) -> Vec<FileDiff> {
    fn sides(release: Option<&Release>) -> BTreeMap<&NodePath, Side<'_>> {
        let files = release.into_iter().flat_map(|release| {
            release.meta.files.iter().map(|(path, meta)| {
                (
                    path,
                    Side {
                        meta,
                        content: release.contents.get(path).map(AsRef::as_ref),
                    },
                )
            })
        });
        files.collect_map()
    }
    let (old, new) = (sides(before), sides(after));
    let mut paths: Vec<&NodePath> = old.keys().chain(new.keys()).copied().collect();
    paths.sort();
    paths.dedup();
    paths
        .into_iter()
        .filter_map(|path| file(path, old.get(path), new.get(path), keys))
        .collect()
}

/// How the plan's changes differ from what the nodes hold; `held` are the nodes' contents of the
/// changed files.
pub fn of_plan(
    plan: &Plan,
    held: &BTreeMap<NodeName, BTreeMap<NodePath, Vec<u8>>>,
    bundle: &Bundle,
    keys: &Fingerprints<'_>,
) -> BTreeMap<NodeName, Vec<FileDiff>> {
    let none = BTreeMap::new();
    plan.turns
        .iter()
        .map(|(node, turn)| {
            let held = held.get(node).unwrap_or(&none);
            let contents = bundle.releases.get(node).map(|release| &release.contents);
            let diffs = turn.changes.iter().map(|change| {
                let old = held.get(&change.path).map(Vec::as_slice);
                let new = contents.and_then(|contents| contents.get(&change.path));
                planned(change, old, new.map(AsRef::as_ref), keys)
            });
            (node.clone(), diffs.collect())
        })
        .collect_map()
}

fn planned(
    change: &FileChange,
    old: Option<&[u8]>,
    new: Option<&[u8]>,
    keys: &Fingerprints<'_>,
) -> FileDiff {
    let (path, kind) = (&change.path, change.kind);
    if kind == ChangeKind::Attributes {
        return noted(path, kind, "mode or owner".to_owned());
    }
    if change.secret {
        let note = keys.note(change.before.as_ref(), change.after.as_ref());
        return noted(path, kind, note);
    }
    match (kind, old, new) {
        // A file that is not ours may be in its place.
        (ChangeKind::Create, old, Some(new)) => texts(path, kind, old.unwrap_or_default(), new),
        (ChangeKind::Remove, Some(old), _) => texts(path, kind, old, b""),
        (ChangeKind::Replace, Some(old), Some(new)) => texts(path, kind, old, new),
        _ => noted(path, kind, "the old content could not be read".to_owned()),
    }
}

fn file(
    path: &NodePath,
    old: Option<&Side<'_>>,
    new: Option<&Side<'_>>,
    keys: &Fingerprints<'_>,
) -> Option<FileDiff> {
    let kind = match (old, new) {
        (None, Some(_)) => ChangeKind::Create,
        (Some(_), None) => ChangeKind::Remove,
        (Some(old), Some(new)) if old.meta.digest != new.meta.digest => ChangeKind::Replace,
        (Some(old), Some(new))
            if (&old.meta.mode, &old.meta.owner) != (&new.meta.mode, &new.meta.owner) =>
        {
            ChangeKind::Attributes
        }
        _ => return None,
    };
    if kind == ChangeKind::Attributes {
        let attributes = |side: Option<&Side<'_>>| {
            side.map(|side| format!("{} {}", side.meta.mode, side.meta.owner))
                .unwrap_or_default()
        };
        return Some(noted(
            path,
            kind,
            format!("{} → {}", attributes(old), attributes(new)),
        ));
    }
    if [old, new]
        .into_iter()
        .flatten()
        .any(|side| side.meta.secret)
    {
        let digest = |side: Option<&Side<'_>>| side.map(|side| side.meta.digest);
        let note = keys.note(digest(old).as_ref(), digest(new).as_ref());
        return Some(noted(path, kind, note));
    }
    let content = |side: Option<&Side<'_>>| {
        side.and_then(|side| side.content)
            .unwrap_or_default()
            .to_vec()
    };
    Some(texts(path, kind, &content(old), &content(new)))
}

fn noted(path: &NodePath, kind: ChangeKind, note: String) -> FileDiff {
    FileDiff {
        path: path.clone(),
        kind,
        added: 0,
        removed: 0,
        diff: None,
        note: Some(note),
    }
}

pub(super) fn texts(path: &NodePath, kind: ChangeKind, old: &[u8], new: &[u8]) -> FileDiff {
    let (Ok(old), Ok(new)) = (std::str::from_utf8(old), std::str::from_utf8(new)) else {
        return noted(path, kind, "binary".to_owned());
    };
    let (added, removed, text) = unified(old, new);
    FileDiff {
        path: path.clone(),
        kind,
        added,
        removed,
        diff: Some(text),
        note: None,
    }
}

/// All differences as text. Those that are the same but for their nodes' names and addresses are
/// shown once.
pub fn text(
    diffs: &BTreeMap<NodeName, Vec<FileDiff>>,
    nodes: &NodeAddresses,
    colour: bool,
) -> String {
    let text = shared_text(&shared(diffs), nodes, colour);
    if text.is_empty() {
        "no difference\n".to_owned()
    } else {
        text
    }
}

/// The same for differences that are grouped already; empty without any.
pub fn shared_text(diffs: &[SharedDiff], nodes: &NodeAddresses, colour: bool) -> String {
    let mut text = String::new();
    for group in alike::groups(diffs, nodes) {
        let title = alike::title(diffs, &group, nodes.len()).plain();
        _ = writeln!(text, "{}", paint(&title, "1", colour));
        let first = group.first().and_then(|index| diffs.get(*index));
        if let Some(SharedDiff { file, .. }) = first {
            text.push_str(&lines(file, colour));
        }
        text.push('\n');
    }
    text
}

fn lines(file: &FileDiff, colour: bool) -> String {
    let mut text = String::new();
    if let Some(note) = &file.note {
        _ = writeln!(text, "  {}", clean(note));
    }
    let Some(diff) = &file.diff else { return text };
    match file.kind {
        // There may have been a file that is not ours.
        ChangeKind::Create if file.removed == 0 => text.push_str("  a new file\n"),
        ChangeKind::Remove => text.push_str("  removed\n"),
        _ => {}
    }
    for line in readable(diff).lines() {
        _ = writeln!(text, "{}", painted(line, colour));
    }
    text
}
