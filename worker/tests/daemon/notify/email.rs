//! Mail to a real SMTP server: Debian's aiosmtpd.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use windlass_tests::broker::Certificates;

use super::fixture::{PAGE, SECRET};
use crate::daemon::fixture::{DaemonFixture, Worker};

const TRUST: &str = "ca_file: authority.pem";
const LOGIN: &str = "user: worker, password_file: token, to: [ops@example.org]";

struct MailServer {
    world: DaemonFixture,
    port: u16,
    _process: Worker,
}

impl MailServer {
    fn start(tls: &str) -> Self {
        let world = DaemonFixture::new();
        Certificates::make(world.dir.path(), "unused").unwrap();
        world.write("token", SECRET);
        let mut python = Command::new("/usr/bin/python3");
        python.args(["-c", include_str!("smtp_server.py"), tls]);
        python.current_dir(world.dir.path()).stdout(Stdio::piped());
        let mut process = Worker(python.spawn().unwrap());
        let mut lines = BufReader::new(process.0.stdout.take().unwrap()).lines();
        let port = lines.next().expect("scripts/setup.sh installs aiosmtpd");
        Self {
            world,
            port: port.unwrap().parse().unwrap(),
            _process: process,
        }
    }

    /// The mail that arrived, if any.
    fn test(&self, keys: &str, more: &str, code: i32, words: &str) -> Option<Value> {
        let server = format!("host: 127.0.0.1, port: {}", self.port);
        let target = format!("email: {{ {server}, from: 'Wörker <w@example.org>', {keys} }}");
        self.world.notify(&[target], more);
        self.world.notify_test_gives(code, words);
        let mail = fs::read(self.world.path("mail.json")).ok()?;
        Some(serde_json::from_slice(&mail).unwrap())
    }
}

#[test]
fn mail_arrives_with_starttls_and_a_login() {
    let keys = LOGIN.replace(']', ", 'B <b@example.org>']");
    let mail = MailServer::start("starttls").test(&keys, TRUST, 0, "accepted by email");
    let mail = mail.unwrap();
    assert_eq!([&mail["tls"], &mail["login"]], [true, true]);
    assert_eq!(
        mail["recipients"],
        json!(["ops@example.org", "b@example.org"])
    );
    assert_eq!(mail["from"], "Wörker <w@example.org>");
    assert_eq!(
        mail["subject"],
        "This is a test of Windlass's notifications."
    );
    assert_eq!(mail["auto-submitted"], "auto-generated");
    assert!(
        mail["message-id"]
            .as_str()
            .unwrap()
            .ends_with("@example.org>")
    );
    assert!(
        mail["text"]
            .as_str()
            .unwrap()
            .ends_with(&format!("be done.\n{PAGE}/"))
    );
}

#[test]
fn mail_arrives_with_implicit_tls() {
    let keys = format!("tls: implicit, {LOGIN}");
    let mail = MailServer::start("implicit").test(&keys, TRUST, 0, "accepted");
    let mail = mail.unwrap();
    assert_eq!([&mail["tls"], &mail["login"]], [true, true]);
}

#[test]
fn a_server_without_starttls_gets_mail_only_if_the_operator_says_so() {
    let server = MailServer::start("none");
    assert_eq!(server.test(LOGIN, TRUST, 1, "STARTTLS"), None);
    let mail = server.test("tls: none, to: [ops@example.org]", "", 0, "accepted");
    assert_eq!(mail.unwrap()["tls"], false);
}

#[test]
fn a_wrong_password_certificate_or_mailbox_is_reported() {
    let server = MailServer::start("starttls");
    server.world.write("wrong", &format!("{SECRET}3"));
    let wrong = LOGIN.replace("token", "wrong");
    assert_eq!(
        server.test(&wrong, TRUST, 1, "check `user` and `password_file`"),
        None
    );
    assert_eq!(server.test(LOGIN, "", 1, "UnknownIssuer"), None);
    assert_eq!(
        server.test(&LOGIN.replace("ops", "full"), TRUST, 1, "mailbox full"),
        None
    );
}

#[test]
fn a_refused_recipient_is_named_and_the_others_get_the_mail() {
    for refused in ["gone@example.org", "full@example.org"] {
        let keys = format!("tls: none, to: [{refused}, ops@example.org]");
        let words = format!("not delivered to {refused}");
        let mail = MailServer::start("none").test(&keys, "", 1, &words);
        assert_eq!(mail.unwrap()["recipients"], json!(["ops@example.org"]));
    }
}
