//! Every finding has a code, so that people can look it up (`windlass explain WL101`), skip it or
//! search for it. A code never changes and never gets a new meaning.
//!
//! One file per range: 1xx definitions, 2xx components and templates, 3xx checks by real programs,
//! 4xx plan and policy, 5xx nodes and rolls, 6xx Git and the worker.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub mod checks;
mod code;
pub mod components;
pub mod definitions;
pub mod git;
pub mod nodes;
pub mod plan;

pub use code::Code;
pub(crate) use code::Explanation;
use code::codes;

/// An explanation as programs read it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename = "Entry")]
pub struct CodeEntry {
    pub code: Code,
    pub title: &'static str,
    /// Markdown.
    pub text: String,
}

impl From<&'static Explanation> for CodeEntry {
    fn from(explanation: &'static Explanation) -> Self {
        let lines: Vec<&str> = explanation.text.lines().map(str::trim).collect();
        Self {
            code: explanation.code,
            title: explanation.title,
            text: lines.join("\n"),
        }
    }
}

const ALL: [&[Explanation]; 6] = [
    definitions::ALL,
    components::ALL,
    checks::ALL,
    plan::ALL,
    nodes::ALL,
    git::ALL,
];

/// Ignores the case, because people type codes.
pub fn explain(code: &str) -> Option<&'static Explanation> {
    all().find(|explanation| explanation.code.0.eq_ignore_ascii_case(code))
}

pub fn all() -> impl Iterator<Item = &'static Explanation> {
    ALL.into_iter().flatten()
}

impl<'de> Deserialize<'de> for Code {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = String::deserialize(deserializer)?;
        explain(&value)
            .map(|explanation| explanation.code)
            .ok_or_else(|| serde::de::Error::custom(format!("unknown code {value:?}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_unique_and_found_again() {
        let mut seen: Vec<&str> = all().map(|explanation| explanation.code.0).collect();
        assert!(
            seen.is_sorted(),
            "`windlass explain` lists them in this order"
        );
        let count = seen.len();
        seen.dedup();
        assert_eq!(seen.len(), count, "a code is listed twice");
        for code in seen {
            assert!(explain(&code.to_lowercase()).is_some());
        }
    }
}
