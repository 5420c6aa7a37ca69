//! Replaces `$NAME` and `${NAME…}` by Compose's rules.

use super::text::Interpolated;

/// Linux passes no longer argument or variable to a process.
pub(super) const LONGEST_VALUE: usize = 128 * 1024;
const DEEPEST: usize = 16;

pub(super) enum Unresolved {
    /// The variable's name, and what the file says after `?`.
    Unset(String, String),
    Malformed,
    TooLarge,
}

pub(super) type Lookup<'a> = &'a dyn Fn(&str) -> Option<Interpolated>;

pub(super) fn interpolate(text: &str, lookup: Lookup<'_>) -> Result<Interpolated, Vec<Unresolved>> {
    let mut expansion = Expansion {
        lookup,
        result: String::new(),
        unset: Vec::new(),
    };
    let outcome = expansion.text(text, 0);
    expansion.unset.extend(outcome.err());
    if expansion.unset.is_empty() {
        return Ok(Interpolated(expansion.result));
    }
    Err(expansion.unset)
}

struct Expansion<'a> {
    lookup: Lookup<'a>,
    result: String,
    unset: Vec<Unresolved>,
}

impl Expansion<'_> {
    fn text(&mut self, mut rest: &str, depth: usize) -> Result<(), Unresolved> {
        while let Some((before, after)) = rest.split_once('$') {
            self.result.push_str(before);
            let (name, after_name) = split_name(after);
            if let Some(inner) = after.strip_prefix('{') {
                let end = closing_brace(inner).ok_or(Unresolved::Malformed)?;
                self.expression(&inner[..end], depth)?;
                rest = &inner[end + 1..];
            } else if !name.is_empty() {
                self.expression(name, depth)?;
                rest = after_name;
            } else {
                self.result.push_str("$$");
                rest = after.strip_prefix('$').unwrap_or(after);
            }
            if self.result.len() > LONGEST_VALUE {
                return Err(Unresolved::TooLarge);
            }
        }
        self.result.push_str(rest);
        Ok(())
    }

    fn expression(&mut self, expression: &str, depth: usize) -> Result<(), Unresolved> {
        if depth > DEEPEST {
            return Err(Unresolved::TooLarge);
        }
        let (name, modifier) = split_name(expression);
        let operation = modifier.strip_prefix(':').unwrap_or(modifier);
        if name.is_empty() || !modifier.is_empty() && !operation.starts_with(['-', '+', '?']) {
            return Err(Unresolved::Malformed);
        }
        let value = (self.lookup)(name);
        let value = value.filter(|value| !(modifier.starts_with(':') && value.0.is_empty()));
        match (operation.split_at_checked(1).unwrap_or_default(), value) {
            (("+", other), Some(_)) | (("-", other), None) => self.text(other, depth + 1)?,
            (("+", _), None) => {}
            (_, Some(value)) => self.result.push_str(&value.0),
            ((_, why), None) => self
                .unset
                .push(Unresolved::Unset(name.to_owned(), why.to_owned())),
        }
        Ok(())
    }
}

fn split_name(text: &str) -> (&str, &str) {
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        return ("", text);
    }
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    text.split_at(end.unwrap_or(text.len()))
}

fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 0_usize;
    text.bytes().position(|byte| {
        let closes = byte == b'}' && open == 0;
        match byte {
            b'{' => open += 1,
            b'}' => open = open.saturating_sub(1),
            _ => {}
        }
        closes
    })
}
