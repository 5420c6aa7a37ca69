//! Docker's rules for `.dockerignore`, so that a change to an excluded file builds nothing.

use regex::{RegexSet, RegexSetBuilder};

use super::units::normalized;

const MOST_PATTERNS: usize = 1000;

#[derive(Debug)]
pub struct DockerIgnore {
    patterns: RegexSet,
    /// For each pattern: false if it begins with `!`.
    excluding: Vec<bool>,
}

impl DockerIgnore {
    /// `None` if a pattern is malformed, or there are too many.
    pub fn new(text: &str) -> Option<Self> {
        let rules = text
            .lines()
            .filter(|line| !line.starts_with('#'))
            .filter_map(|line| {
                let exception = line.trim().strip_prefix('!');
                let pattern = normalized(exception.unwrap_or(line).trim())?;
                (!pattern.is_empty()).then(|| (expression(&pattern), exception.is_none()))
            });
        let (expressions, excluding): (Vec<String>, Vec<bool>) = rules.unzip();
        if expressions.len() > MOST_PATTERNS {
            return None;
        }
        let patterns = RegexSetBuilder::new(expressions)
            .dot_matches_new_line(true)
            .build()
            .ok()?;
        Some(Self {
            patterns,
            excluding,
        })
    }

    /// The last pattern that matches the file, or a folder above it, decides.
    pub fn excludes(&self, path: &str) -> bool {
        let last = self.patterns.matches(path).into_iter().next_back();
        last.and_then(|index| self.excluding.get(index)) == Some(&true)
    }
}

fn expression(pattern: &str) -> String {
    let literal = |sign: char| regex::escape(&sign.to_string());
    let (mut signs, mut in_class) = (pattern.chars().peekable(), false);
    let mut expression = String::new();
    while let Some(sign) = signs.next() {
        match (sign, in_class) {
            ('\\', _) => expression.extend(signs.next().map(literal)),
            ('[', false) | (']', true) => {
                in_class = !in_class;
                expression.push(sign);
            }
            ('-' | '^', true) => expression.push(sign),
            ('?', false) => expression.push_str("[^/]"),
            ('*', false) if signs.next_if_eq(&'*').is_none() => expression.push_str("[^/]*"),
            ('*', false) if signs.next_if_eq(&'/').is_some() => expression.push_str("(.*/)?"),
            ('*', false) => expression.push_str(".*"),
            _ => expression.push_str(&literal(sign)),
        }
    }
    format!("^{expression}(/|$)")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_mean_what_they_mean_to_docker() {
        let cases = [
            ("*.md", "a.md", "docs/a.md"),
            ("**/*.py[co]", "a/b/c.pyc", "a/b/c.py"),
            ("**/cache", "cache/x", "a/nocache/x"),
            (" /tmp/ \r\n", "tmp/a/b", "a/tmp/b"),
            ("*\n! ./src\n", "tests/a", "src/a/b"),
            ("!a\n?", "a", "ab"),
            ("docs/**\n!docs/*.txt", "docs/a/b.txt", "docs/b.txt"),
            ("#a\n.\n\\*{b,c}", "*{b,c}", "#a"),
        ];
        for (text, excluded, kept) in cases {
            let rules = DockerIgnore::new(text).unwrap();
            assert!(rules.excludes(excluded) && !rules.excludes(kept), "{text}");
        }
        assert!(DockerIgnore::new("[a").is_none());
    }
}
