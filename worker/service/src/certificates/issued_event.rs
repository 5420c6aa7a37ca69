//! Publishes new certificates as an event: it starts a deploy, and brings chains and keys to the
//! worker that rolls them.

use std::collections::BTreeMap;

use anyhow::Context as _;
use serde_json::json;
use windlass_adapters::queue::{
    CertificatesIssued, Event, EventKind, EventQueue as _, QueueBackend,
};
use windlass_adapters::secrets::{self, AtRest, Directories};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::ClusterName;
use windlass_model::model::names::Label;
use windlass_model::secrets::SecretText;

use crate::acme::{CertificateFiles, PublishIssued};

/// Starts a deploy of the cluster when certificates were issued.
#[derive(Debug, Clone)]
pub(crate) struct IssuedPublisher {
    pub(crate) cluster: ClusterName,
    pub(crate) queue: QueueBackend,
    /// Encrypts chains and keys for the worker that rolls. `None`: this worker rolls, and has them.
    pub(crate) encryption: Option<AtRest>,
}

impl PublishIssued for IssuedPublisher {
    async fn announce(&self, id: &str, issued: &[(Label, SecretText)]) -> Result<(), String> {
        let event = Event::new(EventKind::Certificate, "/acme", &self.cluster, id);
        let event = match &self.encryption {
            Some(at_rest) => event.with(sealed(at_rest, issued).await?),
            None => event,
        };
        let published = self.queue.publish(&event).await;
        published.map(drop).map_err(|error| error.to_string())
    }
}

/// The event's data: these certificates, encrypted.
pub(crate) async fn sealed(
    at_rest: &AtRest,
    issued: &[(Label, SecretText)],
) -> Result<serde_json::Value, String> {
    let all: BTreeMap<&Label, &str> = issued
        .iter()
        .map(|(name, pem)| (name, pem.reveal()))
        .collect_map();
    let text = serde_json::to_string(&all).map_err(|error| error.to_string())?;
    let (text, at_rest) = (SecretText::new(&text), at_rest.clone());
    let sealing = tokio::task::spawn_blocking(move || at_rest.seal(&text));
    let sealed = sealing.await.map_err(|error| error.to_string())?;
    let data = CertificatesIssued {
        certificates: issued.iter().map(|(name, _)| name.clone()).collect(),
        sealed: sealed.map_err(|error| format!("cannot encrypt the certificates: {error}"))?,
    };
    Ok(json!(data))
}

/// Stores an event's certificates where this worker's rolls find them. One that was issued later
/// stays.
pub(crate) async fn accept(directories: &Directories, event: &Event) -> anyhow::Result<()> {
    let data = event
        .data
        .clone()
        .filter(|_| event.kind == EventKind::Certificate);
    let issued = data.and_then(|data| serde_json::from_value::<CertificatesIssued>(data).ok());
    let (Some(issued), Some(folder)) = (issued, &directories.ordered) else {
        return Ok(());
    };
    let at_rest = directories.at_rest.clone();
    let files = CertificateFiles::at(folder).at_rest(at_rest.clone());
    if at_rest.seals() && !AtRest::is_sealed(&issued.sealed) {
        tracing::error!(cluster = %event.subject, event = event.id, "ignoring an event's certificates: they are not encrypted to this worker's identity");
        return Ok(());
    }
    let importing = tokio::task::spawn_blocking(move || {
        let text = at_rest.open(&issued.sealed);
        let text = text.context("cannot decrypt the event's certificates")?;
        let all: BTreeMap<Label, String> = serde_json::from_str(text.reveal())
            .map_err(|_| anyhow::anyhow!("the event's data is not a list of certificates"))?;
        for (name, pem) in all {
            if secrets::usable(&pem).is_ok() {
                files
                    .put_newer(&name, &SecretText::new(&pem))
                    .map_err(anyhow::Error::msg)?;
            }
        }
        anyhow::Ok(())
    });
    importing.await?
}
