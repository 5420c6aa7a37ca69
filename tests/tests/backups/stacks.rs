//! Volumes and real databases in containers. The stacks, and the steps on the node, are in `stacks/`.

use std::fs;
use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::Said;

use super::fixture::{BackedUp, file};

fn step(cluster: &BackedUp, name: &str) -> Result<()> {
    let script = format!("cd /root && bash -c '. ./common.sh; . ./steps.sh; set -x; {name}'");
    let script = format!("{script} </dev/null >log 2>&1 || {{ tail -n 40 log >&2; false; }}");
    cluster.lab.node("vps1").sh(&script)?;
    Ok(())
}

/// Rolls the stack out with the engine's image, and gives it data.
fn deploy(cluster: &BackedUp, engine: &str, stack: &str) -> Result<()> {
    let recipe = file(&format!("../../lab/images/{engine}.sh"));
    let image = Said::of(&mut Command::new(recipe))?.ended(0);
    cluster.roll()?;
    let home = cluster.lab.node("vps1").root().join("root");
    fs::copy(image.out.trim(), home.join("image.tar"))?;
    fs::copy(file(&format!("stacks/{engine}.sh")), home.join("steps.sh"))?;
    fs::write(home.join("wait.sh"), include_str!("../../lab/wait.sh"))?;
    for name in ["common.sh", "awkward.sql"] {
        fs::copy(file(&format!("stacks/{name}")), home.join(name))?;
    }
    step(cluster, "images")?;
    let compose = fs::read_to_string(file(&format!("stacks/{stack}.yaml")))?;
    let path = format!("stacks/{stack}/compose.yaml");
    cluster.cluster.write(&path, &compose)?;
    cluster.roll()?;
    step(cluster, "fill")
}

/// Returns what the drill reported.
fn back_up(cluster: &BackedUp) -> Result<Said> {
    let dumped = cluster.ok("backups dump-postgres")?;
    dumped.names(&["restored in a scratch container"]);
    step(cluster, "migrate")?;
    cluster.ok("backup-store pull")?;
    cluster.ok("backup-store drill")
}

fn restore(cluster: &BackedUp, what: &str) -> Result<Said> {
    cluster.ok(&format!("backups restore {what} --yes"))
}

#[test]
#[ignore = "lab: needs root"]
fn volumes_and_postgres_are_restored() -> Result<()> {
    let components = ["stacks", "gluster"];
    let cluster = BackedUp::new(&["vps1", "homelab"], "swarm, gluster", &components)?;
    deploy(&cluster, "postgres", "wiki")?;
    back_up(&cluster)?
        .names(&["postgres/wiki_db", "volume/wiki_exports"])
        .hides("wiki_data")
        .hides("usr_share")
        .hides("UNSAFE");

    step(&cluster, "damage")?;
    restore(&cluster, "volume/wiki_index")?.names(&["1 modified since: file"]);
    step(&cluster, "data_folder_is_left_alone")?;
    restore(&cluster, "wiki")?
        .names(&["Other one: missing now", "database newer"])
        .names(&["search is restarted", "stats is restarted"])
        .hides("db is restarted");
    step(&cluster, "files_are_restored")?;
    step(&cluster, "databases_are_restored")
}

#[test]
#[ignore = "lab: needs root"]
fn mariadb_and_sqlite_are_restored() -> Result<()> {
    let cluster = BackedUp::new(&["vps1"], "swarm", &["stacks"])?;
    deploy(&cluster, "mariadb", "blog")?;
    back_up(&cluster)?
        .names(&["blog.broken", "blog.ages", "the application's"])
        .hides("blog_data")
        .hides("UNSAFE");
    step(&cluster, "the_index_is_of_one_moment")?;
    step(&cluster, "no_kill_leaves_a_container_paused")?;

    step(&cluster, "damage; start_a_run")?;
    restore(&cluster, "blog")?
        .names(&["limited is restarted", "locked is restarted"])
        .names(&["will be ENDED", "ended the run"])
        .hides("db is restarted");
    step(&cluster, "no_run_is_left")?;
    step(&cluster, "files_are_restored")?;
    step(&cluster, "databases_are_restored")?;
    what_cannot_be_dumped_is_copied_and_named(&cluster)
}

fn what_cannot_be_dumped_is_copied_and_named(cluster: &BackedUp) -> Result<()> {
    step(cluster, "break_dumps")?;
    cluster.run("backups dump-postgres")?.names(&["not found"]);
    let pulled = cluster.run("backup-store pull")?.ended(1);
    pulled.names(&["volume/blog_data was copied instead", "cannot be paused"]);
    for task in ["backup-store drill", "backup-store list"] {
        cluster.run(task)?.names(&["the dump fails", "UNSAFE"]);
    }
    step(cluster, "drop_words; start_a_run")?;
    restore(cluster, "volume/blog_data")?.names(&["will be ENDED"]);
    step(cluster, "no_run_is_left")?;
    step(cluster, "words_are_restored")
}
