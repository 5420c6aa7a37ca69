//! Several sites may share a host by its paths. One of them holds the host: it alone says DNS,
//! certificate and https. This finds the holders, and the site that gets a request.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::names::{HostName, Label};
use super::{Defined, Model, Site};
use crate::collect::CollectMap as _;

type Named<'a> = (&'a Label, &'a Defined<Site>);

/// The sites by the names that they answer to.
pub struct SitesByHost<'a>(BTreeMap<&'a str, Vec<Named<'a>>>);

impl<'a> SitesByHost<'a> {
    pub fn new(model: &'a Model) -> Self {
        let mut all: BTreeMap<&str, Vec<Named<'_>>> = BTreeMap::new();
        for (name, site) in &model.sites {
            for host in site.names() {
                all.entry(host.as_str()).or_default().push((name, site));
            }
        }
        Self(all)
    }

    fn of(&self, host: &str) -> &[Named<'a>] {
        self.0.get(host).map_or(&[], Vec::as_slice)
    }

    /// The site that takes all other paths of the host.
    fn whole(&self, host: &str) -> Option<Named<'a>> {
        let mut sites = self.of(host).iter().copied();
        sites.find(|(_, site)| site.is_whole() || is_redirected(site, host))
    }

    /// The site without a path; else that of the wildcard above; else the first with `tls`.
    fn holder(&self, host: &str) -> Option<Named<'a>> {
        let above = || self.holder_among(&wildcard_above(host)?);
        let whole = self.whole(host).or_else(above);
        whole.or_else(|| self.holder_among(host))
    }

    fn holder_among(&self, host: &str) -> Option<Named<'a>> {
        let sites = self.of(host);
        let secure = || sites.iter().find(|(_, site)| site.tls.is_some());
        self.whole(host)
            .or_else(|| secure().or_else(|| sites.first()).copied())
    }

    /// The site that gets a request: the longest path of the exact host, then of its wildcard.
    pub fn site_at(&self, host: &str, path: &str) -> Option<Named<'a>> {
        let of_host = |host: &str| {
            let sites = self
                .of(host)
                .iter()
                .filter(|(_, site)| !is_redirected(site, host));
            let paths = sites.flat_map(|named| named.1.paths().map(move |own| (own, *named)));
            let fitting = paths.filter(|(own, _)| own.contains(path));
            let longest = fitting.max_by_key(|(own, _)| own.as_str().len());
            longest.map(|(_, named)| named).or_else(|| self.whole(host))
        };
        of_host(host).or_else(|| of_host(&wildcard_above(host)?))
    }
}

/// Whether the name is one of the site's `redirect_from`.
pub(super) fn is_redirected(site: &Site, host: &str) -> bool {
    site.redirected().iter().any(|own| own.as_str() == host)
}

fn wildcard_above(host: &str) -> Option<String> {
    let (first, rest) = host.split_once('.')?;
    (first != "*").then(|| format!("*.{rest}"))
}

/// Tells each site with a path which of its hosts another site holds.
pub(super) fn derive_holders(model: &mut Model) {
    if model.sites.values().all(|site| site.is_whole()) {
        return;
    }
    let by_host = SitesByHost::new(model);
    let parts = model.sites.iter().filter(|(_, site)| !site.is_whole());
    let found = parts.map(|(name, site)| {
        let holders = site.hosts.iter().filter_map(|host| {
            let (holder, _) = by_host.holder(host.as_str())?;
            (holder != name).then(|| (HostName::clone(host), holder.clone()))
        });
        (name.clone(), holders.collect_map())
    });
    let found: Vec<(Label, BTreeMap<HostName, Label>)> = found.collect();
    for (name, holders) in found {
        if let Some(site) = model.sites.get_mut(&name) {
            Arc::make_mut(&mut site.value).holders = holders;
        }
    }
}

impl Model {
    /// The site that says DNS, certificate and https for a name of this one.
    pub fn holder<'a>(&'a self, site: &'a Site, name: &HostName) -> &'a Site {
        let other = site.holders.get(name).and_then(|name| self.sites.get(name));
        other.map_or(site, |other| other)
    }
}
