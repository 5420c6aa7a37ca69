//! Settings that travel as comments in the first lines of a shell text. So they reach the agent with
//! the script, earlier versions ignore them, and the stored structs need no further fields.

use regex::RegexBuilder;

const PREFIX: &str = "# windlass: ";
/// The agent reads these two as well.
const FIRST: &str = "once first";
const FINDING: &str = "finding ";
const REAPPLY: &str = "reapply";
const PARALLEL: &str = "parallel";
const PARALLEL_BOOTSTRAP: &str = "parallel bootstrap";
const ALWAYS: &str = "always";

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

/// An action, or `members.state`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScriptView<'a> {
    pub directives: Directives,
    pub body: &'a str,
}

impl<'a> ScriptView<'a> {
    pub fn of(stored: &'a str) -> Self {
        let mut directives = Directives::default();
        let mut body = stored;
        for line in stored.lines().map_while(|line| line.strip_prefix(PREFIX)) {
            body = body.split_once('\n').map_or("", |(_, rest)| rest);
            directives.first |= line == FIRST;
            directives.reapply |= line == REAPPLY;
            directives.parallel |= line == PARALLEL;
            directives.parallel_bootstrap |= line == PARALLEL_BOOTSTRAP;
            directives.always |= line == ALWAYS;
            if let Some(quoted) = line.strip_prefix(FINDING) {
                directives.finding = serde_json::from_str(quoted).ok();
            }
        }
        Self { directives, body }
    }

    pub fn stored(&self) -> String {
        let directives = &self.directives;
        let quoted = directives.finding.as_deref().map(serde_json::Value::from);
        let lines = [
            directives.first.then(|| FIRST.to_owned()),
            quoted.map(|pattern| format!("{FINDING}{pattern}")),
            directives.reapply.then(|| REAPPLY.to_owned()),
            directives.parallel.then(|| PARALLEL.to_owned()),
            directives
                .parallel_bootstrap
                .then(|| PARALLEL_BOOTSTRAP.to_owned()),
            directives.always.then(|| ALWAYS.to_owned()),
        ];
        let header = lines.iter().flatten().map(|line| [PREFIX, line, "\n"]);
        header.flatten().chain([self.body]).collect()
    }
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
