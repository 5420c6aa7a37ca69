//! Checks that an authority can issue what the worker is to order: the worker knows the authority,
//! and every name can be validated.

use std::collections::BTreeSet;

use super::unknown::unknown;
use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::model::acme::{Acme, Authority, Ordered};
use crate::model::holders::derive_holders;
use crate::model::http_routing::{RoutedAddress, Routing, reach};
use crate::model::names::CertName;
use crate::model::site_certificates::derive_certificates;
use crate::model::zone::soa_contact;
use crate::model::{Certificate, Challenge, Defined, Model, challenge, derive};
use crate::yaml::At;
use crate::yaml::locate_key;

/// The most names that public authorities put into one certificate.
const MAX_NAMES: usize = 100;
/// The lower limits of some profiles: host of the authority, profile, names.
const MAX_BY_PROFILE: [(&str, &str, usize); 2] = [
    (LETS_ENCRYPT, "shortlived", 25),
    (LETS_ENCRYPT, "tlsserver", 25),
];
const LETS_ENCRYPT: &str = ".letsencrypt.org/";

/// Derives the holders of hosts, the sites' certificates and the challenge zone. A name that a file already has is a
/// finding.
pub(in crate::model) fn taken(model: &mut Model) -> Vec<Finding> {
    derive_holders(model);
    challenge::derive_zone(model);
    let clashes = derive_certificates(model);
    let findings = clashes.into_iter().filter_map(|(site, file)| {
        let site = model.sites.get(&site)?;
        let message = format!("{file} already has the name of this site's own certificate");
        let finding = Finding::error(codes::CERTIFICATE_TAKEN, message).at(site.whole());
        Some(finding.hint("name that certificate below `tls`, or rename its file"))
    });
    findings.collect()
}

/// The authorities have names of their own and usable URLs, and the contacts are mail addresses.
pub(super) fn authorities(view: &View<'_>, findings: &mut Findings) {
    let cluster = &view.model.cluster;
    let Some(acme) = &cluster.acme else { return };
    if acme.authorities.is_empty() {
        let finding = Finding::error(codes::AUTHORITY, "`acme` names no CA");
        findings.push(finding.at(cluster.whole()).hint(
            "add one, e.g. `authorities: [{ name: letsencrypt, directory: https://acme-v02.api.letsencrypt.org/directory }]`",
        ));
    }
    let mut seen = BTreeSet::new();
    for authority in &acme.authorities {
        if !seen.insert(&authority.name) {
            let message = format!("the CA `{}` is listed twice", authority.name);
            let finding = Finding::error(codes::AUTHORITY, message).at(cluster.place(authority));
            findings.push(finding.hint("give each its own name"));
        }
        one(view, authority, findings);
    }
    for contact in acme.contact.iter().filter(|at| soa_contact(at).is_none()) {
        let finding = Finding::error(
            codes::AUTHORITY,
            format!("`{contact}` is not a mail address"),
        );
        let finding = finding.at(cluster.place(contact));
        findings.push(finding.hint("write it as `hostmaster@example.org`"));
    }
}

fn one(view: &View<'_>, authority: &Authority, findings: &mut Findings) {
    let cluster = &view.model.cluster;
    let urls = [Some(&authority.directory), authority.staging.as_ref()];
    for url in urls.into_iter().flatten().filter(|url| !is_https(url)) {
        let finding = Finding::error(codes::AUTHORITY, "the directory is not an https URL");
        let finding = finding.at(cluster.place(url));
        findings
            .push(finding.hint("write the URL from the CA's documentation: `https://…/directory`"));
    }
    let Some(root) = &authority.root else { return };
    let text = view.snapshot.file(root).map(String::from_utf8_lossy);
    if !text.is_some_and(|text| text.contains("-----BEGIN CERTIFICATE-----")) {
        let message = format!("there is no PEM file `{root}` with a certificate in the repository");
        let finding = Finding::error(codes::AUTHORITY, message).at(cluster.place(root));
        findings.push(
            finding.hint("put the CA's root there, or leave `root` out to trust the machine's"),
        );
    }
}

fn is_https(url: &str) -> bool {
    let host = url
        .strip_prefix("https://")
        .and_then(|rest| rest.split('/').next());
    host.is_some_and(|host| !host.is_empty() && !host.contains('@'))
        && url.chars().all(|c| c.is_ascii_graphic())
}

