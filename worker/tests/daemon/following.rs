//! `git push` and `windlass status --wait`, as far as they need no node.

use std::process::{Command, Stdio};

use super::fixture::DaemonFixture;

const PROGRAM: &str = env!("CARGO_BIN_EXE_windlass");

fn command(world: &DaemonFixture, program: &str, arguments: &[&str]) -> Command {
    let mut command = Command::new(program);
    command
        .args(arguments)
        .current_dir(world.path("work"))
        .env("WINDLASS_CONFIG", world.path("worker.yaml"))
        .stdout(Stdio::piped());
    command
}

fn commit(world: &DaemonFixture) {
    world.git(
        &world.path("work"),
        &["commit", "--allow-empty", "-m", "Again"],
    );
}

#[test]
fn a_push_to_the_watched_branch_shows_its_refusal_unless_it_opts_out() {
    let world = DaemonFixture::new();
    world.install_hook();
    let _worker = world.start();
    let (_, said) = world.push("name: example\nnetwroks: {}\n");
    assert!(!said.contains("following"), "{said}");
    let bare = world.path("cluster.git");
    world.git(&bare, &["config", "windlass.follow", PROGRAM]);
    world.git(&bare, &["config", "receive.advertisePushOptions", "true"]);
    for (arguments, follows) in [
        ("main", true),
        ("-o other -o no-wait main", false),
        ("main:topic", false),
        (":topic main", true),
    ] {
        commit(&world);
        let mut push = command(&world, "git", &["push", "../cluster.git"]);
        let pushed = push.args(arguments.split(' ')).output().unwrap();
        let said = String::from_utf8_lossy(&pushed.stderr);
        assert!(pushed.status.success(), "{said}");
        assert_eq!(said.contains("following"), follows, "{said}");
        assert_eq!(said.contains("--> cluster.yaml:2:"), follows, "{said}");
    }
}

/// No hook is installed, and the next poll is an hour away.
#[test]
fn a_job_may_ask_before_the_worker_runs_and_before_the_commit_arrives() {
    let world = DaemonFixture::new();
    let (first, _) = world.push("name: example\nnetwroks: {}\n");
    commit(&world);
    let job = command(&world, PROGRAM, &["status", "--wait"])
        .spawn()
        .unwrap();
    let _worker = world.start();
    world.wait_for_report_of(&first);
    world.git(&world.path("work"), &["push", "../cluster.git", "main"]);
    let ended = job.wait_with_output().unwrap();
    let said = String::from_utf8_lossy(&ended.stdout);
    assert_eq!(ended.status.code(), Some(1), "{said}");
    assert!(said.contains("\"Again\" was not rolled out"), "{said}");
}
