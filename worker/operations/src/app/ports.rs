//! Finds the container port that a site leads to, and publishes it on a port that the nodes have free.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, bail};
use windlass_model::model::Model;
use windlass_model::yaml::Written;
use windlass_report::report::message::Text;

use super::compose_file::{ComposeFile, items, prefer};
use super::draft::StackDraft;
use super::image::{is_backend, tcp_port};
use super::placement::services;

/// The components' own ports are below it.
const FIRST: u16 = 9001;
/// SSH, DNS, HAProxy, etcd, MariaDB, the registry, PostgreSQL, Patroni and the greeting.
const OF_NODES: [u16; 12] = [
    22, 53, 80, 443, 2379, 2380, 3306, 5000, 5432, 8008, 8009, 8081,
];
const NOT_HTTP: [u16; 16] = [
    22, 25, 53, 143, 443, 465, 587, 993, 1025, 2222, 3306, 5432, 5672, 6379, 8443, 9229,
];

struct PortEntry {
    service: String,
    target: u16,
    is_tcp: bool,
    /// The node's port, where it is written, and what follows it there.
    published: Option<(u16, Written, String)>,
}

/// Returns the site's port.
pub(super) fn publish(
    draft: &mut StackDraft<'_>,
    compose: &mut ComposeFile,
    model: &Model,
) -> Result<u16> {
    let entries = entries(compose);
    let (service, target) = choose(draft, compose, &entries)?;
    draft.notes.push(Text::fill(
        "The site leads to port {} of the service {}.",
        [&target.to_string(), &service],
    ));
    if compose
        .field(&compose.service(&service)?, "network_mode")
        .as_deref()
        == Some("host")
    {
        return Ok(target);
    }
    let taken = taken(model);
    let written: Vec<u16> = entries
        .iter()
        .filter_map(|entry| Some(entry.published.as_ref()?.0))
        .collect();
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
            draft.notes.push(Text::fill(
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
fn entries(compose: &ComposeFile) -> Vec<PortEntry> {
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
        Some(PortEntry {
            service: service.clone(),
            target: container.split('/').next()?.parse().ok()?,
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

fn choose(
    draft: &StackDraft<'_>,
    compose: &ComposeFile,
    entries: &[PortEntry],
) -> Result<(String, u16)> {
    let (named, wanted) = (draft.args.service.as_deref(), draft.args.port);
    let tcp = entries.iter().filter(|entry| entry.is_tcp);
    let published: BTreeSet<_> = tcp
        .map(|entry| (entry.service.clone(), entry.target))
        .collect();
    let known = with_exposed(draft, compose, &published);
    let mut found = Vec::from_iter(known);
    found.retain(|(_, port)| {
        wanted.map_or_else(|| !NOT_HTTP.contains(port), |wanted| wanted == *port)
    });
    prefer(&mut found, |candidate| published.contains(candidate));
    prefer(&mut found, |(service, _)| Some(service.as_str()) == named);
    let has_usual_name = |name: &str| ["web", "app", "server"].contains(&name);
    if let Some(port) = wanted.filter(|_| found.is_empty()) {
        let mut by_host = entries.iter().filter(|entry| {
            entry
                .published
                .as_ref()
                .is_some_and(|(host, ..)| *host == port)
        });
        if let Some(entry) = by_host.next() {
            bail!(
                "--port is the container's port: give --port {}",
                entry.target
            );
        }
        found.extend(
            compose
                .application(named)?
                .into_iter()
                .map(|(name, _)| (name, port)),
        );
        prefer(&mut found, |(service, _)| Some(service.as_str()) == named);
    }
    if !found.iter().any(|candidate| published.contains(candidate)) {
        prefer(&mut found, |(service, _)| service != "migrate");
        prefer(&mut found, |(service, _)| has_usual_name(service));
    }
    match &found[..] {
        [only] => Ok(only.clone()),
        [] => bail!("the port on which the container serves HTTP is not known: give --port"),
        // A guess could put a database's web UI on the internet.
        several => {
            let choices = several
                .iter()
                .map(|(service, port)| format!("`--service {service} --port {port}`"));
            bail!(
                "several ports could serve the site: give {}",
                Vec::from_iter(choices).join(" or ")
            )
        }
    }
}

/// Adds the ports that services only declare, and omits those of databases.
fn with_exposed(
    draft: &StackDraft<'_>,
    compose: &ComposeFile,
    published: &BTreeSet<(String, u16)>,
) -> BTreeSet<(String, u16)> {
    let mut known = published.clone();
    for (name, service) in compose.services() {
        let exposed = items(&service, "expose")
            .iter()
            .filter_map(|node| tcp_port(&compose.value(node)?));
        let declared = draft.exposed.get(&name).into_iter().flatten().copied();
        known.extend(exposed.chain(declared).map(|port| (name.clone(), port)));
        if compose
            .field(&service, "image")
            .is_some_and(|image| is_backend(&image))
        {
            known.retain(|(other, _)| *other != name);
        }
    }
    known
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
