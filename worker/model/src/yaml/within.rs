//! Maps a place in a value to its place in the file that the value was read from. YAML folds lines,
//! removes indentation and resolves escapes, but it neither adds nor drops a letter: so letters are
//! counted, and blanks are not.

/// `from` is where the value begins in `source`, `line` (from 1) and `column` (from 0) are within
/// the value. Lines and columns of the file count from 1.
pub fn within(
    source: &str,
    from: (u32, u32),
    value: &str,
    line: usize,
    column: usize,
) -> (u32, u32) {
    let mut lines = value.split('\n');
    let above: usize = lines
        .by_ref()
        .take(line.saturating_sub(1))
        .map(letters)
        .sum();
    let own = lines.next().unwrap_or_default();
    let before: String = own.chars().take(column).collect();
    let mut left = above + letters(&before);
    let (first, start) = (from.0 as usize, from.1 as usize);
    let mut quote = None;
    for (index, text) in source.lines().enumerate().skip(first.saturating_sub(1)) {
        let skipped = if index + 1 == first {
            start.saturating_sub(1)
        } else {
            0
        };
        let mut chars = text.chars().enumerate().skip(skipped);
        while let Some((at, char)) = chars.next() {
            if index + 1 == first && at == skipped && matches!(char, '"' | '\'') {
                quote = Some(char);
                continue;
            }
            let escaped = match (quote, char) {
                (Some('"'), '\\') | (Some('\''), '\'') => chars.next().map(|(_, char)| char),
                _ => None,
            };
            if char.is_whitespace()
                || quote == Some('"') && matches!(escaped, Some('n' | 't' | 'r' | ' '))
            {
                continue;
            }
            if left == 0 {
                return (small(index + 1), small(at + 1));
            }
            left -= 1;
        }
    }
    from
}

fn letters(text: &str) -> usize {
    text.chars().filter(|char| !char.is_whitespace()).count()
}

fn small(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::yaml::{At, parse};

    /// Asserts that the place of `!` in the value is its place in the file.
    #[track_caller]
    fn finds(source: &str) {
        let values: Vec<At<String>> = parse("x.yaml", source.as_bytes()).unwrap();
        let at = &values[0];
        let (line, text) = at
            .lines()
            .enumerate()
            .find(|(_, text)| text.contains('!'))
            .unwrap();
        let column = text.chars().take_while(|char| *char != '!').count();
        let found = within(source, (at.line, at.column), at, line + 1, column);
        let (line, text) = source
            .lines()
            .enumerate()
            .find(|(_, text)| text.contains('!'))
            .unwrap();
        let column = text.chars().take_while(|char| *char != '!').count();
        assert_eq!(found, (small(line + 1), small(column + 1)), "{source}");
    }

    #[test]
    fn however_it_is_written() {
        for source in [
            "- a !\n",
            "- |\n  one\n  two !\n",
            "-   |-  # words\n\n  one\n\n    two ! three\n",
            "- |2\n    one\n  two !\n",
            "- >\n  one two\n  three\n\n  four !\n  five\n",
            "- >+\n  one !\n\n\n",
            "- \"one\\n two \\\" \\t !\"\n",
            "- \"one\n  two\n\n  ä !\"\n",
            "- 'it''s\n  !'\n",
            "- one\n  two !\n",
            "- |\r\n  one\r\n  two !\r\n",
        ] {
            finds(source);
        }
    }

    #[test]
    fn what_is_not_there_is_where_the_value_begins() {
        assert_eq!(within("- a\n", (1, 3), "a", 7, 0), (1, 3));
        assert_eq!(within("", (0, 0), "a b", 1, 2), (0, 0));
    }
}
