//! Certificates that the worker lost and the nodes hold.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use windlass_adapters::queue::EventKind;
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_adapters::store::Store;
use windlass_engine::outcome::Outcome;
use windlass_engine::releases::RollCause;
use windlass_model::acme::order::OrderRequest;
use windlass_model::acme::{Issued, OrderEntry};
use windlass_model::ids::Digest;
use windlass_model::model::names::Label;
use windlass_model::model::{Challenge, KeyType};
use windlass_model::secrets::SecretText;

use super::fixture::{CLUSTER, DeployFixture};
use crate::acme::tests::shared_orders::Kept;
use crate::acme::{CertificateFiles, OrderJournal, SharedOrders};
use crate::deploy::active_roll::RollMode;
use crate::pipeline::error::EventError;

const ACME: &str = "acme:
  authorities: [{ name: away, directory: https://127.0.0.1:1/dir }]
";
const ZONE: &str = "contact: hostmaster@example.org
primary: { nodes: [one] }
secondaries: { nodes: [two] }
nameservers: [two.example.org]
";
const COMPONENT: &str = "name: app
description: What the test rolls.
on: all
files:
  - each: certificate in certificates
    path: /etc/app/{{ certificate.name }}.pem
    content: \"{{ certificate.pem }}\"
    mode: \"0600\"
    secret: true
gates:
  - tls: { certificate: every }
";

/// A site on the nodes whose certificate is given as a file.
async fn by_file() -> (DeployFixture, PathBuf, String) {
    by_file_for("blog.example.org").await
}

async fn by_file_for(name: &str) -> (DeployFixture, PathBuf, String) {
    let mut world = DeployFixture::new();
    let (given, ordered) = (
        world.dir.path().join("given"),
        world.dir.path().join("ordered"),
    );
    fs::create_dir(&given).unwrap();
    let made = rcgen::generate_simple_self_signed(vec![name.to_owned()]).unwrap();
    let pem = format!("{}{}", made.cert.pem(), made.signing_key.serialize_pem());
    fs::write(given.join("blog.pem"), &pem).unwrap();
    world.deploy.pipeline.materials.certificates = Some(given);
    world.deploy.pipeline.materials.ordered = Some(ordered.clone());
    world.write("cluster.yaml", &format!("{CLUSTER}{ACME}"));
    world.write("zones/example.org.yaml", ZONE);
    world.write("components/app/component.yaml", COMPONENT);
    world.write("certificates/blog.yaml", &format!("names: ['{name}']\n"));
    site(&world, "{ certificate: blog }");
    world.commit("By file");
    let report = world.run(EventKind::Moved).await.unwrap();
    assert!(
        matches!(report.outcome, Outcome::RolledOut { .. }),
        "{:#?}",
        report.outcome
    );
    (world, ordered.join("blog.pem"), pem)
}

fn site(world: &DeployFixture, tls: &str) {
    let text = format!("hosts: [blog.example.org]\non: {{ role: web }}\nport: 8080\ntls: {tls}\n");
    world.write("sites/blog.yaml", &text);
}

#[tokio::test]
async fn a_file_that_goes_while_the_site_moves_to_orders_is_had_from_the_nodes() {
    let (world, taken, pem) = by_file().await;
    fs::remove_file(world.dir.path().join("given/blog.pem")).unwrap();
    world.git(&["rm", "--quiet", "certificates/blog.yaml"]);
    site(&world, "{}");
    world.commit("Ordered from now on");
    let report = world.run(EventKind::Moved).await.unwrap();
    assert!(
        !matches!(report.outcome, Outcome::Refused { .. }),
        "{:#?}",
        report.outcome
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), pem);

    // The worker's disk is lost as well.
    fs::remove_file(&taken).unwrap();
    let report = world.run(EventKind::Sweep).await.unwrap();
    assert!(
        matches!(report.outcome, Outcome::Unchanged { .. }),
        "{:#?}",
        report.outcome
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), pem);
}

/// Changes the blog's hosts.
fn hosts(world: &DeployFixture, hosts: &str) {
    let path = world.dir.path().join("origin/sites/blog.yaml");
    let text = fs::read_to_string(path).unwrap();
    let hosts = format!("hosts: [{hosts}]");
    let text = text.replace("hosts: [blog.example.org]", &hosts);
    world.write("sites/blog.yaml", &text);
}

async fn rolled(world: &DeployFixture) -> Option<String> {
    let record = world.deploy.store.cluster(&world.deploy.cluster);
    record.await.unwrap().rolled
}

