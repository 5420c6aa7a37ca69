//! Lets one of a cluster's workers send what all of them find. Each notes at the broker what it is
//! about to send, and leaves out what another worker has noted. If the broker cannot be asked, a
//! worker sends all the same: twice is better than never.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use windlass_adapters::ports::SharedStore;

use super::changes::{Announcement, DAY};
use super::notification::NotificationChange;

const RECORD: &str = "claims";
const TIMEOUT: Duration = Duration::from_secs(15);
/// Longer than a replicated report is announced.
const KEPT: SignedDuration = SignedDuration::from_hours(DAY.as_hours() + 1);

/// The latest claim for each subject.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct NotificationClaims(BTreeMap<String, Claim>);

#[derive(Debug, Serialize, Deserialize)]
struct Claim {
    worker: String,
    change: NotificationChange,
    urgent: bool,
    time: Timestamp,
}

impl NotificationClaims {
    /// Those that this worker sends. Its own claims do not count against it: it may have crashed
    /// before it stored the notification.
    pub(super) fn claim(
        &mut self,
        worker: &str,
        found: &[Announcement],
        now: Timestamp,
    ) -> Vec<Announcement> {
        self.0.retain(|_, own| now.duration_since(own.time) < KEPT);
        let mut own = Vec::new();
        for announcement in found {
            let claim = Claim {
                worker: worker.to_owned(),
                change: announcement.notification.change,
                urgent: announcement.notification.urgent,
                time: now,
            };
            let is_taken = self.0.get(&announcement.key).is_some_and(|last| {
                last.worker != worker && (last.change, last.urgent) == (claim.change, claim.urgent)
            });
            if !is_taken {
                self.0.insert(announcement.key.clone(), claim);
                own.push(announcement.clone());
            }
        }
        own
    }
}

pub(super) async fn claim_at_broker(
    shared: &dyn SharedStore,
    worker: &str,
    found: Vec<Announcement>,
    now: Timestamp,
) -> Vec<Announcement> {
    let claiming = async {
        let opened = shared.open().await?;
        let mut locked = opened.ok_or("another worker does not release the claims")?;
        let stored = locked.records().get(RECORD);
        let stored = stored.and_then(|bytes| serde_json::from_slice(bytes).ok());
        let mut claims: NotificationClaims = stored.unwrap_or_default();
        let own = claims.claim(worker, &found, now);
        if !own.is_empty() {
            let bytes = serde_json::to_vec(&claims).map_err(|error| error.to_string())?;
            locked.put(RECORD, bytes).await?;
        }
        locked.close().await;
        Ok::<_, String>(own)
    };
    let error = match tokio::time::timeout(TIMEOUT, claiming).await {
        Ok(Ok(own)) => return own,
        Ok(Err(error)) => error,
        Err(_) => "the broker does not answer".to_owned(),
    };
    tracing::warn!(
        error,
        "cannot claim notifications; other workers may send them too"
    );
    found
}
