//! Revokes a certificate with its own key (RFC 8555, section 7.6): the account that ordered it may
//! be lost, and a stolen key is urgent.

use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use instant_acme::Problem;
use rustls::SignatureScheme;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::{Value, json};
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_model::secrets::SecretText;
use x509_parser::prelude::{FromDer as _, X509Certificate};
use x509_parser::public_key::PublicKey;

use super::error::problem_text;
use super::transport::Transport;

const NONCE: &str = "replay-nonce";
/// An authority may refuse a nonce and accept the next one.
const TRIES: usize = 5;

/// The certificate's key as JSON, and how it signs.
struct Signer {
    key: Value,
    algorithm: &'static str,
    signer: Box<dyn rustls::sign::Signer>,
    /// Bytes in each half of an ECDSA signature.
    half: Option<usize>,
}

/// Has the authority at this directory revoke the certificate, with this reason code (RFC 5280).
pub(super) async fn revoke(
    transport: &Transport,
    directory: &str,
    (leaf, key): (&LeafCertificate, &SecretText),
    reason: u8,
) -> Result<(), String> {
    let signer = Signer::of(leaf, key)?;
    let (_, _, body) = request(transport, Method::GET, directory, None).await?;
    let urls: Value = serde_json::from_slice(&body)
        .map_err(|_| format!("{directory} answers, but not as an ACME server does"))?;
    let url = |name: &str| {
        let url = urls[name].as_str().map(str::to_owned);
        url.ok_or_else(|| format!("{directory} names no `{name}`"))
    };
    let (new_nonce, revoke) = (url("newNonce")?, url("revokeCert")?);
    let payload = json!({"certificate": encoded(&leaf.der), "reason": reason}).to_string();
    let mut refusal = String::new();
    for _ in 0..TRIES {
        let (_, headers, _) = request(transport, Method::HEAD, &new_nonce, None).await?;
        let nonce = headers.get(NONCE).and_then(|own| own.to_str().ok());
        let nonce = nonce.ok_or_else(|| format!("{new_nonce} sends no nonce"))?;
        let body = signer.signed(&revoke, nonce, &payload)?;
        let (status, _, answer) = request(transport, Method::POST, &revoke, Some(body)).await?;
        if status.is_success() {
            return Ok(());
        }
        let Ok(problem) = serde_json::from_slice::<Problem>(&answer) else {
            return Err(format!("{revoke} answers {status}"));
        };
        let kind = problem.r#type.as_deref().unwrap_or_default();
        if kind.ends_with(":alreadyRevoked") {
            return Ok(());
        }
        refusal = problem_text(&problem);
        if !kind.ends_with(":badNonce") {
            break;
        }
    }
    Err(refusal)
}

async fn request(
    transport: &Transport,
    method: Method,
    url: &str,
    body: Option<String>,
) -> Result<(StatusCode, HeaderMap, Bytes), String> {
    let uri: Uri = url.parse().map_err(|_| format!("{url:?} is not a URL"))?;
    let mut headers = HeaderMap::new();
    if body.is_some() {
        let kind = HeaderValue::from_static("application/jose+json");
        headers.insert(header::CONTENT_TYPE, kind);
    }
    let body = Bytes::from(body.unwrap_or_default());
    let asked = transport.exchange(method, &uri, headers, body).await;
    asked.map_err(|error| error.to_string())
}

fn encoded(bytes: &[u8]) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}

impl Signer {
    fn of(leaf: &LeafCertificate, key: &SecretText) -> Result<Self, String> {
        let unusable = || "the certificate's key cannot sign".to_owned();
        let (_, own) = X509Certificate::from_der(&leaf.der).map_err(|error| error.to_string())?;
        let public = own.public_key().parsed().map_err(|_| unusable())?;
        let (key_shown, algorithm, scheme, half) = match &public {
            PublicKey::EC(point) => {
                let (curve, algorithm, scheme, half) = match point.key_size() {
                    256 => ("P-256", "ES256", SignatureScheme::ECDSA_NISTP256_SHA256, 32),
                    _ => ("P-384", "ES384", SignatureScheme::ECDSA_NISTP384_SHA384, 48),
                };
                // Uncompressed: 4, x, y.
                let x = point.data().get(1..=half).ok_or_else(unusable)?;
                let y = point.data().get(half + 1..).ok_or_else(unusable)?;
                let shown = json!({"kty": "EC", "crv": curve, "x": encoded(x), "y": encoded(y)});
                (shown, algorithm, scheme, Some(half))
            }
            PublicKey::RSA(own) => {
                let plain = |number: &[u8]| {
                    let zeros = number.iter().take_while(|byte| **byte == 0).count();
                    encoded(number.get(zeros..).unwrap_or_default())
                };
                let shown =
                    json!({"kty": "RSA", "n": plain(own.modulus), "e": plain(own.exponent)});
                (shown, "RS256", SignatureScheme::RSA_PKCS1_SHA256, None)
            }
            _ => return Err(unusable()),
        };
        let private = PrivateKeyDer::from_pem_slice(key.reveal().as_bytes());
        let private = private.map_err(|_| "the certificate's key cannot be read".to_owned())?;
        let private = rustls::crypto::ring::sign::any_supported_type(&private);
        let signer = private.ok().and_then(|own| own.choose_scheme(&[scheme]));
        Ok(Self {
            key: key_shown,
            algorithm,
            signer: signer.ok_or_else(unusable)?,
            half,
        })
    }

    fn signed(&self, url: &str, nonce: &str, payload: &str) -> Result<String, String> {
        let head = json!({"alg": self.algorithm, "jwk": self.key, "nonce": nonce, "url": url});
        let head = encoded(head.to_string().as_bytes());
        let payload = encoded(payload.as_bytes());
        let signature = self.signer.sign(format!("{head}.{payload}").as_bytes());
        let signature = signature.map_err(|error| error.to_string())?;
        let signature = match self.half {
            Some(half) => halves(&signature, half).ok_or("the signature cannot be read")?,
            None => signature,
        };
        let signature = encoded(&signature);
        let whole = json!({"protected": head, "payload": payload, "signature": signature});
        Ok(whole.to_string())
    }
}

/// Converts an ECDSA signature from a sequence of two numbers (DER), as TLS wants it, to the two in
/// a row, as JOSE does.
fn halves(der: &[u8], half: usize) -> Option<Vec<u8>> {
    // All lengths are below 128 here, so each is one byte.
    let mut rest = der.get(2..)?;
    let mut both = Vec::new();
    for _ in 0..2 {
        let length = usize::from(*rest.get(1)?);
        let number = rest.get(2..2 + length)?;
        let zeros = number.len().saturating_sub(half);
        let number = number.get(zeros..)?;
        both.resize(both.len() + half - number.len(), 0);
        both.extend_from_slice(number);
        rest = rest.get(2 + length..)?;
    }
    Some(both)
}

#[cfg(test)]
mod tests {
    use super::halves;

    #[test]
    fn numbers_of_a_signature_are_filled_up_and_lose_their_sign() {
        let der = [0x30, 9, 2, 3, 0, 0x81, 7, 2, 1, 5];
        assert_eq!(halves(&der, 2).unwrap(), [0x81, 7, 0, 5]);
        assert_eq!(halves(&der[..8], 2), None);
    }
}
