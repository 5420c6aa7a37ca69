//! Parses certificates, and checks that chain and key are what was ordered.

use std::collections::BTreeSet;

use jiff::Timestamp;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use windlass_model::acme::Lifetime;
use windlass_model::model::KeyType;
use windlass_model::model::names::CertName;
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};
use x509_parser::public_key::PublicKey;

/// The first certificate of a PEM file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeafCertificate {
    pub der: CertificateDer<'static>,
    /// In hexadecimal digits.
    pub serial: String,
    pub lifetime: Lifetime,
    /// In lower case.
    pub names: BTreeSet<String>,
    /// `None` for a type that the worker never orders.
    pub key: Option<KeyType>,
    pub issuer: String,
    pub is_self_signed: bool,
}

impl LeafCertificate {
    pub fn read(pem: &str) -> Result<Self, String> {
        let der = CertificateDer::from_pem_slice(pem.as_bytes())
            .map_err(|error| format!("it contains no certificate: {error}"))?;
        Self::parse(der)
    }

    pub fn parse(der: CertificateDer<'static>) -> Result<Self, String> {
        let (_, leaf) = X509Certificate::from_der(&der)
            .map_err(|error| format!("the certificate cannot be parsed: {error}"))?;
        let time = |time: x509_parser::time::ASN1Time| {
            Timestamp::from_second(time.timestamp()).map_err(|error| error.to_string())
        };
        let alternative = leaf.subject_alternative_name().ok().flatten();
        let names = alternative
            .iter()
            .flat_map(|names| &names.value.general_names);
        let names = names.filter_map(|name| match name {
            GeneralName::DNSName(name) => Some(name.to_ascii_lowercase()),
            _ => None,
        });
        let read = Self {
            serial: serial(&leaf),
            lifetime: Lifetime {
                from: time(leaf.validity().not_before)?,
                until: time(leaf.validity().not_after)?,
            },
            names: names.collect(),
            key: kind(&leaf),
            issuer: leaf.issuer().to_string(),
            is_self_signed: leaf.issuer() == leaf.subject(),
            der: der.clone(),
        };
        Ok(read)
    }

    /// Its names, without those that no host can have.
    pub fn names(&self) -> impl Iterator<Item = CertName> {
        self.names.iter().filter_map(|name| name.parse().ok())
    }

    /// Whether clients accept it for this name.
    pub fn covers(&self, wanted: &CertName) -> bool {
        let host = wanted.host();
        self.names()
            .any(|own| own == *wanted || host.as_ref().is_some_and(|host| own.covers(host)))
    }

    /// Whether it is for exactly these names.
    pub fn is_for(&self, names: &[CertName]) -> bool {
        let wanted: BTreeSet<&str> = names.iter().map(CertName::as_str).collect();
        self.names
            .iter()
            .map(String::as_str)
            .collect::<BTreeSet<_>>()
            == wanted
    }
}

/// In hexadecimal digits.
pub fn serial(leaf: &X509Certificate<'_>) -> String {
    hex::encode(leaf.raw_serial())
}

fn kind(leaf: &X509Certificate<'_>) -> Option<KeyType> {
    match leaf.public_key().parsed().ok()? {
        PublicKey::EC(point) => match point.key_size() {
            256 => Some(KeyType::EcdsaP256),
            384 => Some(KeyType::EcdsaP384),
            _ => None,
        },
        PublicKey::RSA(key) => match key.key_size() {
            2048 => Some(KeyType::Rsa2048),
            4096 => Some(KeyType::Rsa4096),
            _ => None,
        },
        _ => None,
    }
}

/// Whether chain and key match.
pub fn fits(chain: &str, key: &str) -> Result<(), String> {
    let certificates =
        CertificateDer::pem_slice_iter(chain.as_bytes()).collect::<Result<Vec<_>, _>>();
    let certificates = certificates.map_err(|error| format!("the chain is not PEM: {error}"))?;
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes())
        .map_err(|_| "the private key cannot be read".to_owned())?;
    let provider = crate::tls_client::crypto_provider();
    let pair = CertifiedKey::from_der(certificates, key, &provider);
    pair.map(drop)
        .map_err(|error| format!("chain and key do not match: {error}"))
}
