//! Signing in to a running worker and pressing its buttons, with curl in the place of a browser.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use windlass_adapters::store::Store;

use super::fixture::{DaemonFixture, wait};

pub(super) const TOKEN: &str = "a-token-that-nobody-guesses";
const CONFIRM: &str = "/clusters/example/confirm";

pub(super) fn world() -> DaemonFixture {
    let world = DaemonFixture::new();
    fs::write(world.path("token"), TOKEN).unwrap();
    let config = fs::read_to_string(world.path("worker.yaml")).unwrap()
        + "api: { token_file: token }\npage: { user_header: Remote-User, proxies: [127.0.0.2] }\n";
    fs::write(world.path("worker.yaml"), config).unwrap();
    world
}

/// The status, and the body or where it leads.
pub(super) fn curl(world: &DaemonFixture, path: &str, arguments: &[&str]) -> (u16, String) {
    let output = Command::new("curl")
        .args(["-s", "--max-time", "60", "-b", "jar", "-c", "jar"])
        .args(["-w", "%{redirect_url}\n%{http_code}"])
        .args(arguments)
        .arg(format!("http://127.0.0.1:{}{path}", world.port))
        .current_dir(world.dir.path())
        .output();
    let output = String::from_utf8(output.unwrap().stdout).unwrap();
    let (body, status) = output.rsplit_once('\n').unwrap();
    (status.parse().unwrap(), body.to_owned())
}

fn post(world: &DaemonFixture, path: &str, form: &str) -> (u16, String) {
    let origin = format!("Origin: http://127.0.0.1:{}", world.port);
    curl(world, path, &["-H", &origin, "-d", form])
}

pub(super) fn sign_in(world: &DaemonFixture) {
    assert_eq!(post(world, "/sign-in", &format!("token={TOKEN}")).0, 303);
}

/// The address of a button, and its form's hidden fields.
fn ask(world: &DaemonFixture, action: &str) -> (String, String) {
    let path = format!("{CONFIRM}/{action}");
    let (status, page) = curl(world, &path, &[]);
    assert_eq!(status, 200, "{page}");
    (path, hidden_fields(&page))
}

pub(super) fn hidden_fields(page: &str) -> String {
    let fields = ["shown", "id"].map(|name| {
        let (_, rest) = page.split_once(&format!("\"{name}\" value=\"")).unwrap();
        format!("{name}={}", rest.split('"').next().unwrap())
    });
    fields.join("&")
}

fn press(world: &DaemonFixture, action: &str, more: &str) {
    let (path, form) = ask(world, action);
    let (status, page) = post(world, &path, &(form + more));
    assert_eq!(status, 303, "{page}");
}

fn events_of_the_web_ui(world: &DaemonFixture) -> Vec<Value> {
    let events = world.json("/api/v1/events");
    let events = events.as_array().unwrap().iter().map(|it| &it["event"]);
    let events = events.filter(|event| event["source"] == "/page");
    events.map(|event| event["type"].clone()).collect()
}

#[test]
fn only_who_signed_in_or_is_named_by_the_proxy_presses_buttons() {
    let world = world();
    let _worker = world.start();
    let (look, forwarded) = (
        format!("{CONFIRM}/look"),
        ["-H", "X-Forwarded-For: 192.0.2.7"],
    );
    let to_the_form = |(status, to): (u16, String)| status == 303 && to.contains("/sign-in?to=");
    assert!(to_the_form(curl(&world, "/", &forwarded)));
    for open in ["/page.css", "/sign-in", "/metrics", "/api/v1/clusters"] {
        assert_eq!(curl(&world, open, &forwarded).0, 200, "{open}");
    }
    assert!(to_the_form(curl(
        &world,
        &look,
        &["-H", "Remote-User: alice"]
    )));
    let proxy = ["-H", "Remote-User: alice", "--interface", "127.0.0.2"];
    assert_eq!(curl(&world, &look, &proxy).0, 200);

    sign_in(&world);
    let (_, form) = ask(&world, "look");
    let foreign = ["-H", "Origin: https://blog.example.org", "-d", &form];
    assert_eq!(curl(&world, &look, &foreign).0, 403);
    assert_eq!(post(&world, "/sign-out", "").0, 303);
    assert!(to_the_form(post(&world, &look, &form)));
    assert_eq!(events_of_the_web_ui(&world), [] as [Value; 0]);

    sign_in(&world);
    for _twice in 0..2 {
        let (status, to) = post(&world, &look, &form);
        assert!(status == 303 && to.ends_with("/clusters/example"), "{to}");
    }
    assert_eq!(events_of_the_web_ui(&world), [json!("windlass.sweep.v1")]);
}

#[test]
fn a_yes_counts_only_for_what_was_shown() {
    let world = world();
    let (first, _) = world.push("<b>first");
    let _worker = world.start();
    world.wait_for_report_of(&first);
    sign_in(&world);
    let (retry, stale) = ask(&world, "retry");
    let (second, _) = world.push("<b>second");
    press(&world, "look", "");
    world.wait_for_report_of(&second);
    let (status, page) = post(&world, &retry, &stale);
    assert!(status == 409 && page.contains("&lt;b&gt;second"), "{page}");
    assert!(!page.contains("<b>second"), "{page}");
    assert_eq!(events_of_the_web_ui(&world).len(), 1);
    press(&world, "retry", "");
    wait("the retry", || {
        world.json("/api/v1/rolls")[0]["trigger"] == "asked"
    });

    for nothing in [
        "roll-back",
        "release",
        "renew?certificate=blog",
        "replay?event=7",
    ] {
        let (status, page) = curl(&world, &format!("{CONFIRM}/{nothing}"), &[]);
        assert!(status == 409 && !page.contains("<form"), "{page}");
    }
    assert_eq!(curl(&world, "/clusters/other/confirm/look", &[]).0, 404);
}

