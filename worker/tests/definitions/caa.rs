//! CAA records that forbid an authority of the cluster to issue.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rustls::pki_types::PrivateKeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use windlass_model::model;
use windlass_service::acme::CaaMonitor;

use crate::definitions::dns_data::{assert_lines, loaded, zone};
use crate::definitions::fixture::{Repository, lines};

pub(crate) const LETS_ENCRYPT: &str =
    "{ name: le, directory: 'https://acme-v02.api.letsencrypt.org/directory' }";
const GOOGLE: &str = "{ name: google, directory: 'https://dv.acme-v02.api.pki.goog/directory' }";

pub(crate) fn ordering(authorities: &str, host: &str) -> Repository {
    let acme = format!("acme: {{ dns: {{}}, authorities: [{authorities}] }}\npolicy:");
    let site = format!("hosts: [{host}]\non: {{ role: web }}\nport: 8090\ntls: true\n");
    Repository::starter()
        .edited("cluster.yaml", "policy:", &acme)
        .with(&[("sites/x.yaml", &site)])
}

#[test]
fn check_knows_the_names_of_well_known_authorities() {
    let both = "@ CAA 0 issue letsencrypt.org | @ CAA 0 issue PKI.goog";
    let (plain, wildcard) = ("a.b.example.org", "'*.b.example.org'");
    let cases: [(&str, &str, &[&str]); 11] = [
        (plain, "", &[]),
        (plain, both, &[]),
        (
            plain,
            "@ CAA 0 iodef mailto:a@example.org | @ CAA 0 issuewild \";\"",
            &[],
        ),
        (
            plain,
            "@ CAA 0 issue letsencrypt.org",
            &["warning WL179…:6 …`google`…`0 issue \"pki.goog\"`"],
        ),
        (
            plain,
            &format!("{both} | b CAA 0 issue \";\""),
            &[":8 …`google`", ":8 …`le`"],
        ),
        (
            plain,
            "@ CAA 0 issue \";\" | a.b CAA 0 iodef mailto:a@example.org",
            &[],
        ),
        (
            plain,
            &format!("{both} | b CNAME c | c CAA 0 issue pki.goog"),
            &[":9 …`le`"],
        ),
        (
            plain,
            &format!("{both} | b CNAME x.c | x.c TXT x | c CAA 0 issue \";\""),
            &[],
        ),
        (
            plain,
            "@ CAA 0 issue pki.goog | @ CAA 0 issue \"letsencrypt.org; validationmethods=dns-01\"",
            &["`le`…http-01"],
        ),
        (
            wildcard,
            "@ CAA 0 issue pki.goog",
            &["`le`…`0 issue \"letsencrypt.org\"`"],
        ),
        (
            wildcard,
            &format!("{both} | @ CAA 0 issuewild letsencrypt.org"),
            &["`google`…`0 issuewild \"pki.goog\"`"],
        ),
    ];
    for (host, records, expected) in cases {
        let repository = ordering(&format!("{LETS_ENCRYPT}, {GOOGLE}"), host);
        let repository = repository.with(&[("zones/example.org.yaml", &zone(records))]);
        assert_lines(&loaded(&repository), expected, records);
    }
}

#[test]
fn a_zone_inherits_the_records_of_the_zone_above() {
    let above = zone("@ CAA 0 issue pki.goog | b NS vps1 | b NS vps2");
    let repository = ordering(LETS_ENCRYPT, "a.b.example.org, c.b.example.org").with(&[
        ("zones/example.org.yaml", &above),
        ("zones/b.example.org.yaml", &zone("")),
    ]);
    assert_lines(
        &loaded(&repository),
        &["WL179 zones/example.org.yaml:6 "],
        "",
    );
}

/// Serves an ACME directory on a port of its own. Returns its URL and its certificate.
fn directory(body: &'static str, requests: Arc<AtomicUsize>) -> (String, String) {
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let key = PrivateKeyDer::try_from(made.signing_key.serialize_der()).unwrap();
    let provider = Arc::new(windlass_adapters::tls_client::crypto_provider());
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key);
    let config = Arc::new(config.unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}/dir", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let session = ServerConnection::new(Arc::clone(&config)).unwrap();
            let mut stream = StreamOwned::new(session, stream);
            let request = BufReader::new(&mut stream).lines().map_while(Result::ok);
            request.take_while(|line| !line.is_empty()).for_each(drop);
            requests.fetch_add(1, Ordering::SeqCst);
            let length = body.len();
            write!(
                stream,
                "HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n{body}"
            )
            .unwrap();
        }
    });
    (url, made.cert.pem())
}

#[tokio::test]
async fn the_worker_asks_each_directory_and_warns_once() {
    drop(windlass_adapters::tls_client::crypto_provider().install_default());
    let requests = Arc::new(AtomicUsize::new(0));
    let (mut authorities, mut roots) = (Vec::new(), Vec::new());
    for (name, body) in [
        (
            "first",
            r#"{"meta":{"caaIdentities":["one.example","LetsEncrypt.org"]}}"#,
        ),
        ("spare", r#"{"meta":{"caaIdentities":["two.example"]}}"#),
        ("mute", r#"{"meta":7}"#),
    ] {
        let (url, root) = directory(body, Arc::clone(&requests));
        authorities.push(format!(
            "{{ name: {name}, directory: '{url}', root: ca/{name}.pem }}"
        ));
        roots.push((format!("ca/{name}.pem"), root));
    }
    let roots: Vec<_> = roots.iter().map(|(path, pem)| (&**path, &**pem)).collect();
    let repository = ordering(&authorities.join(", "), "a.example.org").with(&roots);
    assert_eq!(loaded(&repository), "");
    let (snapshot, monitor) = (&repository.snapshot, CaaMonitor::default());
    let model = model::load(snapshot).model.unwrap();
    let found = monitor.new_findings(&model, snapshot).await;
    let expected = "warning WL179 zones/example.org.yaml:10 …`spare`…two.example";
    assert_lines(&lines(&found.into_iter().collect()), &[expected], "");
    assert_eq!(monitor.new_findings(&model, snapshot).await, []);
    assert_eq!(requests.load(Ordering::SeqCst), 3);
}
