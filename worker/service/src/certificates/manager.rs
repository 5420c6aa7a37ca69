//! Reads which certificates the cluster needs, which it has and which are due, from where the
//! worker stores it. Orders nothing.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use windlass_adapters::git::source::GitSource;
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_adapters::secrets::{self, Directories};
use windlass_adapters::store::Store;
use windlass_model::acme::{DesiredCertificate, Issued, OrderHistory, desired};
use windlass_model::collect::CollectMap as _;
use windlass_model::encrypted_secrets;
use windlass_model::ids::{ClusterName, Digest};
use windlass_model::model::names::Label;
use windlass_model::model::{self, Model};
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;

use crate::acme::{CertificateFiles, OrderJournal, named_roots};

/// Where one cluster's certificates are stored.
#[derive(Debug, Clone)]
pub struct CertificateManager {
    pub cluster: ClusterName,
    pub source: GitSource,
    pub store: Store,
    pub journal: OrderJournal,
    pub files: CertificateFiles,
    /// Without `ordered` at a worker that orders nothing.
    pub directories: Directories,
    /// Further roots for the connections to authorities.
    pub ca_file: Option<PathBuf>,
}

/// What the commit that was rolled out last says of certificates.
#[derive(Debug, Clone)]
pub struct DesiredCertificates {
    pub snapshot: Arc<Snapshot>,
    pub model: Arc<Model>,
    pub ordered: BTreeMap<Label, DesiredCertificate>,
}

impl DesiredCertificates {
    /// The configured `alert_days`, for WL328.
    pub fn alert_days(&self) -> Option<u32> {
        alert_days(&self.model)
    }
}

pub(super) fn alert_days(model: &Model) -> Option<u32> {
    model.cluster.acme.as_ref().and_then(|acme| acme.alert_days)
}

/// The commit that says which certificates to order: the one rolled out last. A new database does
/// not know it, and takes the commit that was checked last.
pub async fn rolled(
    store: &Store,
    source: &GitSource,
    journal: &OrderJournal,
) -> anyhow::Result<Option<Arc<Snapshot>>> {
    let record = store.cluster(journal.cluster()).await?;
    // Another worker may have rolled since.
    let shared = journal.rolled().await?.filter(|_| journal.is_common());
    let commit = match (shared, record.rolled, record.seen) {
        (Some((rolled, _)), ..) | (None, Some(rolled), _) => rolled,
        (None, None, Some(seen)) => {
            source.verify(&seen).await?;
            seen
        }
        (None, None, None) => return Ok(None),
    };
    let mut snapshot = source.rolled_snapshot(&commit).await;
    if snapshot.is_err() && journal.is_common() {
        source.fetch().await?;
        snapshot = source.rolled_snapshot(&commit).await;
    }
    if journal.is_common() {
        source.verify(&commit).await?;
    }
    let snapshot = snapshot.with_context(|| format!("cannot read commit {commit}"))?;
    Ok(Some(Arc::new(snapshot)))
}

/// Describes the stored certificate. One that an operator put there counts as ordered if its names
/// and key are the desired ones.
pub fn issued(
    wanted: &DesiredCertificate,
    leaf: &LeafCertificate,
    stored: Option<Issued>,
) -> Issued {
    if let Some(stored) = stored.filter(|stored| stored.serial == leaf.serial) {
        return stored;
    }
    let fits = leaf.is_for(&wanted.names) && leaf.key == Some(wanted.key);
    Issued {
        serial: leaf.serial.clone(),
        lifetime: leaf.lifetime,
        terms: if fits {
            wanted.terms()
        } else {
            Digest::of(leaf.serial.as_bytes())
        },
        directory: String::new(),
    }
}

impl CertificateManager {
    /// Imports what other workers know. `false`: one of them is ordering, and nothing was imported.
    pub async fn refresh(&self) -> anyhow::Result<bool> {
        let Some(lock) = self.journal.lock().await? else {
            return Ok(false);
        };
        lock.release().await;
        Ok(true)
    }

    /// `None` if nothing was rolled out yet, or if the repository is another cluster's.
    pub async fn picture(&self) -> anyhow::Result<Option<DesiredCertificates>> {
        let Some(snapshot) = rolled(&self.store, &self.source, &self.journal).await? else {
            return Ok(None);
        };
        self.picture_of(snapshot).await
    }

