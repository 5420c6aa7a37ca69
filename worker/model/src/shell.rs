//! Quoting for a POSIX shell.

const ESCAPED_QUOTE: &str = r"'\''";

/// One word for a POSIX shell, whatever it holds.
pub fn shell_quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', ESCAPED_QUOTE))
}

/// The text of a word that `shell_quote` wrote.
pub(crate) fn shell_unquote(word: &str) -> Option<String> {
    let quoted = word.strip_prefix('\'')?.strip_suffix('\'')?;
    Some(quoted.replace(ESCAPED_QUOTE, "'"))
}
