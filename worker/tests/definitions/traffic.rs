//! What visitors get from the recipes.

use crate::definitions::edge::{Edge, OFFICE, STRANGER, self_signed};
use crate::definitions::fixture::Repository;
use crate::definitions::recipes;

const NODES: [&str; 3] = ["192.0.2.11", "198.51.100.12", "203.0.113.13"];
const SHOP: &str = "https://shop.example.org";
/// Plain sites, which need no recipe.
const SITES: [(&str, &str); 3] = [
    (
        "sites/api.yaml",
        "hosts: [shop.example.org]\npath: [/api, /websocket]\non: { role: web }\nport: 8092\n",
    ),
    (
        "sites/wiki.yaml",
        "hosts: [wiki.example.org]\non: { role: web }\nport: 8091\n",
    ),
    (
        "sites/cloud.yaml",
        "hosts: [cloud.example.org]\non: { role: web }\nport: 8096\nhealth: { status: [200, 302] }\n",
    ),
];

fn started(more: &[(&str, &str)]) -> Edge {
    let dir = tempfile::tempdir().unwrap();
    let repository = recipes::all(&self_signed(dir.path(), "office"))
        .with(&SITES)
        .with(more);
    let users = "\u{feff}ann:secret\r\n# The team:x\r\nbob:a:b c#d\n\nzoe:grün";
    let bundle = repository.with_secret("staging_users", users).bundle();
    Edge::start(dir, &bundle, &NODES)
}

#[test]
#[ignore = "lab: needs root"]
fn the_longest_path_wins_and_no_spelling_goes_round_a_guard() {
    let v2 = "hosts: [shop.example.org]\npath: [/api/v2, /V.2]\nstrip_path: true\non: { role: web }\nport: 8093\n";
    let edge = started(&[("sites/v2.yaml", v2)]);
    let at =
        |from, path: &str, parts: &[&str]| edge.answers(from, &[&format!("{SHOP}{path}")], parts);
    // The shop insists on https, and the API answers its own path with 404.
    for site in ["shop", "api", "tools", "admin"] {
        edge.has_checked(site);
    }
    at(STRANGER, "/", &[":8090 / ", " 200"]);
    at(STRANGER, "/apix", &[":8090 /apix "]);
    at(STRANGER, "/api/x?y=1", &[":8092 /api/x?y=1 "]);
    at(STRANGER, "/websocket", &[":8092 /websocket "]);
    at(STRANGER, "/api/v20", &[":8092 /api/v20 "]);
    at(STRANGER, "/api/v2/y?z", &[":8093 /y?z ", "prefix=/api/v2 "]);
    at(STRANGER, "/v.2/api/v2", &[":8093 /api/v2 ", "prefix=/V.2 "]);
    at(STRANGER, "/tools", &[":8093 / ", "prefix=/tools "]);
    at(STRANGER, "/TOOLS//other.org/", &[":8093 /other.org/ "]);
    for path in [
        "/admin",
        "/admin/x",
        "/admin?x",
        "//admin",
        "/%61dmin",
        "/ADMIN",
        "/admin;x",
        "/;x/admin",
    ] {
        at(STRANGER, path, &[" 403"]);
    }
    for path in [
        "/x/../admin",
        "/x%2f..%2fadmin",
        "/x/..;/admin",
        "/x\\..\\admin",
        "/admin%zz",
        "/admin%00",
        "/;a%2fb/admin",
        "/%74ools/x",
    ] {
        at(STRANGER, path, &[" 400"]);
    }
    at(STRANGER, "/tools;j=1/x", &[":8093 /x "]);
    let two = "Host: shop.example.org:80,wiki.example.org";
    edge.answers(STRANGER, &["--header", two, "http://edge/admin"], &[" 400"]);
    at(OFFICE, "/admin/1", &[":8090 /admin/1 ", " 200"]);
    let plain = "http://shop.example.org/api/x";
    edge.answers(STRANGER, &[plain], &[" 302 https://shop.example.org/api/x"]);
    // A host without paths is left as it is.
    edge.answers(
        STRANGER,
        &["http://wiki.example.org/a/../100%"],
        &[":8091 /a/../100% "],
    );
}

/// The recipes, and sites whose names and paths meet theirs.
fn with_neighbours() -> Edge {
    let site = |keys: &str| format!("{keys}\non: {{ role: web }}\nport: 8093\n");
    let moved = "hosts: is.example.org\nredirect_from: was.example.org\ntls: { certificate: wildcard }\nvars: { haproxy: { redirect_code: 308 } }";
    started(&[
        ("sites/is.yaml", &site(moved)),
        (
            "sites/was.yaml",
            &site("hosts: was.example.org\npath: /api"),
        ),
        ("sites/own.yaml", &site("hosts: [own.app.example.org]")),
        (
            "sites/only.yaml",
            &site("hosts: [only.app.example.org]\npath: /api"),
        ),
        (
            "sites/each.yaml",
            &site("hosts: [\"*.app.example.org\"]\npath: /each"),
        ),
        (
            "sites/part.yaml",
            &site("hosts: [part.example.org]\npath: /api"),
        ),
        (
            "sites/exact.yaml",
            "hosts: [exact.example.org]\nredirect: https://example.net/a%20b?c=d#e\n",
        ),
        (
            "sites/moved.yaml",
            "hosts: [wiki.example.org]\npath: /old\nstrip_path: true\nredirect: https://example.net\n",
        ),
    ])
}

