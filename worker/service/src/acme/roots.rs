//! Stores the roots that the repository names for authorities: gates (`probe`) must trust what is
//! issued there. They are stored beside the certificates, because a roll that resumes after a crash
//! has no repository at hand.

use std::path::PathBuf;

use pem::{EncodeConfig, LineEnding};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use windlass_model::model::Model;
use windlass_model::snapshot::Snapshot;
use x509_parser::prelude::{FromDer as _, X509Certificate};

use super::certificate_files::CertificateFiles;

/// The `root` of every authority of the cluster, PEM.
pub(crate) fn named(model: &Model, snapshot: &Snapshot) -> String {
    let authorities = model.cluster.acme.iter().flat_map(|acme| &acme.authorities);
    let files = authorities.filter_map(|own| snapshot.file(own.root.as_ref()?));
    let texts = files.map(|pem| String::from_utf8_lossy(pem).trim().to_owned() + "\n");
    texts.collect()
}

impl CertificateFiles {
    fn roots_file(&self) -> PathBuf {
        self.folder().with_extension("roots")
    }

    /// All trusted roots, PEM.
    pub fn roots(&self) -> String {
        std::fs::read_to_string(self.roots_file()).unwrap_or_default()
    }

    /// Replaces the roots that gates trust. An authority's earlier root stays while a stored
    /// certificate ends in it.
    pub(crate) fn keep_roots(&self, named: &str) -> Result<(), String> {
        let before = self.roots();
        let mut roots = named.to_owned();
        let issuers = self.issuers();
        let current = pem::parse_many(named).unwrap_or_default();
        let with_lf = EncodeConfig::new().set_line_ending(LineEnding::LF);
        for root in pem::parse_many(&before).unwrap_or_default() {
            let is_needed = X509Certificate::from_der(root.contents())
                .is_ok_and(|(_, root)| issuers.contains(&root.subject().as_raw().to_vec()));
            if is_needed && !current.contains(&root) {
                roots.push_str(&pem::encode_config(&root, with_lf));
            }
        }
        if roots == before {
            return Ok(());
        }
        let file = self.roots_file();
        self.persist(&file, &roots)
            .map_err(|error| format!("cannot write {}: {error}", file.display()))
    }

    /// The issuer of the last certificate in each stored chain.
    fn issuers(&self) -> Vec<Vec<u8>> {
        let entries = std::fs::read_dir(self.folder()).into_iter().flatten();
        let names = entries.flatten().filter_map(|entry| {
            let name = entry.file_name().into_string().ok()?;
            name.strip_suffix(".pem")?.parse().ok()
        });
        let last = names.filter_map(|name| {
            let pem = self.get(&name).ok()??;
            let chain = CertificateDer::pem_slice_iter(pem.reveal().as_bytes());
            let last = chain.flatten().last()?;
            let (_, last) = X509Certificate::from_der(&last).ok()?;
            Some(last.issuer().as_raw().to_vec())
        });
        last.collect()
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
    use windlass_model::secrets::SecretText;

    use super::*;

    fn root(name: &str) -> CertifiedIssuer<'static, KeyPair> {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let kind = rcgen::DnType::CommonName;
        params.distinguished_name.push(kind, name);
        CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
    }

    #[test]
    fn the_root_before_is_trusted_for_as_long_as_a_certificate_ends_in_it() {
        let state = tempfile::tempdir().unwrap();
        let files = CertificateFiles::new(state.path(), &"example".parse().unwrap());
        let (old, new) = (root("old"), root("new"));
        let put = |issuer: &CertifiedIssuer<'_, KeyPair>| {
            let key = KeyPair::generate().unwrap();
            let params = CertificateParams::new(vec!["blog.example.org".to_owned()]).unwrap();
            let leaf = params.signed_by(&key, issuer).unwrap();
            let pem = SecretText::new(&(leaf.pem() + &key.serialize_pem()));
            files.put_whole(&"blog".parse().unwrap(), &pem).unwrap();
        };
        files.keep_roots("").unwrap();
        assert!(
            !state.path().join("certificates").exists(),
            "nothing to keep"
        );
        files.keep_roots(&old.pem()).unwrap();
        put(&old);
        files.keep_roots(&new.pem()).unwrap();
        let trusted =
            |root: &CertifiedIssuer<'_, KeyPair>| files.roots().contains(root.pem().trim());
        assert!(trusted(&old) && trusted(&new));
        put(&new);
        files.keep_roots(&new.pem()).unwrap();
        assert!(!trusted(&old) && trusted(&new));
    }
}
