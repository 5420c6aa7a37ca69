//! Nodes that are down, and addresses that this machine cannot reach: neither leaves a site without
//! a certificate.

use std::process::Command;

use jiff::SignedDuration;
use windlass_model::acme::desired::Server;
use windlass_model::acme::{DesiredCertificate, OrderFailure};
use windlass_model::model::http_routing::RoutedAddress;

use super::fixture::AcmeFixture;
use super::through_dns::Dns01Fixture;
use super::wrong_dns::silent;
use crate::acme::OrderResult;

/// Adds an address where nothing listens.
fn also(wanted: &mut DesiredCertificate, address: &str) {
    for ways in wanted.ways.values_mut() {
        ways.push(RoutedAddress {
            node: Some("vps3".parse().unwrap()),
            address: address.parse().unwrap(),
        });
    }
}

#[tokio::test]
async fn a_node_that_is_away_as_a_whole_holds_up_no_order() {
    let world = AcmeFixture::new().await;
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    also(&mut wanted, "127.0.0.3");
    let login = ("127.0.0.3".to_owned(), super::pebble::free_port());
    wanted.sshd.insert("127.0.0.3".parse().unwrap(), login);
    AcmeFixture::issued(world.run(&wanted).await);
}

/// An authority may choose that address, so the order waits for it, but not forever.
#[tokio::test]
async fn a_silent_address_is_waited_for_and_then_passed_over() {
    let world = AcmeFixture::new().await;
    let mut wanted = world.wanted("blog", &["blog.example.org"]);
    also(&mut wanted, "127.0.0.3");
    let broken = |ran: OrderResult| matches!(ran, OrderResult::Failed { failure, .. } if failure == OrderFailure::PathBroken);
    assert!(broken(world.run(&wanted).await));
    let earlier = SignedDuration::from_mins(15).as_millis();
    let change = format!("UPDATE acme_entry SET at = at - {earlier}");
    let store = world.store();
    store.call(move |db| db.execute(&change, [])).await.unwrap();
    AcmeFixture::issued(world.run(&wanted).await);

    // If no address answers, the validation cannot succeed.
    let mut nowhere = world.wanted("shop", &["shop.example.org"]);
    nowhere.ways.values_mut().for_each(Vec::clear);
    also(&mut nowhere, "127.0.0.3");
    world.pebble.lead("shop.example.org", "127.0.0.3").await;
    assert!(broken(world.run(&nowhere).await));
    let change = format!("UPDATE acme_entry SET at = at - {earlier}");
    store.call(move |db| db.execute(&change, [])).await.unwrap();
    assert!(broken(world.run(&nowhere).await));
}

/// Resolvers go on to the next server.
#[tokio::test]
async fn a_name_server_that_is_silent_holds_up_no_order() {
    let mut place = Dns01Fixture::new().await;
    let silent = silent();
    let mut wanted = place.wanted("blog", &["*.example.org", "blog.example.org"]);
    let third = Server {
        node: "vps3".parse().unwrap(),
        socket: silent.local_addr().unwrap(),
    };
    let dns = wanted.dns.as_mut().unwrap();
    dns.secondaries.push(third.clone());
    for asked in dns.names.values_mut() {
        asked.servers.push(third.clone());
    }
    place.servers.stop("vps2");
    AcmeFixture::issued(place.run(&wanted).await);

    // Without any server the validation cannot succeed, and the error says so.
    place.servers.stop("vps1");
    let why = place.broken(&wanted, &place.access()).await;
    for server in ["vps1", "vps2", "vps3"] {
        let expected =
            format!("{server} (127.0.0.1) does not answer for _acme-challenge.example.org");
        assert!(why.contains(&expected), "{why}");
    }
    assert!(!why.contains("CNAME"), "{why}");
}

const INSIDE: &str = "WINDLASS_TEST_INSIDE";

/// A worker without IPv6 and nodes with it, in a network namespace that has only `lo`.
#[test]
#[ignore = "needs root"]
fn a_worker_without_ipv6_orders_for_nodes_that_have_it() {
    if std::env::var_os(INSIDE).is_none() {
        let own = std::env::current_exe().unwrap();
        let name = "acme::tests::away::a_worker_without_ipv6_orders_for_nodes_that_have_it";
        let script =
            "ip link set lo up && exec \"$0\" --exact \"$1\" --include-ignored --nocapture";
        let ran = Command::new("unshare")
            .args(["--net", "sh", "-ec", script])
            .arg(own)
            .arg(name)
            .env(INSIDE, "1")
            .output()
            .unwrap();
        let output = String::from_utf8_lossy(&ran.stdout);
        assert!(
            ran.status.success() && output.contains("1 passed"),
            "{ran:?}"
        );
        return;
    }
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let world = AcmeFixture::new().await;
        let mut wanted = world.wanted("blog", &["blog.example.org"]);
        also(&mut wanted, "2001:db8::11");
        AcmeFixture::issued(world.run(&wanted).await);
    });
}
