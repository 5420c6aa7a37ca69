use std::fs;

use super::{Checkout, assert_notes, data};
use crate::definitions::edge::{Edge, OFFICE, STRANGER};

#[test]
#[ignore = "lab: needs root"]
fn haproxy_answers_alike_before_and_after() {
    let checkout = Checkout::new();
    let summary = checkout.import("haproxy --host other.example.net", &[data("routes.cfg")]);
    assert_notes(&summary, &data("routes.cfg"));
    let repository = checkout
        .repository()
        .with_secret("users_staging_example_net", "ann:hunter2");
    let after = repository.bundle();
    let mut before = after.clone();
    let files = &mut before.releases.get_mut("vps1").unwrap().contents;
    for (from, to) in [("routes.cfg", "haproxy.cfg"), ("routes.map", "routes.map")] {
        files.insert(
            format!("/etc/haproxy/{to}").parse().unwrap(),
            fs::read(data(from)).unwrap().into(),
        );
    }
    let requests = fs::read_to_string(data("routes.requests")).unwrap();
    for bundle in [before, after] {
        let edge = Edge::start(tempfile::tempdir().unwrap(), &bundle, &["192.0.2.11"]);
        for line in requests.lines() {
            let (request, answer) = line.split_once(" => ").unwrap();
            let (from, url) = request
                .strip_prefix("office ")
                .map_or((STRANGER, request), |url| (OFFICE, url));
            edge.answers(from, &[url], &[answer]);
        }
    }
}

#[test]
fn what_no_site_can_express_is_reported_and_stays_closed() {
    let checkout = Checkout::new();
    let summary = checkout.import("haproxy", &[data("difficult.cfg")]);
    assert_notes(&summary, &data("difficult.cfg"));
    assert!(!summary.to_string().contains("hunter2"));
    let repository = checkout.repository();
    let mut written = String::new();
    for path in summary["files"].as_array().unwrap() {
        let path = path.as_str().unwrap();
        written += &format!("# {path}\n{}", repository.text(path));
    }
    assert_eq!(
        written,
        fs::read_to_string(data("difficult.written")).unwrap()
    );
    let again = fs::read_to_string(data("difficult.cfg")).unwrap();
    checkout.writes_nothing("haproxy", &again, 1, "is already in sites/");
}

#[test]
fn a_refused_import_leaves_the_repository_as_it_was() {
    let checkout = Checkout::new();
    let hosts = Vec::from_iter((0..1001).map(|number| format!("h{number}.example.net"))).join(" ");
    let too_many = format!("frontend f\nacl all hdr(host) {hosts}\n");
    for (text, message) in [
        ("server {\n  listen 80;\n}\n", "input:1: expected a section"),
        ("frontend f\nacl a path \"/x\n", "input:2: a quote"),
        (
            "frontend f\n.if defined(X)\nbind :80\n.endif\n",
            "conditional blocks",
        ),
        (too_many.as_str(), "at most 1000"),
    ] {
        checkout.writes_nothing("haproxy", text, 2, message);
    }
}

#[test]
fn a_certificate_is_ordered_only_for_a_host_that_can_be_validated() {
    let checkout = Checkout::new();
    let acme = "      acme_server: 192.0.2.11:8402\nacme: { authorities: [{ name: ca, directory: 'https://localhost/' }] }\n";
    let record = "  - { name: old, type: A, value: 198.51.100.200 }\n";
    for (path, more) in [("cluster.yaml", acme), ("zones/example.org.yaml", record)] {
        checkout.input(
            &format!("cluster/{path}"),
            checkout.repository().text(path) + more,
        );
    }
    let config = checkout.input(
        "cfg",
        "listen web\nmode http\nbind :443 ssl crt a.pem\nserver a 10.8.0.5:80\n",
    );
    checkout.import(
        "haproxy --host old.example.org --host new.example.net",
        &[config],
    );
    let site = |name: &str| checkout.repository().text(&format!("sites/{name}.yaml"));
    assert!(site("new-example-net").contains("tls: true"));
    assert!(site("old-example-org").contains("tls: { certificate: old-example-org }"));
}

