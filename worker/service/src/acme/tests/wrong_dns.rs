//! Public DNS that differs from the definitions: delegated elsewhere or not at all, cached from
//! earlier, or silent. A BIND of the test's own plays public DNS; the authority's name server does
//! not know it.

use std::net::{SocketAddr, UdpSocket};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use hickory_proto::rr::RecordType;
use windlass_adapters::dns_client::query;
use windlass_model::acme::{DesiredCertificate, OrderFailure};

use super::fixture::AcmeFixture;
use super::name_servers::NameServers;
use super::pebble::{Options, free_port};
use crate::acme::{OrderResult, Resolver};

/// Receives queries and never answers.
pub(super) fn silent() -> UdpSocket {
    UdpSocket::bind("127.0.0.1:0").unwrap()
}

/// Serves some zones until the test ends.
struct Dns {
    named: Child,
    port: u16,
    _dir: tempfile::TempDir,
}

impl Drop for Dns {
    fn drop(&mut self) {
        drop(self.named.kill());
        drop(self.named.wait());
    }
}

impl Dns {
    /// Each zone with its name server and further records.
    async fn serving(zones: &[(&str, &str, &str)]) -> Self {
        let (dir, port) = (tempfile::tempdir().unwrap(), free_port());
        let mut config = format!(
            "controls {{ }};
             options {{ directory \"{}\"; pid-file none; session-keyfile none; listen-on port {port} {{ 127.0.0.1; }};
               listen-on-v6 {{ none; }}; recursion no; allow-query {{ any; }}; dnssec-validation no; empty-zones-enable no; }};\n",
            dir.path().display()
        );
        for (zone, server, lines) in zones {
            config.push_str(&format!(
                "zone \"{zone}\" {{ type primary; file \"{zone}.db\"; }};\n"
            ));
            let text = format!(
                "$TTL 60\n$ORIGIN {zone}.\n@ IN SOA {server}. hostmaster.{zone}. ( 1 3600 900 1209600 60 )\n@ IN NS {server}.\n{lines}\n"
            );
            std::fs::write(dir.path().join(format!("{zone}.db")), text).unwrap();
        }
        std::fs::write(dir.path().join("named.conf"), config).unwrap();
        let log = std::fs::File::create(dir.path().join("log")).unwrap();
        let named = Command::new("named")
            .args(["-g", "-n", "1", "-c"])
            .arg(dir.path().join("named.conf"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .expect("bind9 is installed by scripts/setup.sh");
        let dns = Self {
            named,
            port,
            _dir: dir,
        };
        let deadline = Instant::now() + Duration::from_secs(30);
        let second = Duration::from_secs(1);
        for (zone, ..) in zones {
            while query(dns.socket(), zone, RecordType::SOA, second)
                .await
                .is_err()
            {
                assert!(Instant::now() < deadline, "{zone} is not served");
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
        dns
    }

    fn socket(&self) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], self.port))
    }

    fn resolver(&self) -> Resolver {
        Resolver::asking(vec![self.socket()])
    }
}

/// Why the order did not continue. The authority has received none.
async fn held_up(world: &AcmeFixture, wanted: &DesiredCertificate) -> String {
    let OrderResult::Failed { failure, why } = world.run(wanted).await else {
        panic!("it went on")
    };
    assert_eq!(failure, OrderFailure::PathBroken, "{why}");
    assert_eq!(world.pebble.orders(), 0, "{}", world.pebble.log());
    why
}

#[tokio::test]
async fn a_name_that_leads_elsewhere_is_told_before_an_authority_sees_it() {
    let mut world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org", "www.example.org"]);
    let elsewhere = "blog IN A 127.0.0.8\nwww IN A 127.0.0.1\nwww IN A 127.0.0.2";
    let dns = Dns::serving(&[("example.org", "ns.elsewhere.example", elsewhere)]).await;
    world.resolver = dns.resolver();
    // First nothing listens there, then another web server.
    let why = held_up(&world, &wanted).await;
    let expected = "blog.example.org resolves to 127.0.0.8";
    assert!(why.contains(expected) && why.contains("registrar"), "{why}");
    assert!(
        why.contains("example.org") && why.contains("acme.resolvers"),
        "{why}"
    );
    let listener = tokio::net::TcpListener::bind(("127.0.0.8", world.http_port))
        .await
        .unwrap();
    tokio::spawn(async move { axum::serve(listener, axum::Router::new()).await });
    let why = held_up(&world, &wanted).await;
    assert!(why.contains(expected) && why.contains("404"), "{why}");
    assert!(!why.contains("www") && !why.contains("vps"), "{why}");

    // With the right address the order succeeds.
    world.resolver = Resolver::asking(vec![world.pebble.names()]);
    AcmeFixture::issued(world.run(&wanted).await);
}

