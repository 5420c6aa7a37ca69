//! What each kind of target is sent, held against the interface that its service documents.

use std::process::Command;

use serde_json::json;
use windlass_tests::broker::Certificates;

use super::fixture::{PAGE, SECRET};
use super::receiver::{Receiver, Request, answer};
use crate::daemon::fixture::DaemonFixture;

const TITLE: &str = "This is a test of Windlass's notifications.";
const TEXT: &str = "An operator ran \"windlass notify test\".\nNothing needs to be done.";

/// The one request for this target. `URL` stands for the server, and the file `url` has a secret
/// address at it.
fn request_of(target: &str) -> Request {
    let (world, server) = (DaemonFixture::new(), Receiver::accepting());
    world.write("url", &format!("{}/services/{SECRET}", server.url));
    world.notify(&[target.replace("URL", &server.url)], "");
    world.notify_test_gives(0, "The test was accepted by");
    let [request] = &server.requests()[..] else {
        panic!("one request")
    };
    request.clone()
}

#[test]
fn ntfy_gets_json_at_its_root() {
    let request = request_of("ntfy: { url: 'URL', topic: ops, token_file: token }");
    assert_eq!(request.line, "POST /");
    assert_eq!(request.headers["authorization"], format!("Bearer {SECRET}"));
    let expected = json!({
        "topic": "ops", "title": TITLE, "message": format!("{TEXT}\n{PAGE}/"), "priority": 2,
        "tags": ["white_check_mark"], "click": format!("{PAGE}/"),
    });
    assert_eq!(request.json(), expected);
    let request = request_of("ntfy: { url: 'URL', topic_file: token }");
    assert_eq!(request.json()["topic"], SECRET);
}

#[test]
fn gotify_gets_a_message_with_the_token_in_a_header() {
    let request = request_of("gotify: { url: 'URL/push/', token_file: token }");
    assert_eq!(request.line, "POST /push/message");
    assert_eq!(request.headers["x-gotify-key"], SECRET);
    let expected = json!({
        "title": TITLE, "message": format!("{TEXT}\n{PAGE}/"), "priority": 2,
        "extras": {
            "client::display": { "contentType": "text/plain" },
            "client::notification": { "click": { "url": format!("{PAGE}/") } },
        },
    });
    assert_eq!(request.json(), expected);
}

#[test]
fn matrix_gets_a_transaction_that_mentions_no_user() {
    let request = request_of("matrix: { url: 'URL', room: '!a/b:example.org', token_file: token }");
    let path = "PUT /_matrix/client/v3/rooms/!a%2Fb:example.org/send/m.room.message/";
    assert_eq!(request.line.strip_prefix(path).map(str::len), Some(32));
    assert_eq!(request.headers["authorization"], format!("Bearer {SECRET}"));
    let body = format!("{TITLE}\n{TEXT}\n{PAGE}/");
    let expected = json!({ "msgtype": "m.text", "body": body, "m.mentions": {} });
    assert_eq!(request.json(), expected);
}

#[test]
fn slack_gets_text_at_its_secret_address() {
    let request = request_of("slack: { url_file: url }");
    assert_eq!(request.line, format!("POST /services/{SECRET}"));
    let text = format!("{TITLE}\n{TEXT}\n{PAGE}/");
    let expected = json!({ "text": text, "mrkdwn": false, "unfurl_links": false });
    assert_eq!(request.json(), expected);
}

#[test]
fn telegram_gets_text_without_a_parse_mode() {
    let request = request_of("telegram: { url: 'URL', chat: '-100123', token_file: token }");
    assert_eq!(request.line, format!("POST /bot{SECRET}/sendMessage"));
    let expected = json!({
        "chat_id": "-100123", "text": format!("{TITLE}\n{TEXT}\n{PAGE}/"),
        "link_preview_options": { "is_disabled": true }, "disable_notification": true,
    });
    assert_eq!(request.json(), expected);
}

#[test]
fn apprise_gets_a_key_or_urls() {
    let request = request_of("apprise: { url: 'URL/notify/ops', tag: admins }");
    assert_eq!(request.line, "POST /notify/ops");
    let expected = json!({
        "title": TITLE, "body": format!("{TEXT}\n{PAGE}/"), "type": "success", "format": "text",
        "tag": "admins",
    });
    assert_eq!(request.json(), expected);
    let request = request_of("apprise: { url: 'URL/notify/', urls_file: token }");
    assert_eq!(request.json()["urls"], SECRET);
}

#[test]
fn a_webhook_is_signed_as_openssl_does_it() {
    let request = request_of(
        "webhook: { url: 'URL/in', secret_file: token, headers: { X-A: b }, header_files: { X-Key: token } }",
    );
    let (body, headers) = (request.json(), &request.headers);
    assert_eq!(
        [&body["title"], &body["text"], &body["change"]],
        [TITLE, TEXT, "test"]
    );
    assert_eq!(body["id"], headers["idempotency-key"]);
    assert_eq!([&headers["x-a"], &headers["x-key"]], ["b", SECRET]);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, &request.body).unwrap();
    let mut openssl = Command::new("openssl");
    openssl.args(["dgst", "-r", "-sha256", "-hmac", SECRET]);
    let digest = String::from_utf8(openssl.arg(file.path()).output().unwrap().stdout).unwrap();
    assert_eq!(
        headers["x-windlass-signature-256"],
        format!("sha256={}", &digest[..64])
    );
}

