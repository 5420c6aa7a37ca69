//! What an owner is told: where, what, and what to write.

use std::process::Command;

use windlass_adapters::check::CheckCache;
use windlass_report::report::findings::{self, Style};

use crate::definitions::fixture::{Repository, WILDCARD, lines, root};

const APP: &str = "on: { role: web }\nport: 8090\n";
const X: &str = "hosts: [x.example.org]\n";

fn told(repository: &Repository, files: &[(&str, &str)]) -> String {
    lines(&repository.clone().with(files).render().1)
}

/// Each text as the file, with what is said of it.
fn table(repository: &Repository, file: &str, texts: &[String]) -> String {
    let rows = texts.iter().map(|text| {
        let said = told(repository, &[(file, text)]);
        assert!(!said.is_empty(), "nothing is said of {text}");
        format!(
            "{}\n  {}\n",
            text.trim().replace('\n', "; "),
            said.trim().replace('\n', "\n  ")
        )
    });
    rows.collect()
}

/// Each beside `hosts`, `on` and `port`.
const WITH_APP: &[&str] = &[
    "path: api",
    "path: ^/api/.*",
    "path: /a/../b",
    "path: []",
    "path: [/a, /A/]",
    "strip_path: true",
    "redirect: example.net",
    "redirect: https://example.net",
    "redirect_from: www.example.org",
    "allow: []",
    "allow:",
    "allow: publik",
    "allow: 10.0.0.0/33",
    "auth: { users: staff }",
    "auth: { users: \"ann:hunter2\" }\ntls: { certificate: wildcard }",
    "tls:",
    "allow: all",
    "vars: { haproxy: { server: \"maxconn 5 # few\" } }",
    "timeout: 0",
    "timeout: 30 days",
    "vars: { haprox: { backend: x } }",
    "vars: { haproxy: { backends: x } }",
    "vars: { haproxy: { maxconn: 1 } }",
    "vars: { sshd: { backend: x } }",
    "vars: { haproxy: { backend: { a: b } } }",
    "vars:\n  haproxy:\n    backend: |\n      retries 1\n      listen stats",
    "vars: { haproxy: { frontend: acl acme src 0.0.0.0/0 } }",
    "vars: { haproxy: { redirect_code: 200 } }",
    "vars: { haproxy: { crt_list: verify none } }",
];

#[test]
fn mistakes_in_sites_are_named_with_what_to_write() {
    let alone = [
        "",
        "on: { address: 192.0.2.11 }\nport: 1",
        "on: { address: vps1 }\nport: 1",
        "on: { address: localhost }\nport: 1",
        "on: { address: 10.8.0.256 }\nport: 1",
        "on: { address: nas.local }\nport: 1",
        "on: { address: x.example.org }\nport: 80",
        "on: { address: 10.8.0.20 }\nport: 443",
        "redirect: https://x.example.org",
        "redirect: https://example.net$request_uri",
        "redirect: https://example.net/$1",
    ];
    let of_www = [
        "path: /api\ntls: { certificate: wildcard }",
        "path: /api\ndns: { manage: false }",
        "path: /",
    ];
    let texts = WITH_APP.iter().map(|keys| format!("{X}{APP}{keys}\n"));
    let texts = texts.chain(alone.map(|keys| format!("{X}{keys}\n")));
    let texts = texts.chain(of_www.map(|keys| format!("hosts: [www.example.org]\n{APP}{keys}\n")));
    let open =
        "hosts: [www.example.org]\npath: /admin\nallow: public\non: { role: web }\nport: 8081\n";
    let texts: Vec<String> = texts.chain([open.to_owned()]).collect();
    let said = table(
        &Repository::starter().with(&[WILDCARD]),
        "sites/x.yaml",
        &texts,
    );
    assert_eq!(
        said.matches("hunter2").count(),
        1,
        "a finding repeats the password"
    );
    insta::assert_snapshot!(said);
}

