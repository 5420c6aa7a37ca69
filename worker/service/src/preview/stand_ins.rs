//! Stand-ins for certificates and secrets: a stranger's templates get their names, and nothing of
//! their content. The stand-ins of the same secret are equal, so a secret file that a pull request
//! does not change renders to the same bytes.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use windlass_adapters::secrets::{self, Directories};
use windlass_model::collect::CollectMap as _;
use windlass_model::encrypted_secrets;
use windlass_model::model::Model;
use windlass_model::secrets::{CertificateFacts, RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StandIns {
    /// A self-signed certificate with its key, created when the worker started and used only here.
    stand_in: String,
    /// The names and lifetimes of certificates, which templates depend on. Both are public.
    certificates: BTreeMap<String, CertificateFacts>,
    secrets: BTreeSet<String>,
    /// Whether the worker can decrypt the repository's secrets.
    decrypts: bool,
    /// Certificates that the worker ordered; absent if it orders none.
    ordered: Option<BTreeMap<String, CertificateFacts>>,
}

impl StandIns {
    /// Reads the names of the worker's certificates and secrets.
    pub(super) fn from_directories(directories: &Directories) -> anyhow::Result<Self> {
        let (materials, _) = secrets::load(directories)?;
        let at_rest = &directories.at_rest;
        let ordered = directories.ordered.as_deref();
        let ordered = ordered.map(|folder| secrets::shelf(folder, at_rest));
        let facts = |ordered: BTreeMap<String, (SecretText, CertificateFacts)>| {
            let ordered = ordered.into_iter();
            ordered
                .map(|(name, (_, facts))| (name, facts))
                .collect_map()
        };
        Ok(Self {
            stand_in: materials.stand_in_certificate.reveal().to_owned(),
            certificates: materials.facts,
            secrets: materials.secrets.into_keys().collect(),
            decrypts: !directories.age_identities.is_empty(),
            ordered: ordered.map(facts),
        })
    }

    pub(super) fn materials(&self, model: &Model, snapshot: &Snapshot) -> RenderSecrets {
        let stand_in = SecretText::new(&self.stand_in);
        let mut materials = RenderSecrets::none(stand_in.clone());
        let names = self.certificates.keys();
        materials.certificates = names
            .map(|name| (name.clone(), stand_in.clone()))
            .collect_map();
        materials.facts.clone_from(&self.certificates);
        // Each name has its own stand-in, so that a file rendered from another secret shows as
        // changed.
        let names = self.secrets.iter();
        let stubs = names.map(|name| (name.clone(), stub(name.as_bytes())));
        materials.secrets = stubs.collect_map();
        for encrypted in encrypted_secrets::all(snapshot) {
            let name = encrypted.name.to_owned();
            if !self.decrypts {
                materials.sealed.insert(name);
            } else {
                // Derived from the encrypted text, so that a secret that the pull request replaces
                // shows as changed.
                let stub = stub(encrypted.armored);
                materials.secrets.entry(name).or_insert(stub);
            }
        }
        for (name, certificate) in &model.certificates {
            let Some(secret) = &certificate.secret else {
                continue;
            };
            let name = name.to_string();
            materials.facts.remove(&name);
            match materials.secrets.get(secret.as_str()) {
                Some(_) => materials.certificates.insert(name, stand_in.clone()),
                None => materials.certificates.remove(&name),
            };
        }
        if let Some(ordered) = &self.ordered {
            let ordered = ordered.iter();
            let ordered =
                ordered.map(|(name, facts)| (name.clone(), (stand_in.clone(), facts.clone())));
            materials.add_ordered(model, ordered.collect_map());
        }
        materials
    }
}

fn stub(of: &[u8]) -> SecretText {
    SecretText::new(&STANDARD.encode(Sha256::digest(of)))
}

#[cfg(test)]
mod tests {
    use windlass_model::model;

    use super::*;

    const CLUSTER: &str = "name: example\ndomain: example.org\nnetworks: { public: 10.80.0.0/24 }\norder: [vps1]\nedge: { role: edge, network: public }\n";
    const NODE: &str = "roles: [edge]\naddresses: { public: 10.80.0.1 }\nssh:\n  network: public\n  host_keys:\n    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f\n";

    /// What templates get for `secrets/key.age` with this body.
    fn seen(body: &str, decrypts: bool) -> RenderSecrets {
        let armored = format!(
            "-----BEGIN AGE ENCRYPTED FILE-----\n{body}\n-----END AGE ENCRYPTED FILE-----\n"
        );
        let files = [
            ("cluster.yaml", CLUSTER),
            ("nodes/vps1.yaml", NODE),
            ("secrets/key.age", armored.as_str()),
        ];
        let snapshot = Snapshot::of_texts("c", files);
        let model = model::load(&snapshot).model.unwrap();
        let mut stubs = StandIns::from_directories(&Directories::default()).unwrap();
        stubs.decrypts = decrypts;
        stubs.materials(&model, &snapshot)
    }

    #[test]
    fn an_encrypted_secret_that_a_pull_request_replaces_is_seen_to_change() {
        let key = |materials: RenderSecrets| materials.secrets["key"].reveal().to_owned();
        let (one, another) = (key(seen("YWdl", true)), key(seen("Ymdl", true)));
        assert_ne!(one, another);
        assert_eq!(one, key(seen("YWdl", true)));
        assert_eq!(STANDARD.decode(one).unwrap().len(), 32);
        let without = seen("YWdl", false);
        assert!(without.secrets.is_empty() && without.sealed.contains("key"));
    }
}
