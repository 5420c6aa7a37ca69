//! What the sentences about a pull request have in common.

use std::collections::BTreeSet;

use windlass_model::ids::NodeName;

use super::{Preview, Verdict, counted};
use crate::report::message::{Span, Text};

/// Further names are counted, so that a sentence stays one.
pub(super) const MOST: usize = 3;

/// With its full stop.
pub(super) fn sentence(text: Text) -> Text {
    let last = text.spans().last();
    let is_whole = matches!(last, Some(Span::Words(words)) if words.ends_with('.'));
    if is_whole { text } else { text.words(".") }
}

/// "all 4 nodes", "vps1 and vps2", "5 of 8 nodes". `of`: how many the cluster has, or 0.
pub(super) fn nodes<'a>(names: impl IntoIterator<Item = &'a NodeName>, of: usize) -> String {
    let names: BTreeSet<&str> = names.into_iter().map(NodeName::as_str).collect();
    match names.len() {
        0 => "no node".to_owned(),
        count if count < MOST || count > of || (count == MOST && count != of) => {
            Text::list(names, MOST).plain()
        }
        count => share(count, of),
    }
}

/// The same where the names are not known.
pub(super) fn share(count: usize, of: usize) -> String {
    if count == of && count > 2 {
        format!("all {of} nodes")
    } else {
        format!("{count} of {}", counted(of, "node"))
    }
}

/// "change" for several, "changes" for one.
pub(super) fn verb<'w>(count: usize, many: &'w str, one: &'w str) -> &'w str {
    if count == 1 { one } else { many }
}

/// How many nodes the cluster has; 0 where that is not known.
pub(super) fn of_nodes(preview: &Preview) -> usize {
    match (&preview.verdict, &preview.roll) {
        (Verdict::WouldChange { of, .. }, _) => *of,
        (_, Some(roll)) => roll.radius.of_nodes,
        _ => 0,
    }
}

/// At the beginning of a sentence. A node's name stays as it is.
pub(super) fn capital(nodes: &str) -> String {
    match nodes.strip_prefix("all ") {
        Some(rest) => format!("All {rest}"),
        None => nodes.to_owned(),
    }
}
