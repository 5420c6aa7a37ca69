//! A gate whose values have their types.

use windlass_model::finding::{Finding, Location};
use windlass_model::gate::GateScope;
use windlass_model::model::scalars::Seconds;
use windlass_model::yaml::At;

use super::closed::ClosedGate;
use super::dns::DnsGate;
use super::http::HttpGate;
use super::kind::{GateKind, ResolvedProbe};
use super::node::GateNode;
use super::tcp::TcpGate;
use super::tls::TlsGate;

const ONE_KIND: &str =
    "a gate has exactly one of `http`, `tls`, `tcp`, `closed`, `dns` and `command`";

/// `WrittenGate` documents the keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct GateEntry {
    pub http: Option<HttpGate>,
    pub tls: Option<TlsGate>,
    pub tcp: Option<TcpGate>,
    pub closed: Option<ClosedGate>,
    pub dns: Option<DnsGate>,
    pub command: Option<At<String>>,
    pub hold: Option<At<Seconds>>,
    pub deadline: Option<At<Seconds>>,
    pub scope: GateScope,
    pub when: Option<At<String>>,
    pub each: Option<At<String>>,
    pub label: Option<At<String>>,
}

impl GateEntry {
    /// The kinds that it has. A valid gate has one.
    fn kinds(&self) -> impl Iterator<Item = &dyn GateKind> {
        let kinds = [
            kind(&self.http),
            kind(&self.tls),
            kind(&self.tcp),
            kind(&self.closed),
            kind(&self.dns),
            kind(&self.command),
        ];
        kinds.into_iter().flatten()
    }

    /// The rules that it breaks, each with its place if a value has one.
    pub(crate) fn broken_rules(&self, file: &str) -> Vec<(Option<Location>, &'static str)> {
        let mut broken = Vec::new();
        if self.kinds().count() != 1 {
            let command = self.command.as_ref().map(|at| at.location(file));
            broken.push((command, ONE_KIND));
        }
        let of_kind = |kind: &dyn GateKind| Some((kind.place(file), kind.broken_rule()?));
        broken.extend(self.kinds().filter_map(of_kind));
        broken
    }

    /// Its texts that may hold template expressions, with their keys; without `when`.
    pub(crate) fn templates(&self) -> impl Iterator<Item = (&'static str, &At<String>)> {
        let label = self.label.iter().map(|label| ("label", label));
        self.kinds().flat_map(GateKind::templates).chain(label)
    }

    pub(crate) fn expectations(&self) -> impl Iterator<Item = (String, At<String>)> {
        self.kinds().flat_map(GateKind::expectations)
    }

    /// Its place in the component's file.
    pub(crate) fn place(&self, file: &str) -> Location {
        let mut places = self.kinds().filter_map(|kind| kind.place(file));
        places.next().unwrap_or_else(|| Location::file(file))
    }

    /// What it asks of a node.
    pub(crate) fn resolve(&self, node: &GateNode<'_>) -> Result<Vec<ResolvedProbe>, Finding> {
        let kind = self.kinds().next();
        kind.map_or_else(|| Ok(Vec::new()), |kind| kind.resolve(node))
    }
}

fn kind<K: GateKind>(own: &Option<K>) -> Option<&dyn GateKind> {
    own.as_ref().map(|own| own as &dyn GateKind)
}
