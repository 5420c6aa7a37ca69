//! A mesh between the VPSs and a VPN to the home lab: who asks whom where, and which nodes have what.

use crate::definitions::dns_data::assert_lines;
use crate::definitions::fixture::{Repository, WILDCARD, lines};

const CLUSTER: &str = "cluster.yaml";
const HOMELAB: &str = "nodes/homelab.yaml";
const HAPROXY: &str = "/etc/haproxy/haproxy.cfg";
const WIKI: (&str, &str) = (
    "sites/wiki.yaml",
    "hosts: [wiki.example.org]\non: { nodes: [homelab] }\nport: 8090\n",
);

/// homelab has only an address in `home`.
fn home_lab(internal: &str) -> Repository {
    let networks = "networks:\n  backup: 172.30.0.0/24\n  mesh: 10.83.0.0/24\n  home: [10.84.0.0/16, 192.168.50.0/24]\n";
    let mut repository = Repository::starter()
        .edited(
            CLUSTER,
            "\nnetworks:\n",
            &format!("\n{internal}\n{networks}"),
        )
        .edited(HOMELAB, "public: 203.0.113.50", "home: 192.168.50.20")
        .edited(HOMELAB, "network: public", "network: home");
    for n in 1..=3 {
        let addresses = format!("\naddresses:\n  mesh: 10.83.0.{n}\n  home: 10.84.{n}.1\n");
        repository = repository.edited(&format!("nodes/vps{n}.yaml"), "\naddresses:\n", &addresses);
    }
    repository
}

fn shown(repository: &Repository, node: &str, template: &str) -> String {
    let component = "name: show\non: all\nfiles: [{ path: /etc/show, template: show.tera }]\n";
    let files = [
        ("components/show/component.yaml", component),
        ("components/show/show.tera", template),
    ];
    repository.clone().with(&files).file(node, "/etc/show")
}

#[track_caller]
fn assert_findings(repository: &Repository, expected: &[&str]) {
    assert_lines(&lines(&repository.render().1), expected, "");
}

fn haproxy_on(repository: Repository, on: &str) -> Repository {
    repository.edited(
        CLUSTER,
        "\n  haproxy:\n",
        &format!("\n  haproxy:\n    on: {on}\n"),
    )
}

#[test]
fn two_nodes_use_the_first_internal_network_that_both_have() {
    let peers = "{{ cluster.internal | default(value='-') }} {{ cluster.internals | length }}\
        {% for n in nodes[:3] %} {{ n.network }}={{ n.address }}{% endfor %}";
    for (internal, node, expected) in [
        (
            "[mesh, home]",
            "vps1",
            "mesh 2 home=192.168.50.20 mesh=10.83.0.1 mesh=10.83.0.2",
        ),
        (
            "[mesh, home]",
            "homelab",
            "mesh 2 home=192.168.50.20 home=10.84.1.1 home=10.84.2.1",
        ),
        (
            "[home, mesh]",
            "vps1",
            "home 2 home=192.168.50.20 home=10.84.1.1 home=10.84.2.1",
        ),
        (
            "mesh",
            "homelab",
            "mesh 1 home=192.168.50.20 public=192.0.2.11 public=198.51.100.12",
        ),
        (
            "[]",
            "vps1",
            "- 0 home=192.168.50.20 public=192.0.2.11 public=198.51.100.12",
        ),
    ] {
        let repository = home_lab(&format!("internal: {internal}"));
        assert_eq!(shown(&repository, node, peers), expected, "{internal}");
    }
    let repository = home_lab("internal: [mesh, home]");
    let servers = "{% for s in routes[0].servers %}{{ s.address }} {% endfor %}{{ zones[0].secondary_addresses[0] }}";
    assert_eq!(
        shown(&repository, "homelab", servers),
        "10.84.1.1 10.84.2.1 10.84.3.1 10.84.1.1"
    );
    assert_findings(&repository, &[]);
    assert_findings(
        &home_lab("internal: [mesh, hone]"),
        &["error…cluster.yaml…hone…`home`"],
    );
}

#[test]
fn a_node_without_a_public_address_is_asked_in_a_shared_network() {
    let backup = "backup: 172.30.0.20\n  home: 192.168.50.20";
    let repository = home_lab("").edited(HOMELAB, "home: 192.168.50.20", backup);
    let primary = "{{ zones[0].primary_addresses[0] }}";
    assert_eq!(shown(&repository, "vps1", primary), "192.168.50.20");
    assert_findings(&repository, &[]);
    let apart = home_lab("").edited("nodes/vps2.yaml", "  home: 10.84.2.1\n", "");
    assert_findings(
        &apart,
        &["warning WL196 zones/example.org.yaml…`vps2` connects to `homelab`…192.168.50.20"],
    );
}

#[test]
fn a_component_that_reads_only_the_first_internal_network_is_named() {
    let old =
        "name: old\non: all\nfiles: [{ path: /etc/old, content: '{{ cluster.internal }}' }]\n";
    let with = |internal| home_lab(internal).with(&[("components/old/component.yaml", old)]);
    assert_findings(
        &with("internal: [mesh, home]"),
        &["warning WL225 cluster.yaml…`old`…`home`"],
    );
    assert_findings(&with("internal: [mesh]"), &[]);
}

