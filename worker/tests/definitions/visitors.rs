//! What the edge believes of a request, and what it tells the application.

use crate::definitions::edge::{Edge, OFFICE, STRANGER};
use crate::definitions::fixture::{Repository, WILDCARD, lines};

const PROXY: &str = "203.0.113.50";
const SITE: &str = "on: { nodes: [vps1] }\nport: 8091\n";
const TLS: &str = "tls: { certificate: wildcard }\n";
const ACME: &str = "acme: { authorities: [{ name: ca, directory: \"https://ca.example.net/dir\" }] }\ncomponents:\n";
const CHALLENGE: &str = "/.well-known/acme-challenge";

/// The starter with these variables of haproxy, and sites of these names with further keys.
fn repository(vars: &[&str], sites: &[(&str, &str)]) -> Repository {
    let vars = format!("  haproxy:\n    vars:\n      {}\n", vars.join("\n      "));
    let starter = Repository::starter().with(&[WILDCARD]);
    let starter = starter.edited("cluster.yaml", "  haproxy:\n    vars:\n", &vars);
    sites.iter().fold(starter, |repository, (name, keys)| {
        let text = format!("hosts: [{name}.example.org]\n{SITE}{keys}");
        repository.with(&[(&format!("sites/{name}.yaml"), &text)])
    })
}

fn started(repository: &Repository) -> Edge {
    Edge::start(tempfile::tempdir().unwrap(), &repository.bundle(), &[])
}

fn request<'a>(headers: &[&'a str], url: &'a str) -> Vec<&'a str> {
    let headers = headers.iter().flat_map(|header| ["--header", header]);
    headers.chain([url]).collect()
}

#[test]
#[ignore = "lab: needs root"]
fn no_header_that_a_client_forges_reaches_the_application() {
    let vars = ["trusted_headers: [X-Login]", "visitor_header: X-Visitor"];
    let edge = started(&repository(&vars, &[("app", "")]));
    let names = "X-Real-IP X_Real_IP X-Forwarded-For x_forwarded-for Forwarded X-Forwarded-Proto X-Forwarded-Host \
        X-Forwarded-Port X-Forwarded-Prefix X-Forwarded-Ssl X-Forwarded-User X-Original-URL X-Rewrite-URL \
        X-Original-Forwarded-For True-Client-IP CF-Connecting-IP X-Client-IP Client-IP X-Cluster-Client-IP Proxy \
        Remote-User X-Auth-Request-Email X-WebAuth-User X-SSL-Client-DN X-Scheme Front-End-Https \
        X-Azure-ClientIP X-Original-For X-Accel-Mapping X-Login X-Visitor";
    let forged: Vec<String> = names.split(' ').map(|it| format!("{it}: forged")).collect();
    let mut headers: Vec<&str> = forged.iter().map(String::as_str).collect();
    headers.extend(["X-Requested-With: kept", "Proxy-Name: kept"]);
    let asked = request(&headers, "http://app.example.org/headers");
    let told = [
        "x-real-ip: 203.0.113.99",
        "x-forwarded-for: 203.0.113.99",
        "x-forwarded-proto: http%0D",
        "x-requested-with: kept",
        "proxy-name: kept",
    ];
    edge.answers(STRANGER, &asked, &told);
    let seen = edge.get(STRANGER, &asked);
    assert!(!seen.contains("forged"), "{seen}");
}

fn behind_a_proxy() -> Edge {
    let vars = [
        "trusted_proxies: [203.0.113.48/30]",
        "trusted_headers: [X-Login]",
    ];
    let login = format!("{TLS}auth: {{ users: team }}\n");
    let guarded = "allow: [198.51.100.7]\n";
    let sites = [
        ("app", ""),
        ("office", guarded),
        ("shop", TLS),
        ("team", &login),
    ];
    started(&repository(&vars, &sites).with_secret("team", "ann:secret"))
}

#[test]
#[ignore = "lab: needs root"]
fn only_a_trusted_proxy_names_the_visitor() {
    let edge = behind_a_proxy();
    let office = "http://office.example.org/headers";
    for (from, chain, answer) in [
        (PROXY, "198.51.100.7", "x-real-ip: 198.51.100.7"),
        (
            PROXY,
            "10.1.1.1, 198.51.100.7, 203.0.113.49",
            "x-forwarded-for: 198.51.100.7%0D",
        ),
        (PROXY, "198.51.100.7, 203.0.113.99", " 403"),
        (PROXY, "198.51.100.7, unknown", " 403"),
        (STRANGER, "198.51.100.7", " 403"),
        (OFFICE, "10.1.1.1", "x-real-ip: 198.51.100.7"),
    ] {
        let header = format!("X-Forwarded-For: {chain}");
        edge.answers(from, &request(&[&header], office), &[answer]);
    }
}

