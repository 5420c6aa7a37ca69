//! The starter repository in every real checking program, as it is and with mistakes that only a
//! program finds.

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context as _, Result, ensure};
use tokio_util::sync::CancellationToken;
use windlass_adapters::check::{CheckCache, Checker, Progress, Sandbox};
use windlass_adapters::git::checkout::snapshot_worktree;
use windlass_adapters::secrets::{self, Directories};
use windlass_model::finding::{Excerpt, Findings};
use windlass_model::model;
use windlass_model::release::Bundle;
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_render::component;
use windlass_render::render::{self, Inputs, RenderCache};

const FIREWALL: &str = "components/firewall/component.yaml";

fn starter() -> Result<Snapshot> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../repo-template");
    Ok(snapshot_worktree(&folder)?)
}

fn replaced(mut snapshot: Snapshot, path: &str, from: &str, to: &str) -> Result<Snapshot> {
    let old = snapshot.file(path).with_context(|| format!("no {path}"))?;
    let old = String::from_utf8(old.to_vec())?;
    ensure!(old.contains(from), "{path} lacks {from:?}");
    let new = old.replace(from, to);
    let entry = SnapshotEntry::File(new.into_bytes().into());
    snapshot.entries.insert(path.to_owned(), entry);
    Ok(snapshot)
}

fn bundle(snapshot: &Snapshot) -> Result<Bundle> {
    let loaded = model::load(snapshot);
    let model = loaded.model;
    let model = model.with_context(|| format!("{:#?}", loaded.findings))?;
    let (components, findings) = component::load(snapshot);
    ensure!(!findings.has_errors(), "{findings:#?}");
    let (materials, _) = secrets::load(&Directories::default())?;
    let inputs = Inputs {
        snapshot,
        model: &model,
        components: &components,
        materials: &materials,
    };
    let rendered = render::render(inputs, &mut RenderCache::default());
    let bundle = rendered.bundle;
    bundle.with_context(|| format!("{:#?}", rendered.findings))
}

/// The findings, how many checks ran, and how many came from the cache.
async fn checked(snapshot: &Snapshot, remembered: &CheckCache) -> Result<(Findings, usize, usize)> {
    let [run, known] = [AtomicUsize::new(0), AtomicUsize::new(0)];
    let count_check = |progress: Progress| {
        let count = if progress.remembered { &known } else { &run };
        count.fetch_add(1, Ordering::Relaxed);
    };
    let checker = Checker::new(Sandbox::default());
    let cancel = CancellationToken::new();
    let bundle = bundle(snapshot)?;
    let found = checker
        .run(&bundle, remembered, &count_check, &cancel)
        .await?;
    Ok((found, run.into_inner(), known.into_inner()))
}

/// The excerpt of the finding with these words.
fn quoted<'a>(findings: &'a Findings, words: &str) -> Result<&'a Excerpt> {
    let mut all = findings.iter();
    let quoting = all.find(|finding| finding.message.contains(words));
    let quoting = quoting.with_context(|| format!("{findings:#?}"))?;
    quoting.excerpt.as_ref().context("nothing is quoted")
}

#[tokio::test]
async fn the_starter_passes_and_one_change_rechecks_only_what_it_touches() -> Result<()> {
    let remembered = CheckCache::default();
    let (findings, run, known) = checked(&starter()?, &remembered).await?;
    assert!(findings.is_empty(), "{findings:#?}");
    assert!(run > 5 && known == 0, "{run} run, {known} known");

    let path = "sites/www.yaml";
    let text = replaced(starter()?, path, "This page will be", "We will be")?;
    let (findings, changed, known) = checked(&text, &remembered).await?;
    assert!(findings.is_empty(), "{findings:#?}");
    assert!(changed < run, "{changed} of {run} were run again");
    assert_eq!(changed + known, run);
    Ok(())
}

