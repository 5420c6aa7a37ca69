//! Stores issued certificates: `<state>/certificates/<cluster>/<name>.pem`, chain and key, mode
//! 0600. Each file is replaced as a whole, so that rolls never read half of one. Rolls use them
//! like certificates that are given as files.

use std::fs::{DirBuilder, File, OpenOptions, Permissions, TryLockError};
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::{
    DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown, lchown,
};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use windlass_adapters::secrets::AtRest;
use windlass_adapters::secrets::x509::{self, LeafCertificate};
use windlass_model::ids::ClusterName;
use windlass_model::model::names::Label;
use windlass_model::secrets::SecretText;

/// The folder of one cluster.
#[derive(Debug, Clone)]
pub struct CertificateFiles {
    folder: PathBuf,
    at_rest: AtRest,
}

impl CertificateFiles {
    pub fn new(state: &Path, cluster: &ClusterName) -> Self {
        Self {
            folder: state.join("certificates").join(cluster.as_str()),
            at_rest: AtRest::default(),
        }
    }

    /// Any other folder, such as one that an operator names.
    pub fn at(folder: &Path) -> Self {
        Self {
            folder: folder.to_path_buf(),
            at_rest: AtRest::default(),
        }
    }

    /// Encrypts everything that is stored from now on.
    pub fn at_rest(self, at_rest: AtRest) -> Self {
        Self { at_rest, ..self }
    }

    /// Encrypts the files that were stored before the worker had an identity.
    pub fn seal(&self) -> Result<(), String> {
        let Ok(entries) = std::fs::read_dir(&self.folder) else {
            return Ok(());
        };
        for path in entries.flatten().map(|entry| entry.path()) {
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            let is_ours = path.extension().is_some_and(|extension| extension == "pem");
            if is_ours && self.at_rest.seals() && !text.is_empty() && !AtRest::is_sealed(&text) {
                self.write(&path, &SecretText::new(&text))?;
            }
        }
        Ok(())
    }

    /// Locks the cluster's orders on this machine until the returned file is closed, so that a
    /// command replaces no key or certificate in the middle of an order. `None`: another process
    /// has the lock.
    pub fn claim(&self) -> Result<Option<File>, String> {
        let path = self.folder.with_extension("lock");
        let opened = self.make_folder().and_then(|()| {
            // The worker can write to the folder, and root may run this: a symlink must not lead
            // root elsewhere.
            let mut options = OpenOptions::new();
            let options = options.write(true).create(true).truncate(false);
            let lock = options.custom_flags(libc::O_NOFOLLOW).open(&path)?;
            give_to_owner_above(&path)?;
            Ok(lock)
        });
        let lock = opened.map_err(|error| format!("cannot create {}: {error}", path.display()))?;
        match lock.try_lock() {
            Ok(()) => Ok(Some(lock)),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => {
                Err(format!("cannot lock {}: {error}", path.display()))
            }
        }
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    fn file(&self, certificate: &Label) -> PathBuf {
        self.folder.join(format!("{certificate}.pem"))
    }

    /// Replaces the stored chain and key.
    pub fn put(
        &self,
        certificate: &Label,
        chain: &str,
        key: &SecretText,
    ) -> Result<LeafCertificate, String> {
        x509::fits(chain, key.reveal())?;
        let leaf = LeafCertificate::read(chain)?;
        let text = format!("{}\n{}\n", chain.trim_end(), key.reveal().trim_end());
        self.put_whole(certificate, &SecretText::new(&text))?;
        Ok(leaf)
    }

    /// As `put`, with both in one text that was checked before. Returns the file's path.
    pub(crate) fn put_whole(
        &self,
        certificate: &Label,
        pem: &SecretText,
    ) -> Result<PathBuf, String> {
        let file = self.file(certificate);
        self.write(&file, pem)?;
        Ok(file)
    }

    /// As `put_whole`, unless the stored certificate was issued later. Returns whether it was
    /// replaced.
    pub(crate) fn put_newer(&self, certificate: &Label, pem: &SecretText) -> Result<bool, String> {
        let new = LeafCertificate::read(pem.reveal())?;
        let here = self.leaf(certificate).ok().flatten();
        if here.is_some_and(|here| here.der == new.der || here.lifetime.from > new.lifetime.from) {
            return Ok(false);
        }
        self.put_whole(certificate, pem).map(|_| true)
    }

    fn write(&self, file: &Path, pem: &SecretText) -> Result<(), String> {
        let failed = |why: String| format!("cannot write {}: {why}", file.display());
        let text = self.at_rest.seal(pem);
        let text = text.map_err(|error| failed(error.to_string()))?;
        self.persist(file, &text)
            .map_err(|error| failed(error.to_string()))
    }

    /// A command may run as root before the worker's first order; the worker must still be able to
    /// write.
    fn make_folder(&self) -> std::io::Result<()> {
        let above = self.folder.ancestors();
        let missing: Vec<&Path> = above
            .take_while(|folder| !folder.as_os_str().is_empty() && !folder.exists())
            .collect();
        for folder in missing.into_iter().rev() {
            match DirBuilder::new().mode(0o700).create(folder) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                made => made.and_then(|()| give_to_owner_above(folder))?,
            }
        }
        Ok(())
    }

