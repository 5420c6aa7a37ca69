//! What is known of public certificate authorities without asking them.

use crate::model::names::is_under;

pub(super) const LETS_ENCRYPT: &str = "letsencrypt.org";

const SECTIGO: &[&str] = &[
    "sectigo.com",
    "trust-provider.com",
    "usertrust.com",
    "comodoca.com",
    "comodo.com",
    "entrust.net",
    "affirmtrust.com",
];

/// The domain of its directories, and the names that CAA records may call it; the usual one first.
const KNOWN: [(&str, &[&str]); 9] = [
    (LETS_ENCRYPT, &[LETS_ENCRYPT]),
    ("zerossl.com", SECTIGO),
    ("sectigo.com", SECTIGO),
    ("pki.goog", &["pki.goog"]),
    ("ssl.com", &["ssl.com"]),
    ("actalis.com", &["actalis.it"]),
    ("buypass.com", &["buypass.com", "buypass.no"]),
    ("globalsign.com", &["globalsign.com"]),
    ("harica.gr", &["harica.gr"]),
];

/// Its domain and its names in CAA records, if the directory is a well-known authority's.
pub(super) fn at(directory: &str) -> Option<(&'static str, &'static [&'static str])> {
    let host = directory
        .strip_prefix("https://")?
        .split(['/', ':'])
        .next()?;
    let host = host.trim_end_matches('.').to_ascii_lowercase();
    KNOWN
        .into_iter()
        .find(|(domain, _)| is_under(&host, domain))
}
