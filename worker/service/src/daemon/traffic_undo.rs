//! Chooses how the release that an incident blames is rolled back, and requests that if the site
//! wants it done automatically.

use anyhow::Result;
use serde_json::json;
use windlass_adapters::queue::{
    Event, EventKind, EventQueue as _, OperatorRequest, QueueBackend, RollbackRequest,
};
use windlass_adapters::store::accepted::Acceptance;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::TrafficGate;
use windlass_engine::traffic::{SiteRelease, TrafficIncident};
use windlass_model::model::names::Label;
use windlass_report::report::traffic::{TrafficAlert, Undo};

use crate::deploy::fleet::SshFleet;
use crate::deploy::reconciler::Reconciler;
use crate::traffic::site_versions;

pub(super) struct UndoChoice<'a> {
    pub(super) reconciler: &'a Reconciler<SshFleet>,
    pub(super) queue: &'a QueueBackend,
    pub(super) site: &'a Label,
    /// The policy and the evidence call for an automatic rollback.
    pub(super) condemned: bool,
}

impl UndoChoice<'_> {
    /// `known`: the site's alert after the last count.
    pub(super) async fn undo(
        &self,
        incident: &TrafficIncident,
        known: Option<&TrafficAlert>,
    ) -> Result<Option<Undo>> {
        let cause = incident.blamed.as_ref().filter(|it| it.began_with_it);
        let Some(release) = cause.map(|blamed| &blamed.release) else {
            return Ok(None);
        };
        let (store, cluster) = (&self.reconciler.store, &self.reconciler.cluster);
        let latest = store.latest_roll(cluster).await?;
        let is_latest =
            latest.is_some_and(|it| it.report.roll == release.roll && !it.standing.is_empty());
        let known = known.filter(|alert| alert.incident.blamed == incident.blamed);
        let known = known.and_then(|alert| alert.undo);
        if known == Some(Undo::Application)
            || known == Some(Undo::Automatic) && self.is_pending(release).await?
        {
            return Ok(known);
        }
        let source = &self.reconciler.pipeline.source;
        let version = site_versions(source, self.site, std::slice::from_ref(&release.commit))
            .await
            .pop();
        let earlier = site_versions(source, self.site, &release.former).await;
        if self.condemned && is_latest && known.is_none() {
            let accepted = Acceptance::load(store, cluster, &release.commit).await?;
            let is_rollback = version.as_ref().is_some_and(|it| it.is_return(&earlier));
            if !is_rollback && !TrafficGate::is_accepted(self.site, &accepted) {
                self.request(release).await?;
                return Ok(Some(Undo::Automatic));
            }
        }
        let both = version.as_ref().zip(earlier.last());
        Ok(Some(
            match both.is_some_and(|(new, old)| new.has_only_new_images(old)) {
                true => Undo::Application,
                false if is_latest => Undo::LatestRoll,
                false => Undo::Revert,
            },
        ))
    }

    /// Whether the requested rollback has not been refused, or got stuck.
    async fn is_pending(&self, release: &SiteRelease) -> Result<bool> {
        let (store, cluster) = (&self.reconciler.store, &self.reconciler.cluster);
        let latest = store.reports(Some(cluster), 1).await?.pop();
        Ok(latest.is_some_and(|report| {
            report.roll == release.roll || matches!(report.outcome, Outcome::TakenBack { .. })
        }))
    }

    /// As the web UI's button does. Every worker gives the event the same id, so it is handled once.
    async fn request(&self, release: &SiteRelease) -> Result<()> {
        let (cluster, roll) = (
            &self.reconciler.cluster,
            release.roll.clone().unwrap_or_default(),
        );
        tracing::warn!(%cluster, site = %self.site, commit = release.commit, "rolling back, because visitors' requests fail");
        let event = Event::new(
            EventKind::Moved,
            "/traffic",
            cluster,
            format!("traffic-{roll}"),
        );
        let request = OperatorRequest::RollBack(RollbackRequest {
            roll,
            commit: release.commit.clone(),
            subject: release.subject.clone(),
            node: None,
            by: format!("`traffic.roll_back` of the site {}", self.site),
        });
        self.queue.publish(&event.with(json!(request))).await?;
        Ok(())
    }
}
