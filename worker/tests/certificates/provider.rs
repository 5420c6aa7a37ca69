//! Wildcards for a cluster without zones: pebble validates against the name server of a mock provider.

use std::fs;
use std::net::TcpStream;
use std::process::{Child, Command};

use super::fixture::CertificatesFixture;
use super::pebble::{Options, Pebble};

const HERE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/certificates");
const TOKEN: &str = "right-0123456789";
const WRONG_TOKEN: &str = "wrong-0123456789";

struct Provider(Child);

impl Drop for Provider {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

fn without_zones(dns: &str) -> CertificatesFixture {
    let mut place = CertificatesFixture::new();
    let name_server = format!("{}:53", place.address);
    let options = Options {
        name_server: name_server.parse().ok(),
        ..Options::default()
    };
    let old = std::mem::replace(&mut place.pebble, Pebble::start(80, options));
    let edit = |path: &str, from: &str, to: &str| {
        let text = fs::read_to_string(place.path(path)).unwrap();
        fs::write(place.path(path), text.replace(from, to)).unwrap();
    };
    edit("worker.yaml", &old.names().to_string(), &name_server);
    edit("worker.yaml", "sweep:", "secrets: secrets\nsweep:");
    edit(
        "origin/cluster.yaml",
        &old.directory(),
        &place.pebble.directory(),
    );
    edit(
        "origin/cluster.yaml",
        "acme:\n",
        &format!("acme:\n  group: wildcard\n  dns: {dns}\n"),
    );
    edit("origin/ca/pebble.pem", &old.root, &place.pebble.root);
    edit(
        "origin/sites/blog.yaml",
        "blog.example.org",
        "blog.example.org, a.apps.example.org",
    );
    place.git(&["rm", "-r", "zones"]);
    place.git(&["commit", "--all", "--message", "DNS at a provider"]);
    fs::create_dir(place.path("secrets")).unwrap();
    place
}

fn orders_a_wildcard(dns: &str, secret: &str) {
    let place = without_zones(dns);
    let port = windlass_tests::port::free().unwrap();
    let _provider = Command::new("python3")
        .arg(format!("{HERE}/dns_provider.py"))
        .args([place.address.as_str(), &port.to_string(), TOKEN])
        .stdout(fs::File::create(place.path("changes")).unwrap())
        .spawn()
        .map(Provider)
        .unwrap();
    place.wait("the provider", || {
        TcpStream::connect(("127.0.0.1", port)).is_ok()
    });
    let secret = place.path("secrets").join(secret);
    fs::write(&secret, WRONG_TOKEN).unwrap();
    let _worker = place.start_with(&[
        (
            "CLOUDFLARE_BASE_URL",
            format!("http://127.0.0.1:{port}/client/v4"),
        ),
        ("PATH", format!("{HERE}:{}", std::env::var("PATH").unwrap())),
        ("NO_PROXY", "127.0.0.1".to_owned()),
        ("no_proxy", "127.0.0.1".to_owned()),
    ]);
    place.wait("the refusal", || {
        place.log().contains("Invalid access token")
    });
    let failed = place.show("example-org").unwrap().to_string();
    assert!(
        failed.contains("Invalid access token") && !failed.contains(WRONG_TOKEN),
        "{failed}"
    );

    fs::write(&secret, format!("{TOKEN}\n")).unwrap();
    place.cert(&["renew", "example-org", "--force"]);
    place.wait("the certificate", || {
        place.log().contains("certificate issued")
    });
    let names = ["example.org", "*.example.org", "*.apps.example.org"];
    assert_eq!(
        place.show("example-org").unwrap()["names"],
        serde_json::json!(names)
    );
    assert_eq!(
        place.pebble.orders(),
        1,
        "the order is resumed, and validated once"
    );
    let changes = fs::read_to_string(place.path("changes")).unwrap();
    let changed =
        |verb: &str| Vec::from_iter(changes.lines().filter_map(|line| line.strip_prefix(verb)));
    assert_eq!(changed("added").len(), 3, "{changes}");
    assert_eq!(
        changed("added"),
        changed("removed"),
        "only its own records are removed"
    );
    assert!(!place.log().contains("-0123456789"), "{}", place.log());
}

#[test]
#[ignore = "lab: needs root"]
fn cloudflare_validates_a_wildcard() {
    orders_a_wildcard("{ provider: cloudflare }", "cloudflare_token");
}

#[test]
#[ignore = "lab: needs root"]
fn a_hook_validates_a_wildcard() {
    orders_a_wildcard("{ hook: mock, secret: mock_token }", "mock_token");
}
