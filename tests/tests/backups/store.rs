//! The store, with one node that fails in every way.

use anyhow::{Context, Result};
use windlass_tests::lab::wait_until;

use super::fixture::{BackedUp, eventually, file};
use crate::members::fixture::{PATIENCE, add};

const MAIL: &str = "/srv/backups/folder/vps1_mail";
const PULL: &str = "windlass-task-backup-store.pull.service";
const IN_CHAIN: &str = "set -e; cd $(ls -d /var/backups/windlass/galera/* | tail -n 1)";
const LISTING: &str = "cd /srv/mail; find . ! -type p -printf '%p %y %m %U %T@ %l\\n' | sort; cat a sub/* | sha256sum";

#[test]
#[ignore = "lab: needs root"]
fn the_store_outlasts_its_node() -> Result<()> {
    let it = BackedUp::new(&["vps1", "homelab"], "galera", &[])?;
    add(&it.cluster, &["backup-offsite"])?;
    let offsite = "  backup-offsite: { vars: { repository: /srv/restic, copy_at: 2099-01-01 } }\n";
    it.cluster.append("cluster.yaml", offsite)?;
    let vars =
        "vars: { backups: { folders: { mail: /srv/mail } }, sshd: { allow_users: [root] } }\n";
    it.cluster.append("nodes/vps1.yaml", vars)?;
    let (vps, home) = (it.lab.node("vps1"), it.lab.node("homelab"));
    home.sh("mkdir /srv/backups; mount -t tmpfs -o size=300m disk /srv/backups")?;
    vps.sh("mkdir -p /srv/mail/sub; cd /srv/mail; echo one >a; cp /bin/bash sub; chown 33 sub; ln -s /etc link; mkfifo pipe")?;
    it.roll()?;
    it.sql(
        "vps1",
        "CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1)",
    )?;
    let replaced = "CREATE DATABASE windlass_replaced_1; USE windlass_replaced_1; CREATE TABLE t (id INT PRIMARY KEY, noise BLOB); \
                    INSERT INTO t SELECT seq, RANDOM_BYTES(1000) FROM seq_1_to_1500";
    it.sql("vps1", replaced)?;
    it.ok("backups dump")?;
    it.sql("vps1", "DROP DATABASE windlass_replaced_1")?;
    it.ok("backups checksums")?;
    it.ok("backup-store pull")?;
    it.ok("backup-store drill")?;

    snapshots_are_independent(&it)?;
    a_full_disk_damages_nothing(&it)?;
    the_drill_finds_faults(&it)?;
    gaps_are_found(&it)?;
    // By now the dumps lack the replaced tables.
    home.sh("windlass-backups losses")?;
    maintenance_fails_no_task(&it)?;
    an_emptied_folder_returns_from_off_site(&it)?;

    // Timers alone bring a write home.
    for key in ["logs_at", "pull_at"] {
        it.cluster.replace(
            "cluster.yaml",
            &format!("{key}: 2099-01-01"),
            &format!("{key}: '*:*:0/10'"),
        )?;
    }
    it.roll()?;
    it.sql("vps1", "CREATE DATABASE by_timer")?;
    eventually(
        home,
        "zcat /srv/backups/galera/vps1/*/files/*/log-* | grep -a by_timer >/dev/null",
    )?;
    a_slow_folder_delays_nothing(&it)?;
    the_age_is_reported(&it)
}

fn a_slow_folder_delays_nothing(it: &BackedUp) -> Result<()> {
    let (vps, home) = (it.lab.node("vps1"), it.lab.node("homelab"));
    let script = std::fs::read_to_string(file("slow-line.sh"))?;
    home.sh(&format!("cat >/run/slow-line <<'SCRIPT'\n{script}SCRIPT"))?;
    let wait = include_str!("../../lab/wait.sh");
    home.sh(&format!("cat >/run/wait.sh <<'SCRIPT'\n{wait}SCRIPT"))?;
    home.sh("bash /run/slow-line begin")?;
    vps.sh("head -c 12M /dev/urandom >/srv/huge; mv /srv/huge /srv/mail")?;
    home.sh("bash /run/slow-line scheduled")?;
    it.ok("backup-store pull galera/*")?.hides("mail");
    it.ok("backup-store list folder/*")?
        .names(&["being pulled"]);
    home.sh("bash /run/slow-line manual")?;
    assert_eq!(
        home.sh(&format!("sha256sum <$(ls {MAIL}/*/files/huge | head -n 1)"))?,
        vps.sh("sha256sum </srv/mail/huge")?
    );
    Ok(())
}

