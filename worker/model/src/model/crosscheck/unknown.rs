//! The finding for a name that does not exist.

use crate::codes::Code;
use crate::finding::Finding;
use crate::yaml::nearest;

/// A name that should exist but does not, with the nearest that does.
pub(super) fn unknown<'a>(
    code: Code,
    what: &str,
    name: &str,
    known: impl IntoIterator<Item = &'a str>,
) -> Finding {
    let mut known: Vec<&str> = known.into_iter().collect();
    known.sort_unstable();
    known.dedup();
    let finding = Finding::error(code, format!("there is no {what} `{name}`"));
    match nearest(name, known.iter().copied()) {
        Some(near) => finding.hint(format!("did you mean `{near}`?")),
        None if known.is_empty() => finding.hint(format!("there is no {what} at all yet")),
        None => {
            known.truncate(12);
            finding.hint(format!("there are: {}", known.join(", ")))
        }
    }
}
