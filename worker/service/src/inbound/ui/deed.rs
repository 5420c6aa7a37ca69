//! Carries out what a person has confirmed. Whatever touches a node becomes an event, so that it
//! takes its turn among the cluster's rolls, at whichever worker has them.

use anyhow::bail;
use jiff::Timestamp;
use serde_json::json;
use uuid::Uuid;
use windlass_adapters::queue::{
    CertificateDue, Event, EventKind, EventQueue as _, OperatorRequest, RollbackRequest, Selection,
};
use windlass_adapters::store::holds::BranchHold;
use windlass_model::ids::ClusterName;
use windlass_model::model::names::Label;

use crate::worker_state::Api;

#[derive(Debug)]
pub(super) enum Deed {
    Look,
    Retry,
    /// With whether earlier failures are ignored.
    Renew(Label, bool),
    Replay(String),
    Forget(String),
    RollBack(RollbackRequest),
    Hold,
    Release,
}

/// A person's yes.
#[derive(Debug)]
pub(super) struct Consent<'a> {
    /// Of the form, and then of the event: a form that is sent twice is one event.
    pub(super) id: Uuid,
    pub(super) by: &'a str,
    pub(super) reason: &'a str,
}

impl Deed {
    pub(super) async fn carry_out(
        self,
        api: &Api,
        cluster: &ClusterName,
        consent: &Consent<'_>,
    ) -> anyhow::Result<()> {
        let by = consent.by.to_owned();
        let event = |kind| Event::new(kind, "/page", cluster, consent.id.to_string());
        // Not `Asked`: that kind makes the roll count as a retry, and this one as a push.
        let request = |request| event(EventKind::Moved).with(json!(request));
        let event = match self {
            Self::Look => event(EventKind::Sweep),
            Self::Retry => event(EventKind::Asked).with(json!(OperatorRequest::Retry)),
            Self::Renew(name, force) => event(EventKind::Order).with(json!(CertificateDue {
                certificate: Some(name),
                force,
                rolled: None,
            })),
            Self::RollBack(asked) => {
                request(OperatorRequest::RollBack(RollbackRequest { by, ..asked }))
            }
            Self::Hold | Self::Release => {
                let hold = matches!(self, Self::Hold).then(|| BranchHold {
                    by,
                    since: Timestamp::now(),
                    reason: consent.reason.to_owned(),
                });
                // Stored first, so that it also stops events that wait before this one.
                let change = api.store.set_hold(cluster, hold).await?;
                request(OperatorRequest::Hold(change))
            }
            Self::Replay(id) => {
                let replayed = api.queue.replay(&Selection::one(&id)).await?;
                if let Some(left) = replayed.left.first() {
                    bail!("cannot replay the event {id}: {}", left.why);
                }
                return Ok(());
            }
            Self::Forget(id) => {
                api.queue.discard(&Selection::one(&id)).await?;
                return Ok(());
            }
        };
        api.queue.publish(&event).await?;
        Ok(())
    }
}
