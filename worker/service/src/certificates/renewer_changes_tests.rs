//! Commits that arrive while certificates are ordered: one fixes a failure, another asks for names
//! that the authority refuses.

use windlass_model::acme::{Lifetime, RenewalWindow};
use windlass_model::secrets::RenderSecrets;

use super::tests::Cluster;
use super::*;
use crate::acme::tests::fixture::AcmeFixture;

const NODES: [(&str, &str); 2] = [("vps1", "127.0.0.1"), ("vps2", "127.0.0.2")];
const BLOG: &str = "sites/blog.yaml";

fn leaf(cluster: &Cluster) -> Option<LeafCertificate> {
    let files = cluster.renewer().order_runner.files;
    files.leaf(&"blog".parse().unwrap()).unwrap()
}

#[tokio::test]
async fn a_commit_that_mends_the_authoritys_settings_ends_the_wait() {
    let mut cluster = Cluster::of(AcmeFixture::new().await, &NODES);
    let good = cluster.world.pebble.root.clone();
    let other = rcgen::generate_simple_self_signed(vec!["other.example.org".to_owned()]).unwrap();
    cluster.change("ca/pebble.pem", &other.cert.pem()).await;
    cluster.renewer().round(None).await.unwrap();
    let journal = cluster.renewer().order_runner.journal;
    let snapshot = windlass_adapters::git::checkout::snapshot_rev(
        &cluster.world.path().join("origin"),
        "HEAD",
    );
    let model = model::load(&snapshot.unwrap()).model.unwrap();
    let blog = desired(&model)
        .into_iter()
        .find(|own| own.name.as_str() == "blog");
    let known = journal.history(&blog.unwrap()).await.unwrap();
    let [failed] = &known.failures[..] else {
        panic!("{known:?}")
    };
    let expected = "its certificate does not come from `root` (ca/pebble.pem)";
    assert!(
        failed.why.contains(expected) && failed.why.contains("pebble (127.0.0.1:"),
        "{failed:?}"
    );

    // Nothing has changed, so the order waits.
    cluster.renewer().round(None).await.unwrap();
    assert!(leaf(&cluster).is_none());
    cluster.change("ca/pebble.pem", &good).await;
    cluster.renewer().round(None).await.unwrap();
    assert!(leaf(&cluster).is_some());
}

/// The authority keeps refusing one more name while the certificate in use is about to expire.
#[tokio::test]
async fn while_new_names_are_refused_the_certificate_in_use_is_renewed() {
    let mut cluster = Cluster::of(AcmeFixture::short_lived(40).await, &NODES);
    cluster.roll().await;
    cluster.renewer().round(None).await.unwrap();
    let first = leaf(&cluster).unwrap();
    // This many failures push the certificate's own order out of the journal.
    let forget = "DELETE FROM acme_order WHERE certificate = 'blog'";
    let store = cluster.renewer().store;
    store.call(|db| db.execute(forget, [])).await.unwrap();
    let hosts =
        "hosts: [blog.example.org, blocked.example.com]\non: { role: edge }\nport: 8081\ntls: {}\n";
    cluster.change(BLOG, hosts).await;
    let deadline = Instant::now() + Duration::from_secs(60);
    let next = loop {
        cluster.renewer().round(None).await.unwrap();
        let now = leaf(&cluster).unwrap();
        if now.serial != first.serial {
            break now;
        }
        assert!(Instant::now() < deadline, "it is not renewed");
        tokio::time::sleep(Duration::from_millis(500)).await;
    };
    assert_eq!(next.names, first.names);
    assert!(next.lifetime.until > first.lifetime.until);
}

/// RFC 9773 forbids it. The authority is stopped here, so that a request would leave a trace.
#[tokio::test]
async fn nobody_is_asked_when_to_renew_what_has_expired() {
    let mut cluster = Cluster::of(AcmeFixture::suggesting().await, &NODES);
    cluster.roll().await;
    let renewer = cluster.renewer();
    renewer.round(None).await.unwrap();
    let leaf = leaf(&cluster).unwrap();
    let snapshot = windlass_adapters::git::checkout::snapshot_rev(
        &cluster.world.path().join("origin"),
        "HEAD",
    );
    let snapshot = snapshot.unwrap();
    let model = model::load(&snapshot).model.unwrap();
    let blog = desired(&model)
        .into_iter()
        .find(|own| own.name.as_str() == "blog");
    let blog = blog.unwrap();
    let journal = &renewer.order_runner.journal;
    let now = Timestamp::now();
    let before = RenewalInfo {
        serial: leaf.serial.clone(),
        window: None::<RenewalWindow>,
        again: now - SignedDuration::from_mins(1),
        ..RenewalInfo::default()
    };
    journal.suggest(&blog.name, &before).await.unwrap();
    cluster.world.pebble.stop();
    let materials = RenderSecrets::none(SecretText::new(""));
    let round = Round {
        ca_file: None,
        snapshot: &snapshot,
        materials: &materials,
        rolled: None,
        silent: Mutex::default(),
    };
    let issued = journal.history(&blog).await.unwrap().issued.unwrap();
    let expired = Issued {
        lifetime: Lifetime {
            until: now - SignedDuration::from_mins(1),
            ..issued.lifetime
        },
        ..issued.clone()
    };
    for (issued, is_asked) in [(&expired, false), (&issued, true)] {
        renewer
            .suggestion(&blog, &leaf, issued, &round)
            .await
            .unwrap();
        let after = journal.suggestion(&blog.name).await.unwrap().unwrap();
        assert_eq!(after != before, is_asked, "{after:?}");
    }
}
