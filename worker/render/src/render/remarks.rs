//! Collects the entries of `offers.shows` and `offers.cautions`.

use tera::Value;
use windlass_model::release::Remarks;

use super::offer_rules::field;

/// In characters; they are lines of a comment.
const LONGEST_TEXT: usize = 300;

pub(super) fn remarks(shows: &[Value], cautions: &[Value]) -> Remarks {
    let mut remarks = Remarks::default();
    for entry in shows {
        add_shown(&mut remarks, entry);
    }
    for entry in cautions {
        add_caution(&mut remarks, entry);
    }
    remarks
}

fn add_shown(remarks: &mut Remarks, entry: &Value) {
    if let Some(what) = line(entry, "what") {
        let thing = remarks.shows.entry(what).or_default();
        thing.values.extend(line(entry, "value"));
        thing.removed = thing.removed.take().or_else(|| line(entry, "removed"));
    }
}

fn add_caution(remarks: &mut Remarks, entry: &Value) {
    let node = field(entry, "node").and_then(|node| node.parse().ok());
    if let (Some(node), Some(path), Some(text)) = (node, field(entry, "path"), line(entry, "text"))
    {
        let of_node = remarks.cautions.entry(node).or_default();
        of_node.entry(path).or_default().insert(text);
    }
}

/// `None` where the text is empty.
fn line(entry: &Value, key: &'static str) -> Option<String> {
    let text = field(entry, key)?;
    let mut line = Vec::from_iter(text.split_whitespace()).join(" ");
    if let Some((end, _)) = line.char_indices().nth(LONGEST_TEXT) {
        line.replace_range(end.., "…");
    }
    (!line.is_empty()).then_some(line)
}
