//! A gate as component.yaml has it, where every value may be a template. `GateEntry` is what it
//! becomes on a node, where the templates have results of the right types.

use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use windlass_model::codes::components::ONE_OF;
use windlass_model::finding::Finding;
use windlass_model::gate::GateScope;
use windlass_model::model::clauses::{self, WrittenClauses};
use windlass_model::model::names::Label;
use windlass_model::model::scalars::{Port, Seconds};
use windlass_model::yaml::At;

use super::closed::ClosedGate;
use super::dns::{DnsGate, ZoneExpect};
use super::entry::GateEntry;
use super::http::{self, HttpGate};
use super::node::WORKER;
use super::tcp::TcpGate;
use super::templated::{GateFiller, Render, Templated};
use super::tls::TlsGate;

pub(super) type Setting<T> = At<Templated<T>>;

/// A gate. Set exactly one of `http`, `tls`, `tcp`, `closed`, `dns` and `command`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename = "GateEntry")]
pub(crate) struct WrittenGate {
    /// Sends an HTTP request to this node, regardless of DNS.
    pub(super) http: Option<WrittenHttp>,
    /// Verifies the certificate that this node serves.
    pub(super) tls: Option<WrittenTls>,
    /// Requires an open TCP port.
    pub(super) tcp: Option<WrittenTcp>,
    /// Requires a TCP port to be unreachable.
    pub(super) closed: Option<WrittenClosed>,
    /// Queries this node's name server.
    pub(super) dns: Option<WrittenDns>,
    /// A shell command (template) that must succeed on the node.
    pub(super) command: Option<At<String>>,
    /// The node that makes the connection. It cannot be used with `command`. Default: `worker`.
    pub(super) from: Option<At<String>>,
    /// How long the gate must pass without interruption.
    pub(super) hold: Option<Setting<Seconds>>,
    /// How soon the gate must start to pass. Default: the policy's `healthy_deadline`.
    pub(super) deadline: Option<Setting<Seconds>>,
    /// When the gate is probed.
    #[serde(default = "own_node")]
    pub(super) scope: Setting<GateScope>,
    /// A condition. The entry is left out where it is false.
    pub(super) when: Option<At<String>>,
    /// Creates one gate per item. Over `members` or `nodes`, a gate counts once the other node has
    /// had its turn or needs none, and not while that node is skipped.
    #[serde(
        default,
        deserialize_with = "clauses::read",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(with = "Option<WrittenClauses>")]
    pub(super) each: Option<At<String>>,
    /// The name in reports (template). Different gates with the same label are numbered. Default: a
    /// description of the probe.
    pub(super) label: Option<At<String>>,
}

/// Set either `site` or `url`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename = "HttpGate")]
pub(super) struct WrittenHttp {
    /// A site's name, or `every`. Each host is requested at its health path, over HTTPS if the site
    /// has `tls`.
    site: Option<At<String>>,
    /// The URL to request. Its host is used for SNI and the `Host` header.
    url: Option<At<String>>,
    /// The accepted status codes. Default: the site's, or 200.
    status: Option<Vec<Setting<u16>>>,
    /// Text that the first 256 KiB of the body must contain.
    body: Option<String>,
    /// Requires a certificate that the worker trusts.
    #[serde(default = "verified")]
    verify: Setting<bool>,
    /// Has no effect. To probe from a node, write `from` beside `http`.
    #[serde(default, deserialize_with = "worker_only")]
    #[schemars(with = "http::From")]
    from: http::From,
    /// The network of the node's address to probe. Default: the edge network.
    on: Option<Setting<Label>>,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename = "TlsGate")]
pub(super) struct WrittenTls {
    /// A certificate's name, or `every`. It must be served for each host of the sites that use it.
    certificate: At<String>,
    /// The TLS port.
    #[serde(default = "port::<443>")]
    port: Setting<Port>,
    /// The certificate must stay valid for this many days. Default: 7, or a quarter of a shorter
    /// lifetime; 0 if the worker orders it.
    days_left: Option<Setting<u32>>,
    /// The network of the node's address to probe. Default: the edge network.
    on: Option<Setting<Label>>,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename = "TcpGate")]
pub(super) struct WrittenTcp {
    /// The port.
    port: Setting<Port>,
    /// The network of the node's address to probe. Default: the edge network.
    on: Option<Setting<Label>>,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename = "ClosedGate")]
pub(super) struct WrittenClosed {
    /// The port.
    tcp: Setting<Port>,
    /// The network of the node's address to probe. Default: the edge network.
    on: Option<Setting<Label>>,
}

/// Set either `zone` and `expect`, or `name`, `type` and `answer`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename = "DnsGate")]
pub(super) struct WrittenDns {
    /// A zone's name, or `every`. Nodes that do not serve the zone are not queried.
    zone: Option<At<String>>,
    expect: Option<Setting<ZoneExpect>>,
    /// The name to query.
    name: Option<At<String>>,
    /// The record type to query.
    #[serde(rename = "type")]
    kind: Option<At<String>>,
    /// Records that the answer must include, in zone file syntax.
    #[serde(default)]
    answer: Vec<String>,
    /// The name server's port.
    #[serde(default = "port::<53>")]
    port: Setting<Port>,
    /// The network of the node's address to probe. Default: the edge network.
    on: Option<Setting<Label>>,
}