#[tokio::test]
async fn a_host_that_is_new_is_no_reason_to_take_tls_from_the_others() {
    let (world, taken, pem) = by_file().await;
    fs::remove_file(world.dir.path().join("given/blog.pem")).unwrap();
    world.git(&["rm", "--quiet", "certificates/blog.yaml"]);
    site(&world, "{}");
    hosts(&world, "www.example.org, blog.example.org");
    let commit = world.commit("Another name");
    let report = world.run(EventKind::Moved).await.unwrap();
    assert!(
        matches!(report.outcome, Outcome::Unchanged { .. }),
        "{:#?}",
        report.outcome
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), pem);
    // So its certificate is ordered from now on.
    assert_eq!(rolled(&world).await, Some(commit));

    // A stored certificate is not replaced by the nodes' certificate, even if that covers more
    // hosts.
    let other = rcgen::generate_simple_self_signed(vec!["www.example.org".to_owned()]).unwrap();
    let other = format!("{}{}", other.cert.pem(), other.signing_key.serialize_pem());
    fs::write(&taken, &other).unwrap();
    let report = world.run(EventKind::Sweep).await.unwrap();
    assert_eq!(DeployFixture::refusal(&report), ["WL418"].into());
    assert_eq!(fs::read_to_string(&taken).unwrap(), other);
}

#[tokio::test]
async fn sites_come_into_a_certificate_and_leave_it_without_losing_tls() {
    let (world, own, pem) = by_file().await;
    fs::create_dir_all(own.parent().unwrap()).unwrap();
    let of_zone = own.with_file_name("example-org.pem");
    fs::rename(world.dir.path().join("given/blog.pem"), &of_zone).unwrap();
    world.git(&["rm", "--quiet", "certificates/blog.yaml"]);
    let grouped = ACME.replace("acme:\n", "acme:\n  group: zone\n");
    world.write("cluster.yaml", &format!("{CLUSTER}{grouped}"));
    site(&world, "{}");
    let shop = "hosts: [shop.example.org]\non: { role: web }\nport: 8081\ntls: {}\n";
    world.write("sites/shop.yaml", shop);
    let commit = world.commit("One for the zone, and a shop");
    let report = world.run(EventKind::Moved).await.unwrap();
    assert!(
        matches!(report.outcome, Outcome::RolledOut { .. }),
        "{:#?}",
        report.outcome
    );
    assert_eq!(rolled(&world).await, Some(commit));

    // Each site needs its own certificate again. Until those are issued, one that no definition
    // names serves the blog.
    world.write("cluster.yaml", &format!("{CLUSTER}{ACME}"));
    let commit = world.commit("One for each site");
    let report = world.run(EventKind::Moved).await.unwrap();
    assert!(
        matches!(report.outcome, Outcome::Unchanged { .. }),
        "{:#?}",
        report.outcome
    );
    assert_eq!(rolled(&world).await, Some(commit));
    assert_eq!(fs::read_to_string(&of_zone).unwrap(), pem);
    assert!(!own.exists());
}

#[tokio::test]
async fn a_new_site_is_not_served_with_the_certificate_of_another() {
    let (world, taken, _) = by_file_for("*.example.org").await;
    let shop = "hosts: [shop.example.org]\non: { role: web }\nport: 8081\ntls: {}\n";
    world.write("sites/shop.yaml", shop);
    world.commit("A shop");
    let report = world.run(EventKind::Moved).await.unwrap();
    assert!(
        matches!(report.outcome, Outcome::Unchanged { .. }),
        "{:#?}",
        report.outcome
    );
    assert!(!taken.with_file_name("shop.pem").exists());
}

/// A certificate for the test's site, issued in this year.
fn issued_in(year: i32) -> String {
    let mut params = rcgen::CertificateParams::new(vec!["blog.example.org".to_owned()]).unwrap();
    params.not_before = rcgen::date_time_ymd(year, 1, 1);
    let key = rcgen::KeyPair::generate().unwrap();
    let own = params.self_signed(&key).unwrap();
    format!("{}{}", own.pem(), key.serialize_pem())
}

/// Several workers order, and the nodes hold the blog's certificate of 1975.
async fn ordered() -> (DeployFixture, PathBuf, String) {
    let (mut world, taken, pem) = by_file().await;
    fs::remove_file(world.dir.path().join("given/blog.pem")).unwrap();
    world.git(&["rm", "--quiet", "certificates/blog.yaml"]);
    site(&world, "{}");
    world.commit("Ordered from now on");
    world.run(EventKind::Moved).await.unwrap();
    world.deploy.sharing.mode = RollMode::EachTurn;
    (world, taken, pem)
}

/// Records that a worker ordered this certificate.
async fn note(journal: &OrderJournal, pem: &str) {
    note_as(journal, pem, &LeafCertificate::read(pem).unwrap().serial).await;
}

