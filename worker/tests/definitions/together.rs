//! Every component of the starter and of the manual beside every recipe, through all that
//! `windlass check` does. A new component joins by itself: its roles go to three nodes.

use std::collections::BTreeSet;
use std::fs;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;
use windlass_adapters::check::{Checker, Sandbox};
use windlass_adapters::secrets::Directories;
use windlass_model::finding::{Findings, Severity};
use windlass_model::model;
use windlass_model::model::selector::Selector;
use windlass_render::component;
use windlass_service::pipeline::prepare::{self, PipelineCache};

use crate::definitions::fixture::{Repository, lines, root};

const NODES: [&str; 3] = ["vps1", "vps2", "vps3"];
/// What the components' pages tell their owners to set. Only one can carry the network `mesh`.
const VARIABLES: &str = "components:
  backup-offsite: { vars: { repository: /mnt/offsite } }
  consul: { vars: { url: \"https://example.net/consul.zip\", sha256: SHA256 } }
  tinc: { vars: { network: second } }
";

/// With the code blocks of all manual pages that name a component's file.
fn with_documented_components(mut repository: Repository) -> Repository {
    for page in fs::read_dir(root().join("docs")).unwrap() {
        let text = fs::read_to_string(page.unwrap().path()).unwrap_or_default();
        for (info, code) in text
            .split("\n```")
            .filter_map(|block| block.split_once('\n'))
        {
            if let Some((_, path)) = info.split_once(' ')
                && path.starts_with("components/")
            {
                repository = repository.with(&[(path, &format!("{code}\n"))]);
            }
        }
    }
    repository
}

fn with_networks(repository: Repository) -> Repository {
    let networks = "\nnetworks:\n  mesh: 10.83.0.0/24\n  second: 10.84.0.0/24\n";
    let variables = VARIABLES.replace("SHA256", &"a".repeat(64));
    let mut repository = repository
        .edited("cluster.yaml", "\nnetworks:\n", networks)
        .edited("cluster.yaml", "components:\n", &variables)
        .edited("nodes/homelab.yaml", "roles: [", "roles: [backup-store, ");
    for (number, node) in (1..).zip(NODES) {
        repository = with_address(repository, node, &format!("mesh: 10.83.0.{number}"));
        repository = with_address(repository, node, &format!("second: 10.84.0.{number}"));
    }
    repository
}

fn with_address(repository: Repository, node: &str, address: &str) -> Repository {
    let path = format!("nodes/{node}.yaml");
    if repository.text(&path).contains("addresses: {") {
        repository.edited(&path, "addresses: {", &format!("addresses: {{ {address},"))
    } else {
        repository.edited(&path, "addresses:\n", &format!("addresses:\n  {address}\n"))
    }
}

/// The two ends of a tunnel have different roles.
fn with_home_lab(repository: Repository) -> Repository {
    let networks = "\nnetworks:\n  home: 10.70.0.0/16\n";
    // The resolver gets port 53 in the network `home`.
    let name_servers = "components:\n  bind-secondary: { vars: { networks: [public, public6] } }\n";
    let mut repository = repository
        .edited("cluster.yaml", "\nnetworks:\n", networks)
        .edited("cluster.yaml", "components:\n", name_servers)
        .edited("nodes/homelab.yaml", "roles: [", "roles: [interconnect, ");
    for (number, node) in (1..).zip(NODES.into_iter().chain(["homelab"])) {
        repository = with_address(repository, node, &format!("home: 10.70.{number}.1"));
    }
    with_roles(repository, "vpn-server")
}

fn with_roles(repository: Repository, roles: &str) -> Repository {
    NODES.iter().fold(repository, |repository, node| {
        repository.edited(
            &format!("nodes/{node}.yaml"),
            "roles: [",
            &format!("roles: [{roles}, "),
        )
    })
}

/// A role for each component that no node has yet.
fn missing_roles(repository: &Repository) -> Vec<String> {
    let model = model::load(&repository.snapshot).model.unwrap();
    let (components, _) = component::load(&repository.snapshot);
    let unused = components
        .iter()
        .filter(|folder| folder.nodes(&model).is_empty());
    let roles = unused.map(|folder| match &folder.definition.on {
        Selector::Role(role) => role.to_string(),
        Selector::Roles(roles) => roles[0].to_string(),
        other => panic!("{} is on {other:?}", folder.name()),
    });
    roles.collect::<BTreeSet<_>>().into_iter().collect()
}

fn errors(findings: Findings) -> String {
    let errors = findings
        .into_iter()
        .filter(|finding| finding.severity == Severity::Error);
    lines(&errors.collect())
}

pub(super) fn everything() -> Repository {
    let dir = tempfile::tempdir().unwrap();
    let recipes = crate::definitions::recipes::all(&crate::definitions::edge::self_signed(
        dir.path(),
        "office",
    ));
    let repository = with_home_lab(with_networks(with_documented_components(recipes)));
    let delegation = "records:\n  - { name: cluster, type: NS, values: [vps1.example.org., vps2.example.org., vps3.example.org.] }\n";
    let repository = repository.edited("zones/example.org.yaml", "records:\n", delegation);
    let mut roles = missing_roles(&repository);
    // It excludes `consul-dns`, and its own suite runs it beside BIND and HAProxy.
    roles.retain(|role| role != "dns-failover");
    assert!(roles.iter().any(|role| role == "galera"), "{roles:?}");
    let repository = with_roles(repository, &roles.join(", "));
    assert_eq!(missing_roles(&repository), ["dns-failover"]);
    repository
}

#[tokio::test]
async fn all_components_and_all_recipes_pass_the_check_together() {
    let repository = everything();
    let (cache, directories) = (PipelineCache::default(), Directories::default());
    let mut prepared =
        prepare::render(Arc::new(repository.snapshot), &directories, &cache).unwrap();
    let (checker, cancel) = (Checker::new(Sandbox::default()), CancellationToken::new());
    prepare::check(&mut prepared, &checker, &cache, &|_| (), &cancel)
        .await
        .unwrap();
    let is_rendered = prepared.rendered.is_some();
    assert_eq!(errors(prepared.findings), "");
    assert!(is_rendered);
}

fn database_cluster() -> Repository {
    with_roles(
        with_networks(Repository::starter()),
        "wireguard, galera, consul",
    )
}

/// The findings with this code.
fn found(repository: &Repository, code: &str) -> String {
    let findings = repository.render().1.into_iter();
    lines(
        &findings
            .filter(|finding| finding.code.as_str() == code)
            .collect(),
    )
}

#[test]
fn a_role_that_nothing_uses_gets_a_warning() {
    assert_eq!(found(&database_cluster(), "WL227"), "");
    let misspelt = database_cluster().edited("nodes/vps3.yaml", "galera", "galara");
    assert_eq!(
        found(&misspelt, "WL227"),
        "warning WL227 nodes/vps3.yaml:1 no component or definition uses the role `galara` | did you mean `galera`?\n"
    );
    let mut missing = database_cluster();
    for component in [
        "galera",
        "databases",
        "db-proxy",
        "postgresql-databases",
        "stacks",
        "backups",
        "backup-store",
        "backup-offsite",
    ] {
        let folder = format!("components/{component}/");
        missing
            .snapshot
            .entries
            .retain(|path, _| !path.starts_with(&folder));
    }
    assert!(found(&missing, "WL227").contains("the role `galera`"));
    let template =
        "name: x\non: all\nfiles: [{ path: /etc/x, content: \"{{ 'galara' in node.roles }}\" }]\n";
    let read = misspelt.with(&[("components/x/component.yaml", template)]);
    assert_eq!(found(&read, "WL227"), "");
}

#[test]
fn a_member_cannot_lose_the_mesh_that_it_replicates_in() {
    assert_eq!(errors(database_cluster().render().1), "");
    let cut_off = database_cluster().edited("nodes/vps2.yaml", "wireguard, ", "");
    let refused = found(&cut_off, "WL228");
    for member in ["galera", "consul"] {
        let line = format!(
            "error WL228 nodes/vps2.yaml:1 vps2 is a member of {member} in the network `mesh`, but lacks wireguard"
        );
        assert!(refused.contains(&line), "{refused}");
    }
    assert_eq!(refused.lines().count(), 2, "{refused}");
    // A provider's private network needs no component.
    let private = with_roles(with_networks(Repository::starter()), "galera");
    assert_eq!(errors(private.render().1), "");
}

#[test]
fn a_port_without_authentication_is_published_only_to_some() {
    let site = "hosts: [consul.example.org]\non: { role: consul }\nport: 8500\n";
    let forward = "listen: 8400-8410\non: { nodes: [vps1] }\nto: { node: vps2, network: public }\n";
    let allow = "allow: [198.51.100.0/24]\n";
    let local_site = site.replace("role: consul", "address: 127.0.0.1");
    let local_forward = forward.replace("node: vps2, network: public", "address: 127.0.0.1");
    for (path, text, guards) in [
        (
            "sites/x.yaml",
            site,
            &[allow, "auth: { users: people }\n"][..],
        ),
        ("sites/x.yaml", &local_site, &[allow]),
        ("forwards/x.yaml", forward, &[allow]),
        ("forwards/x.yaml", &local_forward, &[allow]),
    ] {
        let open = found(&database_cluster().with(&[(path, text)]), "WL229");
        assert!(
            open.starts_with(&format!("error WL229 {path}:3 port 8")),
            "{open}"
        );
        for guard in guards {
            let guarded = database_cluster().with(&[(path, &format!("{text}{guard}"))]);
            assert_eq!(found(&guarded, "WL229"), "");
        }
    }
    let elsewhere = site.replace("role: consul", "nodes: [homelab]");
    assert_eq!(
        errors(
            database_cluster()
                .with(&[("sites/x.yaml", &elsewhere)])
                .render()
                .1
        ),
        ""
    );
}

#[test]
fn only_the_workers_webhooks_and_previews_are_published_to_everyone() {
    for (more, is_refused) in [
        ("", true),
        ("path: [/hooks/git, /previews]", false),
        ("path: [/hooks, /api]", true),
        ("path: [/hooks, /]", true),
        ("path: /hooksmith", true),
        ("path: /hooks\nstrip_path: true", true),
    ] {
        let site = format!("hosts: [ops.example.org]\non: {{ role: edge }}\nport: 8320\n{more}\n");
        let repository = with_roles(Repository::starter(), "windlass-worker");
        let said = found(&repository.with(&[("sites/x.yaml", &site)]), "WL229");
        assert_eq!(said.contains("port 8320"), is_refused, "{more}: {said}");
    }
}

#[test]
fn keys_and_backups_in_the_swarm_get_a_warning() {
    for (roles, is_exposed) in [
        ("swarm", false),
        ("windlass-worker", false),
        ("swarm, windlass-worker", true),
        ("swarm, backup-store", true),
    ] {
        let repository = with_roles(with_networks(Repository::starter()), roles);
        let said = found(&repository, "WL199");
        assert_eq!(
            said.contains("warning WL199 nodes/"),
            is_exposed,
            "{roles}: {said}"
        );
    }
}

const SHOP: &str = "x-database: shop
x-app: &app
  image: registry.example.org/shop:1.4.2
  environment:
    DATABASE_URL: mysql://shop:${shop_db}@db/shop
services:
  migrate:
    <<: *app
    command: python manage.py migrate
  web:
    <<: *app
    ports: ['9001:8000']
    depends_on: { migrate: { condition: service_completed_successfully } }
";

fn shop_with_database() -> Repository {
    let site = "hosts: [shop.example.org]\non: { stack: shop }\nhealth: { path: /health }\n";
    let login = "address: ghcr.io\nuser: example\npassword: ghcr_token\n";
    let starter = with_networks(Repository::starter());
    with_roles(starter, "wireguard, galera, swarm").with(&[
        ("stacks/shop/compose.yaml", SHOP),
        ("databases/shop.yaml", "password: shop_db\n"),
        ("sites/shop.yaml", site),
        ("registries/ghcr.yaml", login),
    ])
}

#[test]
fn an_application_renders_and_its_mistakes_are_named() {
    let shop = shop_with_database();
    assert_eq!(errors(shop.render().1), "");
    let web = shop.file("vps2", "/etc/windlass/stacks/shop/services/web.json");
    assert!(web.contains("mysql://shop:${shop_db}@db/shop"), "{web}");
    let edge = shop.file("vps2", "/etc/haproxy/haproxy.cfg");
    assert!(edge.contains("server vps2 127.0.0.1:9001 check"), "{edge}");

    let late = shop_with_database().edited("nodes/vps1.yaml", "galera, ", "");
    let refused = errors(late.render().1);
    let is_named =
        refused.contains("stacks/shop/compose.yaml") && refused.contains("before vps1 uses it");
    assert!(is_named, "{refused}");
}
