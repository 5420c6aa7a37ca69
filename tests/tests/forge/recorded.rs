//! Recorded answers and deliveries of real forges: the clients can read them, and the fakes have
//! their fields. The recordings are no part of this project; tests/fixtures.md describes their
//! folder.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::{Request, StatusCode};
use serde_json::{Value, json};
use windlass_adapters::forge::ForgeClient;
use windlass_adapters::ports::forge::{Account, ForgeError, ForgeReader as _, ForgeWriter as _};
use windlass_adapters::queue::QueueBackend;
use windlass_adapters::store::Store;
use windlass_report::preview::{self, CommitStatus};
use windlass_service::inbound::forge_webhooks::{self, ForgeHook, Watch, WebhookContext};
use windlass_service::inbound::signature::WebhookSecrets;
use windlass_tests::forge::{Fake, ForgeKind, Instead, SECRET, Word, endpoint, headers};

use super::clients::client;
use super::lacking::lacking;

const FOLDER: &str = "WINDLASS_RECORDED_ANSWERS";

/// One of a forge's recordings.
struct Record {
    name: String,
    what: String,
    method: String,
    /// As the fakes name it.
    endpoint: String,
    status: u16,
    event: Option<String>,
    body: Value,
}

/// All recordings of a forge. Without a folder there is nothing to compare, which must not pass.
fn records(flavour: ForgeKind) -> Vec<Record> {
    let Some(folder) = std::env::var_os(FOLDER) else {
        panic!("set {FOLDER} to the folder of recordings, or skip this test as `make test` does");
    };
    let folder = PathBuf::from(folder).join(flavour.word());
    let index = read(&folder.join("index.json"));
    let entries = index.as_array().unwrap().iter();
    let records: Vec<Record> = entries.map(|entry| record(&folder, entry)).collect();
    assert!(!records.is_empty(), "{}", folder.display());
    records
}

fn read(path: &Path) -> Value {
    let text = std::fs::read_to_string(path);
    let text = text.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    serde_json::from_str(&text).unwrap()
}

fn record(folder: &Path, entry: &Value) -> Record {
    let text = |key: &str| entry[key].as_str().unwrap_or_default().to_owned();
    let name = text("file");
    // For some endpoints the recording is from another one, which gives the same.
    let (method, place, wrapped) = match (&*text("method"), &*endpoint(&text("path"))) {
        ("POST", "members") => ("GET".to_owned(), "members/all/*".to_owned(), false),
        ("GET", "hooks/*") => ("GET".to_owned(), "hooks".to_owned(), true),
        ("GET", "issues/*/*") => ("GET".to_owned(), "merge_requests/*/notes".to_owned(), false),
        ("GET", "orgs/*/teams") => ("GET".to_owned(), "teams".to_owned(), false),
        ("GET", "teams/*/members/*") => ("GET".to_owned(), "teams/*/members".to_owned(), true),
        (method, place) => (method.to_owned(), place.to_owned(), false),
    };
    let headers = entry["headers"].as_object();
    let event = headers.and_then(|headers| {
        let event = headers.iter().find(|(name, _)| name.ends_with("-event"));
        Some(event?.1.as_str()?.to_owned())
    });
    let body = if name.ends_with(".json") {
        read(&folder.join(&name))
    } else {
        Value::Null
    };
    Record {
        name,
        what: text("what"),
        method,
        endpoint: place,
        status: entry["status"].as_u64().map_or(200, |it| it as u16),
        event,
        body: if wrapped { json!([body]) } else { body },
    }
}

/// A forge where every endpoint has content: 12 is open, 13 merged, 14 from a fork.
fn busy(flavour: ForgeKind) -> (Fake, u64, u64) {
    let fake = Fake::start(flavour);
    fake.push_main(&[("a", "1")]);
    fake.open(12, "alice", &[("a", "2")]);
    fake.open(13, "alice", &[("b", "2")]);
    fake.merge(13);
    fake.open(14, "mallory", &[("c", "2")]);
    let url = "https://windlass.example.org/hooks/x";
    let hook = json!({ "url": url, "active": true, "events": ["push"], "config": { "url": url, "content_type": "json" } });
    let hook = fake.answer("POST", "repos/ops/cluster/hooks", hook.clone())["id"]
        .as_u64()
        .or_else(|| fake.answer("POST", "projects/ops%2Fcluster/hooks", hook)["id"].as_u64());
    let comment = fake.state().comment(12, "windlass-bot", "Hello");
    let mut state = fake.state();
    state.teams.insert(
        7,
        (
            "ops".to_owned(),
            ["dora", "windlass-bot"].map(str::to_owned).into(),
        ),
    );
    match flavour {
        ForgeKind::GitHub => {
            state.protection =
                vec![json!({ "teams": [{ "slug": "ops" }], "users": [{ "login": "alice" }] })];
            state.rules = vec![json!({
                "type": "pull_request", "ruleset_source_type": "Repository", "ruleset_source": "ops/cluster",
                "ruleset_id": 1, "parameters": { "operator": "", "pattern": "" },
            })];
        }
        ForgeKind::GitLab => {}
        _ => {
            state.protection = vec![json!({
                "rule_name": "main", "enable_merge_whitelist": true, "merge_whitelist_teams": ["ops"],
            })];
        }
    }
    drop(state);
    (fake, comment, hook.unwrap())
}