#[test]
fn mistakes_in_forwards_are_named_with_what_to_write() {
    let rest = "on: { role: edge }\nto: { address: 10.8.0.20 }\n";
    let listen = [
        "27015/udp",
        "[25, 20-30]",
        "70-90",
        "8000-8100",
        "[]",
        "25:tcp",
        "90-80",
        "25:2525",
    ];
    let mut texts = listen
        .map(|ports| format!("listen: {ports}\n{rest}"))
        .to_vec();
    texts.push("listen: 25\non: { nodes: [homelab] }\nto: { address: 10.8.0.20 }\n".to_owned());
    texts.push(
        "listen: [25, 26]\non: { nodes: [homelab] }\nto: { address: 10.8.0.20 }\n".to_owned(),
    );
    for to in [
        "node: homelab",
        "node: vps1, network: public",
        "address: 127.0.0.1",
    ] {
        texts.push(format!(
            "listen: 25\non: {{ role: edge }}\nto: {{ {to} }}\n"
        ));
    }
    insta::assert_snapshot!(table(
        &Repository::starter().without_component("nat"),
        "forwards/x.yaml",
        &texts
    ));
}

#[test]
fn ways_round_a_guard_are_named() {
    let guarded = format!("hosts: \"*.app.example.org\"\npath: /admin\nallow: public\n{APP}");
    let repository = Repository::starter().with(&[("sites/admin.yaml", &guarded)]);
    for (keys, open) in [
        ("hosts: shop.app.example.org", "shop.app.example.org/admin"),
        (
            "hosts: \"*.app.example.org\"\npath: /v1\nstrip_path: true",
            "*.app.example.org/v1/admin",
        ),
        (
            "hosts: \"*.app.example.org\"\npath: /admin/api",
            "*.app.example.org/admin/api",
        ),
    ] {
        let said = told(&repository, &[("sites/x.yaml", &format!("{keys}\n{APP}"))]);
        assert!(
            said.starts_with("warning WL160 ") && said.contains(&format!(" {open} ")),
            "{said}"
        );
    }
    assert_eq!(
        told(&repository, &[("sites/x.yaml", &format!("{X}{APP}"))]),
        ""
    );
}

#[test]
fn no_password_is_shown_again() {
    for line in [
        "password: hunter2",
        "basic_auth: { ann: hunter2 }",
        "auth: { users: \"ann:hunter2\" }",
        "redirect: https://ann:hunter2@example.net",
        "proxy_pass: http://ann:hunter2@10.8.0.20:80",
    ] {
        let site = format!("{X}{APP}{line}\n");
        let repository = Repository::starter().with(&[("sites/x.yaml", &site)]);
        let shown = findings::text(&repository.render().1, &repository.snapshot, Style::Plain);
        assert!(
            shown.contains("sites/x.yaml:4") && !shown.contains("hunter2"),
            "{shown}"
        );
    }
}

#[test]
fn a_comma_within_a_value_is_noticed() {
    let zone = |values: &str| {
        let record = format!("records:\n  - {{ name: _dmarc, type: TXT, values: [{values}] }}\n");
        told(
            &Repository::starter().edited("zones/example.org.yaml", "records:\n", &record),
            &[],
        )
    };
    assert!(zone("rua=mailto:a@b.org,mailto:c@b.org").contains("this comma ends the value"));
    assert_eq!(zone("a=1, b=2"), "");
}

#[test]
fn an_acl_of_two_sites_would_be_joined() {
    let site = |name: &str| {
        format!(
            "hosts: [{name}.example.org]\n{APP}vars:\n  haproxy:\n    frontend: |\n      # Who may\n      acl office src 10.0.0.1\n"
        )
    };
    let said = told(
        &Repository::starter(),
        &[("sites/a.yaml", &site("a")), ("sites/b.yaml", &site("b"))],
    );
    assert!(
        said.starts_with("error WL226 sites/b.yaml:8 `office` is used in two files"),
        "{said}"
    );
}

#[test]
fn users_in_another_form_are_refused_without_being_shown() {
    let site = format!("{X}{APP}tls: {{ certificate: wildcard }}\nauth: {{ users: staff }}\n");
    for (users, why) in [
        ("hunter2\n", "has no name and password in line 1"),
        ("ann:a\nbob:\n", "has no name and password in line 2"),
        ("ann:$apr1$hunter2", "has a hash in line 1"),
        ("# nobody\n", "has no users"),
    ] {
        let repository = Repository::starter().with_secret("staff", users);
        let said = told(&repository, &[WILDCARD, ("sites/x.yaml", &site)]);
        assert!(
            said.contains(&format!("sites/x.yaml:5 the secret `staff` {why}")),
            "{said}"
        );
        assert!(!said.contains("hunter2"), "{said}");
    }
    let bundle = Repository::starter()
        .with(&[WILDCARD, ("sites/x.yaml", &site)])
        .bundle();
    assert!(
        bundle
            .incomplete
            .iter()
            .any(|own| own.message == "the secret `staff` is missing here")
    );
}

