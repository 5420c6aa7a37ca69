//! A folded part of a comment: items that are left out whole where they do not fit.

use super::limits::CommentLimits;
use super::verdict::counted;

/// Room kept in each part for the note on what was left out.
const NOTE: usize = 80;
/// With the blank line that a list needs before it.
const CLOSING: &str = "</details>\n\n";

pub(super) struct CommentPart<'a> {
    /// What is shown before somebody opens it; no text of others.
    pub(super) summary: String,
    /// Each is only written if there is room for it.
    pub(super) items: Box<dyn Iterator<Item = String> + 'a>,
    /// How many there are, with those that the preview did not keep.
    pub(super) count: usize,
    /// What is counted where items are left out.
    pub(super) what: &'static str,
}

impl CommentPart<'_> {
    /// As many items as fit, from the first on; the rest are counted. `None`: not even that fits.
    pub(super) fn fitting(self, limits: &CommentLimits) -> Option<String> {
        let mut text = format!("<details><summary>{}</summary>\n\n", self.summary);
        let room = limits.minus(CLOSING)?.minus("\n")?;
        let mut left = self.count;
        for item in self.items {
            let note = if left == 1 { 0 } else { NOTE };
            let rest = room.minus(&text).and_then(|rest| rest.minus(&item));
            if rest.is_none_or(|rest| rest.bytes.min(rest.characters) < note) {
                break;
            }
            text.push_str(&item);
            left = left.saturating_sub(1);
        }
        if left > 0 {
            let (more, are) = (
                counted(left, self.what),
                if left == 1 { "is" } else { "are" },
            );
            text.push_str(&format!("{more} {are} left out here.\n\n"));
        }
        if !text.ends_with("\n\n") {
            text.push('\n');
        }
        text.push_str(CLOSING);
        limits.minus(&text).map(|_| text)
    }
}