#[test]
#[ignore = "lab: needs root"]
fn names_lead_to_their_sites_and_redirects() {
    let edge = with_neighbours();
    for (url, wanted) in [
        ("https://a.app.example.org/", ":8095 / "),
        ("https://app.example.org/", ":8095 / "),
        (
            "http://a.app.example.org/x",
            " 302 https://a.app.example.org/x",
        ),
        ("https://a.app.example.org/each", ":8093 /each "),
        ("https://a.b.app.example.org/", " 421"),
        ("http://own.app.example.org/", ":8093 / "),
        ("https://own.app.example.org/each", " 421"),
        ("https://only.app.example.org/api", ":8093 /api "),
        ("https://only.app.example.org/", ":8095 / "),
        ("http://part.example.org/api", ":8093 /api "),
        ("http://part.example.org/", " 404"),
        ("https://part.example.org/api", " 421"),
        (
            "http://news.example.org/a?b=c",
            " 302 https://blog.example.org/a?b=c",
        ),
        (
            "https://news.example.org/a?b=c",
            " 302 https://blog.example.org/a?b=c",
        ),
        (
            "http://old.example.org/a?b=c",
            " 301 https://example.net/a?b=c",
        ),
        (
            "http://exact.example.org/x?y",
            " 302 https://example.net/a%20b?c=d#e",
        ),
        (
            "http://wiki.example.org/old/x?y",
            " 302 https://example.net/x?y",
        ),
        (
            "http://old.example.org/.well-known/acme-challenge/x",
            "being ordered 404",
        ),
        ("https://blog.example.org/", ":8091 / "),
        (
            "http://was.example.org/api",
            " 302 https://was.example.org/api",
        ),
        ("http://is.example.org/x", " 308 https://is.example.org/x"),
        ("http://wiki.example.org/", ":8091 / "),
    ] {
        edge.answers(STRANGER, &[url], &[wanted]);
    }
}

#[test]
#[ignore = "lab: needs root"]
fn passwords_and_client_certificates_keep_strangers_out() {
    let sticky = "hosts: [staging.example.org]\nauth: { users: staging_users }\non: { nodes: [vps1] }\nport: 8094\ntls: { certificate: wildcard }\nredirect: false\nbackend: sticky\n";
    let edge = started(&[("sites/staging.yaml", sticky)]);
    let url = "https://staging.example.org/";
    for login in ["ann:secret", "bob:a:b c#d", "zoe:grün"] {
        edge.answers(STRANGER, &["--user", login, url], &[":8094 / ", "login=;"]);
    }
    edge.answers(STRANGER, &[url], &[" 401"]);
    for login in ["ann:wrong", "ann:", "ann:secret2", ":", "# The team:x"] {
        edge.answers(STRANGER, &["--user", login, url], &[" 401"]);
    }
    edge.answers(
        STRANGER,
        &["--user", "ann:secret", "http://staging.example.org/"],
        &[" 403"],
    );
    edge.admin("set server site-staging/vps1 state drain");
    edge.answers(
        STRANGER,
        &["--cookie", "instance-staging=vps1", url],
        &[" 503"],
    );

    let (office, own) = ("https://office.example.org/", edge.path("office.pem"));
    edge.answers(
        STRANGER,
        &["--cert", own.to_str().unwrap(), office],
        &[":8100 / "],
    );
    edge.answers(STRANGER, &[office], &[" 403"]);
    edge.answers(
        STRANGER,
        &["--header", "Host: office.example.org", SHOP],
        &[" 421"],
    );
}

#[test]
#[ignore = "lab: needs root"]
fn applications_are_asked_as_they_speak() {
    let named = "hosts: [named.example.org]\non: { address: home.example.net }\nport: 8093\n";
    let edge = started(&[("sites/named.yaml", named)]);
    for site in ["proxmox", "grpc", "cloud", "chat", "named"] {
        edge.has_checked(site);
    }
    let proxmox = ["10.8.0.21:8006 / HTTP/2.0", "sni=proxmox.example.org"];
    edge.answers(STRANGER, &["https://proxmox.example.org/"], &proxmox);
    edge.answers(
        STRANGER,
        &["https://grpc.example.org/"],
        &[":8097 / HTTP/2.0"],
    );
    edge.answers(
        STRANGER,
        &["http://named.example.org/"],
        &["10.8.0.22:8093 / "],
    );
    edge.answers(
        STRANGER,
        &["--include", "http://limited.example.org/"],
        &["x-frame-options: DENY"],
    );

    let chat = "http://chat.example.org/";
    edge.answers(
        STRANGER,
        &["--include", chat],
        &["set-cookie: instance-chat=vps2;"],
    );
    for _ in 0..5 {
        let seen = edge.get(STRANGER, &["--cookie", "instance-chat=vps2", chat]);
        assert!(seen.starts_with("198.51.100.12:8098 "), "{seen}");
    }

    for port in [25, 465] {
        let (to, from) = (format!(":{port} / "), format!("from={STRANGER} "));
        edge.answers(STRANGER, &[&format!("http://edge:{port}/")], &[&to, &from]);
    }
    edge.answers(OFFICE, &["http://edge:6007/"], &["10.8.0.22:6007 "]);
    assert_eq!(edge.get(STRANGER, &["http://edge:6007/"]), " 000 ");
}

#[test]
#[ignore = "lab: needs root"]
fn a_cluster_with_ipv6_alone_is_reached() {
    let edge = "edge: { role: edge, network: public, network6: public6 }";
    let repository = Repository::starter().edited(
        "cluster.yaml",
        edge,
        "edge: { role: edge, network: public6 }",
    );
    let repository = repository.edited(
        "nodes/homelab.yaml",
        "  public: 203.0.113.50",
        "  public: 203.0.113.50\n  public6: 2001:db8:50::50",
    );
    let edge = Edge::start(tempfile::tempdir().unwrap(), &repository.bundle(), &[]);
    edge.answers("::1", &["http://www.example.org/"], &[":8081 / "]);
}
