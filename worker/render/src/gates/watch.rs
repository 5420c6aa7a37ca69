//! An entry of `watch`: a gate, and what health checks make of its result.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};
use windlass_model::codes::components::BAD_APPLICATION;
use windlass_model::finding::Finding;
use windlass_model::gate::GateScope;
use windlass_model::gate::ValueUnit;
use windlass_model::model::clauses::{self, WrittenClauses};
use windlass_model::model::scalars::Seconds;
use windlass_model::yaml::At;

use super::written::{
    Setting, WrittenClosed, WrittenDns, WrittenGate, WrittenHttp, WrittenTcp, WrittenTls, own_node,
};

// It repeats the keys of `WrittenGate`, because `#[serde(flatten)]` would lose their places.
/// A gate. Set exactly one of `http`, `tls`, `tcp`, `closed`, `dns` and `command`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WatchEntry {
    /// Sends an HTTP request to this node, regardless of DNS.
    http: Option<WrittenHttp>,
    /// Verifies the certificate that this node serves.
    tls: Option<WrittenTls>,
    /// Requires an open TCP port.
    tcp: Option<WrittenTcp>,
    /// Requires a TCP port to be unreachable.
    closed: Option<WrittenClosed>,
    /// Queries this node's name server.
    dns: Option<WrittenDns>,
    /// A shell command (template) that must succeed on the node.
    command: Option<At<String>>,
    /// The node that makes the connection. It cannot be used with `command`. Default: `worker`.
    from: Option<At<String>>,
    /// How long the gate must pass without interruption.
    hold: Option<Setting<Seconds>>,
    /// How soon the gate must start to pass. Default: the policy's `healthy_deadline`.
    deadline: Option<Setting<Seconds>>,
    /// When the gate is probed.
    #[serde(default = "own_node")]
    scope: Setting<GateScope>,
    /// A condition. The entry is left out where it is false.
    when: Option<At<String>>,
    /// Creates one gate per item. Over `members` or `nodes`, a gate counts once the other node has
    /// had its turn or needs none, and not while that node is skipped.
    #[serde(
        default,
        deserialize_with = "clauses::read",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(with = "Option<WrittenClauses>")]
    each: Option<At<String>>,
    /// The name in reports (template). Different gates with the same label are numbered. Default: a
    /// description of the probe.
    label: Option<At<String>>,
    /// With `command`: the application (template) whose health and version it reports.
    #[serde(
        default,
        deserialize_with = "not_null",
        skip_serializing_if = "Option::is_none"
    )]
    application: Option<At<String>>,
    /// With `command`: the name (template) of a row in `windlass status` and the web UI, and of a
    /// `windlass_watch_value` series.
    #[serde(
        default,
        deserialize_with = "not_null",
        skip_serializing_if = "Option::is_none"
    )]
    value: Option<At<String>>,
    /// With `value`: the unit. `boolean` is 0 or 1; `timestamp` is Unix time, shown as an age.
    /// Default: `count`.
    #[serde(
        default,
        deserialize_with = "not_null",
        skip_serializing_if = "Option::is_none"
    )]
    pub(crate) unit: Option<ValueUnit>,
    /// With `value`: also shows it in the short `windlass status`, in `drill --plan` and in the
    /// component's alerts. Notifications then quote it, even if it is text.
    #[serde(
        default,
        deserialize_with = "not_null",
        skip_serializing_if = "Option::is_none"
    )]
    pub(crate) summary: Option<bool>,
    /// With `command`: a sentence (template) for the alert about the effect of a failure.
    #[serde(
        default,
        deserialize_with = "not_null",
        skip_serializing_if = "Option::is_none"
    )]
    impact: Option<At<String>>,
    /// With `command`: the command (template) that the alert suggests. Default: showing the log of
    /// `units`.
    #[serde(
        default,
        deserialize_with = "not_null",
        skip_serializing_if = "Option::is_none"
    )]
    advice: Option<At<String>>,
    /// With `command`: `false` marks a failure in the table, without an alert or a failing exit
    /// code. Default: `true`.
    #[serde(
        default,
        deserialize_with = "not_null",
        skip_serializing_if = "Option::is_none"
    )]
    pub(crate) alert: Option<bool>,
    /// With `command` and `each` over `members` or `nodes`: the entry tests the network to that
    /// node, so its failure can explain other alerts.
    #[serde(
        default,
        deserialize_with = "not_null",
        skip_serializing_if = "Option::is_none"
    )]
    pub(crate) link: Option<bool>,
}

fn not_null<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

impl WatchEntry {
    pub(crate) fn gate(&self) -> WrittenGate {
        WrittenGate {
            http: self.http.clone(),
            tls: self.tls.clone(),
            tcp: self.tcp.clone(),
            closed: self.closed.clone(),
            dns: self.dns.clone(),
            command: self.command.clone(),
            from: self.from.clone(),
            hold: self.hold.clone(),
            deadline: self.deadline.clone(),
            scope: self.scope.clone(),
            when: self.when.clone(),
            each: self.each.clone(),
            label: self.label.clone(),
        }
    }

    /// The templates that it has beside those of its gate, with their keys.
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
    pub(crate) fn mistake(&self) -> Option<(&'static str, Finding)> {
        let first = self.templates().next().map(|(key, _)| key);
        let first = first
            .or_else(|| self.alert.map(|_| "alert"))
            .or_else(|| self.link.map(|_| "link"));
        let is_over_nodes = self.each.as_ref().is_some_and(|each| {
            clauses::clauses(each).any(|clause| matches!(clause.start(), "members" | "nodes"))
        });
        let (key, problem, hint) = match first {
            Some(key) if self.command.is_none() => (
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
