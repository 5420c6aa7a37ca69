//! Volumes and a real PostgreSQL, on one node that is lost at the end.

use std::fs;
use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::Said;
use windlass_tests::lab::Node;

use super::fixture::{BackedUp, eventually, file};

const WIKI: &str = "x-secrets: [wiki_db]
services:
  db:
    image: 127.0.0.1:5001/postgres:15
    command: /start
    user: postgres
    environment: { POSTGRES_USER: wiki, POSTGRES_PASSWORD: '${wiki_db}' }
    volumes: ['data:/var/lib/postgresql/data']
  web:
    image: 127.0.0.1:5001/postgres:15
    command: sleep 9999
    stop_grace_period: 1s
    volumes: ['pages:/pages', 'uploads:/uploads', './state:/state', '/usr/share:/share:ro']
volumes: { data: {}, pages: {}, uploads: { x-shared: true } }
";
const REGISTRY: &str = "echo '{ version: 0.1, storage: { filesystem: { rootdirectory: /root/images } }, http: { addr: \"127.0.0.1:5001\" } }' >/root/registry.yml
    systemd-run docker-registry serve /root/registry.yml";
const PSQL: &str = r#"windlass-stacks exec wiki db sh -c 'PGPASSWORD=$POSTGRES_PASSWORD psql -qAt -v ON_ERROR_STOP=1 -U wiki postgres'"#;
const WEB: &str = "windlass-stacks exec wiki web";

fn psql(node: &Node, script: &str) -> Result<String> {
    node.sh(&format!("{PSQL} <<'SQL'\n{script}\nSQL"))
}

#[test]
#[ignore = "lab: needs root"]
fn volumes_and_postgres_are_restored() -> Result<()> {
    let image = Said::of(&mut Command::new(file("../../lab/images/postgres.sh")))?.ended(0);
    let mut it = BackedUp::new(
        &["vps1", "homelab"],
        "swarm, gluster",
        &["stacks", "gluster"],
    )?;
    let node = it.lab.node("vps1");
    it.roll()?;
    fs::copy(image.out.trim(), node.root().join("root/postgres.tar"))?;
    node.sh(REGISTRY)?;
    node.sh("docker import /root/postgres.tar 127.0.0.1:5001/postgres:15")?;
    eventually(node, "docker push 127.0.0.1:5001/postgres:15")?;
    it.cluster.write("stacks/wiki/compose.yaml", WIKI)?;
    it.roll()?;
    eventually(node, &format!("{PSQL} </dev/null"))?;
    let write = |word| {
        node.sh(&format!(
            "{WEB} sh -c 'for d in pages uploads state; do echo {word} >/$d/file; done'"
        ))
    };
    write("good")?;
    let schema = "CREATE ROLE reader; CREATE DATABASE \"Other one\" OWNER reader;
        CREATE TABLE debit (id serial); CREATE TABLE credit (id serial); GRANT SELECT ON debit TO reader";
    psql(node, schema)?;
    let load = r"WITH d AS (INSERT INTO debit DEFAULT VALUES) INSERT INTO credit DEFAULT VALUES \watch 0.02";
    fs::write(
        node.root().join("root/load.sh"),
        format!("{PSQL} <<'SQL'\n{load}\nSQL"),
    )?;
    node.sh("systemd-run sh /root/load.sh")?;
    eventually(
        node,
        &format!("echo 'SELECT 1 / count(*) FROM debit' | {PSQL}"),
    )?;
    it.ok("backups dump-postgres")?
        .names(&["restored in a scratch container"]);
    it.ok("backup-store pull")?
        .hides("wiki_data")
        .hides("usr_share");
    it.ok("backup-store drill")?.names(&["postgres/wiki_db"]);

    write("bad")?;
    for volume in ["pages", "uploads", "state"] {
        it.ok(&format!("backups restore volume/wiki_{volume} --yes"))?
            .names(&["1 modified since: file"]);
        eventually(node, &format!("{WEB} cat /{volume}/file | grep good"))?;
    }
    assert_eq!(
        node.sh("cat /srv/shared/wiki/.windlass-replaced-*/file")?,
        "bad"
    );
    restores_postgres(&it, node)?;
    rebuilds_the_node(&mut it)
}

/// As the manual describes it.
fn rebuilds_the_node(it: &mut BackedUp) -> Result<()> {
    // The registry stands for one outside the cluster, so its images survive.
    it.lab
        .node("vps1")
        .sh("tar -C /root -cf /root/images.tar images")?;
    let images = fs::read(it.lab.node("vps1").root().join("root/images.tar"))?;
    it.replace("vps1")?;
    let node = it.lab.node("vps1");
    fs::write(node.root().join("root/images.tar"), images)?;
    node.sh("tar -C /root -xf /root/images.tar")?;
    node.sh(REGISTRY)?;
    it.cluster.commit("Replace the VPS")?;
    it.windlass("roll --yes")?;
    for service in ["gluster", "swarm"] {
        it.windlass(&format!("bootstrap {service} vps1 --confirm {service}"))?;
    }
    it.windlass("roll --yes")?.ended(0);
    eventually(node, &format!("{PSQL} </dev/null"))?;
    it.ok("backups dump-postgres")?;
    it.ok("backup-store pull")?;
    it.ok("backups restore volume/wiki_uploads before-loss --yes")?;
    eventually(node, &format!("{WEB} cat /uploads/file | grep good"))?;
    it.ok("backups restore postgres/wiki_db before-loss --yes")?;
    assert_eq!(psql(node, "SELECT count(*) > 0 FROM debit")?, "t");
    Ok(())
}

fn restores_postgres(it: &BackedUp, node: &Node) -> Result<()> {
    psql(
        node,
        "DROP TABLE debit; DROP DATABASE \"Other one\"; DROP ROLE reader; INSERT INTO credit VALUES (-1)",
    )?;
    it.ok("backups restore postgres/wiki_db --yes")?
        .names(&["Other one: missing now"]);
    let is_consistent = "SELECT count(*) > 0, count(*) = (SELECT count(*) FROM credit), has_table_privilege('reader', 'debit', 'SELECT') FROM debit";
    assert_eq!(psql(node, is_consistent)?, "t|t|t");
    let kept = psql(
        node,
        "SELECT datname FROM pg_database WHERE datname ~ 'replaced'",
    )?;
    assert_eq!(
        psql(node, &format!("\\c {kept}\nSELECT min(id) FROM credit"))?,
        "-1"
    );
    eventually(node, "windlass-stacks status wiki")
}
