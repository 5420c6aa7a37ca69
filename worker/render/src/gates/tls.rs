//! The certificate that a node serves.

use windlass_model::finding::{Finding, Location};
use windlass_model::gate::Probe;
use windlass_model::model::names::Label;
use windlass_model::model::scalars::Port;
use windlass_model::yaml::At;

use super::kind::{GateKind, ResolvedProbe};
use super::node::GateNode;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TlsGate {
    pub certificate: At<String>,
    pub port: At<Port>,
    pub days_left: Option<u32>,
    pub on: Option<At<Label>>,
}

impl GateKind for TlsGate {
    fn place(&self, file: &str) -> Option<Location> {
        Some(self.certificate.location(file))
    }

    fn broken_rule(&self) -> Option<&'static str> {
        None
    }

    fn templates(&self) -> Vec<(&'static str, &At<String>)> {
        Vec::new()
    }

    fn expectations(&self) -> Vec<(String, At<String>)> {
        Vec::new()
    }

    fn resolve(&self, node: &GateNode<'_>) -> Result<Vec<ResolvedProbe>, Finding> {
        let at = &self.certificate;
        let known = node.model.certificates.keys().map(|name| name.as_str());
        let is_chosen = node.chosen("certificate", at, known)?;
        let connect = node.socket(self.on.as_ref(), at, self.port.get())?;
        let sites = node.model.sites.values();
        let hosts = sites.flat_map(|site| site.held().map(move |host| (site, host)));
        let served =
            hosts.filter_map(|(site, host)| Some((host, node.rendering.certificate(site, host)?)));
        // An expired certificate is reported elsewhere. A gate for it would only make unrelated
        // rolls fail.
        let asked = served.filter(|(_, own)| is_chosen(own) && !node.is_over(own));
        let probes = asked.map(|(host, own)| {
            let probe = Probe::Tls {
                connect,
                name: host.example().into_owned(),
                days_left: self.days_left.unwrap_or_else(|| node.days_left(own)),
                serial: node.rendering.facts(own).map(|facts| facts.serial.clone()),
            };
            ResolvedProbe::new(format!("certificate for {host}"), probe)
        });
        Ok(probes.collect())
    }
}
