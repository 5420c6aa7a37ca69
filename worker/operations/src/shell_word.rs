//! Quotes words of commands that people type or a shell runs.

use windlass_model::shell::shell_quote;

/// A word as a shell takes it.
pub fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "/._-+~@^:,%".contains(c);
    match word.chars().all(is_plain) && !word.is_empty() && !word.starts_with('~') {
        true => word.to_owned(),
        false => shell_quote(word),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_takes_a_word_as_it_is() {
        let words = ["HEAD~1", "my cluster", "~root", ""].map(quoted);
        assert_eq!(words, ["HEAD~1", "'my cluster'", "'~root'", "''"]);
    }
}
