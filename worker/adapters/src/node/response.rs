//! Parses the agent's output: lines of `key TAB value …`, the last of them `end`. Output without
//! its `end` is no answer: the connection broke, and how far the node came is unknown.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::reason::{CommandEnd, NotYet};
use windlass_model::release::Script;

use crate::ports::NodeError;

/// Characters of a printed line; the rest is cut.
const LONGEST_LINE: usize = 300;
/// A finding may have a headline, a cause and a command.
const LONGEST_FINDING: usize = 900;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct AgentResponse {
    lines: Vec<Vec<String>>,
    pub(super) end: End,
    pub(super) words: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Ok,
    Refused,
    Failed,
    Fenced,
    Busy,
    /// The agent is not on the node yet, or is damaged.
    Missing,
}

impl AgentResponse {
    /// `None` if the text is incomplete.
    pub(super) fn parse(stdout: &[u8]) -> Option<Self> {
        let text = String::from_utf8_lossy(stdout);
        let text = text.strip_suffix('\n')?;
        let mut lines: Vec<Vec<String>> = text
            .split('\n')
            .map(|line| line.split('\t').map(str::to_owned).collect())
            .collect();
        let last = lines.pop()?;
        let [key, end, words] = <[String; 3]>::try_from(last).ok()?;
        if key != "end" {
            return None;
        }
        let end = match end.as_str() {
            "ok" => End::Ok,
            "refused" => End::Refused,
            "failed" => End::Failed,
            "fenced" => End::Fenced,
            "busy" => End::Busy,
            "missing" => End::Missing,
            _ => return None,
        };
        Some(Self { lines, end, words })
    }

    /// The values of every line with this key.
    pub(super) fn all(&self, key: &'static str) -> impl Iterator<Item = &[String]> {
        self.lines
            .iter()
            .filter_map(move |line| line.split_first())
            .filter(move |(first, _)| *first == key)
            .map(|(_, values)| values)
    }

    /// The first value of the first line with this key.
    pub(super) fn one(&self, key: &'static str) -> Option<&str> {
        self.all(key).next()?.first().map(String::as_str)
    }

