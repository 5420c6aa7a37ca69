//! `once: first` on real machines: in a roll, in its rollback, when it has to wait, and after a
//! first push that must found a clustered service before the application can start.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};
use windlass_tests::cluster::{Cluster, Said, Worker};
use windlass_tests::lab::{Lab, LabSpec, wait_until};

const PATIENCE: Duration = Duration::from_secs(150);

/// Version 8 is not published yet, and version 9 crashes.
const SHOP: &str = r#"name: shop
on: all
wants: [absent]
packages: ["no-such-package | coreutils"]
vars: { version: 1 }
files: [{ path: /etc/shop, content: "{{ vars.version }}" }]
apply:
  - label: switch
    finding: '^ERROR (?<message>.+)'
    run: |
      echo "$(date +%s%N) switch $(cat /etc/shop)${WINDLASS_ROLLBACK:+ back}" >>/var/tmp/ran
      if grep -qx 9 /etc/shop; then printf 'ERROR a retry\nERROR shop:9 crashes\ncleaning up\n'; exit 1; fi
  - once: first
    label: prepare
    run: |
      if grep -qx 8 /etc/shop && [ ! -e /run/published ]; then echo 'shop:8 is missing'; exit 75; fi
      echo "$(date +%s%N) prepare $(cat /etc/shop)${WINDLASS_ROLLBACK:+ back}" >>/var/tmp/ran
"#;

const RING: &str = r#"name: ring
on: all
units: [ring]
files:
  - path: /etc/systemd/system/ring.service
    content: "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n"
members:
  state: if [ -e /var/lib/ring ]; then echo in id=one; else echo none; fi
  settle: 4s
  reapply: true
apply:
  - restart: ring
  - run: touch /var/lib/ring
"#;

/// Comes before the demo's application, as a database does.
const DATA: &str = r#"name: data
on: all
after: [ring]
precedes: [hello]
apply: [{ run: 'echo "$(date +%s%N) data" >>/var/tmp/ran' }]
gates: [{ command: test -e /run/loaded, hold: 0s, deadline: 2s }]
"#;

const DEFERRED: &str = r#"wants: [ring, data, absent]
offers: { ports: [{ port: 8081, on: local }] }
apply:
  - once: first
    label: prepare
    finding: 'ERROR (?<message>.+)'
    run: |
      if [ ! -e /run/published ]; then printf 'ERROR hello:1 is missing\nbye\n'; exit 75; fi
      echo "$(date +%s%N) prepare" >>/var/tmp/ran
"#;

fn commit(cluster: &Cluster, version: u8) -> Result<String> {
    let text = SHOP.replace("version: 1", &format!("version: {version}"));
    cluster.write("components/shop/component.yaml", &text)?;
    cluster.commit(&format!("Version {version}"))
}

fn deploy(cluster: &Cluster, version: u8) -> Result<Said> {
    commit(cluster, version)?;
    cluster.says(&["roll", "--yes"])
}

/// What ran on these nodes since the last call, in order.
fn ran(lab: &Lab, names: &[&str]) -> Result<Vec<String>> {
    let mut lines = Vec::new();
    for name in names {
        let read = "cat /var/tmp/ran 2>/dev/null || true; rm -f /var/tmp/ran";
        let log = lab.node(name).sh(read)?;
        let steps = log.lines().filter_map(|line| line.split_once(' '));
        lines.extend(steps.map(|(time, step)| (time.to_owned(), format!("{name} {step}"))));
    }
    lines.sort();
    Ok(lines.into_iter().map(|(_, step)| step).collect())
}

fn until(worker: &Worker, what: &str, condition: impl FnMut() -> bool) -> Result<()> {
    wait_until(PATIENCE, condition).with_context(|| format!("{what}:\n{}", worker.log_tail(40)))
}

/// A periodic check would retry a waiting roll as well.
fn worker_without_drift_checks(cluster: &Cluster) -> Result<Worker> {
    let mut worker = cluster.worker()?;
    worker.terminate()?;
    let config = cluster.dir().join("worker.yaml");
    let text = fs::read_to_string(&config)?.replace("sweep: 60s", "sweep: 1h");
    fs::write(config, text)?;
    worker.restart()?;
    Ok(worker)
}

fn has_outcome(worker: &Worker, commit: &str, outcome: &str) -> bool {
    let reports = worker.reports(commit).unwrap_or_default();
    reports.iter().any(|report| report.outcome == outcome)
}

