//! The credentials for one authority: roots, secrets and contact addresses.

use std::path::PathBuf;

use windlass_model::ids::Digest;
use windlass_model::model::{Authority, Challenge};
use windlass_model::secrets::SecretText;

/// What the worker needs to connect to one authority.
#[derive(Debug, Clone)]
pub struct AcmeCredentials {
    /// PEM, if the repository names the roots of the directory's certificate.
    pub root: Option<String>,
    /// Also trust this machine's roots.
    pub machines: bool,
    /// `ca_file` of worker.yaml, whose roots are trusted in any case.
    pub ca_file: Option<PathBuf>,
    /// The key of the external account binding, if the authority requires one.
    pub eab: Option<SecretText>,
    /// The key that signs updates of the challenge zone, in base64.
    pub zone_key: Option<SecretText>,
    pub contact: Vec<String>,
}

impl AcmeCredentials {
    /// The content of `ca_file`. It is read each time, so that a new root needs no restart.
    pub(super) fn extra_roots(&self) -> Vec<u8> {
        let Some(file) = &self.ca_file else {
            return Vec::new();
        };
        std::fs::read(file).unwrap_or_else(|error| {
            tracing::warn!(file = %file.display(), %error, "cannot read `ca_file`; its roots are not trusted");
            Vec::new()
        })
    }

    /// A digest of all settings that the authority's reply depends on: a failure under other
    /// settings does not delay an order.
    pub fn settings(&self, authority: &Authority, challenge: Challenge) -> Digest {
        let secret = |secret: &Option<SecretText>| {
            let own = secret.as_ref().map(|own| own.reveal().as_bytes().to_vec());
            own.unwrap_or_default()
        };
        let challenge: &[u8] = match challenge {
            Challenge::Http => b"Http",
            Challenge::Dns => b"Dns",
        };
        let key_id = authority.eab.as_ref().map(|eab| eab.key_id.clone());
        let parts = [
            challenge.to_vec(),
            self.root.clone().unwrap_or_default().into_bytes(),
            self.extra_roots(),
            key_id.unwrap_or_default().into_bytes(),
            secret(&self.eab),
            secret(&self.zone_key),
            self.contact.join(" ").into_bytes(),
        ];
        Digest::of_parts(parts.iter().map(Vec::as_slice))
    }
}
