//! Private keys and shared secrets: what rendering needs and Git must not hold unencrypted. The
//! caller reads them. A value is never shown, so the type has no way to print itself.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::acme::Lifetime;
use crate::codes::plan::INCOMPLETE;
use crate::finding::Finding;
use crate::model::Model;
use crate::model::names::{CertName, HostName};
use crate::reason::Advice;

/// A secret text. `Debug` shows only that there is one.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretText(Arc<str>);

impl SecretText {
    pub fn new(value: &str) -> Self {
        Self(Arc::from(value))
    }

    /// The value, for a template's context and nothing else.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for SecretText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretText(…)")
    }
}

/// The stand-in for a missing secret: base64, so that programs that read keys accept it, and
/// plainly not a key.
pub const STAND_IN_SECRET: &str = "d2luZGxhc3Mtc3RhbmQtaW4tbm90LWEta2V5LTEyMzQ=";

/// Whether a text may be a stand-in. Those of previews differ from secret to secret, in the same form.
pub fn is_stand_in(text: &str) -> bool {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte);
    text.len() == STAND_IN_SECRET.len() && text.ends_with('=') && text.bytes().all(is_base64)
}

/// What a certificate states about itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateFacts {
    /// In hexadecimal digits, so that a gate can tell the new one from the old.
    pub serial: String,
    pub names: Vec<CertName>,
    pub lifetime: Lifetime,
    /// By the clock of the machine that read it.
    pub expired: bool,
}

impl CertificateFacts {
    pub fn covers(&self, host: &HostName) -> bool {
        self.names.iter().any(|name| name.covers(host))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenderSecrets {
    /// Certificate's name → PEM: chain and key.
    pub certificates: BTreeMap<String, SecretText>,
    /// Certificate's name → its facts. Stand-ins have none.
    pub facts: BTreeMap<String, CertificateFacts>,
    pub secrets: BTreeMap<String, SecretText>,
    /// Encrypted secrets of the repository that were not decrypted here.
    pub sealed: BTreeSet<String>,
    /// The files with age identities that were tried on them.
    pub identities: Vec<String>,
    /// Certificates that are to be ordered, and do not exist yet.
    pub pending: BTreeSet<String>,
    /// Ordered certificates that are in force, including those that no definition names. While a
    /// host's own certificate does not cover it yet, one of them that does serves the host.
    pub ordered: BTreeSet<String>,
    /// The PEM for missing certificates: self-signed, made by the worker when it starts, so that
    /// checks can run. It is part of a release's digest only where something is missing, and such a
    /// bundle is never rolled.
    pub stand_in_certificate: SecretText,
}

impl RenderSecrets {
    /// No secrets at all: everything is rendered with stand-ins.
    pub fn none(stand_in_certificate: SecretText) -> Self {
        Self {
            certificates: BTreeMap::new(),
            secrets: BTreeMap::new(),
            sealed: BTreeSet::new(),
            identities: Vec::new(),
            facts: BTreeMap::new(),
            pending: BTreeSet::new(),
            ordered: BTreeSet::new(),
            stand_in_certificate,
        }
    }

    /// Adds the stored certificates that the worker ordered. Until a desired one is issued, one
    /// that was given as a file serves; without either it is pending.
    pub fn add_ordered(
        &mut self,
        model: &Model,
        stored: BTreeMap<String, (SecretText, CertificateFacts)>,
    ) {
        for (name, (pem, facts)) in stored {
            let definition = model.certificates.get(name.as_str());
            let is_ordered = definition.is_some_and(|own| own.acme.is_some());
            if !facts.expired && (is_ordered || definition.is_none()) {
                self.ordered.insert(name.clone());
            }
            if is_ordered || self.ordered.contains(&name) {
                self.certificates.insert(name.clone(), pem);
                self.facts.insert(name, facts);
            }
        }
        for (name, own) in &model.certificates {
            if own.acme.is_some() && !self.certificates.contains_key(name.as_str()) {
                self.pending.insert(name.to_string());
            }
        }
    }

    /// The text without any secret value that a template's error message may have quoted.
    pub fn scrub(&self, text: &str) -> String {
        let values = self.certificates.values().chain(self.secrets.values());
        values
            .flat_map(|secret| secret.reveal().lines())
            .map(str::trim)
            .filter(|line| line.len() >= 6 && !line.starts_with("-----"))
            .fold(text.to_owned(), |text, line| text.replace(line, "…"))
    }
}

/// What is missing beyond this number is only counted.
const MOST_MISSING: usize = 5;

/// Why a bundle with stand-ins is not rolled; `missing` is what rendering did not find.
pub fn refusal(missing: &[Finding]) -> Finding {
    let (mut named, mut hints) = (Vec::new(), Vec::new());
    for one in missing {
        // Several components may name the same secret.
        if !named.contains(&one.message.as_str()) {
            named.push(one.message.as_str());
            hints.push(one.hint.as_ref());
        }
    }
    let more = named.len().saturating_sub(MOST_MISSING);
    let more = format!("{more} more are missing");
    if named.len() > MOST_MISSING {
        named.truncate(MOST_MISSING);
        named.push(&more);
    }
    let message = match named.as_slice() {
        [] => "secrets or certificates are unavailable".to_owned(),
        named => format!(
            "secrets or certificates are unavailable: {}",
            named.join("; ")
        ),
    };
    let finding = Finding::error(INCOMPLETE, message);
    match hints.as_slice() {
        [] => finding,
        [hint, others @ ..] if others.iter().all(|other| other == hint) => Finding {
            hint: hint.cloned(),
            ..finding
        },
        _ => finding
            .hint(Advice::new("windlass check", "see how to provide each of them").to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codes::components::MATERIAL_MISSING;

    #[test]
    fn a_refusal_names_what_is_missing() {
        let missing = |name: &str| {
            Finding::warning(MATERIAL_MISSING, format!("no {name}")).hint(format!("give {name}"))
        };
        let one = refusal(&[missing("xfer_key"), missing("xfer_key")]);
        assert_eq!(
            one.message,
            "secrets or certificates are unavailable: no xfer_key"
        );
        assert_eq!(one.hint.as_deref(), Some("give xfer_key"));
        let many: Vec<Finding> = ["a", "b", "c", "d", "e", "f", "g"].map(missing).into();
        let many = refusal(&many);
        assert!(
            many.message.ends_with("no d; no e; 2 more are missing"),
            "{many:?}"
        );
        assert!(refusal(&[]).message.contains("unavailable"));
    }

    #[test]
    fn secrets_are_never_printed() {
        let mut secrets = RenderSecrets::none(SecretText::new("stand-in-pem"));
        let key = SecretText::new("hunter2hunter2");
        secrets.secrets.insert("xfer_key".to_owned(), key);
        let shown = format!("{secrets:?}");
        assert!(!shown.contains("hunter2") && !shown.contains("stand-in-pem"));
        assert_eq!(secrets.scrub("is hunter2hunter2!"), "is …!");
    }
}
