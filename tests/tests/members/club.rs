//! The small system of docs/clustered-components.md, as it stands there.

use anyhow::Result;
use windlass_tests::broker::Broker;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec, wait_until};

use super::fixture::{PATIENCE, THREE, bare, give, logs, roll, runs, status_says, take, typing};
use super::lifecycle::{self, Setting, System};

const CLUB: &str = "components/club/component.yaml";

/// Needs the club, and does something once that cannot be done at first.
const NEWS: &str = "name: news
on: { role: club }
after: [club]
vars: { issue: 1 }
files: [{ path: /etc/news, content: '{{ vars.issue }}' }]
apply:
  - run: test -s /var/lib/club/id
  - once: true
    label: print the news
    run: test -e /run/paper || exit 75; cat /etc/news >>/var/tmp/printed
gates: [{ command: test -s /var/lib/club/id }]
";

/// In the place of a mesh: its gates between the members fail where a file says so.
const WIRE: &str = "name: wire
on: { role: club }
files: [{ path: /etc/wire, content: laid }]
gates:
  - each: other in members
    when: other.name != node.name
    command: 'test ! -e /etc/cut # to {{ other.name }}'
";

const LAMP: &str = "name: lamp
on: { role: club }
files: [{ path: /etc/lamp, content: dark }]
watch: [{ label: it is lit, command: grep -q lit /etc/lamp }]
";

/// Would have two members stopped, and filled anew.
const FORGED: &str = r#"{
"wanted": {"at": "2999-01-01T00:00:00Z", "value": ["vps1"]},
"machines": {"vps2": {"at": "2999-01-01T00:00:00Z", "value": {"took_part": false, "given_up": true}}}
}"#;

fn written(lab: &Lab) -> Result<Cluster> {
    let cluster = bare(lab, &[])?;
    cluster.write_examples("clustered-components")?;
    cluster.replace(CLUB, "members:\n", "members:\n  settle: 4s\n")?;
    give(&cluster, "club", &THREE)?;
    Ok(cluster)
}

fn ids(lab: &Lab, names: &[&str]) -> Result<Vec<String>> {
    let ids = names
        .iter()
        .map(|name| lab.node(name).sh("cat /var/lib/club/id"));
    let mut ids = ids.collect::<Result<Vec<_>>>()?;
    ids.dedup();
    Ok(ids)
}

fn printed(lab: &Lab) -> Result<Vec<String>> {
    let ask = "cat /var/tmp/printed 2>/dev/null || true";
    THREE.iter().map(|name| lab.node(name).sh(ask)).collect()
}

fn a_dependant_waits_for_its_member(cluster: &Cluster) -> Result<()> {
    cluster.replace("components/news/component.yaml", "issue: 2", "issue: 3")?;
    let skipping = roll(cluster, "Print the third")?.ended(1);
    skipping.names(&["vps2 is behind: its turn waits until club is up there"]);
    Ok(())
}

fn a_fourth_comes_and_goes(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let homelab = lab.node("homelab");
    homelab.sh("touch /run/paper")?;
    for is_declined in [false, true] {
        give(cluster, "club", &["homelab"])?;
        let added = roll(cluster, "Add a fourth")?.ended(0);
        added.names(&["homelab joined"]);
        assert_eq!(ids(lab, &["homelab", "vps1"])?.len(), 1);
        take(cluster, "club", "homelab")?;
        cluster.commit("Take it out")?;
        let plan = cluster.says(&["plan"])?;
        let first = "Removes homelab from club: 4 members become 3.";
        assert!(plan.out.starts_with(first), "{plan}");
        if is_declined {
            let half = typing(cluster, &["roll"], "y\nn\n")?.ended(1);
            half.names(&[
                "homelab left",
                "turns that waited for members were not rolled out",
            ])
            .hides("node was touched");
            cluster.says(&["roll", "--yes"])?.ended(0);
        } else {
            let left = cluster.says(&["roll", "--yes"])?.ended(0);
            left.names(&["homelab left", "Rolled out"]);
        }
        assert!(homelab.sh("test -e /etc/club/motto").is_err());
        homelab.sh("rm -r /var/lib/club")?;
    }
    Ok(())
}

