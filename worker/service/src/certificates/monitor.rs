//! Checks which certificates the nodes serve, for API, metrics and log: after every roll and at
//! intervals. It only reports: the renewer and the rolls check for themselves.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use tokio::sync::Notify;
use windlass_adapters::probe::NetProber;
use windlass_model::acme::places;
use windlass_model::codes::checks::CERTIFICATE_BEHIND;
use windlass_model::finding::Findings;

use crate::certificates::{
    self, CertificateManager, CertificateStatus, CertificateView, StatusCache,
};
use crate::periodic::PeriodicTask;

const EVERY: Duration = Duration::from_secs(300);
/// Another worker's roll may bring a node its certificate, and wakes only that worker's monitor.
const WHILE_BEHIND: Duration = Duration::from_secs(20);

pub(crate) struct CertificateMonitor {
    pub(crate) manager: CertificateManager,
    pub(crate) prober: Arc<NetProber>,
    pub(crate) status_cache: StatusCache,
    /// Notified when a roll has ended.
    pub(crate) rolled: Arc<Notify>,
}

impl PeriodicTask for CertificateMonitor {
    const NAME: &'static str = "certificates";
    const RETRY: Duration = EVERY;

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        self.probe()
            .await
            .context("cannot check the certificates that the nodes serve")?;
        let status = self.status_cache.get(&self.manager.cluster);
        let found = status
            .map(|status| findings(&status.certificates))
            .unwrap_or_default();
        let is_behind = found
            .iter()
            .any(|finding| finding.code == CERTIFICATE_BEHIND);
        Ok(if is_behind && self.manager.journal.is_common() {
            WHILE_BEHIND
        } else {
            EVERY
        })
    }

    async fn woken(&mut self) {
        self.rolled.notified().await;
    }
}

impl CertificateMonitor {
    async fn probe(&self) -> anyhow::Result<()> {
        // While another worker orders, the local records of the last import must do.
        if let Err(error) = self.manager.refresh().await {
            tracing::debug!(cluster = %self.manager.cluster, error = format!("{error:#}"), "cannot import what other workers know; using local records");
        }
        let Some(picture) = self.manager.picture().await? else {
            return Ok(());
        };
        let now = Timestamp::now();
        let mut views = self.manager.views(&picture, now).await?;
        let mut failures = BTreeMap::new();
        let failing = views.iter().filter(|view| view.failure.is_some());
        for wanted in failing.filter_map(|view| picture.ordered.get(&view.name)) {
            let known = self.manager.history(wanted).await?;
            failures.insert(wanted.name.clone(), known.failures.len());
        }
        self.status_cache
            .put_failures(&self.manager.cluster, failures);
        let seen = certificates::probe_endpoints(&self.prober, places(&picture.model)).await;
        certificates::judged(&mut views, &seen, picture.alert_days(), now);
        let status = CertificateStatus {
            at: now,
            certificates: views,
        };
        let found = findings(&status.certificates);
        let before = self.status_cache.put(&self.manager.cluster, status);
        let reported = before.map(|before| findings(&before.certificates));
        for finding in &found {
            let known = reported
                .as_ref()
                .is_some_and(|reported| reported.iter().any(|own| own == finding));
            if !known {
                let (cluster, code) = (&self.manager.cluster, finding.code);
                tracing::warn!(%cluster, %code, "{}", finding.message);
            }
        }
        Ok(())
    }
}

fn findings(views: &[CertificateView]) -> Findings {
    let mut all = Findings::default();
    for view in views {
        all.extend(view.findings.clone());
    }
    all
}
