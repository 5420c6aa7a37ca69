//! What components offer: as the bundle and templates see it, and what is reported of wrong ones.

use std::fmt::Write as _;

use windlass_model::model::example::{put, snapshot as definitions};
use windlass_model::release::{Audience, Bundle};
use windlass_model::snapshot::Snapshot;

use super::RenderCache;
use super::example::{errors, rendered};

const WEB: &str = r#"name: web
on: all
vars: { open: [25, 51820/udp], port: 8090 }
offers:
  ports:
    - { port: "{{ vars.port }}", for: everyone }
    - { port: [4444, "4567/udp"], on: public6 }
    - { port: 7000, on: local }
    - { port: "6000:6010/tcp", on: public, for: { role: dns-primary } }
    - { each: open in vars.open, port: "{{ open }}", for: everyone, listens: false }
    - { each: forward in forwards, when: forward.here, port: "{{ forward.listen }}", for: all }
  saves:
    - { when: node.name == "homelab", name: database, path: /var/backups/mysql, keep: 7, not: ~ }
    - { each: site in sites, when: site.here, name: "{{ site.name }}", paths: ["/srv/{{ site.name }}"] }
"#;

const WATCHER: &str = r#"name: watcher
on: { nodes: [vps1] }
files:
  - path: /etc/watcher/ports
    content: |
      {% for o in offers.ports -%}
      {{ o.node }} {{ o.component }} {{ o.port }}/{{ o.protocol }}{% if o.on is defined %} on {{ o.on }}{% endif %} for {{ o.for if o.for == "everyone" else o.for | join(sep=",") }}
      {% endfor %}
"#;

const BACKUP: &str = r#"name: backup
on: { nodes: [vps1] }
files:
  - path: /etc/backup/saves
    content: "{{ offers.saves | json }}"
  - path: /etc/backup/{{ save.node }}/{{ save.name }}
    each: save in offers.saves
    content: "{{ save.component }}"
"#;

fn snapshot() -> Snapshot {
    let mut snapshot = definitions();
    for (name, text) in [("web", WEB), ("watcher", WATCHER), ("backup", BACKUP)] {
        put(&mut snapshot, &path(name), text);
    }
    snapshot
}

fn path(component: &str) -> String {
    format!("components/{component}/component.yaml")
}

fn edited(path: &str, from: &str, to: &str) -> Snapshot {
    let mut snapshot = snapshot();
    let text = String::from_utf8(snapshot.file(path).unwrap().to_vec()).unwrap();
    assert!(text.contains(from), "{path} does not hold {from:?}");
    put(&mut snapshot, path, &text.replacen(from, to, 1));
    snapshot
}

fn bundle(snapshot: &Snapshot, cache: &mut RenderCache) -> Bundle {
    let result = rendered(snapshot, cache);
    let Some(bundle) = result.bundle else {
        panic!("{:#?}", errors(&result.findings));
    };
    bundle
}

fn broken(snapshot: &Snapshot) -> Vec<String> {
    errors(&rendered(snapshot, &mut RenderCache::default()).findings)
}

fn file<'b>(bundle: &'b Bundle, path: &str) -> &'b str {
    let content = &bundle.releases["vps1"].contents[&path.parse().unwrap()];
    std::str::from_utf8(content).unwrap()
}

#[test]
fn every_offer_is_known_to_the_bundle_and_to_templates() {
    let bundle = bundle(&snapshot(), &mut RenderCache::default());
    let mut text = String::new();
    for port in &bundle.ports {
        let on = port.on.as_deref().unwrap_or("every network");
        let to = match &port.to {
            Audience::Everyone => "everyone".to_owned(),
            Audience::Nodes(nodes) => format!("{} nodes", nodes.len()),
        };
        let (at, port_text) = (&port.at, port.port());
        writeln!(
            text,
            "{} {port_text} on {on} for {to}, {}:{}",
            port.node, at.file, at.line
        )
        .unwrap();
    }
    for path in ["/etc/watcher/ports", "/etc/backup/saves"] {
        writeln!(text, "\n{path}\n{}", file(&bundle, path)).unwrap();
    }
    insta::assert_snapshot!(text);
}

#[test]
fn a_port_leads_to_the_line_where_its_owner_set_it() {
    let mut changed = edited(
        "nodes/vps1.yaml",
        "ssh:\n",
        "vars:\n  web:\n    open:\n      - 25\n      - 26\nssh:\n",
    );
    let cluster = String::from_utf8(changed.file("cluster.yaml").unwrap().to_vec()).unwrap();
    let lines = cluster.lines().count();
    let cluster = format!("{cluster}components:\n  web: {{ vars: {{ port: 8099 }} }}\n");
    put(&mut changed, "cluster.yaml", &cluster);
    let bundle = bundle(&changed, &mut RenderCache::default());
    let at = |node: &str, first: u16| {
        let mut ports = bundle.ports.iter();
        let port = ports.find(|own| own.node.as_str() == node && own.first == first);
        let at = &port.unwrap().at;
        format!("{}:{}", at.file, at.line)
    };
    assert_eq!(at("vps1", 26), "nodes/vps1.yaml:7");
    assert_eq!(at("vps1", 2222), "forwards/git-ssh.yaml:1");
    assert_eq!(at("vps2", 8099), format!("cluster.yaml:{}", lines + 2));
    assert_eq!(at("vps2", 25), "components/web/component.yaml:10");
    assert_eq!(at("vps2", 7000), "components/web/component.yaml:8");
}

