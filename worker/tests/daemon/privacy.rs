//! What a running worker shows of a visitor's data in its stored reports, and to whom.

use serde_json::{Value, json};
use windlass_adapters::store::Store;
use windlass_model::ids::Digest;

use super::buttons::{TOKEN, curl, sign_in, world};
use super::fixture::DaemonFixture;

const VISITOR: &str = "jane";
const FAILED: &str = "9 of 9 requests for POST /users/jane of shop failed";

/// As 0.7.0 stores them, each with the words that anybody may read.
fn failures() -> [(Value, &'static str); 3] {
    let see = "see `windlass app logs shop --failed`";
    let failure = |step: &str, what: &str, message: String, log: String| json!({ "node": "vps1", "step": step, "what": what, "message": message, "log": [log] });
    [
        (
            failure(
                "activate",
                "activate",
                format!("replace: shop 2 crashed at start on vps1; cause: no user jane; {see}"),
                "  | mail to jane@example.org".to_owned(),
            ),
            "crashed at start",
        ),
        (
            failure(
                "gates",
                "stacks: shop is up on vps1",
                "exit status 1: 2: cause: web is not running | no user jane".to_owned(),
                "jane".to_owned(),
            ),
            "exit status 1",
        ),
        (
            failure(
                "soak",
                "regression",
                format!("fatal: {FAILED} on vps1, against 0 of 9 before; cause: jane; {see}"),
                format!("- requests-failing shop  # vps1: {FAILED}"),
            ),
            "requests for one POST route of shop failed",
        ),
    ]
}

/// Returns the addresses of the pages and of the API's answers that show the report.
async fn add_report(world: &DaemonFixture, failure: &Value) -> [[String; 3]; 2] {
    let store = Store::open(&world.path("state/windlass.db")).unwrap();
    let (cluster, now) = ("example".parse().unwrap(), jiff::Timestamp::now());
    let reason = format!("activate: vps1: {}", failure["message"].as_str().unwrap());
    store
        .quarantine(&cluster, Digest::of(b""), &reason)
        .await
        .unwrap();
    let report = json!({
        "cluster": "example", "commit": "a".repeat(40), "subject": "Deploy", "bundle": null,
        "trigger": "push", "started": now, "ended": now,
        "outcome": "rolled-back", "nodes": ["vps1"], "kept": [], "failure": failure,
    });
    let report = store.add_report(serde_json::from_value(report).unwrap());
    let id = report.await.unwrap().id;
    [
        [
            "/".to_owned(),
            "/clusters/example/history".to_owned(),
            format!("/clusters/example/rolls/{id}"),
        ],
        [
            "/api/v1/clusters".to_owned(),
            "/api/v1/rolls".to_owned(),
            format!("/api/v1/rolls/{id}"),
        ],
    ]
}

#[tokio::test]
async fn log_lines_and_routes_need_a_sign_in_or_the_token() {
    let world = world();
    let (commit, _) = world.push("refused");
    let _worker = world.start();
    world.wait_for_report_of(&commit);
    let get = |path: &str, arguments: &[&str]| {
        let (status, body) = curl(&world, path, arguments);
        assert_eq!(status, 200, "{path}: {body}");
        body.replace("<bdi>", "").replace("</bdi>", "")
    };
    let bearer = format!("Authorization: Bearer {TOKEN}");
    for (failure, public) in failures() {
        let [pages, answers] = add_report(&world, &failure).await;
        for path in pages.iter().chain(&answers) {
            for header in ["Accept: */*", "Authorization: Bearer wrong"] {
                let body = get(path, &["-H", header]);
                assert!(body.contains(public), "{path}: {body}");
                assert!(!body.contains(VISITOR), "{path}: {body}");
            }
        }
        for path in ["/clusters/example/waiting", "/api/v1/summary", "/metrics"] {
            assert!(!get(path, &[]).contains(VISITOR), "{path}");
        }
        assert!(get("/clusters/example/history?q=jane", &[]).contains("No roll was found"));
        assert!(get("/", &[]).contains("to see log lines and routes"));

        for path in &answers {
            assert!(get(path, &["-H", &bearer]).contains(VISITOR), "{path}");
        }
        sign_in(&world);
        for path in [&pages[0], &pages[2]] {
            assert!(get(path, &[]).contains(VISITOR), "{path}");
        }
        std::fs::remove_file(world.path("jar")).unwrap();
    }
}
