//! Checks what a site says of its application, and whether DNS leads to it.

use std::collections::BTreeSet;

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::model::names::Host;
use crate::model::{Defined, Maintenance, Model, Site, zone_of};

/// Proxies count milliseconds in 31 bits.
const LONGEST_TIMEOUT: u32 = 24 * 24 * 3600;

/// A site has an application or leads elsewhere, and no key that would have no effect.
pub(super) fn applications(view: &View<'_>, findings: &mut Findings) {
    for site in view.model.sites.values() {
        match site.redirect.url() {
            Some(url) => findings.extend(of_application(site).map(|(key, place)| {
                let message = format!("`{key}` has no effect: the site only redirects to {url}");
                Finding::error(codes::NO_EFFECT, message).at(place).hint(format!(
                    "remove `{key}`. To redirect other names to an application, write `redirect_from` in its site"
                ))
            })),
            None => findings.extend(missing(site)),
        }
        if site.strip_path.value && site.is_whole() {
            let message = "`strip_path` has no effect: the site takes the whole host";
            let finding =
                Finding::error(codes::NO_EFFECT, message).at(site.place(&site.strip_path));
            findings.push(finding.hint("name what is to be stripped, e.g. `path: /api`"));
        }
        if let Some(timeout) = site
            .timeout
            .filter(|own| !(1..=LONGEST_TIMEOUT).contains(&own.get()))
        {
            let message = format!("a timeout of {timeout} is outside 1s to 24 days");
            let finding = Finding::error(codes::WRONG_VALUE, message).at(site.place(&timeout));
            findings.push(
                finding.hint("write the longest idle time that is normal, e.g. `timeout: 1h`"),
            );
        }
        if let Some(port) = site
            .port
            .filter(|own| own.get() == 443 && !site.addresses().is_empty())
            && !site.scheme.is_written()
        {
            let finding =
                Finding::warning(codes::UPSTREAM, "port 443 would be contacted without TLS");
            findings.push(
                finding
                    .at(site.place(&port))
                    .hint("write `scheme: https`, or `scheme: http` if that is meant"),
            );
        }
        addresses(view.model, site, findings);
    }
}

fn missing(site: &Defined<Site>) -> impl Iterator<Item = Finding> {
    let keys = [
        (
            "on",
            site.on.is_none(),
            "say where the application runs: `on: { role: web }`, `on: { nodes: [NAME] }` or `on: { address: 10.8.0.20 }`",
        ),
        (
            "port",
            site.port.is_none(),
            "say where the application listens, e.g. `port: 8080`",
        ),
    ];
    let keys = keys.into_iter().filter(|(_, is_missing, _)| *is_missing);
    keys.map(|(key, _, hint)| {
        let finding = Finding::error(codes::MISSING_KEY, format!("the key `{key}` is missing"));
        finding.at(Location::new(&*site.file, 1, 1)).hint(hint)
    })
}

/// The written keys that are about an application.
fn of_application(site: &Defined<Site>) -> impl Iterator<Item = (&'static str, Location)> {
    let health = &site.health;
    let has_health = health.path.is_written() || health.status.iter().all(|at| at.is_written());
    let keys = [
        ("on", site.on.as_ref().map(|_| site.whole())),
        ("port", site.port.map(|at| site.place(&at))),
        (
            "scheme",
            site.scheme.is_written().then(|| site.place(&site.scheme)),
        ),
        ("health", has_health.then(|| site.place(&health.path))),
        ("timeout", site.timeout.map(|at| site.place(&at))),
        (
            "backend",
            site.backend.is_written().then(|| site.place(&site.backend)),
        ),
        (
            "maintenance",
            site.maintenance.as_ref().map(|_| site.whole()),
        ),
    ];
    keys.into_iter()
        .filter_map(|(key, place)| Some((key, place?)))
}

fn addresses(model: &Model, site: &Defined<Site>, findings: &mut Findings) {
    let addresses = site.addresses();
    if site.on.is_some() && site.placement().is_none() && addresses.is_empty() {
        let finding = Finding::error(codes::EMPTY_LIST, "`on` has no address").at(site.whole());
        findings.push(finding.hint("list the machines on which the application runs"));
    }
    let mut seen = BTreeSet::new();
    for address in addresses {
        let finding = if !seen.insert(address.as_str()) {
            let message = format!("{address} is listed twice");
            Some(Finding::error(codes::UPSTREAM, message).hint("remove one"))
        } else if let Some(node) = node_at(model, address) {
            let hint =
                format!("write `on: {{ nodes: [{node}] }}`, so that its firewall lets the edge in");
            Some(
                Finding::error(codes::UPSTREAM, format!("{address} is the node `{node}`"))
                    .hint(hint),
            )
        } else {
            unresolvable(address)
        };
        findings.extend(finding.map(|finding| finding.at(site.place(address))));
    }
}

