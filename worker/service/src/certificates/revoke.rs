//! Has a certificate revoked by the authority that issued it, even if the repository does not name
//! that authority.

use anyhow::{Context as _, anyhow};
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_model::acme::DesiredCertificate;
use windlass_model::model::Authority;
use windlass_model::model::names::Label;
use windlass_model::yaml::At;

use super::manager::{CertificateManager, DesiredCertificates};
use super::operations::access_of;
use crate::acme::{self, AcmeCredentials, Reason};

/// The authority that issued a certificate, and the credentials for it.
struct Issuer {
    authority: Authority,
    access: AcmeCredentials,
}

impl CertificateManager {
    /// Has its authority revoke the certificate in use.
    pub async fn revoke(
        &self,
        picture: &DesiredCertificates,
        name: &Label,
        reason: Reason,
        authority: Option<&str>,
    ) -> anyhow::Result<LeafCertificate> {
        let wanted = self.wanted(picture, name)?;
        let (_claimed, lock) = self.lock().await?;
        let pem = self.files.get(name).map_err(|why| anyhow!(why))?;
        let pem = pem.with_context(|| format!("there is no certificate {name} yet"))?;
        let leaf = LeafCertificate::read(pem.reveal()).map_err(|why| anyhow!(why))?;
        let Issuer { authority, access } = self.issuer(picture, wanted, authority).await?;
        let directory = authority.directory.value.as_str();
        let request = (&leaf, &pem, reason);
        acme::revoke(&self.journal, &authority, directory, &access, request)
            .await
            .map_err(|why| anyhow!(why))?;
        lock.release().await;
        Ok(leaf)
    }

    async fn issuer(
        &self,
        picture: &DesiredCertificates,
        wanted: &DesiredCertificate,
        named: Option<&str>,
    ) -> anyhow::Result<Issuer> {
        let acme = picture.model.cluster.acme.iter();
        let mut all = acme.flat_map(|acme| &acme.authorities).map(|at| &at.value);
        let ca_file = self.ca_file.as_deref();
        let known = |authority: &Authority| Issuer {
            access: access_of(authority, &wanted.contact, &picture.snapshot, ca_file),
            authority: authority.clone(),
        };
        if let Some(named) = named {
            let found = all.find(|own| own.name.as_str() == named);
            return found
                .map(known)
                .with_context(|| format!("cluster.yaml has no CA named {named}"));
        }
        let past = self.history(wanted).await?;
        let directory = past.issued.map(|issued| issued.directory);
        let directory = directory.filter(|own| !own.is_empty()).with_context(|| {
            format!(
                "the worker has no record of which CA issued {}: name it with `--authority`",
                wanted.name
            )
        })?;
        if let Some(found) = all.find(|own| own.directory.value == directory) {
            return Ok(known(found));
        }
        // The definitions do not name it, or name it with another URL.
        let origin = past.origin.map(|origin| origin.authority);
        let authority = Authority {
            name: origin.unwrap_or_else(|| wanted.name.clone()),
            directory: At::nowhere(directory),
            staging: None,
            root: None,
            eab: None,
        };
        let mut access = access_of(&authority, &wanted.contact, &picture.snapshot, ca_file);
        access.root = Some(self.files.roots());
        access.machines = true;
        Ok(Issuer { authority, access })
    }
}
