//! Notifications to real ntfy servers: Debian 13's, and one that can replace scheduled messages.

use std::fs;
use std::net::TcpStream;
use std::process::Command;

use jiff::{SignedDuration, Timestamp};
use rusqlite::Connection;
use serde_json::{Value, json};

use super::fixture::{PAGE, SECRET};
use crate::daemon::fixture::{DaemonFixture, Worker, wait};

const NTFY: &str = "/usr/local/lib/windlass-tests/ntfy";
const NEWER_NTFY: &str = "/usr/local/lib/windlass-tests/ntfy-forky";
/// Where the server lets anyone publish.
const OPEN: &str = "auth-default-access: read-write";

const ALARMS: &str = "state/silence-alarms.json";

struct NtfyServer {
    world: DaemonFixture,
    address: String,
    _process: Worker,
}

impl NtfyServer {
    fn start(settings: &str) -> Self {
        Self::of(NTFY, DaemonFixture::new(), settings)
    }

    fn of(program: &str, world: DaemonFixture, settings: &str) -> Self {
        let address = format!("127.0.0.1:{}", windlass_tests::port::free().unwrap());
        let config = format!(
            "listen-http: {address}\nauth-file: users.db\ncache-file: cache.db\n{settings}"
        );
        // The tests poll faster than the default limit allows.
        world.write(
            "ntfy.yml",
            &format!("{config}\nvisitor-request-limit-burst: 100000"),
        );
        let mut serve = Command::new(program);
        serve.args(["serve", "--config", "ntfy.yml"]);
        let process = serve.current_dir(world.dir.path()).spawn();
        let process = Worker(process.expect("scripts/setup.sh installs ntfy"));
        wait("ntfy", || TcpStream::connect(&address).is_ok());
        Self {
            world,
            address,
            _process: process,
        }
    }

    fn configure_target(&self, more: &str) {
        let target = format!(
            "ntfy: {{ url: 'http://{}', topic_file: token{more} }}",
            self.address
        );
        self.world.notify(&[target], "");
    }