    pub(crate) async fn picture_of(
        &self,
        snapshot: Arc<Snapshot>,
    ) -> anyhow::Result<Option<DesiredCertificates>> {
        let reading = Arc::clone(&snapshot);
        let loaded = tokio::task::spawn_blocking(move || model::load(&reading)).await?;
        let model = loaded
            .model
            .filter(|model| model.cluster.name == self.cluster);
        if let Some(model) = &model
            && let Err(why) = self.files.keep_roots(&named_roots(model, &snapshot))
        {
            tracing::warn!(cluster = %self.cluster, why, "cannot store the CAs' roots; gates may reject their certificates");
        }
        Ok(model.map(|model| DesiredCertificates {
            snapshot,
            ordered: desired(&model)
                .into_iter()
                .map(|wanted| (wanted.name.clone(), wanted))
                .collect_map(),
            model,
        }))
    }

    /// As `picture`, with an error for the operator where there is none.
    pub async fn pictured(&self) -> anyhow::Result<DesiredCertificates> {
        self.picture().await?.with_context(|| {
            format!(
                "no commit of {} was rolled out yet, so its certificates are unknown",
                self.cluster
            )
        })
    }

    /// The certificate with the name that an operator typed.
    pub fn named(&self, picture: &DesiredCertificates, name: &str) -> anyhow::Result<Label> {
        if let Some((known, _)) = picture.model.certificates.get_key_value(name) {
            return Ok(known.clone());
        }
        let all: Vec<&str> = picture
            .model
            .certificates
            .keys()
            .map(Label::as_str)
            .collect();
        bail!(
            "the commit rolled out last has no certificate named {name:?}; it has {}",
            if all.is_empty() {
                "none".to_owned()
            } else {
                all.join(", ")
            }
        )
    }

    /// The history of an ordered certificate, from local records only.
    pub async fn history(&self, wanted: &DesiredCertificate) -> anyhow::Result<OrderHistory> {
        let mut known = self.journal.history(wanted).await?;
        let leaf = self.files.leaf(&wanted.name).ok().flatten();
        let stored = known.issued.take();
        known.issued = leaf.as_ref().map(|leaf| issued(wanted, leaf, stored));
        let suggestion = self.journal.suggestion(&wanted.name).await?;
        let fitting =
            suggestion.filter(|own| leaf.as_ref().is_some_and(|leaf| leaf.serial == own.serial));
        known.window = fitting.and_then(|own| own.window);
        Ok(known)
    }

    /// Chain and key that rolls use: of the ordered certificate, else of the one from a secret or a
    /// file.
    pub fn pem(
        &self,
        picture: &DesiredCertificates,
        name: &Label,
    ) -> Result<Option<SecretText>, String> {
        let ordered = picture.ordered.contains_key(name);
        if let (true, Some(pem)) = (ordered, self.files.get(name)?) {
            return Ok(Some(pem));
        }
        let definition = picture.model.certificates.get(name);
        if let Some(secret) = definition.and_then(|own| own.secret.as_ref()) {
            return self.secret(picture, secret.as_str());
        }
        let Some(folder) = &self.directories.certificates else {
            return Ok(None);
        };
        let given = CertificateFiles::at(folder).get(name)?;
        let Some(pem) = given else { return Ok(None) };
        match secrets::usable(pem.reveal()) {
            Ok(_) => Ok(Some(pem)),
            Err((code, why)) => Err(format!("{}/{name}.pem: {why} [{code}]", folder.display())),
        }
    }
}

impl CertificateManager {
    /// Chain and key from a secret. Decrypts no other secret of the repository.
    fn secret(
        &self,
        picture: &DesiredCertificates,
        name: &str,
    ) -> Result<Option<SecretText>, String> {
        let (given, _) = secrets::load(&self.directories).map_err(|error| error.to_string())?;
        let identities = &self.directories.age_identities;
        let sealed = encrypted_secrets::all(&picture.snapshot).find(|sealed| sealed.name == name);
        let text = match (given.secrets.get(name), sealed) {
            (Some(text), _) => text.clone(),
            (None, Some(sealed)) if !identities.is_empty() => {
                secrets::age::open(sealed.armored, identities)
                    .map_err(|error| format!("{}: {error}", sealed.path))?
            }
            (None, _) => return Ok(None),
        };
        let pem = SecretText::new(&format!("{}\n", text.reveal()));
        match secrets::usable(pem.reveal()) {
            Ok(_) => Ok(Some(pem)),
            Err((code, why)) => Err(format!("the secret {name}: {why} [{code}]")),
        }
    }
}
