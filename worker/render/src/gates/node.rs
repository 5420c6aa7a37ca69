//! The node that a gate asks: its addresses, the certificates that it serves, and the names that a
//! gate may use.

use std::net::{IpAddr, SocketAddr};

use windlass_model::codes::components as codes;
use windlass_model::finding::Finding;
use windlass_model::gate::USUAL_DAYS;
use windlass_model::ids::NodeName;
use windlass_model::model::names::{HostName, Label};
use windlass_model::model::{Model, Site, address_in, held_address, peer_address};
use windlass_model::secrets::CertificateFacts;
use windlass_model::yaml::{At, nearest};

/// In `from`, unless a node has this name.
pub(super) const WORKER: &str = "worker";

/// What only rendering knows.
pub(crate) trait Rendering {
    /// The text below this key of the gate, with the results of its template expressions.
    fn text(&self, key: &str) -> Result<String, Finding>;

    /// The same for one of the gate's expectations, which stays `written` if it is no template.
    fn expectation(&self, key: &str, written: &str) -> Result<String, Finding>;

    /// The certificate that a host of the site is served with; `None` means plain HTTP.
    fn certificate<'a>(&'a self, site: &'a Site, host: &HostName) -> Option<&'a str>;

    /// `None` for a stand-in.
    fn facts(&self, certificate: &str) -> Option<&CertificateFacts>;
}

pub(crate) struct GateNode<'a> {
    pub(crate) name: &'a NodeName,
    /// The node that makes the connection; `None`: the worker.
    pub(crate) from: Option<&'a NodeName>,
    pub(crate) model: &'a Model,
    /// Where the gate is written.
    pub(crate) file: &'a str,
    pub(crate) rendering: &'a dyn Rendering,
}

impl GateNode<'_> {
    /// The same, asked from the node with this name.
    pub(crate) fn asked_from(self, name: &At<String>) -> Result<Self, Finding> {
        let nodes = &self.model.nodes;
        let from = nodes.get_key_value(name.as_str()).map(|(name, _)| name);
        if from.is_none() && name.as_str() != WORKER {
            let hint = match nearest(name, nodes.keys().map(NodeName::as_str)) {
                Some(near) => format!("did you mean `{near}`?"),
                None => format!("name a node, or `{WORKER}`"),
            };
            let finding = self.unresolved(name, format!("there is no node `{name}`"));
            return Err(finding.hint(hint));
        }
        Ok(Self { from, ..self })
    }

    /// Where the prober reaches a node. A node asks itself at its address before NAT.
    pub(super) fn address_of(&self, name: &NodeName, network: Option<&Label>) -> Option<IpAddr> {
        let dialled = match (self.from, network) {
            (Some(from), None) => peer_address(self.model, from, name),
            _ => address_in(self.model, name, network),
        }?;
        if self.from != Some(name) {
            return Some(dialled);
        }
        let node = self.model.nodes.get(name)?;
        let (network, _) = node.addresses.iter().find(|(_, it)| it.value == dialled)?;
        held_address(node, network)
    }

    pub(super) fn unresolved<T>(&self, at: &At<T>, message: String) -> Finding {
        Finding::error(codes::GATE_UNRESOLVED, message).at(at.location(self.file))
    }

    /// Its address in the gate's network.
    pub(super) fn address<T>(
        &self,
        network: Option<&At<Label>>,
        at: &At<T>,
    ) -> Result<IpAddr, Finding> {
        let network = network.map(|network| &network.value);
        self.address_of(self.name, network).ok_or_else(|| {
            let network = network.unwrap_or(&self.model.cluster.edge.network);
            let message = format!("{} has no address in the network `{network}`", self.name);
            self.unresolved(at, message)
                .hint("give the gate `on:` with a network of the node, or a `when:`")
        })
    }

    pub(super) fn socket<T>(
        &self,
        network: Option<&At<Label>>,
        at: &At<T>,
        port: u16,
    ) -> Result<SocketAddr, Finding> {
        Ok(SocketAddr::new(self.address(network, at)?, port))
    }

    /// Tells which names the gate asks for: with `every` all, else the one that it has, which must
    /// be known.
    pub(super) fn chosen<'n>(
        &self,
        what: &str,
        at: &'n At<String>,
        known: impl Iterator<Item = &'n str> + Clone,
    ) -> Result<impl Fn(&str) -> bool, Finding> {
        let every = at.as_str() == "every";
        if !every && !known.clone().any(|name| name == at.as_str()) {
            let hint = match nearest(at, known) {
                Some(near) => format!("did you mean `{near}`?"),
                None => format!("name a {what}, or `every`"),
            };
            let finding = self.unresolved(at, format!("there is no {what} `{at}`"));
            return Err(finding.hint(hint));
        }
        Ok(move |name: &str| every || name == at.as_str())
    }

    fn is_ordered(&self, certificate: &str) -> bool {
        let definition = self.model.certificates.get(certificate);
        definition.is_none_or(|own| own.acme.is_some())
    }

    /// Whether an ordered certificate has expired. It is served until the next one is issued.
    pub(super) fn is_over(&self, certificate: &str) -> bool {
        let facts = self.rendering.facts(certificate);
        self.is_ordered(certificate) && facts.is_some_and(|facts| facts.expired)
    }

    /// For how many days a certificate must still be valid. The worker renews an ordered one, and
    /// the gate compares its serial, so that it is valid at all is enough, however short its
    /// lifetime. For one that a person renews, a quarter of its lifetime is enough.
    pub(super) fn days_left(&self, certificate: &str) -> u32 {
        let facts = self.rendering.facts(certificate);
        let quarter = facts.map(|facts| facts.lifetime.length().as_hours() / 24 / 4);
        match quarter {
            _ if self.is_ordered(certificate) => 0,
            Some(days) => u32::try_from(days).unwrap_or(0).min(USUAL_DAYS),
            None => USUAL_DAYS,
        }
    }
}
