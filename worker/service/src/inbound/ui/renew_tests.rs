//! The button that renews a certificate, up to the event that `windlass cert renew` sends too.

use std::time::Duration;

use jiff::Timestamp;
use serde_json::json;
use uuid::Uuid;
use windlass_adapters::queue::{EventKind, EventQueue as _, QueueBackend};
use windlass_adapters::store::Store;
use windlass_model::acme::DueReason;
use windlass_model::ids::ClusterName;

use super::deed::Consent;
use super::proposal::Button;
use crate::certificates::fixture::defined;
use crate::certificates::view::CertificateSource;
use crate::certificates::view::DueView;
use crate::certificates::{CertificateStatus, CertificateView};
use crate::worker_state::Api;

fn certificate(name: &str, origin: CertificateSource) -> CertificateView {
    CertificateView {
        due: matches!(origin, CertificateSource::Ordered).then(|| DueView {
            at: Timestamp::now(),
            now: true,
            why: DueReason::Missing,
            authority: "letsencrypt".parse().unwrap(),
            rehearsal: false,
            put_off: false,
            explanation: None,
        }),
        ..defined(name, origin)
    }
}

#[tokio::test]
async fn only_a_certificate_that_the_worker_orders_is_renewed() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&dir.path().join("windlass.db")).unwrap();
    let cluster: ClusterName = "example".parse().unwrap();
    let api = Api {
        queue: QueueBackend::embedded(store.clone(), Duration::from_secs(60)),
        store,
        clusters: [cluster.clone()].into(),
        live: Default::default(),
        status_cache: Default::default(),
        ready: true.into(),
    };
    let certificates = vec![
        certificate("shop", CertificateSource::File),
        certificate("blog", CertificateSource::Ordered),
    ];
    let (at, id) = (Timestamp::now(), Uuid::new_v4());
    let status = CertificateStatus { at, certificates };
    api.status_cache.put(&cluster, status);
    let sources = crate::web::ui::CommitSources::default();
    let offer = async |name: &str| {
        let target = serde_json::from_value(json!({ "certificate": name })).unwrap();
        let worker = (&api, &sources);
        Button::Renew
            .offer(worker, &cluster, &target)
            .await
            .unwrap()
    };
    let refused = offer("shop").await.unwrap_err().plain();
    assert!(refused.contains("Replace its file"), "{refused}");

    let proposal = offer("blog").await.unwrap();
    assert!(proposal.effects[0].plain().contains("blog.example.org"));
    let (by, reason) = ("alice", "");
    let consent = Consent { id, by, reason };
    let done = proposal.deed.carry_out(&api, &cluster, &consent).await;
    done.unwrap();
    let queued = api.queue.show(&id.to_string()).await.unwrap().unwrap();
    let event = queued.readable().unwrap();
    assert_eq!(event.kind, EventKind::Order);
    assert_eq!(event.data, Some(json!({ "certificate": "blog" })));
}