    pub(super) fn persist(&self, file: &Path, text: &str) -> std::io::Result<()> {
        self.make_folder()?;
        let mut new = tempfile::Builder::new()
            .prefix(".new-")
            .tempfile_in(&self.folder)?;
        new.as_file()
            .set_permissions(Permissions::from_mode(0o600))?;
        new.write_all(text.as_bytes())?;
        // The worker must be able to read what root stores here.
        let folder = std::fs::metadata(&self.folder)?;
        if folder.uid() != new.as_file().metadata()?.uid() {
            fchown(new.as_file(), Some(folder.uid()), Some(folder.gid()))?;
        }
        new.as_file().sync_all()?;
        new.persist(file)?;
        File::open(&self.folder)?.sync_all()
    }

    /// Removes the certificate if it has expired. Returns whether none is left.
    pub(crate) fn remove_expired(&self, certificate: &Label) -> Result<bool, String> {
        let Some(leaf) = self.leaf(certificate)? else {
            return Ok(true);
        };
        if Timestamp::now() < leaf.lifetime.until {
            return Ok(false);
        }
        let file = self.file(certificate);
        let removed = std::fs::remove_file(&file);
        removed.map_err(|error| format!("cannot remove {}: {error}", file.display()))?;
        Ok(true)
    }

    /// Chain and key of a certificate, if one is stored.
    pub fn get(&self, certificate: &Label) -> Result<Option<SecretText>, String> {
        let file = self.file(certificate);
        match std::fs::read_to_string(&file) {
            Ok(text) => match self.at_rest.open(&text) {
                Ok(pem) => Ok(Some(pem)),
                Err(error) => Err(format!("cannot decrypt {}: {error}", file.display())),
            },
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(format!("cannot read {}: {error}", file.display())),
        }
    }

    pub fn leaf(&self, certificate: &Label) -> Result<Option<LeafCertificate>, String> {
        let pem = self.get(certificate)?;
        let leaf = pem.map(|pem| LeafCertificate::read(pem.reveal()));
        leaf.transpose()
            .map_err(|why| format!("cannot read {}: {why}", self.file(certificate).display()))
    }
}

/// Gives what root created to the owner of the folder above it.
fn give_to_owner_above(path: &Path) -> std::io::Result<()> {
    let above = path.parent().filter(|above| !above.as_os_str().is_empty());
    let above = std::fs::metadata(above.unwrap_or_else(|| Path::new(".")))?;
    let own = std::fs::symlink_metadata(path)?;
    if own.uid() == 0 && above.uid() != 0 {
        lchown(path, Some(above.uid()), Some(above.gid()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_that_leads_elsewhere_is_not_followed() {
        let state = tempfile::tempdir().unwrap();
        let files = CertificateFiles::new(state.path(), &"example".parse().unwrap());
        let victim = state.path().join("victim");
        std::fs::create_dir(state.path().join("certificates")).unwrap();
        let lock = files.folder().with_extension("lock");
        std::os::unix::fs::symlink(&victim, lock).unwrap();
        files.claim().unwrap_err();
        assert!(!victim.exists());
    }

    /// `sudo windlass cert …` before the worker's first order.
    #[test]
    fn what_root_makes_belongs_to_the_worker() {
        let state = tempfile::tempdir().unwrap();
        if std::fs::metadata(state.path()).unwrap().uid() != 0 {
            return;
        }
        lchown(state.path(), Some(65534), Some(65534)).unwrap();
        let files = CertificateFiles::new(state.path(), &"example".parse().unwrap());
        drop(files.claim().unwrap().unwrap());
        for made in [
            "certificates",
            "certificates/example",
            "certificates/example.lock",
        ] {
            let made = std::fs::metadata(state.path().join(made)).unwrap();
            assert_eq!((made.uid(), made.gid()), (65534, 65534));
        }
    }
}