#[test]
fn a_file_changes_with_the_list_that_it_reads() {
    let mut cache = RenderCache::default();
    let before = bundle(&snapshot(), &mut cache);
    bundle(&snapshot(), &mut cache);
    assert_eq!(cache.rendered, 0);
    let inputs = |path: &str| {
        let files = &before.releases["vps1"].meta.files;
        files[&path.parse().unwrap()].inputs.clone()
    };
    let of_ports = inputs("/etc/watcher/ports");
    for file in ["components/web/component.yaml", "forwards/git-ssh.yaml"] {
        assert!(of_ports.iter().any(|own| own == file), "{of_ports:?}");
    }
    assert!(!of_ports.iter().any(|own| own.starts_with("sites/")));
    assert!(inputs("/etc/backup/saves").contains(&"sites/blog.yaml".to_owned()));

    let saves = edited(&path("web"), "/var/backups/mysql", "/var/backups/maria");
    bundle(&saves, &mut cache);
    assert_eq!(cache.rendered, 2, "the list, and the file of this entry");
    let ports = edited(&path("web"), "port: 7000", "port: 7001");
    let warm = bundle(&ports, &mut cache);
    assert!(file(&warm, "/etc/watcher/ports").contains(" 7001/tcp on local"));
    assert_eq!(warm, bundle(&ports, &mut RenderCache::default()));
}

#[test]
fn wrong_offers_are_reported_where_they_are_written() {
    let first = "- { port: \"{{ vars.port }}\", for: everyone }";
    let mut text = String::new();
    for wrong in [
        "{ port: \"{{ vars.port }}0000\" }",
        "{ port: \"{{ vars.prot }}\" }",
        "{ port: 53/upd }",
        "{ port: 1, on: publik }",
        "{ port: 1, for: evryone }",
        "{ port: 1, for: { role: egde } }",
        "{ port: 1, for: { roles: [edge, web] } }",
        "{ port: 1, for: { nodes: [vps3] } }",
        "{ port: 1, when: secrets.x }",
        "{ port: 1, when: offers.ports }",
        "{ each: open in vars.port, port: 1 }",
        "{ port: { a: 1 } }",
        "{ prot: 1 }",
    ] {
        writeln!(text, "{wrong}").unwrap();
        for error in broken(&edited(&path("web"), first, &format!("- {wrong}"))) {
            writeln!(text, "  {error}").unwrap();
        }
    }
    insta::assert_snapshot!(text);
}

#[test]
fn two_components_cannot_listen_on_one_port() {
    let other = |ports: &str| {
        let mut changed = snapshot();
        let text = format!("name: xmpp\non: all\noffers:\n  ports:\n    - {ports}\n");
        put(&mut changed, &path("xmpp"), &text);
        broken(&changed)
    };
    let found = other("{ port: 8090, for: all }");
    assert_eq!(
        found,
        [
            "WL134 components/xmpp/component.yaml:5:15 the port 8090/tcp is taken by the component `web` | \
             choose another port, or let each listen on a network of its own (`on`)"
        ]
    );
    for taken in ["6005", "\"5000:6000\"", "7000"] {
        assert_eq!(other(&format!("{{ port: {taken} }}")).len(), 1, "{taken}");
    }
    for free in [
        "{ port: 8090/udp }",
        "{ port: 7000, on: public }",
        "{ port: 25 }",
        "{ port: 8090, listens: false }",
    ] {
        assert_eq!(other(free), Vec::<String>::new(), "{free}");
    }
}

#[test]
fn a_list_that_nobody_offers_is_empty_but_never_misspelt() {
    let content = "{{ offers.saves | json }}";
    let changed = edited(&path("backup"), content, "{{ offers.mirrors | json }}");
    let bundle = bundle(&changed, &mut RenderCache::default());
    assert_eq!(file(&bundle, "/etc/backup/saves"), "[]");
    // A variable of the template's own.
    let own = "{% for offers in nodes %}{{ offers.port | default(value=1) }}{% endfor %}";
    let changed = edited(&path("backup"), content, own);
    assert_eq!(broken(&changed), [""; 0]);
    let changed = edited(&path("backup"), content, "{{ offers.savs | json }}");
    assert_eq!(
        broken(&changed),
        [
            "WL203 components/backup/component.yaml:5:1 no component offers a list `savs` | did you mean `offers.saves`?"
        ]
    );
}
