//! Checks sites: their hosts, health checks and maintenance pages, and whether DNS leads to them.

use std::collections::BTreeMap;

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::model::{Maintenance, zone_of};

/// Every site has hosts, and no host belongs to two.
pub(super) fn hosts(view: &View<'_>, findings: &mut Findings) {
    let mut seen: BTreeMap<&str, Location> = BTreeMap::new();
    for (name, site) in &view.model.sites {
        if site.hosts.is_empty() {
            findings.push(
                Finding::error(codes::EMPTY_LIST, format!("the site `{name}` has no hosts"))
                    .at(site.whole())
                    .hint("list the names that it answers to"),
            );
        }
        for host in &site.hosts {
            let place = site.place(host);
            if let Some(first) = seen.get(host.as_str()) {
                findings.push(
                    Finding::error(
                        codes::DUPLICATE_HOST,
                        format!("{host} belongs to two sites"),
                    )
                    .at(place)
                    .related(first.clone(), "first defined here")
                    .hint(
                        "remove it from one of them: the edge sends a host's requests to one site",
                    ),
                );
                continue;
            }
            seen.insert(host.as_str(), place);
        }
    }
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

/// The names of sites are in zones of this repository.
pub(super) fn zones_exist(view: &View<'_>, findings: &mut Findings) {
    for site in view.model.sites.values().filter(|site| site.dns.manage) {
        for host in site
            .hosts
            .iter()
            .filter(|host| zone_of(view.model, host).is_none())
        {
            findings.push(
                Finding::warning(
                    codes::HOST_WITHOUT_ZONE,
                    format!("no zone of this repository holds {host}"),
                )
                .at(site.place(host))
                .hint("add the zone, or write `dns: { manage: false }` where its DNS is elsewhere"),
            );
        }
    }
}