#[test]
fn templates_see_host_keys_without_their_comments() {
    let repository = home_lab("").edited(HOMELAB, "gYQbk", "gYQbk root@homelab");
    assert_eq!(
        shown(
            &repository,
            "vps1",
            "{{ nodes[0].ssh.host_keys | join(sep=',') }}"
        ),
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN4ioMAnham3bEQudLc1+/41aHuzR+NPcYyTUJ2gYQbk"
    );
}

#[test]
fn a_shim_gets_certificates_and_gates_but_no_public_record() {
    let secure = format!("{}tls: {{ certificate: wildcard }}\n", WIKI.1);
    let before = home_lab("internal: [mesh, home]").with(&[WILDCARD, (WIKI.0, &secure)]);
    let shim = before.clone().edited(HOMELAB, "roles: [", "roles: [shim, ");
    let shim = haproxy_on(shim, "{ roles: [edge, shim] }");
    assert_findings(&shim, &[]);
    assert!(shim.file("homelab", HAPROXY).contains("10.84.2.1:8081"));
    let bundle = shim.bundle();
    let release = &bundle.releases["homelab"].meta;
    assert!(
        release
            .files
            .iter()
            .any(|(path, file)| file.secret && path.as_str().contains("wildcard"))
    );
    let gates = format!("{:?}", release.gates);
    assert!(
        gates.contains("https://wiki.example.org/") && gates.contains("192.168.50.20:443"),
        "{gates}"
    );
    let records = "{{ zones[0].records | json }}";
    assert_eq!(
        shown(&shim, "vps1", records),
        shown(&before, "vps1", records)
    );
    let proxies = "{{ cluster.proxies | join(sep=' ') }}";
    assert_eq!(shown(&shim, "vps1", proxies), "homelab vps1 vps2 vps3");
    assert_eq!(shown(&before, "vps1", proxies), "vps1 vps2 vps3");
}

#[test]
fn members_and_offers_follow_the_override() {
    let component = "name: pair\non: all\noffers: { ports: [{ port: 7000 }] }\nfiles:\n  - path: /etc/pair\n    content: \
        \"{{ members | length }} {% for o in offers.ports %}{% if o.port == 7000 %}{{ o.node }}:{{ o.for | length }} {% endif %}{% endfor %}\"\n";
    let repository = Repository::starter()
        .with(&[("components/pair/component.yaml", component)])
        .edited(
            CLUSTER,
            "\ncomponents:\n",
            "\ncomponents:\n  pair: { on: { nodes: [vps3, vps1] } }\n",
        );
    assert_eq!(repository.file("vps3", "/etc/pair"), "2 vps1:2 vps3:2 ");
    assert!(
        repository.bundle().releases["vps2"]
            .meta
            .components
            .iter()
            .all(|it| it.name.as_str() != "pair")
    );
}

#[test]
fn mistakes_in_an_override_are_reported_in_cluster_yaml() {
    for (on, expected) in [
        ("{ roles: [edge, shin] }", "error…cluster.yaml…role `shin`"),
        (
            "{ nodes: [vps1, vps2, vps3, vps9] }",
            "error…cluster.yaml…node `vps9`",
        ),
        (
            "{ role: dns-primary }",
            "error WL197 cluster.yaml…from vps1…roles: [edge, shim]",
        ),
        ("edge", "error…cluster.yaml…role"),
    ] {
        assert_findings(&haproxy_on(Repository::starter(), on), &[expected]);
    }
}

#[test]
fn placements_take_several_roles() {
    let zone = "zones/example.org.yaml";
    let forward = "listen: 2222\non: { roles: [dns-primary, spare] }\nto: { address: 10.9.0.1 }\n";
    let repository = home_lab("internal: [mesh, home]")
        .edited("nodes/vps2.yaml", "roles: [", "roles: [spare, ")
        .edited("nodes/vps3.yaml", "roles: [", "roles: [other, ")
        .edited(
            "sites/www.yaml",
            "{ role: web }",
            "{ roles: [other, dns-primary] }",
        )
        .edited(zone, "{ role: dns-secondary }", "{ roles: [other, spare] }")
        .edited(zone, "[vps1.example.org, ", "[")
        .with(&[("forwards/git.yaml", forward)]);
    let template = "{{ routes[0].on_nodes | json }}{{ routes[1].on_nodes | json }}{{ zones[0].secondaries | json }}";
    assert_eq!(
        shown(&repository, "vps1", template),
        r#"["homelab","vps3"]["homelab","vps2"]["vps2","vps3"]"#
    );
    for (roles, expected) in [
        ("[web, wab]", "error…sites/www.yaml…role `wab`"),
        ("[]", "error WL139 sites/www.yaml"),
    ] {
        let on = format!("{{ roles: {roles} }}");
        assert_findings(
            &Repository::starter().edited("sites/www.yaml", "{ role: web }", &on),
            &[expected],
        );
    }
}

#[test]
fn a_forward_needs_no_network_for_a_target_in_any_internal_one() {
    let forward = "listen: 2222\non: { role: edge }\nto: { node: homelab, port: 22 }\n";
    let with = |internal| home_lab(internal).with(&[("forwards/git.yaml", forward)]);
    assert!(
        with("internal: [mesh, home]")
            .file("vps1", HAPROXY)
            .contains("192.168.50.20:22")
    );
    assert_findings(
        &with("internal: mesh"),
        &["error…forwards/git.yaml…which network"],
    );
}