/// The joins of `left` and `right` each end only once the other has begun. `last` must wait,
/// and `serial` must hold the node's lock alone.
#[test]
#[ignore = "lab: needs root"]
fn a_new_node_joins_two_services_at_once() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&THREE))?;
    let cluster = bare(&lab, &[])?;
    let meet =
        |other: &str| format!("timeout 60 sh -c 'until [ -e /root/{other} ]; do sleep 0.2; done'");
    for (name, after, join) in [
        ("left", "", meet("right") + "; sleep 2; touch /root/done"),
        ("right", "", meet("left")),
        ("last", "left", "test -e /root/done".to_owned()),
        (
            "serial",
            "",
            "! flock -sn /var/lib/windlass/lock true".to_owned(),
        ),
    ] {
        let parallel = if name == "serial" {
            ""
        } else {
            "parallel: true\n  parallel_bootstrap: true"
        };
        let definition = format!(
            "name: {name}
on: {{ role: pair }}
after: [{after}]
units: [{name}]
files:
  - path: /etc/systemd/system/{name}.service
    content: |
      [Service]
      ExecStart=/bin/sleep infinity
members:
  state: if [ -e /root/{name} ]; then echo in; else echo none; fi
  bootstrap:
    - run: touch /root/{name}; {join}
  join: touch /root/{name}; {join}
  {parallel}
apply: [{{ restart: {name} }}]
"
        );
        cluster.write(&format!("components/{name}/component.yaml"), &definition)?;
    }
    give(&cluster, "pair", &["vps1"])?;
    roll(&cluster, "Add four services")?.ended(0);
    give(&cluster, "pair", &["vps2", "vps3"])?;
    roll(&cluster, "Add two nodes")?.ended(0).names(&[
        "left: vps2 joined",
        "right: vps2 joined",
        "left: vps3 joined",
        "right: vps3 joined",
        "last: vps2 joined",
        "last: vps3 joined",
        "serial: vps2 joined",
        "serial: vps3 joined",
    ]);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn it_is_founded_once_and_members_come_and_go() -> Result<()> {
    let lab = Lab::boot(&LabSpec::default())?;
    let cluster = written(&lab)?;
    cluster.replace("components/club/state.sh", "wc -l", "wc -c")?;
    let refused = cluster.says(&["check"])?.ended(1);
    refused.names(&["state says out id=a position=8", "tests/stopped.yaml:7"]);
    cluster.replace("components/club/state.sh", "wc -c", "wc -l")?;
    cluster.write("components/news/component.yaml", NEWS)?;
    cluster.commit("Add a club")?;
    let plan = cluster.says(&["plan"])?.ended(0);
    plan.names(&[
        "club is bootstrapped here, if no machine has it",
        "it joins club",
    ]);
    cluster.says(&["roll", "--yes"])?.ended(1).names(&[
        "club is up on vps1, vps2 and vps3.",
        "Done now: bootstrapped on vps1; vps2 joined; vps3 joined.",
        "print the news: not yet",
    ]);
    assert_eq!(ids(&lab, &THREE)?.len(), 1);
    lab.node("vps3").sh("touch /run/paper")?;
    cluster.says(&["roll", "--yes"])?.ended(0);
    cluster.replace("components/news/component.yaml", "issue: 1", "issue: 2")?;
    roll(&cluster, "Print the second")?.ended(0);
    assert_eq!(printed(&lab)?, ["", "", "12"]);

    let before = runs(&lab, "club")?;
    let forge = format!("echo '{FORGED}' >/var/lib/windlass/components/club/note");
    lab.node("homelab").sh(&forge)?;
    cluster.says(&["roll", "--yes"])?.ended(0).hides("Done now");
    a_fourth_comes_and_goes(&lab, &cluster)?;
    assert_eq!(runs(&lab, "club")?, before);

    lab.node("vps2")
        .sh("seq 100 >/var/lib/club/book && systemctl stop club")?;
    let held = cluster.says(&["roll", "--yes"])?.ended(1);
    held.names(&["it was stopped manually on vps2"]);
    let held = cluster.says(&["roll", "--yes", "--format", "json"])?;
    let held = held.ended(1).json()?;
    assert_eq!(held["outcome"], "unchanged");
    let wait = serde_json::json!({ "why": "by-hand", "nodes": ["vps2"] });
    assert_eq!(held["components"][0]["wait"], wait, "{held}");
    a_dependant_waits_for_its_member(&cluster)?;
    lab.node("vps2").sh("systemctl start club")?;
    let watched = cluster.says(&["status"])?.ended(1);
    watched.names(&["club: the check \"the book is short\" fails on vps2."]);

    THREE
        .iter()
        .try_for_each(|name| take(&cluster, "club", name))?;
    cluster.replace(CLUB, "role: club", "nodes: [homelab]")?;
    cluster.git(&["rm", "-r", "--quiet", "components/news"])?;
    let refused = roll(&cluster, "Move it at once")?.ended(1);
    refused.names(&[
        "0 of its active members would remain",
        "irst add the new members",
    ]);
    Ok(())
}