#[test]
fn a_hold_and_the_cookie_survive_a_restart() {
    let world = world();
    let worker = world.start();
    sign_in(&world);
    let (hold, form) = ask(&world, "hold");
    for wrong in ["+", "a%0Ab", &"a".repeat(201)] {
        assert_eq!(
            post(&world, &hold, &format!("{form}&reason={wrong}")).0,
            422
        );
    }
    press(&world, "hold", "&reason=the+move");
    drop(worker);
    let _worker = world.start();
    let (status, page) = curl(&world, &hold, &[]);
    assert!(status == 409 && page.contains("the move"), "{page}");
    let (_, now) = curl(&world, "/", &[]);
    assert!(now.contains("<q>the move</q>"), "{now}");
    let (commit, _) = world.push("first");
    press(&world, "look", "");
    world.wait_for_report_of(&commit);
    let (status, page) = curl(&world, &format!("{CONFIRM}/retry"), &[]);
    assert!(
        status == 200 && page.contains("again after the release"),
        "{page}"
    );
    press(&world, "release", "");
    ask(&world, "hold");
}

#[tokio::test]
async fn dead_events_are_replayed_or_forgotten() {
    use windlass_adapters::queue::embedded::EmbeddedQueue;
    use windlass_adapters::queue::{Event, EventKind, EventQueue as _};

    let world = world();
    world.push("first");
    fs::create_dir(world.path("state")).unwrap();
    let store = Store::open(&world.path("state/windlass.db")).unwrap();
    let queue = EmbeddedQueue::new(store, super::fixture::DEADLINE);
    let cluster = "example".parse().unwrap();
    for id in ["again", "gone"] {
        let event = Event::new(EventKind::Moved, "/test", &cluster, id);
        queue.publish(&event).await.unwrap();
        let lease = queue.next(&cluster).await.unwrap();
        queue.dead_letter(lease, "it broke").await.unwrap();
    }
    let _worker = world.start();
    sign_in(&world);
    press(&world, "replay?event=again", "");
    wait("the event", || {
        world.json("/api/v1/events/again")["state"] == "done"
    });
    press(&world, "forget?event=gone", "");
    assert!(queue.dead_letters(9).await.unwrap().is_empty());
}

#[tokio::test]
async fn waiting_lists_the_open_pull_requests_with_their_verdicts_as_text() {
    use windlass_adapters::store::pull_requests::{PullRequestPhase, PullRequestRecord};

    let world = world();
    fs::create_dir(world.path("state")).unwrap();
    let store = Store::open(&world.path("state/windlass.db")).unwrap();
    let status = json!({ "state": "failure", "description": "<b>would be refused", "context": "" });
    let status = serde_json::from_value(status).unwrap();
    for (number, stage, status) in [
        (16, PullRequestPhase::Open, Some((String::new(), status))),
        (17, PullRequestPhase::Open, None),
        (18, PullRequestPhase::Over, None),
    ] {
        let mut pull_request = PullRequestRecord::new(number);
        (pull_request.stage, pull_request.status) = (stage, status);
        let cluster = "example".parse().unwrap();
        store
            .remember_pull_request(&cluster, &pull_request)
            .await
            .unwrap();
    }
    let _worker = world.start();
    let (_, page) = curl(&world, "/clusters/example/waiting", &[]);
    let row = |number: &str| page.lines().find(|line| line.contains(number));
    assert!(row(">#16").unwrap().contains("&lt;b&gt;would be refused"));
    assert!(row(">#17").unwrap().contains("not checked yet"));
    assert_eq!(row(">#18"), None);
}

#[test]
fn releases_are_listed_and_their_build_logs_need_a_sign_in() {
    let world = world();
    fs::create_dir_all(world.path("work/stacks/shop")).unwrap();
    fs::write(world.path("work/stacks/shop/compose.yaml"), "services: {}").unwrap();
    let (commit, _) = world.push("Release <b>shop");
    let _worker = world.start();
    world.wait_for_report_of(&commit);
    let get = |path: &str| {
        curl(
            &world,
            &format!("/clusters/example/applications/{path}"),
            &[],
        )
    };
    let (status, page) = get("shop/releases");
    assert_eq!(status, 200, "{page}");
    for words in [&commit[..7], "Release &lt;b&gt;shop", ">refused<"] {
        assert!(page.contains(words), "{words}: {page}");
    }
    assert_eq!(get("wiki/releases").0, 404);
    assert_eq!(get("No%20name/releases").0, 404);
    let (status, page) = get("shop/builds/0123abcd");
    assert!(status == 403 && page.contains("Build log of"), "{page}");
    assert_eq!(get("shop/logs").0, 403);
    sign_in(&world);
    assert_eq!(get("shop/builds/0123abcd").0, 404);
}
