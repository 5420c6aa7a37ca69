//! Reads the worker's directories: `<name>.pem` for each certificate (chain and key), `<name>` for
//! each secret. A file that cannot be used becomes a finding that says why and never shows its
//! content.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use windlass_model::codes::{Code, checks};
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::{Finding, Findings};
use windlass_model::model::Model;
use windlass_model::secrets::{CertificateFacts, RenderSecrets, SecretText};

use super::{AtRest, certificate, stand_in};

const MAX_BYTES: u64 = 64 * 1024;

/// Where certificates and secrets are stored. A missing directory counts as an empty one.
#[derive(Debug, Clone, Default)]
pub struct Directories {
    pub certificates: Option<PathBuf>,
    pub secrets: Option<PathBuf>,
    /// Files with age identities, for the secrets in the repository.
    pub age_identities: Vec<PathBuf>,
    /// Where the worker stores the certificates that it orders. `None`: this worker orders none.
    pub ordered: Option<PathBuf>,
    /// How those are encrypted.
    pub at_rest: AtRest,
}

/// All usable certificates and secrets, and what is wrong with the others.
pub fn load(directories: &Directories) -> anyhow::Result<(RenderSecrets, Findings)> {
    let mut materials = RenderSecrets::none(stand_in::certificate()?);
    let mut findings = Findings::default();
    let folder = directories.certificates.as_deref();
    let given = certificates(folder, &AtRest::default(), &mut findings, |_| true);
    for (name, (pem, facts)) in given {
        materials.certificates.insert(name.clone(), pem);
        materials.facts.insert(name, facts);
    }
    for (name, path) in files(directories.secrets.as_deref(), &mut findings) {
        let read = read(&path, checks::SECRET_UNREADABLE, &mut findings);
        let Some(text) = read else { continue };
        let value = text.trim_end_matches(['\n', '\r']);
        if value.is_empty() {
            let message = format!("{} is empty", path.display());
            findings.push(Finding::error(checks::SECRET_UNREADABLE, message));
            continue;
        }
        materials.secrets.insert(name, SecretText::new(value));
    }
    Ok((materials, findings))
}

/// Adds the certificates that a secret provides; `materials` must have the secrets already. The
/// secret wins over a file of the same name.
pub fn by_secret(model: &Model, materials: &mut RenderSecrets) -> Findings {
    let mut findings = Findings::default();
    for (name, definition) in &model.certificates {
        let Some(secret) = &definition.secret else {
            continue;
        };
        let name = name.as_str();
        materials.certificates.remove(name);
        materials.facts.remove(name);
        let Some(text) = materials.secrets.get(secret.as_str()) else {
            continue;
        };
        // Reading a secret removes the last newline.
        let pem = format!("{}\n", text.reveal());
        match certificate::usable(&pem) {
            Ok(facts) => {
                let pem = SecretText::new(&pem);
                materials.certificates.insert(name.to_owned(), pem);
                materials.facts.insert(name.to_owned(), facts);
            }
            Err((code, why)) => {
                let message = format!(
                    "the secret `{}` cannot be used as the certificate `{name}`: {why}",
                    secret.as_str()
                );
                let finding = Finding::error(code, message).at(definition.place(secret));
                findings.push(finding.hint("store certificate, chain and private key in it, in this order and as PEM: `cat fullchain.pem privkey.pem | windlass secret set …`"));
            }
        }
    }
    findings
}

/// Adds what the worker ordered, for certificates that are to be ordered. Until one is issued, a
/// certificate given as a file serves in its place; without such a file it is pending.
pub fn ordered(
    directories: &Directories,
    model: &Model,
    materials: &mut RenderSecrets,
) -> Findings {
    let mut findings = Findings::default();
    let Some(directory) = directories.ordered.as_deref() else {
        return findings;
    };
    // Files of certificates that no definition has ordered may be damaged.
    let is_wanted = |name: &str| {
        let own = model.certificates.get(name);
        own.is_some_and(|own| own.acme.is_some())
    };
    let loaded = certificates(
        Some(directory),
        &directories.at_rest,
        &mut findings,
        is_wanted,
    );
    materials.add_ordered(model, loaded);
    findings
}

