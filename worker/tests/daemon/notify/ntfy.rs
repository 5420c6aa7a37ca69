//! Notifications to a real ntfy server: Debian 13's.

use std::net::TcpStream;
use std::process::Command;

use serde_json::{Value, json};

use super::fixture::{PAGE, SECRET};
use crate::daemon::fixture::{DaemonFixture, Worker, wait};

const NTFY: &str = "/usr/local/lib/windlass-tests/ntfy";
/// Where the server lets anyone publish.
const OPEN: &str = "auth-default-access: read-write";

struct NtfyServer {
    world: DaemonFixture,
    address: String,
    _process: Worker,
}

impl NtfyServer {
    fn start(settings: &str) -> Self {
        let world = DaemonFixture::new();
        let address = format!("127.0.0.1:{}", windlass_tests::port::free().unwrap());
        let config = format!("listen-http: {address}\nauth-file: users.db\n{settings}");
        world.write("ntfy.yml", &config);
        let mut serve = Command::new(NTFY);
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
