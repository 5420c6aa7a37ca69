//! Checks a PEM file before it may reach a node: certificate and key match, the certificate is in
//! force, and it covers the names that the repository promises. Where the worker orders the
//! certificate, missing names and an expiry never prevent a roll, because the roll is what replaces
//! it.

use jiff::{SignedDuration, Timestamp};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use windlass_model::codes::{Code, checks};
use windlass_model::finding::{Finding, Findings};
use windlass_model::model::names::{CertName, Label};
use windlass_model::model::{Certificate, Defined, Model};
use windlass_model::reason::Advice;
use windlass_model::secrets::{CertificateFacts, RenderSecrets, SecretText};

use super::x509::LeafCertificate;

/// An expiry is worth a warning from then on. For short lifetimes: when a quarter is left.
const SOON: SignedDuration = SignedDuration::from_hours(14 * 24);

/// The certificate comes first, then its chain, and one key that matches it.
pub fn usable(pem: &str) -> Result<CertificateFacts, (Code, String)> {
    let unreadable = |why: String| (checks::CERTIFICATE_UNREADABLE, why);
    let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>();
    let chain = chain.map_err(|error| unreadable(format!("it is not PEM: {error}")))?;
    let Some(first) = chain.first() else {
        return Err(unreadable("it contains no certificate".to_owned()));
    };
    let leaf = LeafCertificate::parse(first.clone()).map_err(unreadable)?;
    let key = PrivateKeyDer::from_pem_slice(pem.as_bytes())
        .map_err(|_| unreadable("it contains no usable private key".to_owned()))?;
    let provider = crate::tls_client::crypto_provider();
    match CertifiedKey::from_der(chain, key, &provider) {
        Ok(_) => Ok(CertificateFacts {
            serial: leaf.serial.clone(),
            names: leaf.names().collect(),
            lifetime: leaf.lifetime,
            expired: leaf.lifetime.until <= Timestamp::now(),
        }),
        Err(rustls::Error::InconsistentKeys(_)) => Err((
            checks::CERTIFICATE_KEY,
            "the private key does not match the first certificate".to_owned(),
        )),
        Err(error) => Err(unreadable(error.to_string())),
    }
}

/// Compares the certificates that the worker has with those that the repository names.
pub fn examine(model: &Model, materials: &RenderSecrets, now: Timestamp) -> Findings {
    let mut findings = Findings::default();
    for (name, definition) in &model.certificates {
        if let Some(pem) = materials.certificates.get(name.as_str()) {
            let is_ordered = definition.acme.is_some();
            findings.extend(one(definition, name, pem, now, is_ordered));
        }
    }
    findings
}

/// What is wrong with a PEM file that an operator puts in use as this certificate.
pub fn fits(model: &Model, name: &Label, pem: &SecretText, now: Timestamp) -> Findings {
    let definition = model.certificates.get(name);
    let found = definition.map(|definition| one(definition, name, pem, now, false));
    found.unwrap_or_default()
}

fn one(
    definition: &Defined<Certificate>,
    name: &Label,
    pem: &SecretText,
    now: Timestamp,
    is_ordered: bool,
) -> Findings {
    let mut findings = Findings::default();
    let chain = CertificateDer::pem_slice_iter(pem.reveal().as_bytes()).flatten();
    let chain: Vec<_> = chain.collect();
    let Some(Ok(leaf)) = chain
        .first()
        .map(|leaf| LeafCertificate::parse(leaf.clone()))
    else {
        return findings;
    };
    if !is_ordered {
        findings.extend(uncovered(definition, name, &leaf));
    }
    findings.extend(out_of_force(name, &leaf, now, is_ordered).map(|f| f.at(definition.whole())));
    if chain.len() == 1 && !leaf.is_self_signed {
        let message =
            format!("{name}.pem contains no chain: clients will not trust the certificate");
        let finding = Finding::warning(checks::CERTIFICATE_CHAIN, message);
        let hint = "append the issuer's certificate, e.g. use fullchain.pem and not cert.pem";
        findings.push(finding.at(definition.whole()).hint(hint));
    }
    findings
}

fn uncovered(
    definition: &Defined<Certificate>,
    name: &Label,
    leaf: &LeafCertificate,
) -> Vec<Finding> {
    let missing = definition
        .names
        .iter()
        .filter(|wanted| !leaf.covers(wanted));
    let served: Vec<CertName> = leaf.names().collect();
    let served: Vec<&str> = served.iter().map(CertName::as_str).collect();
    missing
        .map(|wanted| {
            let message = format!("{name}.pem does not cover {}", wanted.as_str());
            Finding::error(checks::CERTIFICATE_NAMES, message)
                .at(definition.place(wanted))
                .hint(format!(
                    "replace it with one that does; this one covers {}",
                    served.join(", ")
                ))
        })
        .collect()
}

fn out_of_force(
    name: &Label,
    leaf: &LeafCertificate,
    now: Timestamp,
    is_ordered: bool,
) -> Option<Finding> {
    let lifetime = leaf.lifetime;
    let left = lifetime.until.duration_since(now);
    let days = left.as_hours() / 24;
    let code = checks::CERTIFICATE_EXPIRY;
    if lifetime.from > now {
        let message = format!("{name}.pem is not valid before {}", lifetime.from);
        return Some(Finding::error(code, message).hint("check this machine's clock"));
    }
    if is_ordered {
        let message = format!("the certificate {name} has expired and is still served");
        let hint = Advice::new(
            &format!("windlass cert show {name}"),
            "see why it is not renewed",
        )
        .to_string();
        let expired = (lifetime.until <= now).then(|| Finding::warning(code, message));
        return expired.map(|finding| finding.hint(hint));
    }
    let finding = if lifetime.until <= now {
        let message = format!("{name}.pem expired {} days ago", -days);
        Finding::error(code, message)
    } else if left < SOON.min(lifetime.length() / 4) {
        Finding::warning(code, format!("{name}.pem expires in {days} days"))
    } else {
        return None;
    };
    Some(finding.hint("renew it and replace the file"))
}