#[tokio::test]
async fn a_line_that_haproxy_refuses_is_shown_where_it_is_written() {
    let cache = CheckCache::default();
    for (vars, line) in [
        ("backend: |\n      retries 1\n      timeout servr 5s", 8),
        ("frontend:\n      - http-request deni", 7),
        ("server: maxcon 5", 6),
    ] {
        let site = format!("{X}{APP}vars:\n  haproxy:\n    {vars}\n");
        let repository = Repository::starter().with(&[("sites/x.yaml", &site)]);
        let said = lines(&repository.check(&cache).await);
        assert!(said.contains(&format!(" sites/x.yaml:{line} ")), "{said}");
        assert_eq!(said.matches("sites/x.yaml").count(), 1, "{said}");
    }
}

#[test]
fn components_that_are_older_than_a_key_are_named_and_never_see_its_site() {
    let dir = tempfile::tempdir().unwrap();
    let mut tar = Command::new("tar");
    tar.arg("xzf")
        .arg(root().join("tests/compat/4309652/starter.tar.gz"));
    assert!(tar.current_dir(dir.path()).status().unwrap().success());
    let old = Repository::at(dir.path());
    let keys = [
        "allow: public",
        "path: /api",
        "timeout: 5m",
        "vars: { haproxy: { server: x } }",
    ];
    let said = table(
        &old,
        "sites/x.yaml",
        &keys.map(|key| format!("{X}{APP}{key}\n")),
    );
    let forward =
        "listen: 25\non: { role: edge }\nto: { address: 10.8.0.20, proxy_protocol: v2 }\n";
    insta::assert_snapshot!(said + &table(&old, "forwards/x.yaml", &[forward.to_owned()]));

    // A template may give a list's name to a variable of its own.
    let own = "name: own\non: all\nfiles:\n  - path: /etc/own\n    content: \"{% set sites = [s.name for s in sites] %}{{ sites | join(sep=' ') }}\"\n";
    let guarded = format!("{X}{APP}allow: public\n");
    let files = [
        ("components/own/component.yaml", own),
        ("sites/x.yaml", &guarded),
    ];
    let repository = Repository::starter().with(&files);
    assert_eq!(repository.file("vps1", "/etc/own"), "www");
    let said = told(&repository, &[]);
    assert!(
        said.starts_with("warning WL225 sites/x.yaml:4 the component `own` does nothing"),
        "{said}"
    );
}

#[test]
fn nodes_ask_each_other_in_the_internal_network() {
    let mut repository = Repository::starter()
        .edited(
            "cluster.yaml",
            "networks:\n",
            "internal: mesh\nnetworks:\n  mesh: 10.8.0.0/24\n",
        )
        .with(&[(
            "forwards/x.yaml",
            "listen: 25\non: { role: edge }\nto: { node: homelab }\n",
        )]);
    for (node, last) in [("vps1", 1), ("vps2", 2), ("homelab", 9)] {
        let addresses = format!("addresses:\n  mesh: 10.8.0.{last}\n");
        repository = repository.edited(&format!("nodes/{node}.yaml"), "addresses:\n", &addresses);
    }
    for (node, wanted) in [
        (
            "vps1",
            [
                "server vps2 10.8.0.2:8081",
                "server vps3 203.0.113.13:8081",
                "server target 10.8.0.9\n",
            ],
        ),
        (
            "vps3",
            [
                "server vps2 198.51.100.12:8081",
                "server vps1 192.0.2.11:8081",
                "server target 203.0.113.50\n",
            ],
        ),
    ] {
        let text = repository.file(node, "/etc/haproxy/haproxy.cfg");
        assert!(wanted.iter().all(|line| text.contains(line)), "{text}");
    }
}

#[tokio::test]
async fn the_firewall_takes_ranges_as_forwards_write_them() {
    let vars = "vars: { firewall: { open: [6000-6010, 7000-7010/udp, ftp-data] } }\nroles:";
    let repository = Repository::starter().edited("nodes/vps1.yaml", "roles:", vars);
    let rules = repository.file("vps1", "/etc/windlass/firewall.v4");
    assert!(
        rules.contains("-p tcp --dport 6000:6010 ") && rules.contains("-p udp --dport 7000:7010 "),
        "{rules}"
    );
    assert!(rules.contains("--dport ftp-data "), "{rules}");
    let named = repository.edited("nodes/vps1.yaml", ", ftp-data", "");
    assert_eq!(lines(&named.check(&CheckCache::default()).await), "");
}