/// Every certificate that is to be ordered has an authority to order it from.
pub(super) fn ordered(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let hint = "add `acme: { authorities: … }` to cluster.yaml, or a certificate file";
    let place = |file: &str, key: &str| {
        let bytes = view.snapshot.file(file);
        let found = bytes.and_then(|bytes| locate_key(file, bytes, &[key]));
        found.unwrap_or_else(|| Location::file(file))
    };
    for site in model.sites.values() {
        let needs_one = site.tls.is_some() && site.held().next().is_some();
        if needs_one && site.certificate().is_none() && model.cluster.acme.is_none() {
            let message =
                "the site has `tls`, but names no certificate, and cluster.yaml has no `acme`";
            let finding = Finding::error(codes::NO_ACME, message).at(place(&site.file, "tls"));
            findings.push(finding.hint(format!("{hint}; or remove `tls` to serve plain HTTP")));
        }
    }
    for (name, certificate) in &model.certificates {
        let Some(ordered) = &certificate.acme else {
            continue;
        };
        let Some(acme) = &model.cluster.acme else {
            let message = format!(
                "the certificate `{name}` is to be ordered, but cluster.yaml has no `acme`"
            );
            let finding =
                Finding::error(codes::NO_ACME, message).at(place(&certificate.file, "acme"));
            findings.push(finding.hint(hint));
            continue;
        };
        let known = |authority: &str| names(acme).any(|name| name == authority);
        for authority in ordered.authorities.iter().filter(|at| !known(at.as_str())) {
            let finding = unknown(
                codes::AUTHORITY,
                "authority",
                authority.as_str(),
                names(acme),
            );
            findings.push(finding.at(certificate.place(authority)));
        }
        let by_dns = ordered.challenge.unwrap_or(acme.challenge) == Challenge::Dns;
        if by_dns && acme.dns.is_none() {
            let message =
                format!("`{name}` is to be validated through DNS, but `acme` has no `dns`");
            let finding = Finding::error(codes::CHALLENGE_ZONE, message).at(certificate.whole());
            findings.push(finding.hint("write `dns: {}` below `acme` in cluster.yaml"));
        }
        findings.extend(too_many(acme, ordered, certificate));
    }
}

fn too_many(acme: &Acme, ordered: &Ordered, certificate: &Defined<Certificate>) -> Option<Finding> {
    let names = certificate.names.len();
    let profile = ordered.profile.as_ref().or(acme.profile.as_ref());
    let asked = |authority: &&At<Authority>| ordered.asks(authority);
    let of_profile = acme.authorities.iter().filter(asked).find_map(|own| {
        let mut all = MAX_BY_PROFILE.iter();
        let (_, profile, most) = all.find(|(host, name, _)| {
            own.directory.contains(host) && profile.is_some_and(|own| own.as_str() == *name)
        })?;
        Some((*most, format!("{} with `profile: {profile}`", own.name)))
    });
    let (most, issuer) = of_profile.unwrap_or_else(|| (MAX_NAMES, "authorities".to_owned()));
    if names <= most {
        return None;
    }
    let verb = if most == MAX_NAMES { "put" } else { "puts" };
    let message = format!("{names} names are more than {issuer} {verb} into one certificate");
    let finding = Finding::error(codes::UNPROVABLE, message).at(certificate.whole());
    Some(finding.hint(format!(
        "write `group: site` in `acme`, or split the certificate: at most {most}"
    )))
}

fn names(acme: &Acme) -> impl Iterator<Item = &str> {
    acme.authorities
        .iter()
        .map(|authority| authority.name.as_str())
}

/// Every name to be ordered leads to the edge, where its challenge is answered.
pub(super) fn provable(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    if model.cluster.acme.is_none() {
        return;
    }
    let zones = derive::zones(model);
    let over_http = |own: &&Defined<Certificate>| own.acme.is_some() && !model.by_dns(own);
    for certificate in model.certificates.values().filter(over_http) {
        for name in &certificate.names {
            let Some(host) = name.host() else {
                findings.push(wildcard(model, certificate, name));
                continue;
            };
            let reached = reach(model, &zones, &host);
            let why = match &reached {
                Routing::Elsewhere => continue,
                Routing::Nowhere => format!("{name} has no address in this repository's zones"),
                Routing::Ways(ways) => match ways.iter().find(|way| !is_edge(model, way)) {
                    None => continue,
                    Some(way) => wrong_address(name, way),
                },
            };
            let message = format!("{name} cannot pass ACME validation: {why}");
            let finding = Finding::error(codes::UNPROVABLE, message);
            let finding = finding.at(model.place_of_name(certificate, name));
            findings.push(
                finding.hint("point the name to the edge nodes, or supply a certificate file"),
            );
        }
    }
}

fn is_edge(model: &Model, way: &RoutedAddress) -> bool {
    let node = way.node.as_ref().and_then(|name| model.nodes.get(name));
    node.is_some_and(|node| node.has_role(model.cluster.edge.role.as_str()))
}

fn wrong_address(name: &CertName, way: &RoutedAddress) -> String {
    match &way.node {
        Some(node) => format!(
            "{name} resolves to {} ({node}), which is not an edge node",
            way.address
        ),
        None => format!("{name} resolves to {}, which is not a node", way.address),
    }
}

fn wildcard(model: &Model, certificate: &Defined<Certificate>, name: &At<CertName>) -> Finding {
    let message = format!("{name} cannot pass ACME validation: a wildcard requires DNS-01");
    Finding::error(codes::UNPROVABLE, message)
        .at(model.place_of_name(certificate, name))
        .hint("write `dns: {}` below `acme` in cluster.yaml, list the names themselves, or supply a certificate file")
}
