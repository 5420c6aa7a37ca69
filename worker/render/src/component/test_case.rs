//! The format of `components/<name>/tests/*.yaml`: what an operator expects of a component, stored
//! beside it.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::yaml::At;

/// A file in the component's `tests` folder, which `windlass check` runs. Tests of `steps` and
/// `state` run only once a node has the component.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestCase {
    /// What is tested, in a few words.
    pub name: String,
    /// The test's input.
    pub given: TestInput,
    /// The expected results.
    pub expect: Vec<Expectation>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Given")]
pub struct TestInput {
    /// The node whose files are rendered. A `state` test without `definitions` defaults to the
    /// first node that has the component.
    #[serde(default = "first_node")]
    pub node: At<NodeName>,
    /// Definitions by path, laid over a fixed three-node cluster whose roles decide who has the
    /// component. Each replaces a whole file; `null` removes one. Default: the repository's
    /// definitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub definitions: Option<BTreeMap<String, Value>>,
    /// For `steps`: the state that each member reports, in the cluster's order, or `silent` for no
    /// response.
    #[serde(default, skip_serializing_if = "serde_json::Map::is_empty")]
    pub machines: serde_json::Map<String, Value>,
    /// For `state`: the contents of files on the machine, by path.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<NodePath, String>,
    /// For `state`: shell scripts that replace the programs it calls, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub programs: BTreeMap<String, String>,
}

fn first_node() -> At<NodeName> {
    At::nowhere(NodeName::first_of_tests())
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    /// A path on the node. Omit it with `steps` or `state`.
    #[serde(default = "no_file")]
    pub file: At<String>,
    /// Strings of one or more lines that the file must contain.
    #[serde(default)]
    pub contains: Vec<At<String>>,
    /// Strings that the file must not contain.
    #[serde(default)]
    pub not_contains: Vec<At<String>>,
    /// The file must not exist.
    #[serde(default)]
    pub absent: bool,
    /// The steps that follow from `given.machines`: a node's name with `bootstraps`, `joins`,
    /// `starts` or `forgets vps2`. `[]` means none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steps: Option<At<Vec<String>>>,
    /// What `members.state` prints with `given.files` and `given.programs`, or `silent` for no
    /// result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<At<String>>,
}

fn no_file() -> At<String> {
    At::nowhere(String::new())
}