fn snapshots_are_independent(it: &BackedUp) -> Result<()> {
    let (vps, home) = (it.lab.node("vps1"), it.lab.node("homelab"));
    vps.sh("echo two >/srv/mail/a")?;
    it.ok("backup-store pull")?;
    assert_eq!(
        home.sh(&format!(
            "cd {MAIL}; cat */files/a; stat -c %h */files/sub/bash"
        ))?,
        "one\ntwo\n2\n2"
    );
    assert_eq!(home.sh("find /srv/backups ! -type f ! -type d")?, "");
    let key = home.sh("sed -n 4p /etc/windlass/backups/key")?;
    vps.sh(&format!("! grep -rqF '{key}' /etc /var/lib/windlass"))?;
    let login = "cd /etc/windlass/backups; ssh -i key -o UserKnownHostsFile=known_hosts -o HostKeyAlias=vps1";
    let answer = home.sh(&format!(
        r#"{{ {login} windlass-backup@{} id 2>&1 || true; }} <<E
{{"dataset": "/etc"}}
E"#,
        vps.ip()
    ))?;
    assert!(answer.contains("/etc is not backed up"), "{answer}");
    Ok(())
}

fn a_full_disk_damages_nothing(it: &BackedUp) -> Result<()> {
    let (vps, home) = (it.lab.node("vps1"), it.lab.node("homelab"));
    let digests = format!("find {MAIL} -type f | sort | xargs sha256sum");
    let before = home.sh(&digests)?;
    vps.sh("truncate -s 400M /srv/mail/huge")?;
    it.run("backup-store pull")?
        .ended(1)
        .names(&["disk is full"]);
    vps.sh("rm /srv/mail/huge")?;
    home.sh("! cat /dev/zero >/srv/backups/filler")?;
    home.sh(&format!("! systemctl start {PULL}"))?;
    it.cluster
        .says(&["status"])?
        .ended(1)
        .names(&["disk is full"]);
    assert_eq!(home.sh(&digests)?, before);
    home.sh("rm /srv/backups/filler").map(drop)
}

fn the_drill_finds_faults(it: &BackedUp) -> Result<()> {
    let (vps, home) = (it.lab.node("vps1"), it.lab.node("homelab"));
    it.sql(
        "vps1",
        "SET wsrep_on = 0, sql_log_bin = 0; UPDATE d.t SET id = 2",
    )?;
    it.ok("backups checksums")?;
    it.ok("backup-store pull")?;
    home.sh(&format!(
        "echo rot >>$(ls {MAIL}/*/files/sub/bash | tail -n 1)"
    ))?;
    it.run("backup-store drill")?
        .ended(1)
        .names(&["differ after the restore: d.t", "bash is damaged"]);
    let before = vps.sh(LISTING)?;
    it.run("backups restore folder/vps1_mail --yes")?
        .ended(1)
        .names(&["is damaged"])
        .hides("Terminated");
    assert_eq!(vps.sh(LISTING)?, before);

    home.sh("mkdir -m 777 /open")?;
    for line in [
        r"\! touch /open/file",
        "SELECT 1 INTO OUTFILE \"/open/file\";",
    ] {
        it.ok("backups dump")?;
        vps.sh(&format!(
            "{IN_CHAIN}; printf '%s\\n' '{line}' | gzip >>dump.sql.gz"
        ))?;
        it.ok("backup-store pull")?;
        it.run("backup-store drill")?
            .ended(1)
            .names(&["ERROR", "all files match"]);
    }
    home.sh("rmdir /open").map(drop)
}