#[tokio::test]
async fn what_only_haproxy_sees_leads_to_the_line_and_its_template() -> Result<()> {
    let path = "components/haproxy/haproxy.cfg.tera";
    let broken = replaced(starter()?, path, "timeout connect", "timeout conect")?;
    let (findings, ..) = checked(&broken, &CheckCache::default()).await?;
    let finding = findings.iter().find(|finding| finding.excerpt.is_some());
    let finding = finding.with_context(|| format!("{findings:#?}"))?;
    let excerpt = finding.excerpt.as_ref().context("nothing is quoted")?;
    assert_eq!(excerpt.path, "/etc/haproxy/haproxy.cfg");
    assert!(excerpt.text.contains("timeout conect"), "{findings:#?}");
    let at = finding.at.as_ref().context("no place is named")?;
    assert_eq!(at.file, path);
    assert_eq!(finding.node, None, "one mistake on all nodes is told once");
    Ok(())
}

/// HAProxy accepts such a map, and answers 503 for the host.
#[tokio::test]
async fn a_map_that_names_no_backend_is_refused_with_its_line() -> Result<()> {
    let path = "components/haproxy/hosts.map.tera";
    let broken = replaced(starter()?, path, "route.id", "\"sight-\" ~ route.name")?;
    let (findings, ..) = checked(&broken, &CheckCache::default()).await?;
    let excerpt = quoted(&findings, "is sent to sight-www")?;
    assert_eq!(excerpt.path, "/etc/haproxy/hosts.map");
    assert!(excerpt.text.contains("sight-www"), "{findings:#?}");
    Ok(())
}

/// iptables accepts them, and the worker could not log in.
#[tokio::test]
async fn rules_that_lock_the_worker_out_are_refused() -> Result<()> {
    let path = "components/firewall/rules.tera";
    let broken = replaced(
        starter()?,
        path,
        "{% for port in ssh -%}\n-A WINDLASS-IN -p tcp --dport {{ port }}",
        "{% for port in ssh -%}\n-A WINDLASS-IN -p tcp --dport 1{{ port }}",
    )?;
    let (findings, ..) = checked(&broken, &CheckCache::default()).await?;
    let words = "the worker's SSH access, port 22, is not accepted";
    let excerpt = quoted(&findings, words)?;
    assert_eq!(excerpt.path, "/etc/windlass/firewall.v4");
    Ok(())
}

/// BIND accepts it, and refuses every transfer.
#[tokio::test]
async fn a_key_that_a_secondary_uses_and_nobody_defines_is_refused() -> Result<()> {
    let path = "components/bind-secondary/named.conf.tera";
    let broken = replaced(
        starter()?,
        path,
        "{{ address }} key \"xfer\";",
        "{{ address }} key \"xferr\";",
    )?;
    let (findings, ..) = checked(&broken, &CheckCache::default()).await?;
    let is_found = findings.iter().any(|finding| {
        finding.message.contains("xferr") && finding.message.contains("nowhere defined")
    });
    assert!(is_found, "{findings:#?}");
    Ok(())
}

#[tokio::test]
async fn the_zone_for_challenges_is_checked_like_the_others() -> Result<()> {
    let acme = "edge: { role: edge, network: public, network6: public6 }\nacme: { authorities: [{ name: ca, directory: \"https://ca.example.net/dir\" }], dns: {} }\n";
    let edge = "edge: { role: edge, network: public, network6: public6 }\n";
    let mut snapshot = replaced(starter()?, "cluster.yaml", edge, acme)?;
    let certificate = "names: [\"*.example.org\"]\nacme: {}\n";
    let entry = SnapshotEntry::File(certificate.as_bytes().into());
    snapshot
        .entries
        .insert("certificates/all.yaml".to_owned(), entry);
    let (findings, run, _) = checked(&snapshot, &CheckCache::default()).await?;
    assert!(findings.is_empty(), "{findings:#?}");
    assert!(run > 5);

    let path = "components/bind-primary/named.conf.tera";
    let strange = replaced(
        snapshot.clone(),
        path,
        "grant acme zonesub TXT",
        "grant acme wildcard _acme.* TXT",
    )?;
    let (findings, ..) = checked(&strange, &CheckCache::default()).await?;
    let is_found = findings
        .iter()
        .any(|finding| finding.message.contains("_acme.*"));
    assert!(is_found, "{findings:#?}");
    let path = "components/bind-primary/component.yaml";
    let keyless = replaced(snapshot, path, "key \"acme\" {", "key \"acmee\" {")?;
    let (findings, ..) = checked(&keyless, &CheckCache::default()).await?;
    let is_found = findings
        .iter()
        .any(|finding| finding.message.contains("acme"));
    assert!(is_found, "{findings:#?}");
    Ok(())
}

