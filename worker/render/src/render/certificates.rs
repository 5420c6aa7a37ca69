//! Finds the certificates and secrets that a bundle needs and the worker does not have, so that no
//! release with a stand-in is rolled.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::codes::components as codes;
use windlass_model::collect::CollectMap as _;
use windlass_model::encrypted_secrets;
use windlass_model::finding::Finding;
use windlass_model::model::names::HostName;
use windlass_model::model::{Defined, Site};
use windlass_model::reason::SecretRemedy;
use windlass_model::release::Bundle;
use windlass_model::secrets::RenderSecrets;

use super::inputs::Inputs;
use super::keys::missing_half;
use super::offered::Offered;
use crate::component::Folder;
use crate::component::secret_entry::SecretEntry;

/// Certificates that are being ordered. The bundle is rolled without them, because that roll sets
/// up the route for the authority's HTTP-01 requests.
pub(super) fn pending(inputs: &Inputs<'_>) -> Vec<Finding> {
    let model = inputs.model;
    let mut findings = Vec::new();
    for (name, certificate) in &model.certificates {
        let uses = |site: &&Defined<Site>| site.certificate().is_some_and(|own| own.value == *name);
        let sites = model.sites.values().filter(uses);
        let hosts: Vec<(&HostName, Option<&str>)> = sites
            .flat_map(|site| {
                site.held()
                    .map(|host| (&*host.value, inputs.certificate(site, host)))
            })
            .collect();
        let waiting = hosts
            .iter()
            .filter(|(_, with)| *with != Some(name.as_str()));
        let plain: Vec<&str> = waiting
            .clone()
            .filter(|(_, with)| with.is_none())
            .map(|(host, _)| host.as_str())
            .collect();
        let is_missing = inputs.materials.pending.contains(name.as_str());
        if !is_missing && waiting.count() == 0 {
            continue;
        }
        let is_ordered = if is_missing {
            "is being ordered"
        } else {
            "is being reordered with more names"
        };
        let meanwhile = match plain.as_slice() {
            [] => "its hosts keep another certificate".to_owned(),
            all if all.len() == hosts.len() => "its sites are served over plain HTTP".to_owned(),
            [one] => format!("{one} is served over plain HTTP"),
            [first, rest @ ..] => format!(
                "{first} and {} more hosts are served over plain HTTP",
                rest.len()
            ),
        };
        let message =
            format!("the certificate `{name}` {is_ordered}; until it is issued, {meanwhile}");
        let finding = Finding::warning(codes::CERTIFICATE_PENDING, message);
        let finding = finding.at(certificate.whole());
        findings.push(finding.hint("see the worker's log for the state of the order"));
    }
    findings
}

/// The hosts that wait for a certificate.
pub(super) fn pending_hosts(inputs: &Inputs<'_>) -> BTreeSet<String> {
    let sites = inputs.model.sites.values();
    let secure = sites.filter(|site| site.certificate().is_some());
    let hosts = secure.flat_map(|site| site.held().map(move |host| (site, &host.value)));
    hosts
        .filter(|(site, host)| inputs.certificate(site, host).is_none())
        .map(|(_, host)| host.to_string())
        .collect()
}

/// Certificates and secrets that the bundle's components use and the worker does not have.
pub(super) fn missing(inputs: &Inputs<'_>, bundle: &Bundle, offered: &Offered) -> Vec<Finding> {
    let releases = bundle.releases.values();
    let files = || {
        releases
            .clone()
            .flat_map(|release| release.meta.files.values())
    };
    let used = |file: &str| files().any(|own| own.inputs.iter().any(|input| input == file));
    let materials = inputs.materials;
    let mut missing = Vec::new();
    for (name, certificate) in &inputs.model.certificates {
        let pending = materials.pending.contains(name.as_str());
        let given = pending || materials.certificates.contains_key(name.as_str());
        if !given && used(&certificate.file) {
            let message = format!("the certificate `{name}` is missing here");
            let (message, hint) = match &certificate.secret {
                Some(secret) => unknown(secret, materials),
                None if certificate.acme.is_some() => (
                    format!("only the worker orders and stores the certificate `{name}`"),
                    "push the commit: the worker rolls it, and orders the certificate if it has none yet; if the worker is down, see `windlass help recovery`".to_owned(),
                ),
                None => (
                    message,
                    format!(
                        "put chain and key as {name}.pem into the directory that `--certificates` or `certificates` in worker.yaml names"
                    ),
                ),
            };
            let finding = Finding::warning(codes::MATERIAL_MISSING, message);
            missing.push(finding.at(certificate.whole()).hint(hint));
        }
    }
    let present: BTreeSet<&str> = releases
        .clone()
        .flat_map(|release| &release.meta.components)
        .map(|component| component.name.as_str())
        .collect();
    let folders = inputs.components.iter();
    let folders = folders.filter(|folder| present.contains(folder.name().as_str()));
    missing.extend(missing_secrets(inputs, &Vec::from_iter(folders), offered));
    missing
}

