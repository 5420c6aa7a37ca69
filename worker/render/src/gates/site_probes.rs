//! The requests that prove a site on an edge node: for each name one, with the answer that a visitor
//! from anywhere may get while the application is well.

use std::net::{IpAddr, SocketAddr};

use windlass_model::gate::{HttpLeeway, HttpProbe, Probe};
use windlass_model::model::names::HostPattern;
use windlass_model::model::{Defined, Site, SitesByHost};

use super::kind::ResolvedProbe;
use super::node::GateNode;

const REDIRECTS: [u16; 5] = [301, 302, 303, 307, 308];
/// After a reload an instance counts as healthy until its first check. A refusal proves the
/// application only if it outlasts that.
const GUARDED_HOLD: u32 = 5;

/// What a gate says of all its sites.
pub(super) struct SiteProbes<'a> {
    pub(super) node: &'a GateNode<'a>,
    pub(super) by_host: SitesByHost<'a>,
    pub(super) address: IpAddr,
    /// Instead of the sites' own.
    pub(super) status: Option<&'a [u16]>,
    pub(super) body: Option<&'a String>,
    pub(super) verify: bool,
}

impl SiteProbes<'_> {
    pub(super) fn of(&self, site: &Defined<Site>) -> Vec<ResolvedProbe> {
        let hosts = site.hosts.iter().map(|host| self.of_host(site, host));
        let redirected = site.redirected().iter().map(|name| {
            let mut probe = self.request(site, name, "/");
            probe.status = REDIRECTS.to_vec();
            let main = site.main_host();
            probe.leeway.location = main.map(|main| self.request(site, main, "/").url);
            ResolvedProbe::new(probe.url.clone(), Probe::Http(probe))
        });
        hosts.chain(redirected).collect()
    }

    fn of_host(&self, site: &Defined<Site>, host: &HostPattern) -> ResolvedProbe {
        let (path, is_health) = self.path(site, host);
        let mut probe = self.request(site, host, &path);
        if site.is_closed() {
            probe.status = vec![503];
            return ResolvedProbe::new(probe.url.clone(), Probe::Http(probe));
        }
        let is_plain = probe.connect.port() == 80;
        if let Some(url) = site.redirect.url() {
            probe.status = REDIRECTS.to_vec();
            probe.leeway.location = Some(url.to_string());
        } else if let Some(status) = self.status {
            probe.status = status.to_vec();
        } else if !is_health
            || site.takes_any_answer()
            || host.is_wildcard() && site.main_host().is_some()
        {
            probe.leeway.below = Some(500);
        } else {
            probe.status = site.health.status.iter().map(|own| own.value).collect();
        }
        if site.redirect.url().is_none() && !site.is_guarded() {
            probe.body = self.body.cloned();
        }
        if site.auth.is_some() {
            // No password is asked for until the host has its certificate.
            probe.status = vec![if is_plain { 403 } else { 401 }];
            probe.leeway = HttpLeeway::default();
        }
        // The worker may be among those who are allowed, or not.
        if site.allow.is_some() && !probe.accepts(403) {
            probe.status.push(403);
        }
        // Until the certificate is there, an application may insist on https in vain.
        let is_waiting = is_plain && self.node.model.holder(site, host).tls.is_some();
        probe.leeway.to_https = is_waiting && site.auth.is_none() && site.redirect.url().is_none();
        // A machine that is no node must not stop the rolls of those that are.
        probe.leeway.may_be_down = !site.addresses().is_empty();
        let mut resolved = ResolvedProbe::new(probe.url.clone(), Probe::Http(probe));
        if site.is_guarded() {
            resolved.hold = GUARDED_HOLD;
        }
        resolved
    }

    /// The path to ask, and whether the application sees it as its health path. That may belong to
    /// another site of the host; then the edge's 503 is what shows an application that is not well.
    fn path(&self, site: &Defined<Site>, host: &HostPattern) -> (String, bool) {
        let own = site.paths().next().map(|path| path.as_str());
        let health = match own.filter(|_| site.strip_path.value) {
            Some(prefix) => format!("{prefix}{}", site.health_path()),
            None => site.health_path().to_owned(),
        };
        match self.by_host.site_at(host.as_str(), &health) {
            Some((_, found)) if found.file == site.file => (health, true),
            _ => (own.unwrap_or("/").to_owned(), false),
        }
    }

    /// A probe that accepts nothing yet.
    fn request(&self, site: &Site, host: &HostPattern, path: &str) -> HttpProbe {
        let certificate = self.node.rendering.certificate(site, host);
        let (scheme, port) = match certificate {
            Some(_) => ("https", 443),
            None => ("http", 80),
        };
        HttpProbe {
            url: format!("{scheme}://{}{path}", host.example()),
            connect: SocketAddr::new(self.address, port),
            status: Vec::new(),
            body: None,
            verify: self.verify && certificate.is_some_and(|own| !self.node.is_over(own)),
            leeway: HttpLeeway::default(),
        }
    }
}
