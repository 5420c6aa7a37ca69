//! Publishes the container port that a site leads to on a port that the nodes have free.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result};
use windlass_model::model::Model;
use windlass_model::yaml::Written;
use windlass_report::report::message::Text;

use super::file::{ComposeFile, items};
use crate::app::source::dockerfile::tcp_port;
use crate::setup::placement::services;

/// The components' own ports are below it.
const FIRST: u16 = 9001;
/// SSH, DNS, HAProxy, etcd, MariaDB, the registry, PostgreSQL, Patroni and the greeting.
const OF_NODES: [u16; 12] = [
    22, 53, 80, 443, 2379, 2380, 3306, 5000, 5432, 8008, 8009, 8081,
];

pub(crate) struct WrittenPort {
    pub(crate) service: String,
    pub(crate) target: u16,
    pub(crate) is_tcp: bool,
    item: Written,
    /// The node's port, where it is written, and what follows it there.
    published: Option<(u16, Written, String)>,
}

impl WrittenPort {
    pub(crate) fn host(&self) -> Option<u16> {
        self.published.as_ref().map(|(port, ..)| *port)
    }

    /// For `ComposeFile::replace`: the change that gives it another port of the container.
    pub(crate) fn retargeted(&self, published: u16, target: u16) -> (Written, String) {
        match self.item.get("target") {
            Some(node) => (node.clone(), target.to_string()),
            None => (self.item.clone(), format!("{published}:{target}")),
        }
    }
}

/// Returns the site's port.
pub(crate) fn publish(
    site: &(String, u16),
    notes: &mut Vec<Text>,
    compose: &mut ComposeFile,
    model: &Model,
) -> Result<u16> {
    let entries = entries(compose);
    let (service, target) = site.clone();
    if compose
        .field(&compose.service(&service)?, "network_mode")
        .as_deref()
        == Some("host")
    {
        return Ok(target);
    }
    let taken = taken(model);
    let written: Vec<u16> = entries.iter().filter_map(WrittenPort::host).collect();
    let mut free =
        (FIRST..u16::MAX).filter(|port| !taken.contains(port) && !written.contains(port));
    let mut next_free = || free.next().context("the nodes have no free port");
    let (mut changes, mut of_site) = (Vec::new(), None);
    for entry in &entries {
        let Some((old, node, rest)) = &entry.published else {
            continue;
        };
        let is_site = entry.is_tcp && entry.service == service && entry.target == target;
        let mut port = *old;
        if taken.contains(old) || is_site && *old < FIRST {
            port = next_free()?;
            changes.push((node.clone(), format!("{port}{rest}")));
            let names = [entry.service.clone(), port.to_string(), old.to_string()];
            notes.push(Text::fill(
                "{} is published on the nodes' port {} instead of {}.",
                names,
            ));
        }
        of_site = of_site.or_else(|| is_site.then_some(port));
    }
    compose.replace(changes)?;
    if let Some(port) = of_site {
        return Ok(port);
    }
    let (port, before) = (next_free()?, compose.services());
    compose.append(&service, "ports", &format!("\"{port}:{target}\""))?;
    for (name, old) in before {
        let inherits = items(&compose.service(&name)?, "ports").len() != items(&old, "ports").len();
        if inherits && name != service {
            compose.set(&name, "ports", "[]")?;
        }
    }
    Ok(port)
}

/// Ranges stay as they are.
pub(crate) fn entries(compose: &ComposeFile) -> Vec<WrittenPort> {
    let entry = |service: &String, item: &Written| {
        let (host, node, container, rest) = if item.is_map() {
            let protocol = compose.field(item, "protocol");
            let container = format!(
                "{}/{}",
                compose.field(item, "target")?,
                protocol.as_deref().unwrap_or("tcp")
            );
            (
                compose.field(item, "published"),
                item.get("published").cloned(),
                container,
                String::new(),
            )
        } else {
            let text = compose.value(item)?;
            let mut parts = text.rsplit(':').map(str::to_owned);
            let container = parts.next()?;
            let rest = format!(":{container}");
            (parts.next(), Some(item.clone()), container, rest)
        };
        Some(WrittenPort {
            service: service.clone(),
            target: container.split('/').next()?.parse().ok()?,
            item: item.clone(),
            is_tcp: tcp_port(&container).is_some(),
            published: host.and_then(|host| Some((host.parse().ok()?, node?, rest))),
        })
    };
    let mut all = Vec::new();
    for (name, service) in compose.services() {
        all.extend(
            items(&service, "ports")
                .iter()
                .filter_map(|item| entry(&name, item)),
        );
    }
    all
}

fn taken(model: &Model) -> BTreeSet<u16> {
    let mut ports = BTreeSet::from(OF_NODES);
    ports.extend(
        model
            .sites
            .values()
            .filter_map(|site| Some(site.port?.get())),
    );
    let forwarded = model
        .forwards
        .values()
        .flat_map(|forward| forward.listen.iter());
    ports.extend(forwarded.flat_map(|range| range.first..=range.last));
    let of_stacks = services(model)
        .filter_map(|(_, _, service)| service["ports"].as_array())
        .flatten();
    ports.extend(of_stacks.filter_map(|port| u16::try_from(port["published"].as_u64()?).ok()));
    ports
}