fn another_component_must_leave_the_member_in(cluster: &Cluster) -> Result<()> {
    let tidy = "name: tidy\non: { nodes: [vps2] }\napply: [{ stop: club }]\n";
    cluster.write("components/tidy/component.yaml", tidy)?;
    let back = roll(cluster, "Tidy up")?.ended(1);
    back.names(&["Rolled back: the gate membership failed on vps2"]);
    cluster.git(&["revert", "--no-edit", "HEAD"]).map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn members_go_back_one_at_a_time_or_not_at_all() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&THREE))?;
    let cluster = written(&lab)?;
    let gate = "gates: [{ label: the motto is liked, command: '! grep -qsxFf /etc/club/motto /etc/disliked', deadline: 2s }]\n";
    cluster.append(CLUB, gate)?;
    roll(&cluster, "Add a club")?.ended(0);
    another_component_must_leave_the_member_in(&cluster)?;
    let (vps1, vps2) = (lab.node("vps1"), lab.node("vps2"));
    vps2.sh("printf 'hi\\nho\\n' >/etc/disliked")?;
    cluster.replace(CLUB, "motto: hello", "motto: hi")?;
    let back = roll(&cluster, "Say hi")?.ended(1);
    let at = |words| back.err.find(words);
    assert!(at("vps2  has its previous files again").is_some(), "{back}");
    assert!(
        at("vps2  has its previous files again") < at("vps1  has its previous files again"),
        "{back}"
    );
    back.names(&["Rolled back", "the motto is liked"]);
    cluster
        .says(&["status"])?
        .names(&["club is up on vps1, vps2 and vps3."]);

    // From its turn on, vps2 starts no more.
    let unit =
        "[Service]\nExecStopPost=/bin/touch /etc/broken\nExecStartPre=/bin/test ! -e /etc/broken";
    vps2.sh(&format!(
        "mkdir /etc/systemd/system/club.service.d && cd /etc/systemd/system/club.service.d
        echo '{unit}' >own.conf && systemctl daemon-reload"
    ))?;
    cluster.replace(CLUB, "motto: hi", "motto: hey")?;
    let stuck = roll(&cluster, "Say hey")?.ended(3);
    stuck.names(&["keeps the new release while another member is not in"]);
    let by_hand = cluster.says(&["rollback", "--yes"])?.ended(3);
    by_hand.names(&["while another member is not in (vps2)"]);
    assert_eq!(vps1.sh("cat /etc/club/motto")?.trim(), "hey");
    assert_eq!(lab.node("vps3").sh("cat /etc/club/motto")?.trim(), "hello");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn a_rollback_takes_no_member_down_once_another_has_fallen_silent() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&THREE))?;
    let cluster = written(&lab)?;
    roll(&cluster, "Add a club")?.ended(0);
    cluster.replace(CLUB, "motto: hello", "motto: hi")?;
    roll(&cluster, "Say hi")?.ended(0);
    // The first to go back waits in its start.
    let (vps1, vps3) = (lab.node("vps1"), lab.node("vps3"));
    let unit = "[Service]\nExecStartPre=/bin/sh -c \"touch /run/waits; until test -e /run/go; do sleep 0.2; done\"";
    vps3.sh(&format!(
        "mkdir /etc/systemd/system/club.service.d && cd /etc/systemd/system/club.service.d
        echo '{unit}' >own.conf && systemctl daemon-reload"
    ))?;
    let by_hand = std::thread::scope(|scope| {
        let rollback = scope.spawn(|| cluster.says(&["rollback", "--yes"]));
        wait_until(PATIENCE, || vps3.sh("test -e /run/waits").is_ok())?;
        vps1.kill()?;
        vps3.sh("touch /run/go")?;
        rollback.join().unwrap()
    })?;
    by_hand
        .ended(3)
        .names(&["while another member is not in (vps1)"]);
    assert_eq!(vps3.sh("cat /etc/club/motto")?.trim(), "hello");
    assert_eq!(lab.node("vps2").sh("cat /etc/club/motto")?.trim(), "hi");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn a_founding_outlives_its_worker_and_is_never_repeated() -> Result<()> {
    let lab = Lab::boot(&LabSpec::default())?;
    let cluster = written(&lab)?;
    let slow = "  bootstrap:\n    - { run: 'echo >>/var/tmp/begun; until test -e /run/go; do sleep 0.2; done', timeout: 10m }\n";
    cluster.replace(CLUB, "  bootstrap:\n", slow)?;
    cluster.commit("Add a club")?;
    cluster.push()?;
    let vps1 = lab.node("vps1");
    let mut worker = cluster.worker()?;
    wait_until(PATIENCE, || vps1.sh("test -e /var/tmp/begun").is_ok())?;
    vps1.cut()?;
    logs(&worker, 0, "a step failed, and is retried later")?;
    logs(
        &worker,
        0,
        "club is not bootstrapped yet and waits for vps1.",
    )?;
    vps1.join()?;
    status_says(&cluster, "a step of club is in progress")?;
    let beside = cluster.says(&["bootstrap", "club", "vps2", "--confirm", "club"])?;
    beside
        .ended(1)
        .names(&["club cannot be bootstrapped from vps2"]);
    worker.kill()?;
    vps1.sh("touch /run/go")?;
    worker.restart()?;
    logs(&worker, 0, "club is up on vps1, vps2 and vps3.")?;
    assert_eq!(vps1.sh("wc -l </var/tmp/begun")?.trim(), "1");
    let first = ids(&lab, &THREE)?;
    assert_eq!(first.len(), 1);

    worker.kill()?;
    for name in THREE {
        lab.node(name).sh("systemctl stop club; rm -r /var/lib/club /var/lib/windlass /etc/club /etc/systemd/system/club.service; systemctl daemon-reload")?;
        lab.node(name).restart()?;
    }
    let lost = cluster.says(&["roll", "--yes"])?.ended(1);
    lost.names(&["and none of its machines has the data.", "Restore first"]);
    status_says(&cluster, "windlass bootstrap club vps1")?;
    let unasked = cluster.says(&["bootstrap", "club", "vps2"])?.ended(1);
    unasked.names(&[
        "will restart EMPTY",
        "ERASES the data on vps1 and vps3",
        "Nothing was done",
    ]);
    lab.node("vps2").sh("touch /run/go")?;
    let bootstrap = ["bootstrap", "club", "vps2"];
    let mistyped = typing(&cluster, &bootstrap, "y\n")?.ended(1);
    mistyped.names(&["Type club to continue:", "Nothing was done"]);
    typing(&cluster, &bootstrap, "club\n")?
        .ended(0)
        .names(&["bootstrapped again on vps2; vps1 joined; vps3 joined"]);
    let second = ids(&lab, &THREE)?;
    assert!(second.len() == 1 && second != first, "{second:?}");
    let again = [&bootstrap[..], &["--confirm", "club", "--format", "json"]].concat();
    let again = cluster.says(&again)?.ended(0).json()?;
    assert_eq!(
        again,
        cluster.says(&["status", "--format", "json"])?.json()?["components"]
    );
    assert_eq!(again[0]["machines"][2]["is_in"], true, "{again}");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn whole_life_under_two_workers_that_wait_for_the_network_and_begin_once() -> Result<()> {
    let (broker, lab) = (Broker::start()?, Lab::boot(&LabSpec::only(&THREE))?);
    let cluster = written(&lab)?;
    let counted = "  bootstrap:\n    - run: echo >>/var/tmp/begun; sync\n";
    cluster.replace(CLUB, "  bootstrap:\n", counted)?;
    cluster.append(CLUB, "after: [wire]\n")?;
    cluster.write("components/wire/component.yaml", WIRE)?;
    // Both are looking after something else when the club comes.
    cluster.write("components/lamp/component.yaml", LAMP)?;
    cluster.git(&["add", "--all", ":!components/club", ":!components/wire"])?;
    cluster.git(&["commit", "--quiet", "--message", "Add a lamp"])?;
    cluster.push()?;
    let one = cluster.one_of_several(&broker, "v0", 0)?;
    let workers = [one, cluster.one_of_several(&broker, "v0", 1)?];
    let both_log = |words| workers.iter().try_for_each(|own| logs(own, 0, words));
    both_log("lamp: the check \"it is lit\" fails")?;
    cluster.commit("Add a club")?;
    cluster.push()?;
    let begun = || {
        let ask = "cat /var/tmp/begun 2>/dev/null | wc -l";
        let counts = THREE.map(|name| Ok(lab.node(name).sh(ask)?.trim().to_owned()));
        counts.into_iter().collect::<Result<Vec<_>>>()
    };
    both_log("club is up on vps1, vps2 and vps3.")?;
    assert_eq!(begun()?, ["1", "0", "0"]);
    let id = ids(&lab, &THREE)?;
    assert_eq!(id.len(), 1);

    lab.node("vps2")
        .sh("seq 3 >/var/lib/club/book; touch /etc/cut")?;
    for node in lab.nodes() {
        node.sh("systemctl disable club; sync")?;
    }
    lab.nodes().iter().try_for_each(|node| node.kill())?;
    lab.nodes().iter().try_for_each(|node| node.start())?;
    both_log("and waits for the network on vps2.")?;
    assert_eq!(begun()?, ["1", "0", "0"]);
    lab.node("vps2").sh("rm /etc/cut")?;
    status_says(&cluster, "club is up on vps1, vps2 and vps3.")?;
    assert_eq!(begun()?, ["1", "1", "0"]);
    assert_eq!(ids(&lab, &THREE)?, id);
    Ok(())
}

/// The club's book is not replicated.
#[test]
#[ignore = "lab: needs root"]
fn the_lifecycle_fails_a_system_that_loses_writes() -> Result<()> {
    let system = System {
        component: "club",
        unit: "club",
        prepare: "true",
        write: r#"echo "$1" >>/var/lib/club/book"#,
        read: "cat /var/lib/club/book",
        catches_up: lifecycle::PROMPTLY,
        setting: Setting {
            file: CLUB,
            line: "motto: {}",
            values: ["hello", "hi", "hey"],
            in_effect: "cat /etc/club/motto",
        },
    };
    let mut lab = Lab::boot(&LabSpec::only(&THREE))?;
    let cluster = written(&lab)?;
    let error = lifecycle::run(&mut lab, &cluster, &system).unwrap_err();
    let error = format!("{error:#}");
    assert!(
        error.contains("bootstrap: vps1 lacks acknowledged writes"),
        "{error}"
    );
    Ok(())
}