    fn log(&self) -> Vec<String> {
        let text = self.one("log").and_then(text_of).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    fn last_line(&self) -> Option<String> {
        let log = self.log();
        let line = log.iter().rev().find(|line| !line.trim().is_empty())?;
        Some(line.chars().take(LONGEST_LINE).collect())
    }

    /// What the failed step's `finding` finds in its output, which the agent has scrubbed.
    fn finding(&self) -> Option<String> {
        let directives = Script::from(text_of(self.one("directives")?)?).directives;
        let message = directives.finding_in(&self.log().join("\n"))?;
        Some(message.chars().take(LONGEST_FINDING).collect())
    }

    /// Why it failed, with the step's finding in the place of its exit status.
    fn with_finding(&self) -> Option<String> {
        let status = CommandEnd::Exit(exit_of(self.one("status")?)?).to_string();
        Some(self.words.strip_suffix(&status)?.to_owned() + &self.finding()?)
    }

    /// Why it failed, with a line of the failed step: mostly that says what to mend.
    fn with_line(&self, line: Option<String>) -> String {
        match line {
            Some(line) => format!("{}: {line}", self.words),
            None => self.words.clone(),
        }
    }

    /// What the answer means for the step that the worker ordered.
    pub(super) fn into_result(self, node: &NodeName, step: &str) -> Result<Self, NodeError> {
        let node = node.clone();
        match self.end {
            End::Ok => Ok(self),
            End::Failed if self.one("phase") == Some("stuck") => Err(NodeError::Stuck {
                node,
                why: self
                    .with_finding()
                    .unwrap_or_else(|| self.with_line(self.last_line())),
            }),
            End::Failed if self.one("waits").is_some() => Err(NodeError::Failed {
                log: self.log(),
                node,
                step: NotYet::STEP.to_owned(),
                why: self.with_line(self.finding().or_else(|| self.last_line())),
            }),
            End::Failed => Err(NodeError::Failed {
                log: self.log(),
                node,
                step: step.to_owned(),
                why: self.with_finding().unwrap_or(self.words),
            }),
            End::Fenced => Err(NodeError::Fenced {
                node,
                why: self.words,
            }),
            End::Refused | End::Busy | End::Missing => {
                let paths = self.all("drift").filter_map(|values| values.first());
                let drift = paths.filter_map(|path| path.parse::<NodePath>().ok());
                Err(NodeError::Refused {
                    node,
                    drift: drift.collect(),
                    why: self.words,
                })
            }
        }
    }
}

/// Base64, or "-" for nothing.
pub(super) fn bytes_of(value: &str) -> Option<Vec<u8>> {
    match value {
        "-" => Some(Vec::new()),
        value => BASE64_STANDARD.decode(value).ok(),
    }
}

/// "timeout" or a number.
pub(super) fn exit_of(value: &str) -> Option<i32> {
    value.parse().ok()
}

pub(super) fn text_of(value: &str) -> Option<String> {
    bytes_of(value).map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
}

/// The error for a command that ended without the agent's `end`.
pub(super) fn no_answer(node: &NodeName, stderr: &str) -> NodeError {
    let node = node.clone();
    let last: Vec<&str> = stderr.lines().rev().take(3).collect();
    let last = last.into_iter().rev().collect::<Vec<_>>().join("; ");
    // The login shell may have printed something before it.
    if last.split("; ").any(|line| line.starts_with("sudo:")) {
        let why = format!(
            "{last} (its file says `sudo: true`; allow it with NOPASSWD in /etc/sudoers.d)"
        );
        let drift = Vec::new();
        return NodeError::Refused { node, why, drift };
    }
    if last.contains("Permission denied") {
        let why = format!("{last} (the agent needs root: log in as root, or set `sudo: true`)");
        let drift = Vec::new();
        return NodeError::Refused { node, why, drift };
    }
    let why = format!("the connection ended in the middle of the answer: {last}");
    NodeError::Unreachable { node, why }
}

pub(super) fn misread(node: &NodeName, why: impl Into<String>) -> NodeError {
    NodeError::Failed {
        node: node.clone(),
        step: "reading the agent's answer".to_owned(),
        why: why.into(),
        log: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_that_breaks_off_is_none() {
        let whole = b"drift\t/etc/x\tmissing\nend\trefused\twhy not\n";
        let answer = AgentResponse::parse(whole).unwrap();
        assert_eq!(answer.end, End::Refused);
        for length in 0..whole.len() {
            assert_eq!(
                AgentResponse::parse(&whole[..length]),
                None,
                "cut off at {length}"
            );
        }
    }

    #[test]
    fn every_end_becomes_its_own_error() {
        let node: NodeName = "vps1".parse().unwrap();
        let result = |text: &str| {
            AgentResponse::parse(text.as_bytes())
                .unwrap()
                .into_result(&node, "activate")
        };
        assert!(result("end\tok\t\n").is_ok());
        assert!(matches!(
            result("drift\t/etc/x\tmodified\nend\trefused\tw\n"),
            Err(NodeError::Refused { drift, .. }) if drift.len() == 1
        ));
        assert!(matches!(
            result("log\tYQpi\nphase\trolled-back\nend\tfailed\tw\n"),
            Err(NodeError::Failed { log, .. }) if log == ["a", "b"]
        ));
        assert!(matches!(
            result("log\tYQpiCg==\nphase\tstuck\nend\tfailed\tw\n"),
            Err(NodeError::Stuck { why, .. }) if why == "w: b"
        ));
        assert!(matches!(
            result("end\tfenced\tw\n"),
            Err(NodeError::Fenced { .. })
        ));
        assert!(matches!(
            result("end\tbusy\tw\n"),
            Err(NodeError::Refused { .. })
        ));
    }
}
