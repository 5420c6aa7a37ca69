//! The starter repository as `windlass init` writes it: valid at once and without a warning, so
//! that a newcomer's first `windlass check` succeeds. Snapshots hold what it renders, so that a
//! change to a component shows its effect on the files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use windlass_model::finding::{Finding, Findings};
use windlass_model::model;
use windlass_model::release::{Bundle, Release};
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_render::component;
use windlass_render::render::{self, Inputs, component_test_runner};

#[cfg(test)]
mod differences;
#[cfg(test)]
mod refusals;

fn template() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../repo-template")
}

fn read(folder: &Path, root: &Path, into: &mut BTreeMap<String, String>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            read(&path, root, into)?;
        } else {
            let name = path.strip_prefix(root).unwrap_or(&path).to_string_lossy();
            into.insert(name.into_owned(), fs::read_to_string(&path)?);
        }
    }
    Ok(())
}

fn snapshot_with(more: &[(&str, &str)]) -> io::Result<Snapshot> {
    let mut files = BTreeMap::new();
    read(&template(), &template(), &mut files)?;
    for (to, from) in more {
        let text = files[*from].clone();
        files.insert((*to).to_owned(), text);
    }
    Ok(Snapshot::of_texts(
        "worktree",
        files
            .iter()
            .map(|(path, text)| (path.as_str(), text.as_str())),
    ))
}

/// The snapshot with one passage of a file replaced.
#[cfg(test)]
fn edited(snapshot: &Snapshot, path: &str, from: &str, to: &str) -> Snapshot {
    let text = String::from_utf8(snapshot.file(path).unwrap().to_vec()).unwrap();
    assert!(text.contains(from), "{path} does not hold {from:?}");
    let entry = SnapshotEntry::File(text.replace(from, to).into_bytes().into());
    let mut snapshot = snapshot.clone();
    snapshot.entries.insert(path.to_owned(), entry);
    snapshot
}

const EXAMPLES: [(&str, &str); 3] = [
    ("sites/blog.yaml", "docs/examples/sites/blog.yaml"),
    (
        "certificates/wildcard.yaml",
        "docs/examples/certificates/wildcard.yaml",
    ),
    (
        "forwards/git-ssh.yaml",
        "docs/examples/forwards/git-ssh.yaml",
    ),
];

#[test]
fn the_starter_repository_is_valid_without_a_warning() {
    let loaded = model::load(&snapshot_with(&[]).unwrap());
    assert!(loaded.findings.is_empty(), "{:#?}", loaded.findings);
    assert_eq!(loaded.model.unwrap().nodes.len(), 4);
}

#[test]
fn its_examples_are_valid_where_they_belong() {
    let loaded = model::load(&snapshot_with(&EXAMPLES).unwrap());
    assert!(loaded.findings.is_empty(), "{:#?}", loaded.findings);
    assert_eq!(loaded.model.unwrap().sites.len(), 2);
}

#[test]
fn its_components_pass_their_own_tests_whatever_the_owner_names_the_nodes() {
    let mut snapshot = snapshot_with(&EXAMPLES).unwrap();
    snapshot
        .entries
        .retain(|path, _| !path.starts_with("nodes/"));
    let findings = component_test_runner::run_component_tests(&snapshot);
    assert!(findings.is_empty(), "{findings:#?}");
}

/// Renders with every secret given, so that nothing is missing.
fn render(snapshot: &Snapshot) -> (Option<Bundle>, Findings) {
    let loaded = model::load(snapshot);
    let Some(model) = loaded.model else {
        return (None, loaded.findings);
    };
    let (components, mut findings) = component::load(snapshot);
    let mut materials = RenderSecrets::none(SecretText::new("stand-in"));
    let given = [("xfer_key", "bm90IGEga2V5IGJ1dCBhIGdvbGRlbiBvbmU=")];
    let secrets = given.map(|(name, value)| (name.to_owned(), SecretText::new(value)));
    materials.secrets = secrets.into_iter().collect();
    let certificates = [("wildcard".to_owned(), SecretText::new("chain and key"))];
    materials.certificates = certificates.into_iter().collect();
    let inputs = Inputs {
        snapshot,
        model: &model,
        components: &components,
        materials: &materials,
    };
    let rendered = render::render(inputs, &mut render::RenderCache::default());
    findings.extend(rendered.findings);
    (rendered.bundle, findings)
}

