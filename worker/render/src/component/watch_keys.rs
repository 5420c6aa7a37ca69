//! The keys that an entry of `watch` has beside those of a gate.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};
use windlass_model::codes::components::BAD_APPLICATION;
use windlass_model::extra_keys;
use windlass_model::finding::Finding;
use windlass_model::model::clauses::clauses;
use windlass_model::stored::ValueUnit;
use windlass_model::yaml::At;

use crate::gates::GateEntry;

extra_keys! {
    #[derive(Debug, Default, JsonSchema)]
    #[schemars(rename = "WatchEntry")]
    pub(crate) struct WatchKeys {
        /// With `command`: the application (template) whose health and version it reports.
        application: Option<At<String>> => not_null,
        /// With `command`: the name (template) of a row in `windlass status` and the web UI, and of a
        /// `windlass_watch_value` series.
        value: Option<At<String>> => not_null,
        /// With `value`: the unit. `boolean` is 0 or 1; `timestamp` is Unix time, shown as an age.
        /// Default: `count`.
        pub(crate) unit: Option<ValueUnit> => not_null,
        /// With `value`: also shows it in the short `windlass status`, in `drill --plan` and in the
        /// component's alerts. Notifications then quote it, even if it is text.
        pub(crate) summary: Option<bool> => not_null,
        /// With `command`: a sentence (template) for the alert about the effect of a failure.
        impact: Option<At<String>> => not_null,
        /// With `command`: the command (template) that the alert suggests. Default: showing the log of
        /// `units`.
        advice: Option<At<String>> => not_null,
        /// With `command`: `false` marks a failure in the table, without an alert or a failing exit
        /// code. Default: `true`.
        pub(crate) alert: Option<bool> => not_null,
        /// With `command` and `each` over `members` or `nodes`: the entry tests the network to that
        /// node, so its failure can explain other alerts.
        pub(crate) link: Option<bool> => not_null,
    }
}

fn not_null<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

impl WatchKeys {
    pub(crate) fn templates(&self) -> impl Iterator<Item = (&'static str, &At<String>)> {
        [
            ("application", &self.application),
            ("value", &self.value),
            ("impact", &self.impact),
            ("advice", &self.advice),
        ]
        .into_iter()
        .filter_map(|(key, text)| Some((key, text.as_ref()?)))
    }

    /// The first key that is wrong, with its finding.
    pub(super) fn mistake(&self, gate: &GateEntry) -> Option<(&'static str, Finding)> {
        let first = self.templates().next().map(|(key, _)| key);
        let first = first
            .or_else(|| self.alert.map(|_| "alert"))
            .or_else(|| self.link.map(|_| "link"));
        let is_over_nodes = gate.each.as_ref().is_some_and(|each| {
            clauses(each).any(|clause| matches!(clause.start(), "members" | "nodes"))
        });
        let (key, problem, hint) = match first {
            Some(key) if gate.command.is_none() => (
                key,
                "needs `command`",
                "write the check as a command, or remove the key",
            ),
            _ if self.value.is_some() && self.application.is_some() => (
                "value",
                "cannot be combined with `application`",
                "write two entries",
            ),
            _ if self.unit.is_some() && self.value.is_none() => (
                "unit",
                "needs `value`",
                "name the value; systemd units belong in `units`",
            ),
            _ if self.summary.is_some() && self.value.is_none() => (
                "summary",
                "needs `value`",
                "name the value, or remove the key",
            ),
            _ if self.link == Some(true) && !is_over_nodes => (
                "link",
                "needs `each` over nodes",
                "add `each: other in members`",
            ),
            _ => return None,
        };
        let finding = Finding::error(BAD_APPLICATION, format!("`{key}` {problem}"));
        Some((key, finding.hint(hint)))
    }
}