/// Of what the bundle lacks, all but the certificates that the worker orders: no checkout ever has those.
pub(super) fn needing_action(inputs: &Inputs<'_>, bundle: &Bundle) -> Vec<Finding> {
    let certificates = inputs.model.certificates.values();
    let ordered: BTreeSet<_> = certificates
        .filter(|certificate| certificate.acme.is_some() && certificate.secret.is_none())
        .map(|certificate| certificate.whole())
        .collect();
    let mut findings = bundle.incomplete.clone();
    findings.retain(|finding| {
        finding.component.is_some() || finding.at.as_ref().is_none_or(|at| !ordered.contains(at))
    });
    findings
}

fn missing_secrets(inputs: &Inputs<'_>, folders: &[&Folder], offered: &Offered) -> Vec<Finding> {
    let (model, materials) = (inputs.model, inputs.materials);
    let made = model.secrets_to_make();
    let of_components = folders.iter().flat_map(|it| it.declared_secrets(model));
    let of_components: BTreeMap<String, &SecretEntry> = of_components.collect_map();
    let (mut missing, mut seen) = (Vec::new(), BTreeSet::new());
    for folder in folders {
        // The component that declares an offered secret reports it.
        let of_offers = offered.secrets(folder).map(|(name, at)| (name, at.clone()));
        let of_offers = of_offers.filter(|(name, _)| !of_components.contains_key(*name));
        for (secret, place) in folder.secrets(model).chain(of_offers) {
            let is_there = model.is_idle(secret) || materials.secrets.contains_key(secret);
            if is_there || !seen.insert((secret, place.clone())) {
                continue;
            }
            let (message, mut hint) = unknown(secret, materials);
            if made.contains_key(secret) && !materials.sealed.contains(secret) {
                hint = SecretRemedy::Make.to_string();
            }
            let finding = Finding::warning(codes::MATERIAL_MISSING, message);
            missing.push(finding.at(place).in_component(folder.name()).hint(hint));
        }
        for (stored, entry) in folder.declared_secrets(model) {
            let found = declared(inputs, &stored, entry).into_iter();
            missing.extend(found.map(|it| it.at(folder.place(entry)).in_component(folder.name())));
        }
    }
    missing
}

/// What is missing of a secret with `make` or `each`.
fn declared(inputs: &Inputs<'_>, stored: &str, entry: &SecretEntry) -> Option<Finding> {
    let materials = inputs.materials;
    if materials.secrets.contains_key(stored) {
        return entry.pair().and_then(|_| missing_half(inputs, stored));
    }
    let (message, mut hint) = unknown(stored, materials);
    if entry.make.is_some() && !materials.sealed.contains(stored) {
        hint = SecretRemedy::Make.to_string();
    }
    Some(Finding::warning(codes::MATERIAL_MISSING, message).hint(hint))
}

fn unknown(secret: &str, materials: &RenderSecrets) -> (String, String) {
    let path = encrypted_secrets::path_of(secret);
    if materials.sealed.contains(secret) {
        let give = "give an identity of one of `secrets.recipients` in cluster.yaml: `--age-identity FILE`, or `age_identities` of the worker";
        let hint = match &materials.identities[..] {
            [] => give.to_owned(),
            tried => format!(
                "{give}, because it was not encrypted for {}; or add the output of `age-keygen -y` for that file to `secrets.recipients`, and have someone who can read the secrets run `windlass secret rotate`",
                tried.join(" or ")
            ),
        };
        (format!("{path} cannot be decrypted here"), hint)
    } else {
        (
            format!("the secret `{secret}` is missing here"),
            SecretRemedy::Set {
                name: secret,
                path: &path,
            }
            .to_string(),
        )
    }
}
