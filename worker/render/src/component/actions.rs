//! What a component does: checks before, actions after its files change.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserializer, Error, Unexpected, Visitor};
use serde::{Deserialize, Serialize};
use windlass_model::model::clauses::{self, WrittenClauses};
use windlass_model::model::scalars::{OneOrMany, Seconds};
use windlass_model::release::CheckOn;
use windlass_model::yaml::At;

const FIRST: &str = "first";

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
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Action {
    /// Only in `apply`: globs (templates) of the paths whose creation, change or removal triggers
    /// the action. `**` crosses slashes, and `*` does not. Default: any file of the component.
    #[serde(
        default,
        deserialize_with = "globs",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(with = "Option<OneOrMany<String>>")]
    pub when: Option<At<Globs>>,
    /// Only in `apply`, with `when`: if only matching paths changed, this action replaces all
    /// others of the component. Otherwise it is skipped.
    #[serde(default)]
    pub alone: At<bool>,
    /// Only in `apply`: runs on one node for the whole cluster. `true` runs it in the last turn, and `first` in the first, before the component's other actions.
    #[serde(default)]
    #[schemars(extend("default" = false))]
    pub(crate) once: At<OnceKey>,
    /// Enables the unit and reloads it, or starts it if it is stopped.
    pub reload: Option<At<String>>,
    /// Enables the unit and restarts it.
    pub restart: Option<At<String>>,
    /// Enables the unit and starts it.
    pub start: Option<At<String>>,
    /// Disables the unit and stops it.
    pub stop: Option<At<String>>,
    /// A command for `sh -eu` (template), which may run scripts of the component's folder.
    pub run: Option<At<String>>,
    /// A command for `sh -eu` that must succeed afterwards, because a failed reload often reports
    /// success.
    pub verify: Option<At<String>>,
    /// After this time the command is killed and fails.
    #[serde(default = "a_minute")]
    pub timeout: At<Seconds>,
    /// The name in reports; with `each`, a template. Default: the action or command.
    pub label: Option<At<String>>,
    /// Only in `drain` and `undrain`: runs in every turn of the node, except one that adds or removes the component. It never causes a turn.
    #[serde(default)]
    pub always: At<bool>,
    /// Creates one action per item, as in `peer in members`. It excludes `once` and `alone`.
    #[serde(
        default,
        deserialize_with = "clauses::read",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(with = "WrittenClauses")]
    pub each: Option<At<String>>,
    /// A regular expression with the group `message`. Its last match in the output of a failed action replaces the exit status in reports.
    pub finding: Option<At<String>>,
}

impl Action {
    pub(crate) fn is_once(&self) -> bool {
        self.once.value != OnceKey::No
    }

    pub(crate) fn is_first(&self) -> bool {
        self.once.value == OnceKey::First
    }

    pub(crate) fn globs(&self) -> &[At<String>] {
        self.when.as_ref().map_or(&[], |when| when.value.as_slice())
    }

    /// `label`, which is a template only with `each`.
    pub(crate) fn label_template(&self) -> Option<&At<String>> {
        self.label.as_ref().filter(|_| self.each.is_some())
    }
}

/// Each glob is a template, and has the place of `when` for its findings.
type Globs = Vec<At<String>>;

fn globs<'de, D: Deserializer<'de>>(from: D) -> Result<Option<At<Globs>>, D::Error> {
    let written = Option::<At<OneOrMany<String>>>::deserialize(from)?;
    Ok(written.map(|when| when.with(when.iter().map(|glob| when.with(glob.clone())).collect())))
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum OnceKey {
    #[default]
    No,
    First,
    Last,
}

impl<'de> Deserialize<'de> for OnceKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(OnceVisitor)
    }
}

struct OnceVisitor;

impl Visitor<'_> for OnceVisitor {
    type Value = OnceKey;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("`true`, `false` or `first`")
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<OnceKey, E> {
        Ok(if value { OnceKey::Last } else { OnceKey::No })
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<OnceKey, E> {
        match value {
            FIRST => Ok(OnceKey::First),
            // Components may have them in quotes.
            "true" => Ok(OnceKey::Last),
            "false" => Ok(OnceKey::No),
            _ => Err(E::invalid_value(Unexpected::Str(value), &self)),
        }
    }
}

impl JsonSchema for OnceKey {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "Once".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [{ "type": "boolean" }, { "type": "string", "const": FIRST }] })
    }
}

fn half_a_minute() -> At<Seconds> {
    At::nowhere(Seconds::new(30))
}

fn a_minute() -> At<Seconds> {
    At::nowhere(Seconds::new(60))
}
