//! Targets in the repository, from `windlass notify add` to the worker.

use std::fs::{self, File};
use std::process::Command;

use rusqlite::Connection;

use super::fixture::SECRET;
use super::receiver::{Receiver, answer};
use crate::daemon::fixture::{DaemonFixture, wait};

const CLUSTER: &str = "name: example\norder: [vps1]\ndomain: example.org
networks: { public: 127.0.0.0/24 }\nedge: { role: edge, network: public }";
const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

impl DaemonFixture {
    pub(super) fn with_checkout() -> Self {
        let world = Self::new();
        let identity =
            String::from_utf8(Command::new("age-keygen").output().unwrap().stdout).unwrap();
        let public = identity
            .split_whitespace()
            .find(|word| word.starts_with("age1"))
            .unwrap();
        world.write("age.key", &identity);
        let config = fs::read_to_string(world.path("worker.yaml")).unwrap();
        world.write(
            "worker.yaml",
            &format!("age_identities: [age.key]\n{config}"),
        );
        fs::create_dir(world.path("work/nodes")).unwrap();
        let port = windlass_tests::port::free().unwrap();
        let ssh = format!("ssh: {{ network: public, port: {port}, host_keys: ['{KEY}'] }}");
        world.write(
            "work/nodes/vps1.yaml",
            &format!("roles: [edge]\naddresses: {{ public: 127.0.0.1 }}\n{ssh}"),
        );
        world.push(&format!(
            "{CLUSTER}\nsecrets: {{ recipients: [{public}] }}\n"
        ));
        world
    }

    /// Runs a command in the checkout, and requires its exit code and some words.
    pub(super) fn owner(&self, words: &str, input: &str, code: i32, expected: &str) {
        self.write("input", input);
        let mut command = Command::new(env!("CARGO_BIN_EXE_windlass"));
        command
            .args(words.split(' '))
            .current_dir(self.path("work"));
        command.env("WINDLASS_AGE_IDENTITY", self.path("age.key"));
        let output = command
            .stdin(File::open(self.path("input")).unwrap())
            .output()
            .unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{words}: {printed}");
        assert!(
            printed.contains(expected) && !printed.contains(SECRET),
            "{words}: {printed}"
        );
    }

    pub(super) fn in_work(&self, words: &str) -> String {
        self.git(&self.path("work"), &Vec::from_iter(words.split(' ')))
    }

    /// As when another worker has rolled it out.
    pub(super) fn set_rolled(&self, commit: &str) {
        let database = Connection::open(self.path("state/windlass.db")).unwrap();
        let update = "UPDATE cluster SET rolled = ?1 WHERE name = 'example'";
        assert_eq!(database.execute(update, [commit]).unwrap(), 1);
    }

    /// On one line.
    pub(super) fn status_on_worker(&self, options: &[&str]) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_windlass"));
        command
            .arg("status")
            .args(options)
            .current_dir(self.dir.path());
        command
            .env("WINDLASS_CONFIG", self.path("worker.yaml"))
            .env("WINDLASS_CLUSTER", "example");
        let text = String::from_utf8(command.output().unwrap().stdout).unwrap();
        Vec::from_iter(text.split_whitespace()).join(" ")
    }
}

#[test]
fn every_kind_is_added_tested_and_removed_without_a_trace() {
    let (world, server) = (DaemonFixture::with_checkout(), Receiver::accepting());
    let before = world.in_work("rev-parse HEAD^{tree}");
    let url = format!("{}/notify/{SECRET}", server.url);
    world.write("token", SECRET);
    let kinds = [
        ("apprise", url.as_str()),
        ("heartbeat every=5m despite_concerns=true", &url),
        ("slack", &url),
        ("webhook --secret headers.X-Key=../token", &url),
        ("ntfy url=URL", SECRET),
        ("gotify url=URL --secret token=../token", ""),
        ("matrix url=URL room=!a:b", SECRET),
        ("telegram url=URL chat=-100", SECRET),
    ];
    for (index, (words, input)) in kinds.iter().enumerate() {
        let words = format!("notify add {}", words.replace("URL", &server.url));
        world.owner(&words, input, 0, "The test was accepted.");
        let request = &server.wait_for(index + 1)[index];
        assert!(format!("{}{:?}{}", request.line, request.headers, request.body).contains(SECRET));
    }
    assert_eq!(server.requests()[3].headers["x-key"], SECRET);
    world.owner("secret rotate", "", 0, "9 secrets are re-encrypted");
    world.owner("notify test slack", "", 0, "accepted by slack");
    world.in_work("commit -am rotate");
    let email = "notify add email host=localhost port=2525 user=a from=a@b.example to=a@b.example,c@b.example --no-test";
    world.owner(email, SECRET, 0, "Added email");
    world.owner("notify add slack", &url, 2, "already has slack");
    world.owner("notify list", "", 0, "telegram, email and heartbeat");
    assert!(!world.in_work("log -p").contains(SECRET));
    for (words, _) in kinds.iter().chain(&[("email", "")]) {
        world.owner(
            &format!("notify remove {}", words.split(' ').next().unwrap()),
            "",
            0,
            "Removed",
        );
    }
    world.owner("notify add heartbeat", &url, 0, "Added");
    world.owner("notify remove heartbeat", "", 0, "Removed");
    assert_eq!(world.in_work("rev-parse HEAD^{tree}"), before);
}