fn gaps_are_found(it: &BackedUp) -> Result<()> {
    it.ok("backups logs")?;
    it.lab
        .node("vps1")
        .sh(&format!("{IN_CHAIN}; rm $(ls log-* | head -n 1)"))?;
    it.run("backup-store pull")?.ended(1).names(&["have a gap"]);
    it.run("backups logs")?
        .ended(1)
        .names(&["A new dump was made"]);
    let active = it.sql("vps1", "SHOW MASTER STATUS")?;
    let active = active.split('\t').next().context("no log")?;
    let purge = "FLUSH BINARY LOGS; PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY";
    eventually(
        it.lab.node("vps1"),
        &format!("mariadb -e '{purge}'; test ! -e /var/lib/mysql/{active}"),
    )?;
    it.run("backups logs")?
        .ended(1)
        .names(&["deleted before it was copied"]);
    it.ok("backup-store pull").map(drop)
}

fn maintenance_fails_no_task(it: &BackedUp) -> Result<()> {
    let (vps, home) = (it.lab.node("vps1"), it.lab.node("homelab"));
    vps.sh("systemctl stop mariadb")?;
    vps.sh("systemctl start windlass-task-backups.dump.service")?;
    vps.sh("galera_new_cluster && mv /srv/mail /srv/away")?;
    let run = "/var/lib/windlass/rolling/run";
    home.sh(&format!(
        "mkdir -p {run}; touch {run}/holder; echo idle >{run}/phase; systemctl start --no-block {PULL}"
    ))?;
    let record = "/var/lib/windlass/tasks/backup-store.pull";
    eventually(home, &format!("grep retrying {record}/output"))?;
    vps.sh("mv /srv/away /srv/mail")?;
    home.sh(&format!("rm -r {run}; flock {record}/lock true"))?;
    assert_eq!(home.sh(&format!("cut -d ' ' -f 2 {record}/last"))?, "0");

    let block = "OUTPUT -p tcp --dport 22 -j REJECT";
    home.sh(&format!("iptables -I {block} && systemctl start {PULL}"))?;
    it.run("backup-store pull")?.ended(1).names(&["refused"]);
    home.sh(&format!("iptables -D {block}")).map(drop)
}

fn an_emptied_folder_returns_from_off_site(it: &BackedUp) -> Result<()> {
    let (vps, home) = (it.lab.node("vps1"), it.lab.node("homelab"));
    let before = vps.sh(LISTING)?;
    vps.sh("rm -r /srv/mail/*; echo new >/srv/mail/b")?;
    it.ok("backup-store pull")?;
    it.cluster
        .says(&["status"])?
        .ended(1)
        .names(&["folder/vps1_mail shrank"]);
    it.ok("backup-offsite copy")?;
    home.sh("mv /srv/restic /srv/unplugged")?;
    it.run("backup-offsite copy")?
        .ended(1)
        .names(&["cannot be opened"]);
    home.sh("test ! -e /srv/restic && mv /srv/unplugged /srv/restic")?;
    home.sh("umount /srv/backups")?;
    it.run("backup-store pull")?
        .ended(1)
        .names(&["Mount its disk"]);
    home.sh("rm /var/lib/windlass-backups/store.json")?;
    it.ok("backup-offsite fetch")?;
    it.ok("backup-store drill")?;

    let restore = "backups restore folder/vps1_mail before-loss";
    it.run(restore)?.ended(1).names(&["1 removed: b", "--yes"]);
    assert_eq!(vps.sh("ls /srv/mail")?, "b");
    it.ok(&format!("{restore} --yes"))?;
    assert_eq!(vps.sh(LISTING)?, before);
    assert_eq!(vps.sh("cat /srv/.windlass-*/*")?, "new");
    it.ok("backup-store accept * --yes").map(drop)
}

fn the_age_is_reported(it: &BackedUp) -> Result<()> {
    let name = "last restored backup";
    it.cluster
        .says(&["status", "--full"])?
        .names(&[name])
        .hides("too old");
    it.lab.node("homelab").sh(&format!(
        r#"echo '{{"snapshot": 0, "data": 1700000000}}' >{MAIL}/drill.json"#
    ))?;
    it.cluster
        .says(&["status"])?
        .ended(1)
        .names(&["too old for folder/vps1_mail"]);
    it.cluster.push()?;
    let worker = it.cluster.worker()?;
    let has = |path, word| {
        let text = worker.get(path).unwrap_or_default();
        text.lines()
            .any(|line| line.contains(name) && line.contains(word))
    };
    wait_until(PATIENCE, || {
        has("/metrics", " 1700000000") && has("/", name)
    })
    .with_context(|| worker.log_tail(20))
}