fn node_at<'a>(model: &'a Model, address: &Host) -> Option<&'a str> {
    let ip = address.ip();
    let mut nodes = model.nodes.iter().filter(|(_, node)| !node.is_retired());
    let (name, _) = nodes.find(|(name, node)| {
        name.as_str() == address.as_str()
            || node.addresses.values().any(|own| Some(own.value) == ip)
    })?;
    Some(name.as_str())
}

/// The finding for a name that no name server knows, without a place.
pub(super) fn unresolvable(address: &Host) -> Option<Finding> {
    let name = address.ip().is_none().then_some(address.as_str())?;
    let last = name.rsplit('.').next()?;
    let error = |why: &str| Finding::error(codes::UPSTREAM, format!("{name} {why}"));
    // Some private zones end in `local`, and some name servers know bare names.
    let warning = |why: &str| Finding::warning(codes::UPSTREAM, format!("{name} {why}"));
    Some(match last {
        "localhost" => error("is not looked up in DNS").hint("write `127.0.0.1`"),
        _ if last.bytes().all(|byte| byte.is_ascii_digit()) => {
            error("is not an IP address").hint("write four numbers from 0 to 255")
        }
        "local" => warning("looks like multicast DNS, which the edge does not use")
            .hint("write its address"),
        _ if name.ends_with(".docker.internal") => warning("is known only within Docker")
            .hint("publish the container's port, and name its node: `on: { nodes: [NAME] }`"),
        _ if last == name => warning("has no domain, and the edge adds none")
            .hint("write its full name, or its address"),
        _ => return None,
    })
}

/// Health checks expect a status that exists; maintenance pages are in the repository.
pub(super) fn health_and_maintenance(view: &View<'_>, findings: &mut Findings) {
    for site in view.model.sites.values() {
        if site.health.status.is_empty() {
            findings.push(
                Finding::error(codes::EMPTY_LIST, "no status counts as healthy")
                    .at(site.whole())
                    .hint("leave `status` out for `[200]`"),
            );
        }
        for status in site
            .health
            .status
            .iter()
            .filter(|status| !(100..=599).contains(&status.value))
        {
            findings.push(
                Finding::error(codes::HEALTH, format!("{status} is not an HTTP status"))
                    .at(site.place(status))
                    .hint("write one from 100 to 599"),
            );
        }
        match &site.maintenance {
            Some(Maintenance::Page(page))
                if view.snapshot.file(page).is_none() || !page.starts_with("errors/") =>
            {
                findings.push(
                    Finding::error(
                        codes::MAINTENANCE,
                        format!("there is no page `{page}` below errors/"),
                    )
                    .at(site.place(page))
                    .hint("add the page to the repository, and write `page: errors/<name>.html`"),
                );
            }
            Some(Maintenance::Text(text)) if text.chars().any(char::is_control) => {
                findings.push(
                    Finding::error(
                        codes::MAINTENANCE,
                        "the maintenance text has control characters or line breaks",
                    )
                    .at(site.place(text))
                    .hint("write one sentence, or a `page`"),
                );
            }
            _ => {}
        }
    }
}

/// The names of sites are in zones of this repository. Without any zone, DNS is at a provider.
pub(super) fn zones_exist(view: &View<'_>, findings: &mut Findings) {
    for site in view.model.sites.values().filter(|site| site.dns.manage) {
        for host in site
            .held()
            .filter(|host| zone_of(view.model, host).is_none())
            .filter(|host| !view.model.zones.is_empty() || !host.as_str().contains('.'))
        {
            let hint = if host.as_str().contains('.') {
                "add the zone, or write `dns: { manage: false }` where its DNS is elsewhere"
                    .to_owned()
            } else {
                let domain = &view.model.cluster.domain;
                format!(
                    "write `{host}.{domain}`, or `dns: {{ manage: false }}` if visitors type the short name"
                )
            };
            findings.push(
                Finding::warning(
                    codes::HOST_WITHOUT_ZONE,
                    format!("no zone of this repository contains {host}"),
                )
                .at(site.place(host))
                .hint(hint),
            );
        }
    }
}
