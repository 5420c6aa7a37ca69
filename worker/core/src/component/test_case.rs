//! The format of `components/<name>/tests/*.yaml`: what an operator expects of a component, stored
//! beside it.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::ids::{NodeName, NodePath};
use crate::yaml::At;

/// Given these definitions, the rendered files look like that.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestCase {
    /// What is tested, in a few words.
    pub name: String,
    pub given: TestInput,
    pub expect: Vec<Expectation>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Given")]
pub struct TestInput {
    /// The node whose files are looked at.
    #[serde(default = "first_node")]
    pub node: At<NodeName>,
    /// Path → definition, as YAML or as a text that holds it. They are laid over a small cluster of three nodes
    /// that never changes (docs/components.md shows it); `null` takes one of its files away. Absent: the
    /// repository's own definitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub definitions: Option<BTreeMap<String, Value>>,
    /// For `steps`: what each machine answers, in the cluster's order. An empty text is silence.
    #[serde(default, skip_serializing_if = "serde_json::Map::is_empty")]
    pub machines: serde_json::Map<String, Value>,
    /// For `state`: path → content of the files on the machine.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<NodePath, String>,
    /// For `state`: name → shell text of the programs that it calls.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub programs: BTreeMap<String, String>,
}

fn first_node() -> At<NodeName> {
    At::nowhere(NodeName::first_of_tests())
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    /// The path on the node; absent with `steps` or `state`.
    #[serde(default = "no_file")]
    pub file: At<String>,
    /// Texts that it holds; several lines must follow each other as they do here.
    #[serde(default)]
    pub contains: Vec<At<String>>,
    /// Texts that it does not hold.
    #[serde(default)]
    pub not_contains: Vec<At<String>>,
    /// There is no such file.
    #[serde(default)]
    pub absent: bool,
    /// What follows from `given.machines`, such as `vps2 bootstraps`; empty: it waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steps: Option<At<Vec<String>>>,
    /// What `members.state` says with `given.files` and `given.programs`; `silent` where it gives no answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<At<String>>,
}

fn no_file() -> At<String> {
    At::nowhere(String::new())
}