#[test]
fn a_template_s_values_are_escaped_for_its_content_type() {
    let request = request_of(r#"webhook: { url_file: url, body: '{"say": "{{ text }}"}' }"#);
    assert_eq!(request.json(), json!({ "say": TEXT }));
    let typed = |content_type: &str| {
        let keys = format!("url_file: url, body: 'a={{{{ link }}}}', content_type: {content_type}");
        let request = request_of(&format!("webhook: {{ {keys} }}"));
        assert_eq!(request.headers["content-type"], content_type);
        request.body
    };
    assert_eq!(typed("text/plain"), format!("a={PAGE}/"));
    let form = typed("application/x-www-form-urlencoded");
    assert_eq!(form, "a=https%3A%2F%2Fwindlass.example.org%2F");
}

#[test]
fn a_refusal_is_shown_without_the_secrets_that_it_quotes() {
    let world = DaemonFixture::new();
    let server = Receiver::start(None, |_, request| match &request.line {
        line if line.contains("/empty") => answer("204 No Content", ""),
        line if line.contains("/moved") => answer("307 Moved\r\nLocation: /good", ""),
        line if line.contains("/good") => answer("200 OK", ""),
        line if line.contains("/gone") => answer("404 Not Found", "no_service"),
        line => {
            let error = format!("bad {line} {:?}\u{1b}", request.headers);
            answer("401 Unauthorized", &json!({ "error": error }).to_string())
        }
    });
    let url = &server.url;
    world.write("url", &format!("{url}/x?key={SECRET}"));
    world.write("gone", &format!("{url}/gone/{SECRET}"));
    world.write("plain", &format!("http:/ /{SECRET}"));
    let targets = [
        format!("telegram: {{ url: '{url}', chat: '1', token_file: token }}"),
        format!("gotify: {{ url: '{url}', token_file: token }}"),
        format!("apprise: {{ url: '{url}/empty' }}"),
        format!("name: moved, webhook: {{ url: '{url}/moved' }}"),
        format!("name: good, webhook: {{ url: '{url}/good' }}"),
        "slack: { url_file: gone }".to_owned(),
        "name: broken, slack: { url_file: plain }".to_owned(),
        "name: lost, slack: { url_file: none }".to_owned(),
    ];
    world.notify(&targets, "  heartbeat: { url_file: url }");
    let (code, printed) = world.notify_test(&[]);
    for words in [
        "failed for telegram, gotify, apprise, moved, slack, broken, lost and heartbeat.",
        "accepted by good.",
        "401 Unauthorized: bad POST /bot…/sendMessage",
        "Apprise has no service",
        "that it redirects to",
        "no_service; check the address",
        "plain: the address is not a URL",
        "none does not exist",
    ] {
        assert!(code == 1 && printed.contains(words), "{words}: {printed}");
    }
    assert!(!printed.contains('\u{1b}'));
    assert_eq!(world.notify_test(&["good"]).0, 0);
    let (code, printed) = world.notify_test(&["god"]);
    assert!(
        code == 2 && printed.contains("there is: telegram,"),
        "{printed}"
    );
}

#[test]
fn discord_s_and_mattermost_s_error_codes_are_shown_without_their_messages() {
    let cases = [
        (
            json!({ "code": 220_001, "message": "Webhooks posted to forum channels must …" }),
            "error 220001; for a forum, add",
        ),
        (
            json!({ "id": "web.incoming_webhook.general.app_error", "message": format!("… incoming webhook {SECRET}.") }),
            "error web.incoming_webhook.general.app_error",
        ),
    ];
    for (body, words) in cases {
        let world = DaemonFixture::new();
        let body = body.to_string();
        let server = Receiver::start(None, move |_, _| answer("400 Bad Request", &body));
        world.write("url", &format!("{}/hooks/{SECRET}", server.url));
        world.notify(&["slack: { url_file: url }".to_owned()], "");
        let (code, printed) = world.notify_test(&[]);
        assert!(code == 1 && printed.contains(words), "{printed}");
        assert!(!printed.contains("incoming webhook"), "{printed}");
    }
}

#[test]
fn https_needs_an_authority_that_the_worker_trusts() {
    let world = DaemonFixture::new();
    Certificates::make(world.dir.path(), "unused").unwrap();
    let server = Receiver::start(Some(world.dir.path()), |_, _| answer("200 OK", "ok"));
    world.write("url", &format!("{}/{SECRET}", server.url));
    let targets = ["slack: { url_file: url }".to_owned()];
    world.notify(&targets, "");
    world.notify_test_gives(1, "UnknownIssuer");
    world.notify(&targets, "ca_file: authority.pem");
    world.notify_test_gives(0, "accepted by slack");
    assert_eq!(server.requests().len(), 1);
}

#[test]
fn an_address_at_which_nothing_arrives_is_reported() {
    for (path, body, code, words) in [
        ("cfg/ops", "OK", 1, "posted to /notify/KEY"),
        (
            "notify/ops",
            "OK (not found)",
            1,
            "does not know this check",
        ),
        ("notify/ops", "<!DOCTYPE html>", 0, "Warning for heartbeat"),
    ] {
        let world = DaemonFixture::new();
        let server = Receiver::start(None, move |_, _| answer("200 OK", body));
        world.write("url", &format!("{}/{SECRET}", server.url));
        let target = format!("apprise: {{ url: '{}/{path}' }}", server.url);
        world.notify(&[target], "  heartbeat: { url_file: url }");
        world.notify_test_gives(code, words);
    }
}

#[test]
fn telegram_follows_a_group_to_its_new_id() {
    let world = DaemonFixture::new();
    let server = Receiver::start(None, |earlier, _| match earlier {
        0 => answer("400 Bad", r#"{"parameters":{"migrate_to_chat_id":-1007}}"#),
        _ => answer("200 OK", "{}"),
    });
    let target = format!(
        "telegram: {{ url: '{}', chat: '-7', token_file: token }}",
        server.url
    );
    world.notify(&[target], "");
    world.notify_test_gives(1, "chat: \"-1007\"");
    assert_eq!(server.requests()[1].json()["chat_id"], "-1007");
}