fn with_file(mut snapshot: Snapshot, path: &str, text: &str) -> Snapshot {
    let entry = SnapshotEntry::File(text.as_bytes().to_vec().into());
    snapshot.entries.insert(path.to_owned(), entry);
    snapshot
}

/// The starter with WireGuard and Galera on its three VPSs.
fn with_galera() -> Result<Snapshot> {
    let mesh = "\nnetworks:\n  mesh: 10.8.0.0/24\n";
    let mut snapshot = replaced(starter()?, "cluster.yaml", "\nnetworks:\n", mesh)?;
    let is_added_later = |path: &str| {
        ["backup", "databases/", "db-proxy/", "postgresql"]
            .iter()
            .any(|name| path.starts_with(&format!("components/{name}")))
    };
    snapshot.entries.retain(|path, _| !is_added_later(path));
    for number in 1..=3 {
        let path = format!("nodes/vps{number}.yaml");
        let address = format!("\naddresses:\n  mesh: 10.8.0.{number}\n");
        snapshot = replaced(snapshot, &path, "\naddresses:\n", &address)?;
        snapshot = replaced(snapshot, &path, "roles: [", "roles: [wireguard, galera, ")?;
    }
    Ok(snapshot)
}

/// By default systemd gives up after five starts, which an address that comes late uses up.
#[test]
fn units_that_restart_never_give_up() -> Result<()> {
    let starter = starter()?;
    let units = starter.entries.keys().filter(|it| it.ends_with(".service"));
    let mut restarting = 0;
    for path in units {
        let unit = String::from_utf8_lossy(starter.file(path).context("no file")?);
        if unit.contains("\nRestart=") {
            restarting += 1;
            let patient = ["\nStartLimitIntervalSec=0\n", "\nRestartSec="];
            assert!(patient.iter().all(|line| unit.contains(line)), "{path}");
        }
    }
    assert!(restarting > 0);
    Ok(())
}

/// What the firewall's check reports on vps1, beside these files of another firewall.
async fn closed_by(files: &[(&str, &str)]) -> Result<Vec<String>> {
    closed_in(with_galera()?, files).await
}

async fn closed_in(repository: Snapshot, files: &[(&str, &str)]) -> Result<Vec<String>> {
    let path = FIREWALL;
    let on_node = "    on: node\n    finding: '(?<message>.+ lets";
    let mut snapshot = replaced(
        repository,
        path,
        on_node,
        "    finding: '(?<message>.+ lets",
    )?;
    snapshot = replaced(snapshot, path, "\non: all\n", "\non: { nodes: [vps1] }\n")?;
    for (number, (on_node, text)) in files.iter().enumerate() {
        let entry = format!("\nfiles:\n  - {{ path: {on_node}, source: other-{number} }}\n");
        snapshot = replaced(snapshot, path, "\nfiles:\n", &entry)?;
        snapshot = with_file(
            snapshot,
            &format!("components/firewall/other-{number}"),
            text,
        );
    }
    let (findings, ..) = checked(&snapshot, &CheckCache::default()).await?;
    let messages = findings.iter().map(|finding| finding.message.clone());
    Ok(messages.collect())
}