fn describe(release: &Release) -> String {
    let mut text = String::new();
    for (path, file) in &release.meta.files {
        text.push_str(&format!("==== {path} {} {}\n", file.mode, file.owner));
        if file.secret {
            text.push_str("(secret)\n");
        } else {
            text.push_str(&String::from_utf8_lossy(&release.contents[path]));
        }
    }
    text
}

#[test]
fn the_starter_repository_renders_without_a_finding() {
    for examples in [&[][..], &EXAMPLES] {
        let (bundle, findings) = render(&snapshot_with(examples).unwrap());
        assert!(findings.is_empty(), "{findings:#?}");
        assert_eq!(bundle.unwrap().releases.len(), 4);
    }
}

/// Owners have copies of components: an old one still works, and the finding names it where it
/// would miss the change.
#[test]
fn a_component_that_knows_nothing_of_further_ssh_ports_is_named() {
    let mut snapshot = snapshot_with(&[]).unwrap();
    let mut edit = |path: &str, from: &str, to: &str| {
        snapshot = edited(&snapshot, path, from, to);
    };
    edit(
        "nodes/vps1.yaml",
        "  user: root",
        "  listen: [22, 2222]\n  user: root",
    );
    edit("components/sshd/reload.sh", "ssh.listen", "ssh.port");
    let old = "{%- set ports = [node.ssh.port] -%}";
    edit(
        "components/sshd/50-windlass.conf.tera",
        "{%- set ports = node.ssh.listen -%}",
        old,
    );
    edit(
        "components/sshd/component.yaml",
        "`ssh.listen`",
        "`ssh.port`",
    );
    edit(
        "components/sshd/component.yaml",
        "each: port in node.ssh.listen, when: not vars.port, port: \"{{ port }}\"",
        "port: \"{{ node.ssh.port }}\"",
    );
    let (bundle, findings) = render(&snapshot);
    assert!(bundle.is_some());
    let messages: Vec<&str> = findings
        .iter()
        .map(|finding| finding.message.as_str())
        .collect();
    assert_eq!(messages, ["the component `sshd` ignores `ssh.listen`"]);
}

#[test]
fn what_the_nodes_would_hold_is_as_it_was() {
    let (bundle, _) = render(&snapshot_with(&EXAMPLES).unwrap());
    let releases = bundle.unwrap().releases;
    for node in ["vps1", "homelab"] {
        let release = releases
            .values()
            .find(|release| release.meta.node.as_str() == node);
        insta::assert_snapshot!(node, describe(release.unwrap()));
    }
}

/// The rules of a node that accept something, in any order.
#[cfg(test)]
fn accepted(bundle: &Bundle, node: &str, file: &str) -> BTreeSet<String> {
    let path = format!("/etc/windlass/{file}").parse().unwrap();
    let text = String::from_utf8_lossy(&bundle.releases[node].contents[&path]);
    let rules = text.lines().filter(|line| line.ends_with("-j ACCEPT"));
    rules.map(str::to_owned).collect()
}

fn with_component(mut snapshot: Snapshot, name: &str, text: &str) -> Snapshot {
    let path = format!("components/{name}/component.yaml");
    let entry = SnapshotEntry::File(text.as_bytes().into());
    snapshot.entries.insert(path, entry);
    snapshot
}

