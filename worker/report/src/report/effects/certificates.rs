//! Certificates that change by themselves, not for a site that changes too.

use std::collections::BTreeSet;

use windlass_engine::effects::{PublicChange, PublicThing};

use super::fact::{FactPhrase, FactWeight, PublicFact};
use crate::report::message::Text;

/// One that is ordered is there some time after the roll.
const ADDED: FactPhrase = FactPhrase([
    "adds a certificate for {0}",
    "{0} [gets|get] a certificate",
    "{0} [is|are] to have a certificate",
]);
const REMOVED: FactPhrase = FactPhrase([
    "removes the certificate for {0}",
    "the certificate for {0} is removed",
    "the certificate for {0} is gone",
]);
const CHANGED: FactPhrase = FactPhrase([
    "changes the certificate for {0}",
    "the certificate for {0} changes",
    "the certificate for {0} changes",
]);

/// Names of certificates.
pub(super) struct CertifiedNames<'a>(BTreeSet<&'a str>);

impl CertifiedNames<'_> {
    pub(super) fn covers(&self, host: &str) -> bool {
        let wildcard = wildcard(host);
        self.0.contains(host) || wildcard.is_some_and(|own| self.0.contains(own.as_str()))
    }
}

fn wildcard(host: &str) -> Option<String> {
    let (_, above) = host.split_once('.')?;
    Some(format!("*.{above}"))
}

/// Whether it is added, what the owner calls it, and its names.
type Change<'a> = (bool, &'a str, &'a [String]);

fn all(changes: &[PublicChange]) -> impl Iterator<Item = Change<'_>> {
    changes.iter().filter_map(|change| match &change.what {
        PublicThing::Certificate { name, hosts } => {
            Some((change.added, name.as_str(), hosts.as_slice()))
        }
        _ => None,
    })
}

pub(super) fn newly_certified(changes: &[PublicChange]) -> CertifiedNames<'_> {
    let added = all(changes).filter(|(added, _, _)| *added);
    let names = added.flat_map(|(_, _, hosts)| hosts);
    CertifiedNames(names.map(String::as_str).collect())
}

pub(super) fn certificates<'a>(
    changes: &[PublicChange],
    sites: impl Iterator<Item = &'a str>,
) -> Option<PublicFact> {
    let covering = sites.flat_map(|host| [Some(host.to_owned()), wildcard(host)]);
    let covering: BTreeSet<String> = covering.flatten().collect();
    // Both forms of one that changes for a site belong to that site.
    let of_sites: BTreeSet<&str> = all(changes)
        .filter(|(_, _, hosts)| hosts.iter().any(|host| covering.contains(host)))
        .map(|(_, name, _)| name)
        .collect();
    let own: Vec<Change<'_>> = all(changes)
        .filter(|(_, name, _)| !of_sites.contains(name))
        .collect();
    let certificates: BTreeSet<&str> = own.iter().map(|(_, name, _)| *name).collect();
    let hosts: BTreeSet<&String> = own.iter().flat_map(|(_, _, hosts)| *hosts).collect();
    let (first, _, _) = own.first()?;
    let is_mixed = own.iter().any(|(added, _, _)| added != first);
    Some(PublicFact {
        weight: FactWeight::Certified,
        count: certificates.len(),
        phrase: match *first {
            _ if is_mixed => CHANGED,
            true => ADDED,
            false => REMOVED,
        },
        several: hosts.len() > 1,
        parts: vec![Text::list(hosts, 3)],
    })
}