/// The usable certificates in the folder of ordered ones.
pub fn shelf(directory: &Path, at_rest: &AtRest) -> LoadedCertificates {
    let mut findings = Findings::default();
    certificates(Some(directory), at_rest, &mut findings, |_| false)
}

type LoadedCertificates = BTreeMap<String, (SecretText, CertificateFacts)>;

/// Every usable `<name>.pem` of a directory. Reports what is wrong with the others where
/// `is_reported` says so.
fn certificates(
    directory: Option<&Path>,
    at_rest: &AtRest,
    findings: &mut Findings,
    is_reported: impl Fn(&str) -> bool,
) -> LoadedCertificates {
    let mut found = BTreeMap::new();
    for (name, path) in files(directory, findings) {
        // Other files, such as a separate key, may lie beside the certificates.
        let Some(name) = name.strip_suffix(".pem") else {
            continue;
        };
        let mut own = Findings::default();
        if let Some(read) = usable_file(&path, at_rest, &mut own) {
            found.insert(name.to_owned(), read);
        }
        if is_reported(name) {
            findings.extend(own);
        }
    }
    found
}

/// Reads one of them; what is wrong with it becomes a finding.
fn usable_file(
    path: &Path,
    at_rest: &AtRest,
    findings: &mut Findings,
) -> Option<(SecretText, CertificateFacts)> {
    let text = read(path, checks::CERTIFICATE_UNREADABLE, findings)?;
    let pem = match at_rest.open(&text) {
        Ok(pem) => pem,
        Err(error) => {
            let message = format!("{} cannot be decrypted: {error}", path.display());
            findings.push(
                Finding::error(checks::CERTIFICATE_UNREADABLE, message)
                    .hint("give the worker the age identity that it had before (`age_identities`), or delete the file: the worker then restores the certificate from the nodes, or orders another one"),
            );
            return None;
        }
    };
    match certificate::usable(pem.reveal()) {
        Ok(facts) => Some((pem, facts)),
        Err((code, why)) => {
            findings.push(Finding::error(code, format!("{}: {why}", path.display())));
            None
        }
    }
}

/// The files of a directory by name, without hidden ones and editors' copies.
fn files(directory: Option<&Path>, findings: &mut Findings) -> BTreeMap<String, PathBuf> {
    let Some(directory) = directory else {
        return BTreeMap::new();
    };
    let entries = match std::fs::read_dir(directory) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return BTreeMap::new(),
        Err(error) => {
            let message = format!("{} cannot be read: {error}", directory.display());
            findings.push(Finding::error(checks::SECRET_UNREADABLE, message));
            return BTreeMap::new();
        }
    };
    let named = |entry: std::fs::DirEntry| {
        let name = entry.file_name().into_string().ok()?;
        let allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        let wanted = !name.starts_with('.') && name.chars().all(allowed) && entry.path().is_file();
        wanted.then(|| (name, entry.path()))
    };
    entries.flatten().filter_map(named).collect_map()
}

/// The text of one file. A file that other users can read is a warning, not an error.
fn read(path: &Path, code: Code, findings: &mut Findings) -> Option<String> {
    let shown = path.display();
    let mut text = String::new();
    let read = std::fs::File::open(path).and_then(|file| {
        let mode = file.metadata()?.permissions().mode();
        file.take(MAX_BYTES + 1).read_to_string(&mut text)?;
        Ok(mode)
    });
    let mode = match read {
        Ok(mode) => mode,
        Err(error) => {
            findings.push(Finding::error(
                code,
                format!("{shown} cannot be read: {error}"),
            ));
            return None;
        }
    };
    if text.len() as u64 > MAX_BYTES {
        let message = format!("{shown} is larger than {} KiB", MAX_BYTES / 1024);
        findings.push(Finding::error(code, message));
        return None;
    }
    if mode & 0o004 != 0 {
        let message = format!("every user of this machine can read {shown}");
        let exposed = Finding::warning(checks::MATERIAL_EXPOSED, message);
        findings.push(exposed.hint(format!("run `chmod o= {shown}`")));
    }
    Some(text)
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
