//! Checks which site gets a request: none belongs to two, sites that share a host agree on it, and
//! redirects come to an end.

use std::collections::BTreeMap;

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::model::holders::is_redirected;
use crate::model::names::HostPattern;
use crate::model::{Defined, Site, SitesByHost};
use crate::yaml::At;

/// Browsers give up after about so many.
const MOST_REDIRECTS: usize = 20;

/// Every site has hosts, and no path of a host belongs to two.
pub(super) fn belong_to_one(view: &View<'_>, findings: &mut Findings) {
    let mut seen: BTreeMap<(&str, String), Location> = BTreeMap::new();
    for (name, site) in &view.model.sites {
        if site.hosts.is_empty() {
            findings.push(
                Finding::error(codes::EMPTY_LIST, format!("the site `{name}` has no hosts"))
                    .at(site.whole())
                    .hint("list the names that it answers to"),
            );
        }
        if site.path.as_ref().is_some_and(|paths| paths.is_empty()) {
            let finding = Finding::error(codes::EMPTY_LIST, "`path` has no paths").at(site.whole());
            findings.push(finding.hint("list some, or remove the key for the whole host"));
        }
        for (host, path, place) in claims(site) {
            let key = (host, path.to_ascii_lowercase());
            match seen.get(&key) {
                Some(first) => findings.push(twice(&format!("{host}{path}"), place, first)),
                None => drop(seen.insert(key, place)),
            }
        }
    }
}

/// Host, path and place of all that a site takes; the path is empty for the whole host.
fn claims(site: &Defined<Site>) -> impl Iterator<Item = (&str, &str, Location)> {
    let whole = site.hosts.iter().filter(|_| site.is_whole());
    let whole = whole.chain(site.redirected());
    let parts = site.paths().flat_map(move |path| {
        let hosts = site.hosts.iter();
        hosts.map(move |host| (host.as_str(), path.as_str(), site.place(path)))
    });
    whole
        .map(|host| (host.as_str(), "", site.place(host)))
        .chain(parts)
}

fn twice(what: &str, place: Location, first: &Location) -> Finding {
    let (message, hint) = if place.file == first.file {
        (
            format!("{what} is listed twice in this site"),
            "keep one of them",
        )
    } else {
        (
            format!("{what} belongs to two sites"),
            "remove it from one of them, or give one a `path` of its own, e.g. `path: /api`",
        )
    };
    Finding::error(codes::DUPLICATE_HOST, message)
        .at(place)
        .related(first.clone(), "first defined here")
        .hint(hint)
}

/// A site with a path says nothing else of its host than the site that holds it.
pub(super) fn holders_decide(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    for site in model.sites.values().filter(|site| !site.is_whole()) {
        // What it says is meant for a name of its own, unless that leaves another one without TLS.
        let has_own = site.held().next().is_some();
        for host in &site.hosts {
            let holder = site.holders.get(host.as_str());
            let Some(holder) = holder.and_then(|name| model.sites.get(name)) else {
                continue;
            };
            findings.extend(contradiction(site, holder, has_own).map(|(key, place)| {
                let message = format!("`{key}` of {host} is set in {}, and differs there", holder.file);
                Finding::error(codes::SHARED_HOST, message)
                    .at(place)
                    .hint(format!("remove `{key}` here, and write it in {}: it applies to all paths of the host", holder.file))
            }));
        }
    }
}

fn contradiction(
    site: &Defined<Site>,
    holder: &Site,
    has_own: bool,
) -> Option<(&'static str, Location)> {
    if let Some(tls) = &site.tls {
        let named = tls
            .certificate
            .as_ref()
            .filter(|own| own.is_written() && !has_own);
        if holder.tls.is_none() || named.is_some_and(|own| Some(own) != holder.certificate()) {
            return Some(("tls", site.place(tls)));
        }
    }
    let redirect = &site.redirect;
    let is_switch = redirect.is_written() && redirect.url().is_none();
    if !has_own && is_switch && redirect.to_https() != holder.redirect.to_https() {
        return Some(("redirect", site.place(redirect)));
    }
    let differs = site.dns.is_written() && site.dns != holder.dns;
    (!has_own && differs).then(|| ("dns", site.place(&site.dns)))
}

/// `redirect_from` has a host to lead to, and no redirect leads in a circle.
pub(super) fn redirects_end(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let mut by_host = None;
    for site in model.sites.values() {
        if let (Some(name), None) = (site.redirected().first(), site.main_host()) {
            let message = format!("{name} has no host to redirect to: `hosts` has only wildcards");
            let finding = Finding::error(codes::REDIRECT, message).at(site.place(name));
            findings.push(finding.hint("add a name without `*.` to `hosts`"));
        }
        let Some(url) = site.redirect.url() else {
            continue;
        };
        let by_host = by_host.get_or_insert_with(|| SitesByHost::new(model));
        if let Some(host) = site
            .hosts
            .iter()
            .find(|host| is_endless(by_host, site, host))
        {
            let message = format!("{host} redirects to {url}, which starts a redirect loop");
            let finding = Finding::error(codes::REDIRECT, message).at(site.place(&site.redirect));
            findings.push(finding.hint(
                "redirect to a site with an application. A site with `tls: true` redirects http to https automatically",
            ));
        }
    }
}

fn is_endless(by_host: &SitesByHost<'_>, site: &Site, host: &At<HostPattern>) -> bool {
    let mut host = host.as_str();
    let mut path = site.paths().next().map_or("/", |path| path.as_str());
    for _ in 0..MOST_REDIRECTS {
        let Some((_, site)) = by_host.site_at(host, path) else {
            return false;
        };
        if is_redirected(site, host) {
            let Some(main) = site.main_host() else {
                return false;
            };
            host = main.as_str();
            continue;
        }
        let url = site.redirect.url();
        let Some(url) = url.filter(|url| url.port.is_none_or(|port| port == 80 || port == 443))
        else {
            return false;
        };
        host = url.host.as_str();
        if site.strip_path.value {
            path = "/";
        }
        path = url.path.as_ref().map_or(path, |own| own.as_str());
    }
    true
}