/// Makes the client request what this endpoint answers.
async fn ask(client: &ForgeClient, record: &Record, comment: u64) -> Result<(), ForgeError> {
    let status = CommitStatus {
        state: preview::CommitState::Success,
        description: "fine".to_owned(),
        context: "windlass/example".to_owned(),
    };
    let dora = Account {
        id: 33,
        login: "dora".to_owned(),
    };
    match (&*record.method, &*record.endpoint) {
        ("GET", "user") => client.whoami().await.map(drop),
        ("GET", "personal_access_tokens/self") => client.scopes().await.map(drop),
        ("GET", "pulls" | "merge_requests") => client.open_pull_requests("main").await.map(drop),
        ("GET", "pulls/*" | "merge_requests/*") => client.pull_request(12).await.map(drop),
        ("GET", "issues/*/comments" | "issues/*/timeline" | "merge_requests/*/notes") => {
            client.comments(12).await.map(drop)
        }
        ("GET", "issues/comments/*") => client.comment(12, comment).await.map(drop),
        ("POST", "issues/*/comments" | "merge_requests/*/notes") => {
            client.write_comment(12, "Hello").await.map(drop)
        }
        ("PATCH", "issues/comments/*") => client.edit_comment(12, comment, "x").await.map(drop),
        ("DELETE", "issues/comments/*") => client.delete_comment(12, comment).await.map(drop),
        ("POST", "statuses/*") => client.set_status(&"1".repeat(40), &status, None).await,
        ("GET", "hooks") => client.hooks().await.map(drop),
        ("POST", "hooks") => client.set_hook(None, "https://x.example.org", SECRET).await,
        ("PATCH", "hooks/*") => {
            client
                .set_hook(Some(1), "https://x.example.org", SECRET)
                .await
        }
        ("GET", _) => client.may_merge(&dora, "main").await.map(drop),
        other => panic!("{}: nobody asks {other:?}", record.name),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs recorded answers: set WINDLASS_RECORDED_ANSWERS"]
async fn every_recorded_answer_is_read() {
    for flavour in ForgeKind::ALL {
        let records = records(flavour).into_iter();
        for mut record in records.filter(|it| it.what == "answer" && !it.method.is_empty()) {
            if record.method == "PUT" || ["*", "branches/*/protection"].contains(&&*record.endpoint)
            {
                // No client uses it.
                continue;
            }
            let (fake, comment, _) = busy(flavour);
            let is_hub = matches!(flavour, ForgeKind::Gitea | ForgeKind::Forgejo);
            if is_hub && (&*record.method, &*record.endpoint) == ("GET", "issues/*/comments") {
                // The client reads the timeline, which has the same and names each item's type.
                record.endpoint = "issues/*/timeline".to_owned();
                for comment in record.body.as_array_mut().into_iter().flatten() {
                    comment["type"] = "comment".into();
                }
            }
            if is_hub && record.method == "PATCH" && record.endpoint == "hooks/*" {
                // The client replaces a webhook there, because its secret cannot be changed.
                continue;
            }
            fake.state().instead = Some(Instead {
                method: record.method.clone(),
                endpoint: record.endpoint.clone(),
                status: record.status,
                body: record.body.clone(),
            });
            let read = ask(&client(&fake), &record, comment).await;
            let name = format!("{flavour:?} {}", record.name);
            assert!(fake.state().instead.is_none(), "{name} was not asked for");
            match read {
                Ok(()) => {}
                Err(ForgeError::Token(_) | ForgeError::Denied(_)) if record.status >= 400 => {}
                Err(ForgeError::Refused(why)) if record.status >= 300 => {
                    assert!(why.contains(&record.status.to_string()), "{name}: {why}");
                }
                Err(error) => panic!("{name}: {error}"),
            }
        }
    }
}

#[tokio::test]
#[ignore = "needs recorded answers: set WINDLASS_RECORDED_ANSWERS"]
async fn every_recorded_delivery_is_taken() {
    for flavour in ForgeKind::ALL {
        let records = records(flavour).into_iter();
        for record in records.filter(|it| it.what == "delivery") {
            let text = |pointer: &str| record.body.pointer(pointer).and_then(Value::as_str);
            let project = text("/repository/full_name").or(text("/project/path_with_namespace"));
            let branch = text("/pull_request/base/ref")
                .or(text("/object_attributes/target_branch"))
                .or(text("/merge_request/target_branch"))
                .or(text("/ref").and_then(|it| it.strip_prefix("refs/heads/")));
            let dir = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join("hook"), SECRET).unwrap();
            let store = Store::open(&dir.path().join("q.db")).unwrap();
            let watch = Watch {
                cluster: "example".parse().unwrap(),
                branch: branch.unwrap_or("main").to_owned(),
                url: "https://git.invalid/x.git".to_owned(),
                project: Some(project.unwrap_or("ops/cluster").to_owned()),
            };
            let queue = QueueBackend::embedded(store, Duration::from_secs(60));
            let secrets = WebhookSecrets::new(vec![dir.path().join("hook")]);
            let shared = Arc::new(WebhookContext::new(queue, secrets, vec![watch]));
            // `hook-EVENT-ACTION.json`
            let mut words = record.name.trim_end_matches(".json").split('-').skip(1);
            let event = record.event.as_deref().or(words.next()).unwrap();
            let body = record.body.to_string();
            let mut request = Request::post("/").header("Content-Type", "application/json");
            for (name, value) in headers(flavour, (event, event), "1", (SECRET, &body)) {
                request = request.header(name, value);
            }
            let hook = State(Arc::new(ForgeHook::new(flavour, shared)));
            let request = request.body(Body::from(body)).unwrap();
            let (status, words) = forge_webhooks::receive(hook, request).await;
            let matters = [
                "-opened",
                "-open.",
                "-reopen",
                "-close",
                "-merge.",
                "-synchroni",
                "-reviewed",
                "-update-commits",
                "-command",
            ];
            let expected = if matters.iter().any(|part| record.name.contains(part)) {
                StatusCode::ACCEPTED
            } else {
                status
            };
            let name = format!("{flavour:?} {}: {status} {words}", record.name);
            assert!(status.is_success() && status == expected, "{name}");
        }
    }
}

#[test]
#[ignore = "needs recorded answers: set WINDLASS_RECORDED_ANSWERS"]
fn the_fakes_answer_and_send_every_recorded_field() {
    let mut lacks = Vec::new();
    for flavour in ForgeKind::ALL {
        let (fake, comment, hook) = busy(flavour);
        let review = fake.state().review(12, "alice", "Fine.", &["Why?"]);
        for record in records(flavour) {
            let body = &record.body;
            let ours = match &*record.what {
                "answer" if (200..300).contains(&record.status) => {
                    let number = if !body["merged_by"].is_null() || !body["merged_at"].is_null() {
                        "13"
                    } else if !body["head"]["repo"]["parent"].is_null() {
                        "14"
                    } else {
                        "12"
                    };
                    let Some(path) = place(flavour, &record, (number, comment, hook)) else {
                        continue;
                    };
                    let sent =
                        json!({ "body": "Hello", "state": "success", "events": [], "config": {} });
                    fake.answer(&record.method, &path, sent)
                }
                "delivery" => {
                    let said = |pointer: &str| body.pointer(pointer).and_then(Value::as_str);
                    let word = match (said("/object_kind"), said("/action")) {
                        _ if record.name.contains("ping") => continue,
                        _ if body["ref"].is_string() => Word::Push,
                        (Some("note"), _) => Word::Commented(12, comment),
                        (None, Some("edited")) if body["comment"].is_object() => {
                            Word::Edited(12, comment)
                        }
                        (None, _) if body["comment"].is_object() => Word::Commented(12, comment),
                        (_, Some("reviewed")) => Word::Reviewed(12, review),
                        _ => Word::Opened(12),
                    };
                    let mut ours = fake.delivery(word).1;
                    if !matches!(word, Word::Edited(..)) {
                        // Not every delivery has what an edit changed.
                        ours["changes"] = body["changes"].clone();
                    }
                    ours
                }
                _ => continue,
            };
            let mut found = Vec::new();
            lacking(body, &ours, "", &mut found);
            lacks.extend(
                found
                    .iter()
                    .map(|it| format!("{flavour:?} {} {it}", record.name)),
            );
        }
    }
    assert!(lacks.is_empty(), "{lacks:#?}");
}

/// Finds the same object in the fake.
fn place(
    flavour: ForgeKind,
    record: &Record,
    (request, comment, hook): (&str, u64, u64),
) -> Option<String> {
    let project = match flavour {
        ForgeKind::GitLab => "projects/ops%2Fcluster",
        _ => "repos/ops/cluster",
    };
    let of_project = match &*record.endpoint {
        "user" | "personal_access_tokens/self" => return Some(record.endpoint.clone()),
        "teams/*/members" => return Some("teams/7/members".to_owned()),
        "orgs/*/teams/*/memberships/*" => {
            return Some("orgs/ops/teams/ops/memberships/dora".to_owned());
        }
        "pulls/*" | "merge_requests/*" => record.endpoint.replace('*', request),
        "issues/comments/*" if record.method == "DELETE" => return None,
        "issues/comments/*" => format!("issues/comments/{comment}"),
        "issues/*/comments" | "merge_requests/*/notes" => record.endpoint.replace('*', "12"),
        "members/all/*" => "members/all/33".to_owned(),
        "hooks/*" => format!("hooks/{hook}"),
        "collaborators/*/permission" => "collaborators/dora/permission".to_owned(),
        "pulls" if record.name.contains("closed") => "pulls?state=closed".to_owned(),
        // No client uses it.
        "branches/*/protection" | "*" | "" => return None,
        other => other.replace('*', "main"),
    };
    Some(format!("{project}/{of_project}"))
}
