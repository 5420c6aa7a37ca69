//! A script's directives are comments in its first lines, so that they reach the agent with it.

use std::fmt;

use serde_json::Value;

use crate::release::{Directives, Script};

const PREFIX: &str = "# windlass: ";
/// The agent reads these two as well.
const FIRST: &str = "once first";
const FINDING: &str = "finding ";
const REAPPLY: &str = "reapply";
const PARALLEL: &str = "parallel";
const PARALLEL_BOOTSTRAP: &str = "parallel bootstrap";
const ALWAYS: &str = "always";

impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let directives = &self.directives;
        let finding = directives.finding.as_deref().map(finding_line);
        let lines = [
            directives.first.then_some(FIRST),
            finding.as_deref(),
            directives.reapply.then_some(REAPPLY),
            directives.parallel.then_some(PARALLEL),
            directives.parallel_bootstrap.then_some(PARALLEL_BOOTSTRAP),
            directives.always.then_some(ALWAYS),
        ];
        for line in lines.into_iter().flatten() {
            writeln!(f, "{PREFIX}{line}")?;
        }
        f.write_str(&self.body)
    }
}

/// Takes only the lines that `Display` gives back, in their order. Any other comment stays in the
/// body, so that no text changes by being read.
impl From<&str> for Script {
    fn from(mut text: &str) -> Self {
        let directives = Directives {
            first: take_line(&mut text, FIRST),
            finding: take_finding(&mut text),
            reapply: take_line(&mut text, REAPPLY),
            parallel: take_line(&mut text, PARALLEL),
            parallel_bootstrap: take_line(&mut text, PARALLEL_BOOTSTRAP),
            always: take_line(&mut text, ALWAYS),
        };
        let body = text.to_owned();
        Self { directives, body }
    }
}

impl From<String> for Script {
    fn from(text: String) -> Self {
        Self::from(text.as_str())
    }
}

impl From<Script> for String {
    fn from(script: Script) -> Self {
        script.to_string()
    }
}

fn finding_line(pattern: &str) -> String {
    format!("{FINDING}{}", Value::from(pattern))
}

/// The first line without its prefix, and the text after it.
fn split_directive(text: &str) -> Option<(&str, &str)> {
    text.strip_prefix(PREFIX)?.split_once('\n')
}

fn take_line(text: &mut &str, wanted: &str) -> bool {
    let whole = *text;
    match split_directive(whole) {
        Some((line, rest)) if line == wanted => {
            *text = rest;
            true
        }
        _ => false,
    }
}

fn take_finding(text: &mut &str) -> Option<String> {
    let (line, _) = split_directive(text)?;
    let pattern: String = serde_json::from_str(line.strip_prefix(FINDING)?).ok()?;
    take_line(text, &finding_line(&pattern)).then_some(pattern)
}
