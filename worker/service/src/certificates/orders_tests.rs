//! Events of orders: a redelivered request is carried out once, and unencrypted certificates are
//! ignored.

use std::process::Command;

use serde_json::json;
use tokio::sync::watch;
use windlass_adapters::queue::consumer::{Disposition, Handler as _};
use windlass_adapters::queue::{CertificateDue, CertificatesIssued, Event, EventKind};
use windlass_adapters::secrets::AtRest;
use windlass_model::model::names::Label;

use super::tests::Cluster;
use super::*;
use crate::acme::CertificateFiles;
use crate::acme::tests::fixture::AcmeFixture;
use crate::certificates::issued_event::{IssuedPublisher, accept, sealed};
use crate::certificates::scheduler::RenewalHandler;

const NODES: [(&str, &str); 2] = [("vps1", "127.0.0.1"), ("vps2", "127.0.0.2")];

/// The handler of a restarted worker.
fn ordering(cluster: &Cluster) -> RenewalHandler<IssuedPublisher> {
    RenewalHandler {
        renewer: cluster.renewer(),
        next: watch::channel(Timestamp::now()).0,
        rolled: Mutex::default(),
    }
}

fn asking(id: &str, force: bool) -> Event {
    let due = CertificateDue {
        certificate: Some("blog".parse().unwrap()),
        force,
        rolled: None,
    };
    let cluster = "example".parse().unwrap();
    let event = Event::new(EventKind::Order, "/cli", &cluster, id);
    Event {
        // The clock of the machine that sent the request is ahead.
        time: Timestamp::now() + SignedDuration::from_hours(1),
        ..event.with(json!(due))
    }
}

async fn handle(cluster: &Cluster, event: &Event) {
    let answer = ordering(cluster).handle(event.clone()).await;
    assert!(matches!(answer, Disposition::Ack), "{answer:?}");
}

#[tokio::test]
async fn what_was_asked_for_and_issued_is_not_ordered_again_for_the_same_event() {
    let cluster = Cluster::of(AcmeFixture::new().await, &NODES);
    cluster.roll().await;
    cluster.renewer().round(None).await.unwrap();
    let serial = || {
        let files = cluster.renewer().order_runner.files;
        files
            .leaf(&"blog".parse().unwrap())
            .unwrap()
            .unwrap()
            .serial
    };
    let first = serial();
    handle(&cluster, &asking("one", false)).await;
    let second = serial();
    assert_ne!(second, first);
    handle(&cluster, &asking("one", false)).await;
    assert_eq!(serial(), second);
    handle(&cluster, &asking("two", false)).await;
    let third = serial();
    assert_ne!(third, second);
    // The first event is redelivered after others.
    handle(&cluster, &asking("one", true)).await;
    assert_eq!(serial(), third);
}

#[tokio::test]
async fn force_passes_what_failed_before_once_for_each_event() {
    let mut cluster = Cluster::of(AcmeFixture::new().await, &NODES);
    cluster.roll().await;
    cluster.world.pebble.stop();
    let tries = async || {
        let journal = cluster.renewer().order_runner.journal;
        let open = journal.open(&"blog".parse().unwrap()).await.unwrap();
        assert!(open.is_some());
        cluster.world.count("acme_entry").await
    };
    cluster.renewer().round(None).await.unwrap();
    let before = tries().await;
    handle(&cluster, &asking("one", true)).await;
    let once = tries().await;
    assert!(once > before, "{before}, {once}");
    handle(&cluster, &asking("one", true)).await;
    assert_eq!(tries().await, once);
    handle(&cluster, &asking("two", true)).await;
    assert!(tries().await > once);
}

/// Everyone who reaches the broker can write an event.
#[tokio::test]
async fn certificates_that_come_in_the_clear_are_passed_over_where_there_is_an_identity() {
    let dir = tempfile::tempdir().unwrap();
    let identity = dir.path().join("identity");
    let made = Command::new("age-keygen").arg("-o").arg(&identity).output();
    assert!(made.unwrap().status.success());
    let directories = Directories {
        ordered: Some(dir.path().join("ordered")),
        at_rest: AtRest::new(&[identity]),
        ..Directories::default()
    };
    let own = rcgen::generate_simple_self_signed(vec!["blog.example.org".to_owned()]).unwrap();
    let pem = format!("{}{}", own.cert.pem(), own.signing_key.serialize_pem());
    let name: Label = "blog".parse().unwrap();
    let cluster = "example".parse().unwrap();
    let event = |data| Event::new(EventKind::Certificate, "/acme", &cluster, "one").with(data);
    let files =
        CertificateFiles::at(&dir.path().join("ordered")).at_rest(directories.at_rest.clone());
    let clear = CertificatesIssued {
        certificates: vec![name.clone()],
        sealed: json!({ "blog": pem }).to_string(),
    };
    accept(&directories, &event(json!(clear))).await.unwrap();
    assert!(files.get(&name).unwrap().is_none());
    let issued = [(name.clone(), SecretText::new(&pem))];
    let data = sealed(&directories.at_rest, &issued).await.unwrap();
    accept(&directories, &event(data)).await.unwrap();
    assert_eq!(files.get(&name).unwrap().unwrap().reveal(), pem);
}
