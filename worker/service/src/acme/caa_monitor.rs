//! Compares the cluster's CAA records with the names that each authority states in its directory.
//! It asks all of them, because an order would find out only when the second one is needed.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use axum::body::Bytes;
use axum::http::{HeaderMap, Method};
use futures_util::future::join_all;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::Instant;
use windlass_model::finding::Finding;
use windlass_model::model::{Authority, Model, RecordType, caa_exclusions};
use windlass_model::snapshot::Snapshot;

use super::credentials::AcmeCredentials;
use super::transport::Transport;

const REFRESH: Duration = Duration::from_secs(24 * 3600);
const RETRY: Duration = Duration::from_secs(3600);
/// Short, because the next orders wait for it.
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub struct CaaMonitor {
    ca_file: Option<PathBuf>,
    remembered: Mutex<Remembered>,
}

#[derive(Debug, Default)]
struct Remembered {
    /// By directory, as `next_request`.
    identities: BTreeMap<String, Vec<String>>,
    next_request: BTreeMap<String, Instant>,
    reported: Vec<Finding>,
}

impl CaaMonitor {
    /// The roots in `ca_file` are trusted beside each authority's own.
    pub fn new(ca_file: Option<PathBuf>) -> Self {
        Self {
            ca_file,
            remembered: Mutex::default(),
        }
    }

    /// The warnings that the last call did not have.
    pub async fn new_findings(&self, model: &Model, snapshot: &Snapshot) -> Vec<Finding> {
        let mut zones = model.zones.values();
        let has_records = zones.any(|zone| zone.records_of(RecordType::Caa).next().is_some());
        let acme = model.cluster.acme.iter().filter(|_| has_records);
        let authorities = acme.flat_map(|acme| &acme.authorities);
        let requests: Vec<_> = authorities.map(|it| self.refresh(it, snapshot)).collect();
        join_all(requests).await;
        let mut remembered = self.remembered.lock();
        let findings = caa_exclusions(model, snapshot, &remembered.identities);
        let before = std::mem::replace(&mut remembered.reported, findings.clone());
        findings
            .into_iter()
            .filter(|it| !before.contains(it))
            .collect()
    }

    async fn refresh(&self, authority: &Authority, snapshot: &Snapshot) {
        let directory = &authority.directory.value;
        let next = self.remembered.lock().next_request.get(directory).copied();
        if next.is_some_and(|next| Instant::now() < next) {
            return;
        }
        let asking = identities(authority, snapshot, self.ca_file.clone());
        let stated = tokio::time::timeout(TIMEOUT, asking).await;
        let mut remembered = self.remembered.lock();
        let wait = match stated.ok().flatten() {
            Some(stated) => {
                remembered.identities.insert(directory.clone(), stated);
                REFRESH
            }
            None => {
                tracing::debug!(directory, "cannot read the CA's CAA identities");
                RETRY
            }
        };
        remembered
            .next_request
            .insert(directory.clone(), Instant::now() + wait);
    }
}

/// Empty if the directory states none; `None` if it cannot be read.
async fn identities(
    authority: &Authority,
    snapshot: &Snapshot,
    ca_file: Option<PathBuf>,
) -> Option<Vec<String>> {
    let root = authority.root.as_ref().and_then(|root| snapshot.file(root));
    let access = AcmeCredentials {
        root: root.map(|pem| String::from_utf8_lossy(pem).into_owned()),
        machines: false,
        ca_file,
        eab: None,
        zone_key: None,
        contact: Vec::new(),
    };
    let transport = Transport::new(authority, &access).ok()?;
    let uri = authority.directory.parse().ok()?;
    let request = transport.exchange(Method::GET, &uri, HeaderMap::new(), Bytes::new());
    let (_, _, body) = request
        .await
        .ok()
        .filter(|(status, ..)| status.is_success())?;
    let directory: Value = serde_json::from_slice(&body).ok()?;
    let stated = directory["meta"]["caaIdentities"]
        .as_array()
        .into_iter()
        .flatten();
    // They are quoted in the log.
    let is_name = |name: &&str| name.len() <= 253 && name.bytes().all(|it| it.is_ascii_graphic());
    let names = stated.filter_map(Value::as_str).filter(is_name);
    Some(names.map(str::to_owned).collect())
}
