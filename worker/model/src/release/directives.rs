//! Settings that travel as comments in the first lines of a shell text. So they reach the agent with
//! the script, earlier versions ignore them, and the stored structs need no further fields.

use regex::RegexBuilder;

const PREFIX: &str = "# windlass: ";
/// The agent reads these two as well.
const FIRST: &str = "once first";
const FINDING: &str = "finding ";
const REAPPLY: &str = "reapply";
const PARALLEL: &str = "parallel";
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
    /// Of `drain` and `undrain`: it runs in every turn of the node.
    pub always: bool,
}

impl Directives {
    pub fn of(script: &str) -> Self {
        let mut directives = Self::default();
        for line in script.lines().map_while(|line| line.strip_prefix(PREFIX)) {
            directives.first |= line == FIRST;
            directives.reapply |= line == REAPPLY;
            directives.parallel |= line == PARALLEL;
            directives.always |= line == ALWAYS;
            if let Some(quoted) = line.strip_prefix(FINDING) {
                directives.finding = serde_json::from_str(quoted).ok();
            }
        }
        directives
    }

    /// The script with these settings.
    pub fn before(&self, script: &str) -> String {
        let quoted = self.finding.as_deref().map(serde_json::Value::from);
        let lines = [
            self.first.then(|| FIRST.to_owned()),
            quoted.map(|pattern| format!("{FINDING}{pattern}")),
            self.reapply.then(|| REAPPLY.to_owned()),
            self.parallel.then(|| PARALLEL.to_owned()),
            self.always.then(|| ALWAYS.to_owned()),
        ];
        let header = lines.iter().flatten().map(|line| [PREFIX, line, "\n"]);
        header.flatten().chain([script]).collect()
    }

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
