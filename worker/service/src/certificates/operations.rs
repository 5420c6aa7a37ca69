//! What operators do with a certificate. A command that changes a file or an account locks the
//! worker's orders meanwhile. New certificates are left to the worker, so that nothing is ordered
//! twice.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow, bail};
use jiff::Timestamp;
use windlass_adapters::secrets;
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_model::acme::served::time_left;
use windlass_model::acme::{DesiredCertificate, DueReason, due};
use windlass_model::finding::{Finding, Findings};
use windlass_model::model::Authority;
use windlass_model::model::names::Label;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;

use super::manager::{CertificateManager, DesiredCertificates};
use crate::acme::{self, AcmeCredentials, CertificateFiles, OrderLock};

/// An order may wait for its authority this long.
const LOCK_TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// No PEM file is larger.
const MAX_BYTES: u64 = 64 * 1024;

/// Why an operation failed.
#[derive(Debug, thiserror::Error)]
pub enum OperationError {
    /// The given certificate cannot be used, and why.
    #[error("the certificate cannot be used")]
    Refused(Findings),
    #[error(transparent)]
    Failed(#[from] anyhow::Error),
}

/// The certificate that an import put in use.
#[derive(Debug)]
pub struct Imported {
    pub name: Label,
    pub file: PathBuf,
    pub serial: String,
    /// Its remaining lifetime, as text.
    pub left: String,
    /// Warnings, which did not prevent the import.
    pub findings: Findings,
    /// Why the worker orders another one at once.
    pub replaced: Option<DueReason>,
}

impl CertificateManager {
    pub(super) fn wanted<'p>(
        &self,
        picture: &'p DesiredCertificates,
        name: &Label,
    ) -> anyhow::Result<&'p DesiredCertificate> {
        picture.ordered.get(name).with_context(|| {
            format!(
                "{name} is supplied as a file and not ordered: replace it with `windlass cert import`"
            )
        })
    }

    /// Waits until no worker has an active order, and prevents new ones until both guards are
    /// dropped.
    pub(super) async fn lock(&self) -> anyhow::Result<(File, OrderLock)> {
        let deadline = Instant::now() + LOCK_TIMEOUT;
        loop {
            if let Some(claimed) = self.files.claim().map_err(|why| anyhow!(why))?
                && let Some(lock) = self.journal.lock().await?
            {
                return Ok((claimed, lock));
            }
            if Instant::now() > deadline {
                bail!("a worker has been ordering for two minutes; try again later");
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Fails if the worker does not order this certificate.
    pub fn is_ordered(&self, picture: &DesiredCertificates, name: &Label) -> anyhow::Result<()> {
        self.wanted(picture, name).map(drop)
    }

    /// Replaces the account's key at the named authority, or at all. Returns the authorities'
    /// names.
    pub async fn roll_keys(
        &self,
        picture: &DesiredCertificates,
        named: Option<&str>,
    ) -> anyhow::Result<Vec<Label>> {
        let acme = picture.model.cluster.acme.as_ref();
        let acme = acme.context("cluster.yaml has no `acme`: the worker orders nothing")?;
        let contact: Vec<String> = acme.contact.iter().map(|at| at.value.clone()).collect();
        let (_claimed, lock) = self.lock().await?;
        let mut rolled = Vec::new();
        for authority in acme.authorities.iter().map(|at| &at.value) {
            if named.is_some_and(|named| authority.name.as_str() != named) {
                continue;
            }
            let directory = authority.directory.value.as_str();
            if self.journal.credentials(directory).await?.is_none() {
                continue;
            }
            let access = access_of(
                authority,
                &contact,
                &picture.snapshot,
                self.ca_file.as_deref(),
            );
            acme::roll_account_key(&self.journal, authority, directory, &access)
                .await
                .map_err(|why| anyhow!(why))?;
            rolled.push(authority.name.clone());
        }
        lock.release().await;
        if rolled.is_empty() {
            bail!("no key was replaced: this worker has no account there");
        }
        Ok(rolled)
    }

    /// Puts a PEM file in use, after checking it.
    pub async fn import(
        &self,
        picture: &DesiredCertificates,
        name: &Label,
        file: &Path,
    ) -> Result<Imported, OperationError> {
        let pem = read(file)?;
        let now = Timestamp::now();
        let definition = picture.model.certificates.get(name);
        if let Some(secret) = definition.and_then(|own| own.secret.as_ref()) {
            let secret = secret.as_str();
            let why = anyhow!(
                "{name} is supplied as the secret {secret}: replace it with `windlass secret set {secret}` in the repository"
            );
            return Err(OperationError::Failed(why));
        }
        let findings = self.examine(picture, name, &pem, now)?;
        let leaf = LeafCertificate::read(pem.reveal()).map_err(|why| anyhow!(why))?;
        let wanted = picture.ordered.get(name);
        let files = match (&wanted, &self.directories.certificates) {
            (Some(_), _) => self.files.clone(),
            (None, Some(folder)) => CertificateFiles::at(folder),
            (None, None) => {
                let why =
                    "cannot store the certificate: worker.yaml names no folder as `certificates`";
                return Err(OperationError::Failed(anyhow!(why)));
            }
        };
        let (claimed, lock) = self.lock().await?;
        if wanted.is_some() && self.journal.is_common() {
            self.not_older(name, &leaf)?;
        }
        let file = files.put_whole(name, &pem).map_err(|why| anyhow!(why))?;
        if wanted.is_some() {
            self.journal
                .publish_change(name)
                .await
                .map_err(anyhow::Error::new)?;
        }
        lock.release().await;
        drop(claimed);
        let mut replaced = None;
        if let Some(wanted) = wanted {
            let known = self.history(wanted).await?;
            let next = due(wanted, &known, now).filter(|due| due.at <= now);
            replaced = next.map(|due| due.why);
        }
        Ok(Imported {
            name: name.clone(),
            file,
            serial: leaf.serial,
            left: time_left(leaf.lifetime.until, now),
            findings,
            replaced,
        })
    }

    /// Workers that share a cluster use the certificate that was issued last: they would replace an
    /// older one again.
    fn not_older(&self, name: &Label, new: &LeafCertificate) -> anyhow::Result<()> {
        let here = self.files.leaf(name).ok().flatten();
        match here.filter(|here| here.lifetime.from > new.lifetime.from) {
            Some(here) => bail!(
                "the certificate {name} in use was issued later ({}) than this one ({}), and workers that share a cluster use the one issued last: import one that was issued later, or give the certificate as a file",
                here.lifetime.from,
                new.lifetime.from
            ),
            None => Ok(()),
        }
    }

    /// What is wrong with a PEM file as this certificate. Errors make it `Refused`.
    fn examine(
        &self,
        picture: &DesiredCertificates,
        name: &Label,
        pem: &SecretText,
        now: Timestamp,
    ) -> Result<Findings, OperationError> {
        let mut findings = Findings::default();
        match secrets::usable(pem.reveal()) {
            Ok(_) => findings.extend(secrets::fits(&picture.model, name, pem, now)),
            Err((code, why)) => findings.push(Finding::error(
                code,
                format!("the file cannot be used: {why}"),
            )),
        }
        if findings.has_errors() {
            return Err(OperationError::Refused(findings));
        }
        Ok(findings)
    }

    /// Writes chain and key into a folder, readable by the owner only. Returns the file's path.
    pub fn export(
        &self,
        picture: &DesiredCertificates,
        name: &Label,
        out: &Path,
    ) -> anyhow::Result<PathBuf> {
        let pem = self.there(picture, name)?;
        CertificateFiles::at(out)
            .put_whole(name, &pem)
            .map_err(|why| anyhow!(why))
    }

    /// Chain and key; an error where there are none.
    pub fn there(&self, picture: &DesiredCertificates, name: &Label) -> anyhow::Result<SecretText> {
        let pem = self.pem(picture, name).map_err(|why| anyhow!(why))?;
        pem.with_context(|| format!("there is no certificate {name} here yet"))
    }
}

fn read(file: &Path) -> anyhow::Result<SecretText> {
    use std::io::Read as _;
    let mut text = String::new();
    let read = File::open(file).and_then(|file| file.take(MAX_BYTES + 1).read_to_string(&mut text));
    read.with_context(|| format!("{} cannot be read", file.display()))?;
    if text.len() as u64 > MAX_BYTES {
        bail!("{} is larger than {} KiB", file.display(), MAX_BYTES / 1024);
    }
    Ok(SecretText::new(&text))
}

pub(super) fn access_of(
    authority: &Authority,
    contact: &[String],
    snapshot: &Snapshot,
    ca_file: Option<&Path>,
) -> AcmeCredentials {
    let root = authority.root.as_ref().and_then(|root| snapshot.file(root));
    AcmeCredentials {
        root: root.map(|pem| String::from_utf8_lossy(pem).into_owned()),
        machines: false,
        ca_file: ca_file.map(Path::to_owned),
        // An existing account needs no binding.
        eab: None,
        zone_key: None,
        contact: contact.to_vec(),
    }
}
