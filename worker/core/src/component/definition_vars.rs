//! The key `definition_vars` of component.yaml: what a site, a forward or a zone may set below
//! `vars.<component>`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::yaml::At;

/// Kind of definition → variable → what its lines must keep to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct DefinitionVars {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub sites: BTreeMap<String, LineRules>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub forwards: BTreeMap<String, LineRules>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub zones: BTreeMap<String, LineRules>,
}

/// `{}` takes any value. With a rule the value is a text or a list of lines.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct LineRules {
    /// Lines that are refused.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub refuse: Vec<LineRule>,
    /// What the pattern's first group finds in one file may stand in no other.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unique: Vec<LineRule>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LineRule {
    /// A regular expression, for a line without the blanks around it.
    pub pattern: At<String>,
    /// Why, and what to write instead.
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