#[test]
#[ignore = "lab: needs root"]
fn it_runs_first_is_undone_and_makes_the_roll_wait() -> Result<()> {
    let both = ["homelab", "vps1"];
    let lab = Lab::boot(&LabSpec::only(&both))?;
    let cluster = Cluster::with_note(&lab)?;
    deploy(&cluster, 2)?.ended(0);
    let forward = ["homelab prepare 2", "homelab switch 2", "vps1 switch 2"];
    assert_eq!(ran(&lab, &both)?, forward);

    let crashed = deploy(&cluster, 9)?.ended(1);
    crashed
        .names(&[
            "Rolled back: switch on homelab: shop:9 crashes",
            "cleaning up",
        ])
        .hides("exit status");
    let steps = ["prepare 9", "switch 9", "prepare 2 back", "switch 2 back"];
    assert_eq!(ran(&lab, &both)?, steps.map(|it| format!("homelab {it}")));

    let why = "prepare: not yet: shop:8 is missing";
    deploy(&cluster, 8)?
        .ended(1)
        .names(&["Waiting on homelab", why]);
    assert_eq!(lab.node("homelab").sh("cat /etc/shop")?, "2");
    cluster.says(&["status"])?.names(&[why]);

    let worker = worker_without_drift_checks(&cluster)?;
    cluster.push()?;
    let head = cluster.head()?;
    let waits = || has_outcome(&worker, &head, "rolled-back");
    until(&worker, "no roll waited", waits)?;
    lab.node("homelab").sh("touch /run/published")?;
    let is_done = || has_outcome(&worker, &head, "rolled-out");
    until(&worker, "it was not tried again", is_done)?;
    assert_eq!(lab.node("vps1").sh("cat /etc/shop")?, "8");
    Ok(())
}

fn site_behind_a_ring(lab: &Lab) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    fs::remove_dir_all(cluster.checkout().join("zones"))?;
    let kept = ["base", "firewall", "netfilter", "haproxy", "hello"];
    for entry in fs::read_dir(cluster.checkout().join("components"))? {
        let entry = entry?;
        if !kept.iter().any(|name| entry.file_name() == *name) {
            fs::remove_dir_all(entry.path())?;
        }
    }
    cluster.append("sites/www.yaml", "dns: { manage: false }\n")?;
    cluster.write("components/ring/component.yaml", RING)?;
    cluster.write("components/data/component.yaml", DATA)?;
    cluster.replace("components/hello/component.yaml", "apply:\n", DEFERRED)?;
    Ok(cluster)
}

#[test]
#[ignore = "lab: needs root"]
fn one_push_takes_empty_machines_to_a_site_behind_a_clustered_service() -> Result<()> {
    let names = ["vps1", "vps2", "vps3"];
    let lab = Lab::boot(&LabSpec::only(&names))?;
    let cluster = site_behind_a_ring(&lab)?;
    let head = cluster.commit("Everything at once")?;
    cluster.says(&["check"])?.ended(0);
    cluster.push()?;
    let worker = cluster.worker()?;
    let on_all = |test: &str| lab.nodes().iter().all(|node| node.sh(test).is_ok());
    let is_rolled = || has_outcome(&worker, &head, "rolled-out");
    until(&worker, "the first roll did not succeed", is_rolled)?;

    // This gate is newer than the step of `data`, and cannot pass before that step is done.
    let has_run = || on_all("grep -qx ran /var/lib/windlass/components/data/due-apply");
    until(&worker, "data was not applied", has_run)?;
    cluster.replace("sites/www.yaml", "path: /health", "path: /")?;
    let head = cluster.commit("Probe another path")?;
    cluster.push()?;
    let is_rolled = || has_outcome(&worker, &head, "rolled-out");
    until(&worker, "the second roll did not succeed", is_rolled)?;
    assert!(on_all("touch /run/loaded"));

    let marks = "/var/lib/windlass/components/hello";
    let waits = format!("grep -q missing {marks}/due-apply && test -s {marks}/awaited-gates");
    until(&worker, "the steps do not wait", || on_all(&waits))?;
    let why = "prepare: not yet: hello:1 is missing";
    cluster.says(&["status"])?.names(&[why]);
    assert!(on_all("! systemctl is-active --quiet hello@www"));

    assert!(on_all("touch /run/published"));
    let is_done = format!("test ! -e {marks}/due-apply -a ! -e {marks}/awaited-gates");
    until(&worker, "the steps did not end", || on_all(&is_done))?;
    for name in names {
        let steps = ["data", "prepare"].map(|step| format!("{name} {step}"));
        assert_eq!(ran(&lab, &[name])?, steps);
    }
    cluster.says(&["status"])?.ended(0);

    let vps2 = lab.node("vps2");
    // Without its membership record it counts as an empty machine, which joins.
    vps2.sh("systemctl stop hello@www; cd /var/lib && rm ring windlass/components/ring/note")?;
    let runs = || vps2.sh("systemctl is-active --quiet hello@www").is_ok();
    until(&worker, "nothing was applied again", runs)?;
    assert_eq!(ran(&lab, &names)?, ["vps2 data", "vps2 prepare"]);
    Ok(())
}
