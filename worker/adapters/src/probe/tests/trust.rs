//! Which authorities gates trust: all that the operator has named in any place, as the files are at
//! the time of the probe.

use std::time::Duration;

use rcgen::{CertificateParams, KeyPair};
use windlass_model::gate::HttpProbe;

use super::web::{Authority, openssl};
use super::*;

fn https(connect: SocketAddr) -> Probe {
    Probe::Http(HttpProbe {
        leeway: windlass_model::gate::HttpLeeway::default(),
        url: "https://blog.example.org/".to_owned(),
        connect,
        status: vec![200],
        body: None,
        verify: true,
    })
}

fn tls(connect: SocketAddr, serial: Option<&str>) -> Probe {
    Probe::Tls {
        connect,
        name: "blog.example.org".to_owned(),
        days_left: 0,
        serial: serial.map(str::to_owned),
    }
}

async fn ask(prober: &NetProber, probe: Probe) -> ProbeResult {
    prober.probe(&gate(probe)).await
}

#[tokio::test]
async fn what_ends_in_an_authoritys_root_is_trusted_without_a_ca_file() {
    let _ = crate::tls_client::crypto_provider().install_default();
    let authority = Authority::new();
    let (leaf, key) = authority.signed(&["blog.example.org"], 2020, 2200);
    let (_server, address) = openssl(&authority, &leaf, &key).await;
    let state = TempDir::new().unwrap();
    let prober = NetProber::of_worker(None, state.path()).unwrap();
    let seen = ask(&prober, https(address)).await;
    assert_seen(&seen, false, "`ca_file`");
    // The worker stores the roots like this when it reads the repository.
    let folder = state.path().join("certificates");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("example.roots"), authority.root.pem()).unwrap();
    assert_seen(&ask(&prober, https(address)).await, true, "200");
    assert_seen(&ask(&prober, tls(address, None)).await, true, "more days");
}

#[tokio::test]
async fn a_ca_file_that_changes_is_read_again() {
    let _ = crate::tls_client::crypto_provider().install_default();
    let (old, new) = (Authority::new(), Authority::new());
    let (leaf, key) = new.signed(&["blog.example.org"], 2020, 2200);
    let (_server, address) = openssl(&new, &leaf, &key).await;
    let directory = TempDir::new().unwrap();
    let ca = directory.path().join("ca.pem");
    std::fs::write(&ca, old.root.pem()).unwrap();
    let prober = NetProber::new(Some(&ca)).unwrap();
    assert!(!ask(&prober, tls(address, None)).await.ok);
    std::fs::write(&ca, new.root.pem()).unwrap();
    assert_seen(&ask(&prober, tls(address, None)).await, true, "more days");
    // A file that is half written, or missing for a moment, changes nothing.
    std::fs::write(&ca, "-----BEGIN CERTIFICATE-----\nMII").unwrap();
    assert_seen(&ask(&prober, tls(address, None)).await, true, "more days");
    std::fs::remove_file(&ca).unwrap();
    assert_seen(&ask(&prober, tls(address, None)).await, true, "more days");
}

/// The certificate expires between the bundle and the gate. No commit can correct that, so none
/// must be reverted for it.
#[tokio::test]
async fn one_that_was_ordered_and_ends_during_a_roll_holds_nothing_up() {
    let _ = crate::tls_client::crypto_provider().install_default();
    let authority = Authority::new();
    let mut params = CertificateParams::new(vec!["blog.example.org".to_owned()]).unwrap();
    params.serial_number = Some(vec![0x2a, 0x17].into());
    let now = std::time::SystemTime::now();
    params.not_before = (now - Duration::from_secs(3600)).into();
    params.not_after = (now - Duration::from_secs(1)).into();
    let key = KeyPair::generate().unwrap();
    let leaf = params.signed_by(&key, &authority.middle).unwrap();
    let (_server, address) = openssl(&authority, &leaf, &key).await;
    let directory = TempDir::new().unwrap();
    let ca = directory.path().join("ca.pem");
    std::fs::write(&ca, authority.root.pem()).unwrap();
    let prober = NetProber::new(Some(&ca)).unwrap();
    assert_seen(&ask(&prober, https(address)).await, false, "expired");
    assert_seen(&ask(&prober, tls(address, None)).await, false, "expired");
    assert_seen(
        &ask(&prober, tls(address, Some("00"))).await,
        false,
        "expired",
    );

    let seen = ask(&prober, tls(address, Some("2a17"))).await;
    assert_seen(&seen, true, "expired during");
    assert_seen(&ask(&prober, https(address)).await, true, "200");
    // With an authority that is not trusted, the certificate is refused as before.
    let stranger = NetProber::new(None).unwrap();
    assert!(!ask(&stranger, tls(address, Some("2a17"))).await.ok);
}
