//! Warns of targets that lead back to where the request came in: one connection would use up all
//! that the edge has. It is no error, because a component may listen on fewer addresses.

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::ids::NodeName;
use crate::model::names::Host;
use crate::model::{Forward, Model, Site};

pub(super) fn targets_lead_away(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let to_machines = model
        .forwards
        .values()
        .filter(|forward| forward.stack().is_none());
    for forward in to_machines.filter(|own| is_circle(model, own)) {
        let finding = Finding::warning(codes::UPSTREAM, "the forward points to its own port");
        let hint = "write another `port` below `to`, or leave the target out of `on`";
        findings.push(finding.at(forward.place(&forward.to)).hint(hint));
    }
    for site in model.sites.values() {
        let is_web = site
            .port
            .is_some_and(|port| [80, 443].contains(&port.get()));
        let mut addresses = site.addresses().iter().filter(|_| is_web);
        findings.extend(addresses.find(|own| is_edge(site, own)).map(|address| {
            let message = format!("{address} points back to the edge");
            let finding = Finding::warning(codes::UPSTREAM, message).at(site.place(address));
            finding.hint("write the address of the machine on which the application runs")
        }));
    }
}

fn is_circle(model: &Model, forward: &Forward) -> bool {
    let to = &forward.to;
    let mut listen = forward.listen.iter();
    let is_own_port = to
        .port
        .is_none_or(|port| listen.any(|own| (own.first..=own.last).contains(&port.get())));
    let ip = to.address.as_ref().and_then(|own| own.ip());
    let is_target = |name: &&NodeName| {
        let mut addresses = model
            .nodes
            .get(*name)
            .into_iter()
            .flat_map(|node| node.addresses.values());
        to.node.as_deref() == Some(*name) || addresses.any(|own| Some(own.value) == ip)
    };
    let is_itself = to.address.as_deref().is_some_and(is_local);
    is_own_port && (is_itself || model.nodes_of(&forward.placement()).iter().any(is_target))
}

fn is_edge(site: &Site, address: &Host) -> bool {
    is_local(address) || site.names().any(|own| own.as_str() == address.as_str())
}

fn is_local(address: &Host) -> bool {
    address
        .ip()
        .is_some_and(|ip| ip.is_loopback() || ip.is_unspecified())
}
