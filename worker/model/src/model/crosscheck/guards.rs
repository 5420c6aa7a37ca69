//! Warns of ways round `allow` and `auth`. A guard belongs to one file, but an application may be
//! reached through several.

use std::collections::BTreeMap;

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::{Defined, Site, SitesByHost};

/// A guarded path of an application is not open under another name or path.
pub(super) fn cover(view: &View<'_>, findings: &mut Findings) {
    let sites = || view.model.sites.values();
    let is_guarded = |site: &&Defined<Site>| site.is_guarded() && !site.is_whole();
    if !sites().any(|site| is_guarded(&site)) {
        return;
    }
    let by_host = SitesByHost::new(view.model);
    let mut open: BTreeMap<u16, Vec<&Defined<Site>>> = BTreeMap::new();
    for site in sites().filter(|site| !site.is_guarded()) {
        if let Some(port) = site.port {
            open.entry(port.get()).or_default().push(site);
        }
    }
    for site in sites().filter(is_guarded) {
        let others = site.port.and_then(|port| open.get(&port.get()));
        let mut same = others.into_iter().flatten().filter(|other| {
            other.placement() == site.placement() && other.addresses() == site.addresses()
        });
        findings.extend(same.find_map(|other| way_round(&by_host, site, other)));
    }
}

/// `open` has the same application. Under names of its own it is another virtual host.
fn way_round(
    by_host: &SitesByHost<'_>,
    site: &Defined<Site>,
    open: &Defined<Site>,
) -> Option<Finding> {
    let mut hosts = site.hosts.iter();
    if !hosts.any(|own| open.hosts.iter().any(|other| own.meets(other))) {
        return None;
    }
    let prefix = open.paths().next().filter(|_| open.strip_path.value);
    let prefix = prefix
        .filter(|_| !site.strip_path.value)
        .map_or("", |own| own.as_str());
    let mut ways = site
        .paths()
        .flat_map(|path| open.hosts.iter().map(move |host| (host, path)));
    let (host, path) = ways.find(|(host, path)| {
        let found = by_host.site_at(host.as_str(), &format!("{prefix}{path}"));
        found.is_some_and(|(_, found)| found.file == open.file)
    })?;
    let message =
        format!("{host}{prefix}{path} reaches the same application, and is open to everyone");
    let hint = match prefix {
        "" => format!("add {host} to `hosts` here"),
        _ => format!("guard {prefix}{path} too, in a site of its own"),
    };
    Some(
        Finding::warning(codes::SHARED_HOST, message)
            .at(site.place(path))
            .hint(hint),
    )
}

/// A path within a guarded site has a guard of its own: none is inherited.
pub(super) fn inherited(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let mut by_host = None;
    for site in model.sites.values().filter(|site| !site.is_guarded()) {
        let mut parts = site
            .paths()
            .flat_map(|path| site.hosts.iter().map(move |host| (host, path)));
        findings.extend(parts.find_map(|(host, path)| {
            let by_host = by_host.get_or_insert_with(|| SitesByHost::new(model));
            let (above, _) = path.as_str().rsplit_once('/')?;
            let (_, around) = by_host.site_at(host.as_str(), above)?;
            let message = format!("{host}{path} is open to everyone: the guard of {} does not apply here", around.file);
            let hint = "write `allow` or `auth` here too. If it is meant to be open: `allow: [0.0.0.0/0, \"::/0\"]`";
            let finding = Finding::warning(codes::SHARED_HOST, message);
            around.is_guarded().then(|| finding.at(site.place(path)).hint(hint))
        }));
    }
}
