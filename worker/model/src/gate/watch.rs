//! The options of an entry of `watch`, and how its command reports a value or a version.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Begins the command of an entry with `application` or `value`.
pub(crate) const WRAPPER: &str = "probe() (\nset -e\n";
// The agent merges both outputs of a command, so these mark the last line of its standard output.
const VERSION: &str = "version ";
const VALUE: &str = "value ";
const ABSENT: &str = "nothing to report on this node";

/// What the number of a `value` means.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ValueUnit {
    #[default]
    Count,
    Percent,
    Bytes,
    Seconds,
    Timestamp,
    Boolean,
}

/// Its JSON is part of a release's digest.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WatchOptions {
    /// The application that it reports on, in one line. Never together with `value`.
    #[serde(skip)]
    pub application: Option<String>,
    pub value: Option<String>,
    pub unit: ValueUnit,
    pub impact: Option<String>,
    pub advice: Option<String>,
    /// `alert: false`.
    pub quiet: bool,
    pub link: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub summary: bool,
}

impl WatchOptions {
    /// Wraps the owner's command so that `ApplicationOutput` or `ValueOutput` can read its output.
    pub fn wrap(&self, command: &str) -> String {
        let capture = format!("{WRAPPER}{command}\n)\nset +e\noutput=$(probe)\nstatus=$?\n");
        let report = |mark: &str| {
            format!(
                "[ -z \"$output\" ] || printf '\\n{mark}%s\\n' \"$(printf '%s\\n' \"$output\" | tail -n 1)\"\n\
                 exit \"$status\""
            )
        };
        if self.application.is_some() {
            format!("{capture}{}\n", report(VERSION))
        } else if self.value.is_some() {
            format!(
                "{capture}[ \"$status\" != 75 ] || {{ printf '\\n{ABSENT}\\n'; exit 0; }}\n{}",
                report(VALUE)
            )
        } else {
            command.to_owned()
        }
    }
}

/// What an entry with `application` printed. Each part may be empty.
#[derive(Debug, Clone, Copy)]
pub struct ApplicationOutput<'a> {
    pub version: &'a str,
    pub reason: &'a str,
}

impl<'a> ApplicationOutput<'a> {
    pub fn parse(output: &'a str) -> Self {
        let last = output.lines().rfind(|line| !line.trim().is_empty());
        let last = last.unwrap_or_default();
        let (version, reason) = match last.strip_prefix(VERSION) {
            Some(line) => line.split_once(": ").unwrap_or((line, "")),
            None => ("", last),
        };
        Self { version, reason }
    }
}

/// What an entry with `value` printed. Each part may be empty.
#[derive(Debug, Clone, Copy)]
pub struct ValueOutput<'a> {
    pub value: &'a str,
    pub remark: &'a str,
}

impl<'a> ValueOutput<'a> {
    /// `None` after exit status 75.
    pub fn parse(last_line: &'a str) -> Option<Self> {
        let (value, remark) = match last_line.strip_prefix(VALUE) {
            Some(value) => value.split_once(": ").unwrap_or((value, "")),
            None if last_line == ABSENT => return None,
            None => ("", last_line),
        };
        Some(Self { value, remark })
    }
}
