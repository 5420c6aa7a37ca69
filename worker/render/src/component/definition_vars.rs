//! The key `definition_vars` of component.yaml: what a site, a forward or a zone may set below
//! `vars.<component>`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::yaml::At;

/// The variables that each kind of definition may set, with rules for their lines.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct DefinitionVars {
    /// The variables of sites.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub sites: BTreeMap<String, LineRules>,
    /// The variables of forwards.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub forwards: BTreeMap<String, LineRules>,
    /// The variables of zones.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub zones: BTreeMap<String, LineRules>,
}

/// `{}` sets no rules. With a rule, the value must be a string or a list of lines.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct LineRules {
    /// A matching line is an error.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub refuse: Vec<LineRule>,
    /// It is an error if the pattern's first group matches the same text in two files.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unique: Vec<LineRule>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LineRule {
    /// A regular expression, matched against each trimmed line.
    pub pattern: At<String>,
    /// The hint of the error message.
    pub hint: String,
}

impl DefinitionVars {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn rules(&self) -> impl Iterator<Item = &LineRule> {
        let all = [&self.sites, &self.forwards, &self.zones].into_iter();
        let all = all.flat_map(BTreeMap::values);
        all.flat_map(|own| own.refuse.iter().chain(&own.unique))
    }
}
