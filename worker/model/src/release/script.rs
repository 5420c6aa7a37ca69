//! Shell text with the settings that say how it is run.

use regex::RegexBuilder;
use serde::{Deserialize, Serialize};

/// Its `Display` is the text that a node gets, with the directives as comments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Script {
    pub directives: Directives,
    /// Text for `sh -eu`.
    pub body: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Directives {
    /// Of an action: `once: first`. In a turn, its exit status 75 makes the roll wait.
    pub first: bool,
    pub finding: Option<String>,
    /// Of `members.state`: `members.reapply`.
    pub reapply: bool,
    /// Of `members.state`: `members.parallel`.
    pub parallel: bool,
    /// Of `members.state`: `members.parallel_bootstrap`.
    pub parallel_bootstrap: bool,
    /// Of `drain` and `undrain`: it runs in every turn of the node.
    pub always: bool,
}

impl Directives {
    /// The last message that `finding` finds in a script's output, on one line.
    pub fn finding_in(&self, output: &str) -> Option<String> {
        let regex = RegexBuilder::new(self.finding.as_ref()?)
            .multi_line(true)
            .build()
            .ok()?;
        let message = regex
            .captures_iter(output)
            .filter_map(|found| Some(found.name("message")?.as_str()))
            .filter(|message| !message.trim().is_empty())
            .last()?;
        Some(message.split_whitespace().collect::<Vec<_>>().join(" "))
    }
}
