//! Host names in every spelling that DNS and browsers accept.

use windlass_adapters::check::CheckCache;
use windlass_model::gate::Probe;

use crate::definitions::caa::{LETS_ENCRYPT, ordering};
use crate::definitions::dns_data::{assert_lines, loaded, zone};
use crate::definitions::fixture::{Repository, lines};

const ZONE_FILE: &str = "/etc/bind/zones/example.org.db";

fn site(keys: &str) -> Repository {
    let site = format!("{keys}\non: {{ role: web }}\nport: 8090\n");
    Repository::starter().with(&[("sites/x.yaml", &site)])
}

#[tokio::test]
async fn each_spelling_reaches_maps_zones_and_gates() {
    let long = format!("{0}.{0}.{0}.{1}", "a".repeat(63), "b".repeat(49));
    let names = [
        ("Shop.Example.ORG.", "shop"),
        ("my_app.example.org", "my_app"),
        ("_x.example.org", "_x"),
        ("Größe.example.org", "xn--gre-6ka8i"),
        ("例え。example.org", "xn--r8jz45g"),
        ("3d.example.org", "3d"),
        ("ab--c.example.org", "ab--c"),
        ("end-.example.org", "end-"),
        ("*.Café.example.org", "*.xn--caf-dma"),
        (&format!("{long}.example.org"), &long),
    ];
    let written = names.map(|(written, _)| format!("'{written}'")).join(", ");
    let repository = site(&format!("hosts: [{written}]"));
    assert_eq!(lines(&repository.check(&CheckCache::default()).await), "");
    let map = repository.file("vps1", "/etc/haproxy/hosts.map");
    let records = repository.file("homelab", ZONE_FILE);
    let bundle = repository.bundle();
    let gates = bundle.releases["vps1"].meta.gates.iter();
    let asked: Vec<String> = gates
        .filter_map(|gate| match &gate.probe {
            Probe::Http(http) => Some(
                reqwest::Url::parse(&http.url)
                    .unwrap()
                    .host_str()?
                    .to_owned(),
            ),
            _ => None,
        })
        .collect();
    for (_, owner) in names {
        let host = format!("{owner}.example.org");
        assert!(map.contains(&format!("\n{host} site-x\n")), "{host}: {map}");
        assert!(
            records.contains(&format!("\n{owner} 3600 IN A ")),
            "{host}: {records}"
        );
        assert!(
            asked.contains(&host.replace('*', "windlass-check")),
            "{host}: {asked:?}"
        );
    }
}

#[tokio::test]
async fn zones_records_targets_and_redirects_take_them_too() {
    let records =
        zone("tür CNAME Büro | büro A 192.0.2.9 | my_pc A 192.0.2.8 | _a._tcp SRV 0 0 1 my_pc")
            .replace("a@example.org", "a@Müll.example")
            .replace("vps1.example.org", "VPS1.example.org.");
    let repository = Repository::starter().with(&[
        ("zones/Müll.example.yaml", &records),
        (
            "sites/a.yaml",
            "hosts: müll.example\nredirect: https://Müll.example.NET./A\n",
        ),
        (
            "sites/b.yaml",
            "hosts: Wiki\ndns: { manage: false }\non: { address: My_NAS.example.net. }\nport: 80\n",
        ),
    ]);
    assert_eq!(lines(&repository.check(&CheckCache::default()).await), "");
    for (node, path, part) in [
        (
            "homelab",
            "/etc/bind/zones/xn--mll-hoa.example.db",
            "xn--tr-xka 3600 IN CNAME xn--bro-hoa.xn--mll-hoa.example.",
        ),
        (
            "homelab",
            "/etc/bind/zones/xn--mll-hoa.example.db",
            "SOA vps1.example.org. a.xn--mll-hoa.example. (",
        ),
        (
            "vps1",
            "/etc/haproxy/haproxy.cfg",
            "https://xn--mll-hoa.example.net/A",
        ),
        (
            "vps1",
            "/etc/haproxy/haproxy.cfg",
            " my_nas.example.net:80 ",
        ),
        ("vps1", "/etc/haproxy/hosts.map", "\nwiki site-b\n"),
    ] {
        let file = repository.file(node, path);
        assert!(file.contains(part), "{part}: {file}");
    }
    let config = repository.file("homelab", "/etc/bind/named.conf");
    assert_eq!(config.matches("check-names ignore;").count(), 1);
    let twice = repository.with(&[("zones/xn--mll-hoa.example.yaml", &records)]);
    assert_lines(&loaded(&twice), &["error WL111…another spelling"], "");
}

#[test]
fn what_no_client_takes_is_named() {
    for (hosts, expected) in [
        ("a.example.org, A.example.org.", "error WL120"),
        ("a..example.org", "error WL103"),
        ("'-a.example.org'", "error WL103"),
        ("a–b.example.org", "error WL103"),
        ("'a；b.example.org'", "error WL103"),
        ("192.0.2.1.", "error WL103…is an address"),
        (&format!("{}.example.org", "ü".repeat(60)), "error WL103…63"),
        ("xn--0.example.org", "warning WL180"),
        ("wiki", "warning WL121…`wiki.example.org`"),
    ] {
        assert_lines(
            &loaded(&site(&format!("hosts: [{hosts}]"))),
            &[expected],
            hosts,
        );
    }
}

#[test]
fn an_older_primary_that_would_refuse_the_zone_is_named() {
    let older = site("hosts: [my_app.example.org]");
    let older = older.edited(
        "components/bind-primary/named.conf.tera",
        "zone.lax_names",
        "zone.other",
    );
    assert_lines(
        &lines(&older.render().1),
        &["error WL225 sites/x.yaml:1 …bind-primary"],
        "",
    );
}

#[test]
fn what_an_authority_refuses_is_named_at_the_host() {
    let private = "{ name: home, directory: 'https://ca.example.net/dir' }";
    let cases: [(&str, &str, &[&str]); 9] = [
        (
            LETS_ENCRYPT,
            "my_app.example.org",
            &["error WL181 sites/x.yaml:1 …`le`…wildcard"],
        ),
        (
            private,
            "my_app.example.org",
            &["warning WL181…yours may too"],
        ),
        (LETS_ENCRYPT, "wiki", &["error WL181…no domain", "WL121"]),
        (
            LETS_ENCRYPT,
            "nas.lan",
            &["WL121", "warning WL181…not in public DNS"],
        ),
        (private, "nas.lan", &["WL121"]),
        (
            LETS_ENCRYPT,
            "ab--c.example.org",
            &["warning WL181…reserved"],
        ),
        (
            LETS_ENCRYPT,
            "1.2.3.4.5.6.7.8.9.example.org",
            &["warning WL181…10 labels"],
        ),
        (
            LETS_ENCRYPT,
            "'*.a.example.org', b.a.example.org",
            &["warning WL181…b.a.example.org"],
        ),
        (
            LETS_ENCRYPT,
            "Bücher.example.org, a--b.example.org, 3d.example.org",
            &[],
        ),
    ];
    for (authority, host, expected) in cases {
        assert_lines(&loaded(&ordering(authority, host)), expected, host);
    }
    let by_wildcard = ordering(LETS_ENCRYPT, "my_app.example.org");
    let by_wildcard = by_wildcard.edited("cluster.yaml", "dns: {},", "dns: {}, group: wildcard,");
    assert_eq!(loaded(&by_wildcard), "");
}
