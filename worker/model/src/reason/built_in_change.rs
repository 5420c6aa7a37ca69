//! Why a preview folds a file or a command: its whole difference comes from Windlass itself.

use std::fmt;

const PREFIX: &str = "from Windlass: ";
/// Separates the further notes on the same difference.
const SEPARATOR: &str = "; ";

/// The component with its releases, as in "stacks 0.4.0 → 0.5.0".
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct BuiltInChange<'a>(pub &'a str);

impl<'a> BuiltInChange<'a> {
    pub fn parse(note: Option<&'a str>) -> Option<Self> {
        note?
            .strip_prefix(PREFIX)?
            .split(SEPARATOR)
            .next()
            .map(Self)
    }

    pub fn add_to(self, note: &mut Option<String>) {
        let further = note.take().map(|text| format!("{SEPARATOR}{text}"));
        *note = Some(format!("{PREFIX}{self}{}", further.unwrap_or_default()));
    }
}

impl fmt::Display for BuiltInChange<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}