/// Owners take over one folder at a time: components that are older than `offers` say nothing, and
/// the firewall must open the same ports for them.
#[test]
fn the_firewall_opens_the_same_for_components_that_offer_nothing() {
    for examples in [&[][..], &EXAMPLES] {
        let current = snapshot_with(examples).unwrap();
        let mut older = current.clone();
        for name in ["bind-primary", "bind-secondary", "haproxy", "hello", "sshd"] {
            let path = format!("components/{name}/component.yaml");
            let text = String::from_utf8(current.file(&path).unwrap().to_vec()).unwrap();
            let (before, offers) = text.split_once("\noffers:\n").unwrap();
            let (_, after) = offers.split_once("\n\n").unwrap();
            older = with_component(older, name, &format!("{before}\n{after}"));
        }
        let [current, older] = [current, older].map(|own| render(&own).0.unwrap());
        assert!(older.ports.len() < current.ports.len());
        for node in ["homelab", "vps1", "vps2"] {
            for file in ["firewall.v4", "firewall.v6"] {
                let rules = accepted(&current, node, file);
                assert_eq!(rules, accepted(&older, node, file), "{node} {file}");
            }
        }
    }
}

#[test]
fn the_firewall_opens_what_components_offer() {
    let snapshot = snapshot_with(&[]).unwrap();
    let (before, _) = render(&snapshot);
    let status = "name: status
on: { role: web }
offers:
  ports:
    - { port: 8090, for: everyone }
    - { port: 51820/udp, on: public, for: everyone }
    - { port: \"6000:6010\", on: public6, for: { nodes: [vps2, homelab] } }
    - { port: 9000, on: local, for: everyone }
";
    let (after, findings) = render(&with_component(snapshot, "status", status));
    assert!(findings.is_empty(), "{findings:#?}");
    let [before, after] = [before, after].map(Option::unwrap);
    let added = |file: &str| {
        let (old, new) = (
            accepted(&before, "vps1", file),
            accepted(&after, "vps1", file),
        );
        assert!(old.is_subset(&new));
        let added = new
            .difference(&old)
            .map(|rule| rule.replace("-A WINDLASS-IN ", ""));
        added.collect::<Vec<String>>()
    };
    assert_eq!(
        added("firewall.v4"),
        [
            "-p tcp --dport 8090 -j ACCEPT",
            "-p udp --dport 51820 -j ACCEPT",
            "-A WINDLASS-PRIVATE -d 192.0.2.11 -p udp --dport 51820 -j ACCEPT",
            "-A WINDLASS-PRIVATE -p tcp --dport 8090 -j ACCEPT"
        ]
    );
    assert_eq!(
        added("firewall.v6"),
        [
            "-p tcp --dport 8090 -j ACCEPT",
            "-s 2001:db8:12::12 -p tcp --dport 6000:6010 -m comment --comment \"status for vps2\" -j ACCEPT",
            "-A WINDLASS-PRIVATE -p tcp --dport 8090 -j ACCEPT",
            "-A WINDLASS-PRIVATE -s 2001:db8:12::12 -d 2001:db8:11::11 -p tcp --dport 6000:6010 -m comment --comment \"status for vps2\" -j ACCEPT"
        ]
    );
}

/// The findings about unanswered challenges for the starter with a site that orders a certificate;
/// `cluster` adds variables of HAProxy, `vps2` adds lines to that node's file.
fn unanswered(cluster: &str, vps2: &str) -> io::Result<Vec<Finding>> {
    let mut files = BTreeMap::new();
    read(&template(), &template(), &mut files)?;
    let site = "hosts: [shop.example.org]\non: { nodes: [vps1, vps2] }\nport: 8090\ntls: {}\n";
    files.insert("sites/shop.yaml".to_owned(), site.to_owned());
    let acme = "acme:\n  authorities: [{ name: ca, directory: \"https://ca.example.net/dir\" }]\n";
    for (path, text) in [
        ("cluster.yaml", cluster),
        ("cluster.yaml", acme),
        ("nodes/vps2.yaml", vps2),
    ] {
        files.entry(path.to_owned()).or_default().push_str(text);
    }
    let texts = files
        .iter()
        .map(|(path, text)| (path.as_str(), text.as_str()));
    let (_, findings) = render(&Snapshot::of_texts("worktree", texts));
    let unanswered = findings.into_iter();
    Ok(unanswered
        .filter(|own| own.code.as_str() == "WL219")
        .collect())
}

#[test]
fn an_edge_that_has_no_way_to_the_worker_is_found_before_anything_is_ordered() {
    let told = unanswered("", "").unwrap();
    assert_eq!(told.len(), 1, "{told:#?}");
    let at = told[0].at.as_ref().unwrap();
    assert_eq!((at.file.as_str(), at.line), ("sites/shop.yaml", 1));
    let message = &told[0].message;
    assert!(
        message.contains("shop.example.org cannot pass ACME validation")
            && message.ends_with("by vps1, vps2, vps3"),
        "{message}"
    );
    let hint = told[0].hint.as_deref().unwrap();
    assert!(
        hint.contains("acme_server") && hint.contains("challenge: dns"),
        "{hint}"
    );

    let answers = "      acme_server: \"198.51.100.20:8402\"\n";
    assert!(unanswered(answers, "").unwrap().is_empty());
    let several = "      acme_server: [\"198.51.100.20:8402\", \"198.51.100.21:8402\"]\n";
    assert!(unanswered(several, "").unwrap().is_empty());
    for nobody in ["[]", "[\"\"]"] {
        let nobody = format!("      acme_server: {nobody}\n");
        assert_eq!(unanswered(&nobody, "").unwrap().len(), 1, "{nobody}");
    }
    // A node may differ from the cluster.
    let told = unanswered(answers, "vars: { haproxy: { acme_server: \"\" } }\n").unwrap();
    assert!(
        told.len() == 1 && told[0].message.ends_with("by vps2"),
        "{told:#?}"
    );
}

/// Each component's folder must work alone, so both name servers have a copy of the same questions.
#[test]
fn both_name_servers_ask_a_machine_the_same() {
    let [primary, secondary] = ["primary", "secondary"].map(|role| {
        let path = format!("../repo-template/components/bind-{role}/takeover.sh");
        fs::read_to_string(path).unwrap()
    });
    assert_eq!(primary, secondary);
}

#[test]
fn a_role_whose_component_lacks_something_says_what_to_add() {
    for (roles, words) in [
        ("wireguard", "vps1 has no address in the network `mesh`"),
        ("tinc", "vps1 has no address in the network `mesh`"),
        ("galera", "vps1 has no address in the network `mesh`"),
        ("consul", "set `url` and `sha256`"),
        ("consul-dns", "needs the roles consul and dns-secondary"),
        (
            "consul, consul-dns",
            "no zone delegates cluster.example.org",
        ),
    ] {
        let starter = snapshot_with(&[]).unwrap();
        let starter = edited(
            &starter,
            "cluster.yaml",
            "networks:\n",
            "networks:\n  mesh: 10.8.0.0/24\n",
        );
        let with = format!("roles: [{roles}, ");
        let (_, findings) = render(&edited(&starter, "nodes/vps1.yaml", "roles: [", &with));
        let is_told = findings.iter().any(|own| own.message.contains(words));
        assert!(is_told, "{roles}: {findings:#?}");
    }
    let mut starter = snapshot_with(&[]).unwrap();
    for (file, from, to) in [
        (
            "cluster.yaml",
            "networks:\n",
            "networks:\n  mesh: 10.8.0.0/24\n",
        ),
        (
            "nodes/vps1.yaml",
            "roles: [",
            "roles: [consul, consul-dns, ",
        ),
        (
            "zones/example.org.yaml",
            "records:\n",
            "records:\n  - { name: cluster, type: NS, value: vps1.example.org. }\n",
        ),
        (
            "cluster.yaml",
            "{ role: edge,",
            "{ role: edge, aliases: sites.cluster.example.org,",
        ),
    ] {
        starter = edited(&starter, file, from, to);
    }
    let (_, findings) = render(&starter);
    let hint = "write `aliases: site.cluster.example.org`";
    assert!(
        findings.iter().any(|own| own.message.contains(hint)),
        "{findings:#?}"
    );
}