#[test]
fn mistakes_commit_nothing_and_are_reported_at_their_line() {
    let world = DaemonFixture::with_checkout();
    let server = Receiver::start(None, |_, request| answer("403 No", &request.line));
    let url = format!("{}/{SECRET}", server.url);
    world.owner("notify add webhook", &url, 2, "the test failed");
    world.owner("notify add webhook", "", 2, "--secret url=FILE");
    world.owner(
        "notify add webhook --no-test",
        "http://a.invalid",
        2,
        "--unencrypted",
    );
    world.owner(&format!("notify add slack url={url}"), "", 2, "is a secret");
    world.owner("notify add telegram --no-test", SECRET, 2, "chat");
    assert_eq!(world.in_work("status --short"), "");
    assert_eq!(world.in_work("rev-list --count HEAD"), "1");
    world.write("url", &url);
    for file in [
        world.path("url").to_str().unwrap(),
        "secrets/../../url",
        "secrets/none.age",
    ] {
        world.write(
            "work/notify.yaml",
            &format!("targets:\n  - slack:\n      url_file: {file}"),
        );
        world.owner("check", "", 1, "notify.yaml:3");
        world.owner("secret check", "", 1, "notify.yaml:3");
        world.owner("notify test", "", 1, "a secret is missing");
    }
    assert_eq!(server.requests().len(), 1);
}

#[test]
fn a_worker_takes_the_rolled_out_targets_and_keeps_them() {
    let world = DaemonFixture::with_checkout();
    let [server, heart, local] = [(); 3].map(|()| Receiver::accepting());
    let without = world.in_work("rev-parse HEAD");
    world.owner("notify add webhook --no-test", &server.url, 0, "Added");
    world.owner(
        "notify add heartbeat despite_concerns=true --no-test",
        &heart.url,
        0,
        "Added",
    );
    let with = world.in_work("rev-parse HEAD");
    world.write("work/notify.yaml", "targets: 7");
    let (broken, _) = world.push("broken");
    let worker = world.start();
    world.wait_for_report_of(&broken);
    world.set_rolled(&without);
    assert!(world.status_on_worker(&[]).contains("Nobody is notified"));
    world.set_rolled(&with);
    assert_eq!(server.wait_for(1)[0].json()["subject"], broken);
    heart.wait_for(1);
    assert!(!world.status_on_worker(&[]).contains("Nobody is notified"));
    world.notify_test_gives(0, "accepted by example/webhook and example/heartbeat");
    drop(worker);

    world.set_rolled(&broken);
    fs::rename(world.path("cluster.git"), world.path("aside")).unwrap();
    let config = fs::read_to_string(world.path("worker.yaml"))
        .unwrap()
        .replace("poll: 1h", "poll: 1s");
    let other = config
        .split_once("clusters:\n")
        .unwrap()
        .1
        .replace("example", "other")
        .replace("cluster.git", "other.git");
    world.write("worker.yaml", &(config + &other));
    world.notify(&[format!("webhook: {{ url: '{}' }}", local.url)], "");
    let _worker = world.start();
    let clusters = |server: &Receiver| {
        let bodies = server.requests().into_iter().map(|own| own.json());
        let bodies = bodies.filter(|body| body["kind"] == "repository-away");
        Vec::from_iter(bodies.map(|body| body["cluster"].clone()))
    };
    wait("both alerts", || clusters(&local).len() == 2);
    fs::rename(world.path("aside"), world.path("cluster.git")).unwrap();
    wait("the end of one", || clusters(&server).len() >= 2);
    assert_eq!(clusters(&server), ["example", "example"]);
}