fn assert_closed(messages: &[String], expected: &[&str]) {
    assert_eq!(messages.len(), expected.len(), "{messages:#?}");
    for words in expected {
        let is_named = messages.iter().any(|message| message.contains(words));
        assert!(is_named, "{words}: {messages:#?}");
    }
}

#[tokio::test]
async fn rules_of_ufw_count_for_their_protocol_and_interface() -> Result<()> {
    let closed_by_ufw = async |rules: &str| {
        let enabled = ("/etc/ufw/ufw.conf", "ENABLED=yes\n");
        closed_by(&[enabled, ("/etc/ufw/user.rules", rules)]).await
    };
    let tcp = "-A ufw-user-input -p tcp -m multiport --dports 22,53,80,443,8081,51820 -j ACCEPT\n";
    let udp = "-A ufw-user-input -p udp -m multiport --dports 53,51820 -j ACCEPT\n";
    let mesh = "-A ufw-user-input -i wg-mesh -j ACCEPT\n";
    let public = ["ufw allow 53/udp", "ufw allow 51820/udp"];
    assert_closed(&closed_by_ufw(&[tcp, mesh].concat()).await?, &public);
    let hint = "4567/tcp of wg-mesh, which the definitions open: ufw allow in on wg-mesh";
    let private = ["3306/tcp", "4444/tcp", hint, "4568/tcp"];
    assert_closed(&closed_by_ufw(&[tcp, udp].concat()).await?, &private);
    // The edge may reach a site's port through the mesh.
    let all = [&tcp.replace("8081,", ""), udp, mesh].concat();
    assert_closed(&closed_by_ufw(&all).await?, &[]);
    Ok(())
}

#[tokio::test]
async fn a_rich_rule_of_firewalld_without_a_port_opens_all() -> Result<()> {
    let closed_beside = async |rule: &str| {
        let zone = format!(
            "<zone>\n<rule family=\"ipv4\">\n<source address=\"10.8.0.0/24\"/>\n{rule}\n</rule>\n</zone>\n"
        );
        let unit = "/etc/systemd/system/multi-user.target.wants/firewalld.service";
        closed_by(&[
            (unit, "enabled\n"),
            ("/etc/firewalld/firewalld.conf", "DefaultZone=public\n"),
            ("/etc/firewalld/zones/public.xml", &zone),
        ])
        .await
    };
    assert_closed(&closed_beside("<accept/>").await?, &[]);
    for rule in ["<drop/>", "<port port=\"9\" protocol=\"tcp\"/>\n<accept/>"] {
        assert!(!closed_beside(rule).await?.is_empty(), "{rule}");
    }
    Ok(())
}

#[tokio::test]
async fn rules_of_firewalld_and_saved_rules_count_for_their_protocol_and_interface() -> Result<()> {
    let wanted = "/etc/systemd/system/multi-user.target.wants";
    let public = "<zone>\n<port port=\"22-500\" protocol=\"tcp\"/>\n<port protocol=\"udp\" port=\"53\"/>\n\
                  <port port=\"51820\" protocol=\"tcp\"/>\n</zone>\n";
    let trusted = "<zone target=\"ACCEPT\">\n<interface name=\"wg-mesh\"/>\n</zone>\n";
    let saved = ":INPUT DROP [0:0]\n-A INPUT -i lo -j ACCEPT\n-A INPUT -p tcp -j ACCEPT\n\
                 -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT\n\
                 -A INPUT -i wg+ -j ACCEPT\n-A INPUT -p udp -m udp --dport 51820 -j ACCEPT\n";
    let closed = closed_by(&[
        (&format!("{wanted}/firewalld.service"), "enabled\n"),
        ("/etc/firewalld/firewalld.conf", "DefaultZone=public\n"),
        ("/etc/firewalld/zones/public.xml", public),
        ("/etc/firewalld/zones/trusted.xml", trusted),
        (
            &format!("{wanted}/netfilter-persistent.service"),
            "enabled\n",
        ),
        ("/etc/iptables/rules.v4", saved),
    ])
    .await?;
    let expected = [
        "firewall-cmd --permanent --add-port=51820/udp",
        "rules.v4 lets nobody in on port 53/udp",
    ];
    assert_closed(&closed, &expected);
    Ok(())
}