    fn manage(&self, command: &str, arguments: &[&str]) -> String {
        let mut ntfy = Command::new(NTFY);
        ntfy.args([command, "--config", "ntfy.yml"]).args(arguments);
        ntfy.env("NTFY_PASSWORD", "unused");
        let output = ntfy.current_dir(self.world.dir.path()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    /// The only message of the topic, as a subscriber gets it.
    fn message(&self) -> Value {
        let url = format!("http://{}/{SECRET}/json?poll=1", self.address);
        let mut found = None;
        wait("the message", || {
            let answer = Command::new("curl").args(["-s", &url]).output().unwrap();
            found = serde_json::from_slice(&answer.stdout).ok();
            found.is_some()
        });
        found.unwrap()
    }

    fn poll(&self, query: &str) -> Vec<Value> {
        let url = format!("http://{}/{SECRET}/json?poll=1{query}", self.address);
        let answer = Command::new("curl").args(["-sf", &url]).output().unwrap();
        assert!(answer.status.success(), "{answer:?}");
        let events = serde_json::Deserializer::from_slice(&answer.stdout).into_iter::<Value>();
        let events = events.map(Result::unwrap);
        events.filter(|event| event["event"] == "message").collect()
    }

    /// The titles of the delivered messages about the worker.
    fn delivered(&self) -> Vec<String> {
        let messages = self.poll("").into_iter();
        let titles = messages.map(|message| message["title"].as_str().unwrap().to_owned());
        titles.filter(|title| title.contains("worker on")).collect()
    }

    fn scheduled(&self) -> Vec<Value> {
        let mut messages = self.poll("&scheduled=1");
        messages.retain(|it| it["time"].as_i64().unwrap() > Timestamp::now().as_second());
        messages
    }

    /// Waits until the worker has saved that the only scheduled message is another than `old`.
    fn replacement_of(&self, old: &Value) -> Value {
        let mut found = Value::Null;
        wait("the scheduled alarm", || {
            found = self.scheduled().pop().unwrap_or_default();
            let saved = fs::read(self.world.path(ALARMS)).unwrap_or_default();
            let saved: Value = serde_json::from_slice(&saved).unwrap_or_default();
            let is_current = |alarm: &Value| {
                let due = alarm["due"]
                    .as_str()
                    .and_then(|it| it.parse::<Timestamp>().ok());
                due.is_some_and(|due| Timestamp::now().duration_until(due).as_mins() >= 24)
            };
            let is_saved = saved
                .as_object()
                .is_some_and(|all| all.values().any(is_current));
            !found.is_null() && found["id"] != old["id"] && is_saved
        });
        assert_eq!(self.scheduled().len(), 1);
        found
    }

    /// Makes what the server and a stopped worker have stored so many minutes older.
    fn pass(&self, minutes: i64) {
        let cache = Connection::open(self.world.path("cache.db")).unwrap();
        let update = "UPDATE messages SET time = time - ?1 WHERE published = 0";
        assert_eq!(cache.execute(update, [minutes * 60]).unwrap(), 1);
        let file = self.world.path(ALARMS);
        let mut alarms: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        for alarm in alarms.as_object_mut().unwrap().values_mut() {
            for pointer in ["/due", "/last_attempt/0"] {
                let time = alarm.pointer_mut(pointer).unwrap();
                let old: Timestamp = time.as_str().unwrap().parse().unwrap();
                *time = json!(old - SignedDuration::from_mins(minutes));
            }
        }
        fs::write(file, alarms.to_string()).unwrap();
    }

    /// Starts a worker that has rolled out a `notify.yaml` with this server.
    fn with_committed_target(program: &str) -> (Self, Worker) {
        let server = Self::of(program, DaemonFixture::with_checkout(), OPEN);
        let world = &server.world;
        let add = format!("notify add ntfy url=http://{} --no-test", server.address);
        world.owner(&add, SECRET, 0, "Added");
        let with = world.in_work("rev-parse HEAD");
        world.owner("notify remove ntfy", "", 0, "Removed");
        let (broken, _) = world.push("broken");
        let worker = world.start();
        world.wait_for_report_of(&broken);
        world.set_rolled(&with);
        (server, worker)
    }
}

#[test]
fn a_subscriber_gets_the_title_text_and_link() {
    let server = NtfyServer::start(OPEN);
    server.configure_target("");
    server.world.notify_test_gives(0, "accepted by ntfy");
    let message = server.message();
    assert_eq!(
        message["title"],
        "This is a test of Windlass's notifications."
    );
    assert_eq!(message["click"], json!(format!("{PAGE}/")));
    assert!(message["message"].as_str().unwrap().contains("be done."));
}

#[test]
fn a_protected_topic_needs_its_token() {
    let server = NtfyServer::start("auth-default-access: read-only");
    server.configure_target("");
    server.world.notify_test_gives(1, "403");

    server.manage("user", &["add", "--role=admin", "worker"]);
    let created = server.manage("token", &["add", "worker"]);
    let token = created.split(' ').find(|word| word.starts_with("tk_"));
    server.world.write("access", token.unwrap());
    server.configure_target(", token_file: access");
    server.world.notify_test_gives(0, "accepted by ntfy");
    assert_eq!(server.message()["topic"], SECRET);
}

#[test]
fn a_dead_worker_is_reported_once_and_so_is_its_return() {
    let server = NtfyServer::of(NEWER_NTFY, DaemonFixture::new(), OPEN);
    server.configure_target("");
    let mut worker = server.world.start();
    let first = server.replacement_of(&Value::Null);
    assert_eq!(first["priority"], 5);

    // An upgrade, shortly before the alarm is due.
    worker.signal("-TERM");
    worker.ended();
    server.pass(22);
    let worker = server.world.start();
    let postponed = server.replacement_of(&first);
    assert_eq!(postponed["sequence_id"], first["sequence_id"]);
    assert_eq!(server.delivered(), [""; 0]);

    drop(worker);
    server.pass(60);
    wait("the alarm", || !server.delivered().is_empty());
    let _worker = server.world.start();
    let next = server.replacement_of(&postponed);
    assert_ne!(next["sequence_id"], first["sequence_id"]);
    let titles = server.delivered();
    let [alarm, recovery] = &titles[..] else {
        panic!("{titles:?}");
    };
    assert!(alarm.ends_with("is not responding."), "{alarm}");
    assert!(recovery.ends_with("responds again."), "{recovery}");
}

#[test]
fn the_alarm_of_a_removed_target_is_cancelled() {
    let (server, _worker) = NtfyServer::with_committed_target(NEWER_NTFY);
    let alarm = server.replacement_of(&Value::Null);
    assert!(alarm["title"].as_str().unwrap().starts_with("[example] "));
    let status = server.world.status_on_worker(&[]);
    assert!(
        status.contains("would report it runs there too"),
        "{status}"
    );

    server
        .world
        .set_rolled(&server.world.in_work("rev-parse HEAD~"));
    wait("the cancellation", || server.scheduled().is_empty());
    assert_eq!(server.delivered(), [""; 0]);
}

#[test]
fn several_workers_have_no_alarm_and_cancel_that_of_an_earlier_run() {
    let (server, worker) = NtfyServer::with_committed_target(NEWER_NTFY);
    let world = &server.world;
    server.replacement_of(&Value::Null);
    drop(worker);

    let read = |name: &str| fs::read_to_string(world.path(name)).unwrap();
    let node = read("work/nodes/vps1.yaml").replace("[edge]", "[edge, windlass-worker]");
    let second = node.replace("127.0.0.1", "127.0.0.2");
    world.write("work/nodes/vps1.yaml", &node);
    world.write("work/nodes/vps2.yaml", &second);
    world.in_work("checkout HEAD~ -- cluster.yaml");
    world.push(&read("work/cluster.yaml").replace("[vps1]", "[vps1, vps2]"));
    let _worker = world.start();
    wait("the cancellation", || read(ALARMS) == "{}");
    assert_eq!(server.scheduled().len() + server.delivered().len(), 0);
}

#[test]
fn an_older_server_gets_no_alarm_and_status_reports_that() {
    let (server, _worker) = NtfyServer::with_committed_target(NTFY);
    wait("the warning", || {
        server
            .world
            .status_on_worker(&[])
            .contains("needs ntfy 2.16")
    });
    let status = server.world.status_on_worker(&["--format", "json"]);
    let status: Value = serde_json::from_str(&status).unwrap();
    let coverage = &status["notifications"];
    assert_eq!(
        json!([coverage["alerts"], coverage["worker_failure"]]),
        json!([true, null])
    );
    assert_eq!(server.scheduled().len() + server.delivered().len(), 0);
}
