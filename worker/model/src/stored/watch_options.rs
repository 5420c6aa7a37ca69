//! The options of an entry of `watch`, as a comment in the last line of its command.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const MARK: &str = "\n# windlass watch: ";
/// The agent merges both outputs of a command, so this marks the last line of its standard output.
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

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WatchOptions {
    pub value: Option<String>,
    pub unit: ValueUnit,
    pub impact: Option<String>,
    pub advice: Option<String>,
    /// `alert: false`.
    pub quiet: bool,
    pub link: bool,
    // Left out if false, so that releases without it keep their digests.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub summary: bool,
}

impl WatchOptions {
    pub(super) fn decode(run: &str) -> Self {
        run.rsplit_once(MARK)
            .and_then(|(_, json)| serde_json::from_str(json).ok())
            .unwrap_or_default()
    }

    /// The command with these options. Without any it is unchanged, and so is its release's digest.
    pub(super) fn encode(&self, command: &str) -> String {
        if *self == Self::default() {
            return command.to_owned();
        }
        let json = serde_json::to_string(self).unwrap_or_default();
        if self.value.is_none() {
            return format!("{command}{MARK}{json}\n");
        }
        format!(
            "probe() (\nset -e\n{command}\n)\nset +e\noutput=$(probe)\nstatus=$?\n\
             [ \"$status\" != 75 ] || {{ printf '\\n{ABSENT}\\n'; exit 0; }}\n\
             [ -z \"$output\" ] || printf '\\n{VALUE}%s\\n' \"$(printf '%s\\n' \"$output\" | tail -n 1)\"\n\
             exit \"$status\"{MARK}{json}\n"
        )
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