#[tokio::test]
async fn saved_rules_count_up_to_the_first_refusal_of_everybody() -> Result<()> {
    // As Oracle's images begin and end, with rules before and after the end.
    let saved = "*filter\n:INPUT ACCEPT [0:0]\n-A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT\n\
                 -A INPUT -p udp --sport 123 -j ACCEPT\n-A INPUT -s 198.51.100.9 -j DROP\n\
                 -A INPUT -p tcp --dport 80 -m comment --comment \"no -s web\" -j DROP\n\
                 -A INPUT -i docker_gwbridge -j ACCEPT\n-A INPUT -i wg-mesh -j ACCEPT\n-A INPUT -p tcp -j ACCEPT\n\
                 -A INPUT -p udp --sport 1024:65535 --dport 51820 -j ACCEPT\n-A INPUT -j REJECT --reject-with icmp-host-prohibited\n\
                 -A INPUT -p udp --dport 53 -j ACCEPT\nCOMMIT\n";
    let unit = "/etc/systemd/system/multi-user.target.wants/netfilter-persistent.service";
    let closed = closed_by(&[(unit, "enabled\n"), ("/etc/iptables/rules.v4", saved)]).await?;
    let line = "insert `-A INPUT -p udp --dport 53 -j ACCEPT` before";
    assert_closed(&closed, &["port 80/tcp", line]);
    let bans = "*filter\n-A INPUT -s 198.51.100.9 -j DROP\nCOMMIT\n";
    let closed = closed_by(&[(unit, "enabled\n"), ("/etc/iptables/rules.v4", bans)]).await?;
    assert_closed(&closed, &[]);
    Ok(())
}

#[tokio::test]
async fn containers_must_reach_the_database_through_ufw() -> Result<()> {
    let offers = "\noffers:\n  bridge_pools: [{ range: 172.17.0.0/16 }]\n  db_hosts: [{ address: 198.19.33.1 }]\n";
    let with_containers = || replaced(with_galera()?, FIREWALL, "\noffers:\n", offers);
    let open = "-A ufw-user-input -i eth0 -j ACCEPT\n-A ufw-user-input -i wg-mesh -j ACCEPT\n";
    let advised = "-A ufw-user-input -i docker_gwbridge -p tcp --dport 3306 -j ACCEPT\n";
    let advice = "ufw allow in on docker_gwbridge to any port 3306 proto tcp";
    for (rules, expected) in [
        (open.to_owned(), &[advice][..]),
        ([open, advised].concat(), &[]),
    ] {
        let files = [
            ("/etc/ufw/ufw.conf", "ENABLED=yes\n"),
            ("/etc/ufw/user.rules", &rules),
        ];
        assert_closed(&closed_in(with_containers()?, &files).await?, expected);
    }
    Ok(())
}

#[tokio::test]
async fn a_long_firewall_loads_in_the_sandbox() -> Result<()> {
    let last = "# Everything else that is new.";
    let rules =
        "-A WINDLASS-IN -s 192.0.2.1 -p tcp -m multiport --dports 1,2 -j ACCEPT\n".repeat(1000);
    let long = format!("{{% if not family6 %}}{rules}{{% endif %}}{last}");
    let snapshot = replaced(starter()?, "components/firewall/rules.tera", last, &long)?;
    let (findings, ..) = checked(&snapshot, &CheckCache::default()).await?;
    ensure!(!findings.has_errors(), "{findings:#?}");
    Ok(())
}
