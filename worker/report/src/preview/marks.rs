//! The hidden lines of our comments. A comment's differences can contain a line that looks like
//! one, so a hidden line counts only where no text of a pull request can stand.

use std::fmt::Write as _;

use windlass_model::ids::{ClusterName, Digest};
use windlass_model::release::Reviewable;

use super::Preview;

/// How each of them begins.
pub(super) const HIDDEN: &str = "<!-- windlass:";

/// The line of the one comment that shows the preview.
pub(super) fn marker(cluster: &ClusterName) -> String {
    format!("{HIDDEN}{cluster} -->")
}

/// Whether a word can stand in a hidden line.
pub(super) fn is_word(text: &str) -> bool {
    let own = |c: char| c.is_ascii_alphanumeric() || "-_.:".contains(c);
    !text.is_empty() && text.chars().all(own)
}

/// Whether this is the comment with the cluster's preview, of this version or an earlier one. Call
/// it only for our own comments, because anyone can write such lines.
pub fn is_preview_comment(text: &str, cluster: &ClusterName) -> bool {
    looked(text, cluster).is_some()
}

/// What the comment's second hidden line says, or nothing where it has none; `None` if this is
/// another comment.
fn looked<'t>(text: &'t str, cluster: &ClusterName) -> Option<&'t str> {
    let (marker, opening) = (marker(cluster), opening(cluster));
    let mut lines = text.trim_end().lines().map(str::trim_end);
    let last = lines.next_back()?;
    if last == marker {
        return Some("");
    }
    if let Some(looked) = last.strip_prefix(&opening) {
        return (lines.next_back()? == marker).then_some(looked);
    }
    if last.starts_with(HIDDEN) {
        return None;
    }
    // Earlier versions wrote them directly below the first line.
    let is_below = lines.nth(1)? == marker;
    let next = lines.next().and_then(|line| line.strip_prefix(&opening));
    is_below.then(|| next.unwrap_or_default())
}

fn opening(cluster: &ClusterName) -> String {
    format!("{HIDDEN}{cluster}/looked ")
}

/// The hidden line below the comment's marker. From it a worker without any record of the pull
/// request knows which commits were previewed, and what was reviewed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CommentMetadata {
    pub head: String,
    pub base: String,
    pub bundle: Option<Digest>,
    /// The same with the nodes' commands; `None` if an older version wrote the comment.
    pub whole: Option<Digest>,
    /// What may be released after the merge, because it is not what was reviewed.
    pub waits: Option<Digest>,
    /// The same with the nodes' commands.
    pub waits_whole: Option<Digest>,
    /// The roll whose end it tells.
    pub told: Option<String>,
}

impl CommentMetadata {
    pub(super) fn of(preview: &Preview) -> Self {
        Self {
            head: preview.pull_request.head.clone(),
            base: preview.pull_request.base.clone(),
            bundle: preview.bundle,
            whole: preview.whole,
            ..Self::default()
        }
    }

    /// What was reviewed.
    pub fn reviewable(&self) -> Option<Reviewable> {
        let (files, whole) = (self.bundle?, self.whole);
        Some(Reviewable { files, whole })
    }

    /// What `windlass release` releases.
    pub fn waiting(&self) -> Option<Digest> {
        self.waits_whole.or(self.waits)
    }

    /// Call it only for our own comment, because anyone can write such a line. `None`: an older
    /// version wrote it, or its limit left no room.
    pub fn read(comment: &str, cluster: &ClusterName) -> Option<Self> {
        let line = looked(comment, cluster)?;
        let mut mark = Self::default();
        for word in line.strip_suffix("-->")?.split_whitespace() {
            match word.split_once('=')? {
                ("head", head) => head.clone_into(&mut mark.head),
                ("base", base) => base.clone_into(&mut mark.base),
                ("bundle", digest) => mark.bundle = Some(digest.parse().ok()?),
                ("whole", digest) => mark.whole = Some(digest.parse().ok()?),
                ("waits", digest) => mark.waits = Some(digest.parse().ok()?),
                ("waitswhole", digest) => mark.waits_whole = Some(digest.parse().ok()?),
                ("told", roll) => mark.told = Some(roll.to_owned()),
                // From a newer version.
                _ => {}
            }
        }
        Some(mark)
    }

    /// The last two lines of the comment.
    pub(super) fn lines(&self, cluster: &ClusterName) -> String {
        let mut lines = format!("{}\n{}", marker(cluster), opening(cluster));
        // Only a hash gets into the line, whatever else a forge reports as a commit.
        let is_hash = |text: &str| {
            !text.is_empty()
                && text.len() <= 64
                && text.bytes().all(|byte| byte.is_ascii_hexdigit())
        };
        for (word, commit) in [("head", &self.head), ("base", &self.base)] {
            if is_hash(commit) {
                _ = write!(lines, "{word}={commit} ");
            }
        }
        let digests = [
            ("bundle", self.bundle),
            ("whole", self.whole),
            ("waits", self.waits),
            ("waitswhole", self.waits_whole),
        ];
        for (word, digest) in digests {
            if let Some(digest) = digest {
                _ = write!(lines, "{word}={digest} ");
            }
        }
        if let Some(told) = self.told.as_deref().filter(|told| is_word(told)) {
            _ = write!(lines, "told={told} ");
        }
        lines.push_str("-->\n");
        lines
    }
}
