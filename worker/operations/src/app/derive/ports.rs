//! Publishes the container port that a site leads to on a port that the nodes have free.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result};
use windlass_model::model::Model;
use windlass_report::report::message::Text;

use super::draft::StackDraft;
use crate::app::compose::file::items;
use crate::app::compose::ports::{WrittenPort, entries};

/// The components' own ports are below it.
const FIRST: u16 = 9001;
/// SSH, DNS, HAProxy, etcd, MariaDB, the registry, PostgreSQL, Patroni and the greeting.
const OF_NODES: [u16; 12] = [
    22, 53, 80, 443, 2379, 2380, 3306, 5000, 5432, 8008, 8009, 8081,
];

/// Publishes the container's port `target`, and returns the nodes' port for it.
pub(crate) fn publish(draft: &mut StackDraft<'_>, service: &str, target: u16) -> Result<u16> {
    let (compose, notes) = (&mut draft.compose, &mut draft.notes);
    let entries = entries(compose);
    if compose
        .field(&compose.service(service)?, "network_mode")
        .as_deref()
        == Some("host")
    {
        return Ok(target);
    }
    let taken = taken(&draft.before);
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
    compose.append(service, "ports", &format!("\"{port}:{target}\""))?;
    for (name, old) in before {
        let inherits = items(&compose.service(&name)?, "ports").len() != items(&old, "ports").len();
        if inherits && name != service {
            compose.set(&name, "ports", "[]")?;
        }
    }
    Ok(port)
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
    let of_stacks = model.services().flat_map(|service| &service.ports);
    ports.extend(of_stacks.map(|port| port.published));
    ports
}