async fn note_as(journal: &OrderJournal, pem: &str, serial: &str) {
    let name: Label = "blog".parse().unwrap();
    let leaf = LeafCertificate::read(pem).unwrap();
    let wanted = "blog.example.org".parse().unwrap();
    let begun = OrderRequest {
        certificate: name.clone(),
        authority: "away".parse().unwrap(),
        directory: "https://127.0.0.1:1/dir".to_owned(),
        names: vec![wanted],
        key: KeyType::default(),
        profile: None,
        terms: Digest::of(b"terms"),
        rehearsal: false,
        challenge: Challenge::Http,
    };
    let issued = Issued {
        serial: serial.to_owned(),
        lifetime: leaf.lifetime,
        terms: begun.terms,
        directory: begun.directory.clone(),
    };
    let mut open = journal.begin(begun).await.unwrap();
    let url = "https://127.0.0.1:1/order".to_owned();
    let key = Some(SecretText::new("key"));
    journal
        .append(&mut open, &OrderEntry::Keyed, key)
        .await
        .unwrap();
    for entry in [
        OrderEntry::Placed { url },
        OrderEntry::Published { proofs: vec![] },
        OrderEntry::Ready,
        OrderEntry::Finalized,
        OrderEntry::Downloaded {
            chain: String::new(),
        },
        OrderEntry::Stored { issued },
        OrderEntry::Announced,
    ] {
        journal.append(&mut open, &entry, None).await.unwrap();
    }
}

#[tokio::test]
async fn where_it_is_known_what_was_ordered_nothing_else_is_taken_from_a_node() {
    let (world, taken, pem) = ordered().await;
    let older = issued_in(1970);
    fs::write(&taken, &older).unwrap();
    note(&world.deploy.order_journal, &older).await;
    // Root planted a certificate on a node, the second time with the serial of ours.
    drop(
        world
            .deploy
            .plan_newest_commit(RollCause::DriftCheck)
            .await
            .unwrap(),
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), older);
    let serial = LeafCertificate::read(&pem).unwrap().serial;
    note_as(&world.deploy.order_journal, &older, &serial).await;
    drop(
        world
            .deploy
            .plan_newest_commit(RollCause::DriftCheck)
            .await
            .unwrap(),
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), older);
    note(&world.deploy.order_journal, &pem).await;
    drop(
        world
            .deploy
            .plan_newest_commit(RollCause::DriftCheck)
            .await
            .unwrap(),
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), pem);
}

#[tokio::test]
async fn what_another_worker_ordered_is_had_from_the_strongbox_and_not_from_a_node() {
    let (mut world, taken, _) = ordered().await;
    let (kept, cluster) = (Kept::default(), &world.deploy.cluster);
    let ledger = |store: &Store, folder: &Path| {
        let common = SharedOrders::new(Arc::new(kept.clone()), CertificateFiles::at(folder));
        OrderJournal::new(store.clone(), cluster.clone()).common(common)
    };
    // The other worker has ordered a certificate that is not rolled out yet.
    let (between, other) = (issued_in(1974), world.dir.path().join("other"));
    let shelf = CertificateFiles::at(&other);
    let name = "blog".parse().unwrap();
    shelf.put_whole(&name, &SecretText::new(&between)).unwrap();
    let theirs = ledger(&Store::open(&other.join("db")).unwrap(), &other);
    let hold = theirs.lock().await.unwrap().unwrap();
    note(&theirs, &between).await;
    let own = ledger(&world.deploy.store, taken.parent().unwrap());
    world.deploy.order_journal = own;
    let older = issued_in(1970);
    fs::write(&taken, &older).unwrap();
    let early = world.deploy.plan_newest_commit(RollCause::DriftCheck).await;
    assert!(
        matches!(early, Err(EventError::Retry(_))),
        "it may come in a moment"
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), older);
    hold.release().await;
    drop(
        world
            .deploy
            .plan_newest_commit(RollCause::DriftCheck)
            .await
            .unwrap(),
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), between);
}

/// An operator may just have replaced it.
#[tokio::test]
async fn one_of_the_same_day_as_ours_stays_on_the_node() {
    let (world, taken, pem) = ordered().await;
    let own = issued_in(1975);
    let from = |pem: &str| LeafCertificate::read(pem).unwrap().lifetime.from;
    assert_eq!(from(&own), from(&pem));
    fs::write(&taken, &own).unwrap();
    drop(
        world
            .deploy
            .plan_newest_commit(RollCause::DriftCheck)
            .await
            .unwrap(),
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), own);
}

#[tokio::test]
async fn where_several_workers_roll_the_one_issued_last_is_in_use() {
    let (world, taken, pem) = ordered().await;
    // The order history is empty, as after an import. While this worker has a certificate, a node's
    // may be forged.
    let older = issued_in(1970);
    fs::write(&taken, &older).unwrap();
    drop(
        world
            .deploy
            .plan_newest_commit(RollCause::DriftCheck)
            .await
            .unwrap(),
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), older);
    // The worker's own file is lost as well.
    fs::remove_file(&taken).unwrap();
    drop(
        world
            .deploy
            .plan_newest_commit(RollCause::DriftCheck)
            .await
            .unwrap(),
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), pem);
    let newer = issued_in(2020);
    fs::write(&taken, &newer).unwrap();
    drop(
        world
            .deploy
            .plan_newest_commit(RollCause::DriftCheck)
            .await
            .unwrap(),
    );
    assert_eq!(fs::read_to_string(&taken).unwrap(), newer);
}