#[test]
#[ignore = "lab: needs root"]
fn only_a_trusted_proxy_names_the_scheme_and_the_login() {
    let edge = behind_a_proxy();
    let (https, http) = ("X-Forwarded-Proto: https", "X-Forwarded-Proto: http");
    for (from, header, url, answer) in [
        (
            PROXY,
            https,
            "http://shop.example.org/headers",
            "x-forwarded-proto: https",
        ),
        (
            PROXY,
            http,
            "https://shop.example.org/",
            " 302 https://shop",
        ),
        (
            STRANGER,
            https,
            "http://shop.example.org/",
            " 302 https://shop",
        ),
        (
            STRANGER,
            http,
            "https://shop.example.org/headers",
            "x-forwarded-proto: https",
        ),
        (PROXY, https, "http://ann:secret@team.example.org/", " 200"),
        (PROXY, https, "http://team.example.org/", " 401"),
        (
            PROXY,
            "X-Login: ann",
            "http://app.example.org/headers",
            "x-login: ann",
        ),
    ] {
        edge.answers(from, &request(&[header], url), &[answer]);
    }
    let app = "http://app.example.org/headers";
    let seen = edge.get(STRANGER, &request(&["X-Login: ann", "X_Login: ann"], app));
    assert!(seen.contains(" 200") && !seen.contains("ann"), "{seen}");
    // A proxy keeps its connection for the next visitor.
    let twice = request(&["X-Forwarded-For: 10.1.1.1, 10.2.2.2"], app);
    let seen = edge.get(PROXY, &[&twice[..], &[app]].concat());
    assert_eq!(seen.matches("x-real-ip: 10.2.2.2").count(), 2, "{seen}");
}

#[test]
#[ignore = "lab: needs root"]
fn the_proxy_protocol_is_taken_from_trusted_proxies_and_large_headers_fit() {
    let vars = [
        "trusted_proxies: [203.0.113.50]",
        "proxy_protocol: true",
        "buffer_size: 65536",
    ];
    let edge = started(&repository(&vars, &[("app", "")]));
    let url = "http://app.example.org/headers";
    edge.answers(PROXY, &["--haproxy-protocol", url], &[" 200"]);
    edge.answers(PROXY, &[url], &[" 000"]);
    edge.answers(STRANGER, &["--haproxy-protocol", url], &[" 400"]);
    let cookie = format!("Cookie: a={}", "x".repeat(30_000));
    edge.answers(
        STRANGER,
        &request(&[&cookie], url),
        &[&"x".repeat(30_000), " 200"],
    );
}

#[test]
fn a_line_that_reads_a_removed_header_is_refused() {
    let line = "vars: { haproxy: { frontend: \"http-request set-src req.hdr_ip(X-Real-IP)\" } }\n";
    let found = lines(&repository(&[], &[("app", line)]).render().1);
    assert!(found.contains("sites/app.yaml:4"), "{found}");
    assert!(found.contains("trusted_proxies"), "{found}");
}

/// Port 8093 plays whoever answers challenges.
fn with_acme_server(sites: &[(&str, &str)]) -> Repository {
    let proof = format!(
        "hosts: [mail.example.org]\npath: {CHALLENGE}\non: {{ nodes: [vps1] }}\nport: 8094\n"
    );
    let away = "hosts: [away.example.org]\nredirect: https://example.net\n";
    repository(&["acme_server: \"127.0.0.1:8093\""], sites)
        .with(&[("sites/proof.yaml", &proof), ("sites/away.yaml", away)])
}

#[test]
#[ignore = "lab: needs root"]
fn challenges_go_to_whoever_orders_the_name() {
    let sites = [("mail", ""), ("given", TLS), ("ordered", "tls: true\n")];
    let known = "hosts: [www.example.org]\npath: /.well-known\nredirect: https://example.net\n";
    let by_worker = with_acme_server(&sites)
        .with(&[("sites/known.yaml", known)])
        .edited("cluster.yaml", "components:\n", ACME);
    let by_other = with_acme_server(&sites[..2]);
    for (repository, given) in [
        (by_worker.waiting_for("ordered"), ":8091 "),
        (by_other, ":8093 "),
    ] {
        let edge = started(&repository);
        for (host, port) in [
            ("given", given),
            ("mail", ":8094 "),
            ("ordered", ":8093 "),
            ("away", ":8093 "),
            ("www", ":8093 "),
            ("no-site", ":8093 "),
        ] {
            let url = format!("http://{host}.example.org{CHALLENGE}/token");
            edge.answers(STRANGER, &[&url], &[port]);
        }
    }
}

#[test]
fn a_path_that_only_the_worker_is_asked_for_gets_a_warning() {
    let found = |keys: &str| {
        let repository = with_acme_server(&[("mail", keys)]);
        lines(
            &repository
                .edited("cluster.yaml", "components:\n", ACME)
                .render()
                .1,
        )
    };
    let ordered = found("tls: true\n");
    assert!(
        ordered.contains("warning WL260 sites/proof.yaml:2"),
        "{ordered}"
    );
    assert!(!found(TLS).contains("WL260"));
}
