//! Derives certificates from the policy: one for each site, or each zone, that names none. They are
//! among the other certificates of the model, so that no later stage needs to know where one came
//! from.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::acme::{Group, Ordered};
use super::names::{CertName, DomainName, HostName, Label};
use super::{Certificate, Defined, Model, Site, zone_of};
use crate::finding::Location;
use crate::yaml::At;

impl Model {
    /// The certificate that a site is served with.
    pub(crate) fn certificate_of(&self, site: &Site) -> Option<(&Label, &Defined<Certificate>)> {
        let name = site.certificate()?;
        self.certificates.get_key_value(&name.value)
    }

    /// Where a site has this name of a certificate; else the certificate's own line.
    pub(super) fn place_of_name(
        &self,
        certificate: &Defined<Certificate>,
        name: &At<CertName>,
    ) -> Location {
        let at = self.sites.values().find_map(|site| {
            let own = site.held().find(|own| own.as_str() == name.as_str())?;
            Some(site.place(own))
        });
        at.unwrap_or_else(|| certificate.place(name))
    }
}

/// A site whose certificate would have the name of a file in `certificates/`, and that file.
pub(super) type NameClash = (Label, Arc<str>);

/// Sets the certificate of every site that has `tls` and names none.
pub(super) fn derive_certificates(model: &mut Model) -> Vec<NameClash> {
    let Some(acme) = &model.cluster.acme else {
        return Vec::new();
    };
    let group = acme.group;
    let mut clashes = Vec::new();
    let mut derived: BTreeMap<Label, Defined<Certificate>> = BTreeMap::new();
    let mut named: Vec<(Label, Label)> = Vec::new();
    for (name, site) in &model.sites {
        let Some(tls) = &site.tls else { continue };
        if tls.certificate.is_some() || site.held().next().is_none() {
            continue;
        }
        let own = certificate_name(model, group, name, site);
        if let Some(other) = model.certificates.get(&own) {
            clashes.push((name.clone(), Arc::clone(&other.file)));
            continue;
        }
        let hosts = site.held();
        let names: Vec<CertName> = hosts
            .flat_map(|host| names_for(model, group, host))
            .collect();
        let certificate = derived.entry(own.clone()).or_insert_with(|| {
            let certificate = Certificate {
                names: Vec::new(),
                acme: Some(Ordered::default()),
                secret: None,
            };
            Defined::new(Arc::clone(&site.file), Arc::new(certificate))
        });
        let value = Arc::make_mut(&mut certificate.value);
        for name in names {
            if !value.names.iter().any(|known| known.value == name) {
                value.names.push(At::nowhere(name));
            }
        }
        named.push((name.clone(), own));
    }
    model.certificates.extend(derived);
    for (site, certificate) in named {
        if let Some(site) = model.sites.get_mut(&site)
            && let Some(tls) = &mut Arc::make_mut(&mut site.value).tls
        {
            tls.value.certificate = Some(At::nowhere(certificate));
        }
    }
    clashes
}

/// The host's zone. With DNS at a provider, the cluster's domain counts as a zone.
fn shared_domain<'a>(model: &'a Model, host: &HostName) -> Option<&'a DomainName> {
    let domain = &model.cluster.domain;
    match zone_of(model, host) {
        Some((zone, _)) => Some(zone),
        None => (model.dns_provider().is_some() && host.is_in(domain)).then_some(domain),
    }
}

fn certificate_name(model: &Model, group: Group, name: &Label, site: &Site) -> Label {
    let zone = match group {
        Group::Site => None,
        Group::Zone | Group::Wildcard => site
            .held()
            .next()
            .and_then(|host| shared_domain(model, host)),
    };
    // If the zone's name is too long or odd for a file, each of its sites has its own certificate.
    let of_zone = zone.and_then(|zone| zone.as_str().replace('.', "-").parse().ok());
    of_zone.unwrap_or_else(|| name.clone())
}

/// The names that a site's certificate has for one of its hosts.
fn names_for(model: &Model, group: Group, host: &HostName) -> Vec<CertName> {
    let own = CertName::from(host);
    let zone = shared_domain(model, host).filter(|_| group == Group::Wildcard);
    let Some(zone) = zone else {
        return vec![own];
    };
    let above = match host.as_str().split_once('.') {
        Some((_, above)) if host.as_str() != zone.as_str() => above,
        _ => zone.as_str(),
    };
    // Clients take no wildcard for a whole top-level domain.
    let full = |name: &CertName| name.base().as_str().contains('.');
    let apex = zone.as_str().parse().ok().filter(full);
    match format!("*.{above}").parse().ok().filter(full) {
        Some(wildcard) => apex.into_iter().chain([wildcard]).collect(),
        None => vec![own],
    }
}
