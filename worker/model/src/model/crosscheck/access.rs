//! Checks who may use a site or a forward.

use super::unknown::unknown;
use super::view::View;
use crate::codes::definitions as codes;
use crate::encrypted_secrets::is_name;
use crate::finding::{Finding, Findings, Location};
use crate::model::definitions::Client;

/// `allow` lets somebody in, and its networks exist.
pub(super) fn clients(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    let sites = model.sites.values().map(|site| (&site.file, &site.allow));
    let forwards = model
        .forwards
        .values()
        .map(|forward| (&forward.file, &forward.allow));
    let networks = &model.cluster.networks;
    for (file, allow) in sites.chain(forwards) {
        let Some(allow) = allow else { continue };
        if allow.is_empty() {
            let finding =
                Finding::error(codes::EMPTY_LIST, "`allow` is empty, which denies everyone");
            let finding = finding.at(Location::file(&**file));
            findings.push(
                finding.hint("list the allowed clients, or remove the key to allow everyone"),
            );
        }
        for client in allow.iter() {
            if let Client::Network(name) = &client.value
                && networks
                    .get(name)
                    .is_none_or(|own| own.iter().next().is_none())
            {
                let known = networks
                    .keys()
                    .filter(|own| *own != name)
                    .map(|own| own.as_str());
                let finding = unknown(codes::UNKNOWN_NETWORK, "network", name.as_str(), known);
                let finding = match name.as_str() {
                    "all" | "any" | "everyone" => finding.hint("remove `allow` to allow everyone"),
                    _ => finding,
                };
                findings.push(finding.at(client.location(file)));
            }
        }
    }
}

/// Passwords stand in a secret, and travel encrypted.
pub(super) fn passwords(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    for (name, site) in &model.sites {
        let Some(auth) = &site.auth else { continue };
        let place = site.place(&auth.users);
        if !is_name(&auth.users) {
            // It may be a password, so it is not repeated.
            let secret = format!("users_{}", name.as_str().replace('-', "_"));
            let message = "`users` is not the name of a secret: passwords do not belong in Git";
            findings.push(Finding::error(codes::AUTH, message).at(place.clone()).hint(format!(
                "write `auth: {{ users: {secret} }}`, and give `windlass secret set {secret}` a line `name:password` for each user"
            )));
        }
        let mut hosts = site.hosts.iter();
        if let Some(host) = hosts.find(|host| model.holder(site, host).tls.is_none()) {
            let message = format!("the password for {host} would be sent unencrypted");
            let holder = site.holders.get(host.as_str()).unwrap_or(name);
            let finding = Finding::error(codes::AUTH, message).at(place);
            findings.push(finding.hint(format!("write `tls: true` in sites/{holder}.yaml")));
        }
    }
}