const LISTEN: &str = "listen web\nmode http\nbind :443 ssl crt a.pem\nserver a 10.8.0.5:80\n";

#[test]
fn a_rewrite_becomes_strip_path_only_if_it_strips_a_prefix() {
    let rewrites = [
        (r"http-request replace-path /APP/(.*) /\1", true),
        (r"http-request replace-path ^/APP(/)?(.*) /\2", true),
        (
            r"http-request replace-path ^/APP(/.*)$ \1 if { path_beg /APP/ }",
            true,
        ),
        (r"http-request replace-uri ^/APP/?(.*) /\1", true),
        ("http-request set-path %[path,regsub(^/APP/?,/)]", true),
        (
            "http-request set-path \"%[path,regsub('^/APP','',g)]\"",
            true,
        ),
        (r"reqrep ^([^\ :]*)\ /APP/(.*) \1\ /\2", true),
        (r"reqirep ^([^\ ]*\ /)APP[/]?(.*) \1\2", true),
        (r"http-request replace-path /APP/(.*) /v2/\1", false),
        ("http-request replace-path /APP/.* /", false),
        ("http-request set-path /APP%[path]", false),
    ];
    let (mut frontend, mut backends) = (LISTEN.to_owned(), String::new());
    for (number, (line, _)) in rewrites.iter().enumerate() {
        let line = line.replace("APP", &format!("p{number}"));
        frontend += &format!("use_backend b{number} if {{ path_beg /p{number}/ }}\n");
        backends += &format!("backend b{number}\nmode http\n{line}\nserver a 10.8.0.6:80\n");
    }
    let checkout = Checkout::new();
    let config = checkout.input("cfg", frontend + &backends);
    let summary = checkout.import("haproxy --host example.net", &[config]);
    let repository = checkout.repository();
    for (number, (line, strips)) in rewrites.iter().enumerate() {
        let site = repository.text(&format!("sites/example-net-p{number}.yaml"));
        assert_eq!(site.contains("strip_path: true"), *strips, "{line}");
    }
    assert_eq!(
        summary["notes"].to_string().matches("strip_path").count(),
        3
    );
}

#[test]
fn an_access_rule_that_changes_is_reported() {
    let checkout = Checkout::new();
    for (rule, message) in [
        (
            "http-request deny if { path_beg /a%20b }",
            "`/a%20b.php` become PUBLIC",
        ),
        (
            "http-request auth if { path_beg /login } !{ http_auth(team) }",
            "`/login.php`, which now get 403",
        ),
        (
            "http-request allow unless { path_end .sql }\nhttp-request deny",
            "ACCESS RULE",
        ),
        (
            "http-request return status 403 if { path /secret }",
            "ACCESS RULE",
        ),
        (
            "use_backend closed if { path_beg /admin }\nbackend closed\nmode http",
            "`/admin.php`; lines in",
        ),
        (
            "redirect location https://example.com/ if { path_beg /admin }",
            "`/admin.php` are no longer redirected",
        ),
        (
            "http-request replace-path /a/(.*) /\\1\nhttp-request set-var(txn.p) path\nhttp-request deny if { var(txn.p) -m beg /b/ }",
            "ACCESS RULE",
        ),
        ("reqideny ^GET./secret", "ACCESS RULE"),
    ] {
        let config = format!("{LISTEN}{rule}\n");
        checkout.writes_nothing("haproxy --strict --host example.net", &config, 1, message);
    }
}

#[test]
fn a_path_for_fewer_users_gets_passwords_of_its_own() {
    let checkout = Checkout::new();
    let rules = "http-request auth unless { http_auth(team) }
        http-request auth if { path_beg /admin } !{ http_auth_group(team) admins }\n";
    let config = checkout.input("cfg", format!("{LISTEN}{rules}"));
    checkout.import("haproxy --host example.net", &[config]);
    let site = |name: &str| checkout.repository().text(&format!("sites/{name}.yaml"));
    assert!(site("example-net-admin").contains("users: users_example_net_admin"));
    assert!(site("example-net").contains("'http-request deny if { path -i -m beg /admin }'"));
}