#[tokio::test]
async fn further_addresses_that_answer_are_no_harm() {
    let world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    world.pebble.lead("blog.example.org", "127.0.0.7").await;
    held_up(&world, &wanted).await;
    world.answer_at("127.0.0.7").await;
    AcmeFixture::issued(world.run(&wanted).await);
}

#[tokio::test]
async fn a_zone_that_is_delegated_elsewhere_or_nowhere_is_told() {
    let mut world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    let dns = Dns::serving(&[("example.org", "NS.Elsewhere.example", "")]).await;
    world.resolver = dns.resolver();
    let why = held_up(&world, &wanted).await;
    assert!(
        why.contains("example.org is delegated to ns.elsewhere.example, and not to ns.example.org")
            && why.contains("registrar"),
        "{why}"
    );

    let dns = Dns::serving(&[("org", "ns.registry.example", "")]).await;
    world.resolver = dns.resolver();
    let why = held_up(&world, &wanted).await;
    assert!(
        why.contains(
            "example.org is not delegated: have the registrar delegate it to ns.example.org"
        ),
        "{why}"
    );
}

#[tokio::test]
async fn a_name_that_nobody_has_heard_of_yet_is_ordered() {
    let mut world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    let dns = Dns::serving(&[("example.org", "NS.example.org", "ns IN A 127.0.0.1")]).await;
    world.resolver = dns.resolver();
    AcmeFixture::issued(world.run(&wanted).await);
}

#[tokio::test]
async fn a_resolver_that_is_away_holds_nothing_up_for_long() {
    let mut world = AcmeFixture::new().await;
    let silent = silent();
    // This server refuses queries for the zone.
    let refusing = Dns::serving(&[("example.net", "ns.example.net", "ns IN A 127.0.0.1")]).await;
    for at in [silent.local_addr().unwrap(), refusing.socket()] {
        world.resolver = Resolver::asking(vec![at]);
        let wanted = world.wanted("blog", &["blog.example.org", "www.example.org"]);
        let begun = Instant::now();
        AcmeFixture::issued(world.run(&wanted).await);
        // The worker checks twice: before it places the order, and before the authority validates.
        assert!(
            begun.elapsed() < Duration::from_secs(60),
            "{at}: {:?}",
            begun.elapsed()
        );
    }

    // The worker asks the next resolver in the list.
    let dns = Dns::serving(&[("example.org", "ns.elsewhere.example", "")]).await;
    let world = AcmeFixture {
        resolver: Resolver::asking(vec![silent.local_addr().unwrap(), dns.socket()]),
        ..AcmeFixture::new().await
    };
    held_up(&world, &world.wanted("blog", &["blog.example.org"])).await;
}

/// A wildcard has no address, so only the delegation can be checked.
#[tokio::test]
async fn through_dns_the_delegation_is_looked_at() {
    let servers = NameServers::start(true).await;
    let mut world = AcmeFixture::with(Options {
        name_server: Some(servers.public()),
        ..Options::default()
    })
    .await;
    let mut wanted = world.wanted("all", &["over-http.example.org"]);
    wanted.names = vec!["*.example.org".parse().unwrap()];
    wanted.ways.clear();
    wanted.dns = Some(servers.dns(&["*.example.org"]));
    let ours = ("example.org", "ns.example.org", "ns IN A 127.0.0.11");
    let run = async |world: &AcmeFixture| {
        let mut access = world.access();
        access.zone_key = Some(super::name_servers::key());
        let orderer = world.orderer();
        let ran = orderer.run(&wanted, &super::fixture::now(), &access).await;
        orderer.announce().await.unwrap();
        ran.unwrap().unwrap()
    };
    for (zones, expected) in [
        (
            vec![("example.org", "ns.elsewhere.example", "")],
            "example.org is delegated to ns.elsewhere.example",
        ),
        (
            vec![ours, ("acme.example.org", "ns.elsewhere.example", "")],
            "acme.example.org is delegated to ns.elsewhere.example",
        ),
        (
            vec![("org", "ns.registry.example", "")],
            "example.org is not delegated",
        ),
    ] {
        let dns = Dns::serving(&zones).await;
        world.resolver = dns.resolver();
        let OrderResult::Failed { failure, why } = run(&world).await else {
            panic!("{expected}")
        };
        assert_eq!(failure, OrderFailure::PathBroken, "{why}");
        assert!(why.contains(expected) && why.contains("registrar"), "{why}");
        assert_eq!(world.pebble.orders(), 0, "{why}");
    }

    // The challenge zone is too new for the resolver. Its delegation is our own record, so that of
    // the zone above counts.
    let dns = Dns::serving(&[ours]).await;
    world.resolver = dns.resolver();
    AcmeFixture::issued(run(&world).await);

    let silent = silent();
    world.resolver = Resolver::asking(vec![silent.local_addr().unwrap()]);
    AcmeFixture::issued(run(&world).await);
    assert_eq!(world.pebble.orders(), 2, "{}", world.pebble.log());
}