/// A gate whose values have their types. The texts of `GateEntry::templates` and
/// `GateEntry::expectations` are still templates.
pub(crate) struct FilledGate {
    pub(crate) entry: GateEntry,
    pub(crate) from: Option<At<String>>,
}

impl WrittenGate {
    /// `file`: where it is written.
    pub(crate) fn fill<'a>(
        &self,
        file: &'a str,
        render: &'a mut Render<'a>,
    ) -> Result<FilledGate, Finding> {
        // Entries of `watch` are read back from the nodes. One that could run a command elsewhere
        // would give a compromised node root on all others.
        if let (Some(from), Some(_)) = (&self.from, &self.command) {
            let finding = Finding::error(ONE_OF, "a `command` gate runs on its own node");
            let hint = "remove `from`, or give the gate to a component of that node";
            return Err(finding.at(from.location(file)).hint(hint));
        }
        let filler = &mut GateFiller { file, render };
        let entry = GateEntry {
            http: self.http.as_ref().map(|it| it.fill(filler)).transpose()?,
            tls: self.tls.as_ref().map(|it| it.fill(filler)).transpose()?,
            tcp: self.tcp.as_ref().map(|it| it.fill(filler)).transpose()?,
            closed: self.closed.as_ref().map(|it| it.fill(filler)).transpose()?,
            dns: self.dns.as_ref().map(|it| it.fill(filler)).transpose()?,
            command: self.command.clone(),
            hold: filler.optional("hold", self.hold.as_ref())?,
            deadline: filler.optional("deadline", self.deadline.as_ref())?,
            scope: filler.value("scope", &self.scope)?.value,
            when: self.when.clone(),
            each: self.each.clone(),
            label: self.label.clone(),
        };
        let from = filler.optional_text("from", self.from.as_ref())?;
        Ok(FilledGate { entry, from })
    }
}

impl WrittenHttp {
    fn fill(&self, filler: &mut GateFiller<'_>) -> Result<HttpGate, Finding> {
        let status = self.status.as_ref();
        Ok(HttpGate {
            site: filler.optional_text("http.site", self.site.as_ref())?,
            url: self.url.clone(),
            status: status
                .map(|items| filler.list("http.status", items))
                .transpose()?,
            body: self.body.clone(),
            verify: filler.value("http.verify", &self.verify)?.value,
            from: self.from,
            on: filler.optional("http.on", self.on.as_ref())?,
        })
    }
}

impl WrittenTls {
    fn fill(&self, filler: &mut GateFiller<'_>) -> Result<TlsGate, Finding> {
        let days_left = filler.optional("tls.days_left", self.days_left.as_ref())?;
        Ok(TlsGate {
            certificate: filler.text("tls.certificate", &self.certificate)?,
            port: filler.value("tls.port", &self.port)?,
            days_left: days_left.map(|days| days.value),
            on: filler.optional("tls.on", self.on.as_ref())?,
        })
    }
}

impl WrittenTcp {
    fn fill(&self, filler: &mut GateFiller<'_>) -> Result<TcpGate, Finding> {
        Ok(TcpGate {
            port: filler.value("tcp.port", &self.port)?,
            on: filler.optional("tcp.on", self.on.as_ref())?,
        })
    }
}

impl WrittenClosed {
    fn fill(&self, filler: &mut GateFiller<'_>) -> Result<ClosedGate, Finding> {
        Ok(ClosedGate {
            tcp: filler.value("closed.tcp", &self.tcp)?,
            on: filler.optional("closed.on", self.on.as_ref())?,
        })
    }
}

impl WrittenDns {
    fn fill(&self, filler: &mut GateFiller<'_>) -> Result<DnsGate, Finding> {
        let expect = filler.optional("dns.expect", self.expect.as_ref())?;
        Ok(DnsGate {
            zone: filler.optional_text("dns.zone", self.zone.as_ref())?,
            expect: expect.map(|expect| expect.value),
            name: self.name.clone(),
            kind: filler.optional_text("dns.type", self.kind.as_ref())?,
            answer: self.answer.clone(),
            port: filler.value("dns.port", &self.port)?,
            on: filler.optional("dns.on", self.on.as_ref())?,
        })
    }
}

pub(super) fn own_node() -> Setting<GateScope> {
    At::nowhere(Templated::Value(GateScope::Node))
}

fn verified() -> Setting<bool> {
    At::nowhere(Templated::Value(true))
}

fn port<const NUMBER: u16>() -> Setting<Port> {
    At::nowhere(Templated::Value(Port::new(NUMBER)))
}

fn worker_only<'de, D: Deserializer<'de>>(deserializer: D) -> Result<http::From, D::Error> {
    match String::deserialize(deserializer)?.as_str() {
        WORKER => Ok(http::From::Worker),
        _ => Err(D::Error::custom(
            "to probe from a node, write `from` beside `http`, not inside it",
        )),
    }
}
