//! Reads from `.gitattributes` which files keep their bytes. libgit2 is not asked: it also applies
//! a machine's own settings, and a commit must mean the same everywhere.

use globset::{GlobBuilder, GlobMatcher};

use super::text::as_text;

/// Each file that would change is compared with each rule, so their number and length are limited.
const MOST_RULES: usize = 500;
const LONGEST_PATTERN: usize = 256;

#[derive(Default)]
pub(super) struct Attributes {
    /// A later one takes precedence.
    rules: Vec<Rule>,
}

struct Rule {
    /// Of its `.gitattributes`, with `/` at its end unless empty.
    folder: String,
    pattern: GlobMatcher,
    keeps: bool,
}

impl Attributes {
    /// Adds a `.gitattributes`, after those of the folders around it.
    pub(super) fn add(&mut self, folder: &str, bytes: &[u8]) {
        let bytes = as_text(bytes);
        let text = String::from_utf8_lossy(&bytes);
        let rules = text.lines().filter_map(|line| rule(folder, line.trim()));
        let room = MOST_RULES - self.rules.len();
        self.rules.extend(rules.take(room));
    }

    /// Whether the file is marked `-text` or `binary`.
    pub(super) fn keeps(&self, path: &str) -> bool {
        let applies = |rule: &&Rule| {
            let below = path.strip_prefix(&rule.folder);
            below.is_some_and(|below| rule.pattern.is_match(below))
        };
        let last = self.rules.iter().rev().find(applies);
        last.is_some_and(|rule| rule.keeps)
    }
}

fn rule(folder: &str, line: &str) -> Option<Rule> {
    let (pattern, attributes) = match line.strip_prefix('"') {
        Some(quoted) => quoted.split_once('"')?,
        None => line.split_once([' ', '\t'])?,
    };
    if line.starts_with(['#', '!']) || pattern.len() > LONGEST_PATTERN {
        return None;
    }
    let mut attributes = attributes.split_whitespace().rev();
    let keeps = attributes.find_map(|attribute| match attribute {
        "-text" | "binary" | "-crlf" => Some(true),
        "text" | "text=auto" | "!text" => Some(false),
        _ => None,
    })?;
    // Git has no alternatives in braces.
    let pattern = pattern.replace('{', "\\{").replace('}', "\\}");
    let pattern = match pattern.contains('/') {
        true => pattern.trim_start_matches('/').to_owned(),
        false => format!("**/{pattern}"),
    };
    let glob = GlobBuilder::new(&pattern).literal_separator(true).build();
    Some(Rule {
        folder: folder.to_owned(),
        pattern: glob.ok()?.compile_matcher(),
        keeps,
    })
}
