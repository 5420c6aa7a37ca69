//! What a component does: checks before, actions after its files change.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::model::scalars::{OneOrMany, Seconds};
use windlass_model::release::CheckOn;
use windlass_model::yaml::At;

/// A command that validates the new files. It sees them at their final paths, in a sandbox without
/// a network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckEntry {
    /// A shell command (template). Files of the component's folder that it names are copied to its
    /// working directory.
    pub run: At<String>,
    /// A regular expression. Matching output fails the check, whatever the exit status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fail_on: Option<At<String>>,
    /// A regular expression with the group `message`, and optionally `file` and `line`. Each match
    /// becomes a finding that quotes the rendered line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finding: Option<At<String>>,
    /// Where the check runs.
    #[serde(default)]
    pub on: CheckOn,
    /// After this time the command is killed and fails.
    #[serde(default = "half_a_minute")]
    pub timeout: At<Seconds>,
    /// A condition. The entry is left out where it is false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<At<String>>,
    /// The name in reports. Default: the command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
}

/// A command that inspects a machine before the component is first installed there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct QuestionEntry {
    /// A shell command (template), which may name files of the component's folder. It prints
    /// `ends NAME: why`, `blocks: what`, or remarks.
    pub run: At<String>,
    /// The command's standard input (template). Put what differs between nodes here, because
    /// previews show every changed command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub given: Option<At<String>>,
    /// Globs. The command runs again whenever a matching file is new. `$WINDLASS_NEW` names a file
    /// with one new path per line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<At<OneOrMany<String>>>,
    /// After this time the command is killed and fails.
    #[serde(default = "half_a_minute")]
    pub timeout: At<Seconds>,
    /// The name in reports. Default: the command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
}

/// An action on the node. Set exactly one of `reload`, `restart`, `start`, `stop` and `run`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Action {
    /// Only in `apply`: globs (templates) of the paths whose creation, change or removal triggers
    /// the action. `**` crosses slashes, and `*` does not. Default: any file of the component.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<At<OneOrMany<String>>>,
    /// Only in `apply`, with `when`: if only matching paths changed, this action replaces all
    /// others of the component. Otherwise it is skipped.
    #[serde(default = "no")]
    pub alone: At<bool>,
    /// Only in `apply`: runs on one node for the whole cluster, in the last turn. After exit status
    /// 75 it is retried at each membership check.
    #[serde(default = "no")]
    pub once: At<bool>,
    /// Enables the unit and reloads it, or starts it if it is stopped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reload: Option<At<String>>,
    /// Enables the unit and restarts it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<At<String>>,
    /// Enables the unit and starts it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<At<String>>,
    /// Disables the unit and stops it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop: Option<At<String>>,
    /// A command for `sh -eu` (template), which may run scripts of the component's folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<At<String>>,
    /// A command for `sh -eu` that must succeed afterwards, because a failed reload often reports
    /// success.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verify: Option<At<String>>,
    /// After this time the command is killed and fails.
    #[serde(default = "a_minute")]
    pub timeout: At<Seconds>,
    /// The name in reports; with `each`, a template. Default: the action or command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
}

fn half_a_minute() -> At<Seconds> {
    At::nowhere(Seconds::new(30))
}

fn no() -> At<bool> {
    At::nowhere(false)
}

fn a_minute() -> At<Seconds> {
    At::nowhere(Seconds::new(60))
}
