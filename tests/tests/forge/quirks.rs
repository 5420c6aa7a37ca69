//! Where a forge behaves otherwise than its interface suggests.

use serde_json::json;
use windlass_adapters::ports::forge::{ForgeReader as _, ForgeWriter as _};
use windlass_report::preview::{CommitState, CommitStatus, status_waiting};
use windlass_tests::forge::{ForgeKind, Instead};

use super::clients::with_pull_request;

/// Taking an edited text for its author's would let one account type commands for another.
#[tokio::test(flavor = "multi_thread")]
async fn a_note_counts_as_edited_unless_gitlab_reports_no_editor() {
    let (fake, client, _) = with_pull_request(ForgeKind::GitLab);
    let id = fake.state().comment(12, "alice", "windlass release");
    fake.state().like(id);
    let at = fake.state().comments[0].liked.unwrap().to_string();
    let answer = |editor| json!({ "data": { format!("n{id}"): { "lastEditedAt": at, "lastEditedBy": editor } } });
    let mut failed = answer(json!(null));
    failed["errors"] = json!([{ "message": "Internal server error" }]);
    for (body, is_edited) in [
        (answer(json!(null)), false),
        // The ghost user of older versions.
        (answer(json!({ "id": "gid://gitlab/User/2" })), true),
        (failed, true),
    ] {
        fake.state().instead = Some(Instead {
            method: "POST".to_owned(),
            // GraphQL is beside the REST interface.
            endpoint: "*".to_owned(),
            status: 200,
            body: body.clone(),
        });
        let comment = client.comment(12, id).await.unwrap().unwrap();
        assert!(fake.state().instead.is_none());
        assert_eq!(comment.is_edited(), is_edited, "{body}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_overtaken_status_fails_no_pipeline_at_gitlab() {
    for (flavour, expected) in [
        (ForgeKind::GitLab, "canceled"),
        (ForgeKind::GitHub, "error"),
    ] {
        let (fake, client, head) = with_pull_request(flavour);
        let status = CommitStatus {
            state: CommitState::Error,
            description: "Superseded by a newer commit".to_owned(),
            context: "windlass/example/shop".to_owned(),
        };
        client.cancel_status(&head, &status, None).await.unwrap();
        assert_eq!(fake.state().statuses.last().unwrap().state, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_item_after_a_full_cached_page_is_found() {
    for flavour in ForgeKind::ALL {
        let (fake, client, _) = with_pull_request(flavour);
        fake.state().page = 100;
        let request = fake.state().pull_requests[&12].clone();
        let add = |n: u64| {
            let mut state = fake.state();
            state.comment(12, "alice", "windlass hold");
            state.pull_requests.insert(1000 + n, request.clone());
        };
        (1..98).for_each(add);
        // Each list passes 100 items, although some begin with one of their own.
        for n in 98..102 {
            add(n);
            let comments = client.comments(12).await.unwrap().len() as u64;
            let requests = client.open_pull_requests("main").await.unwrap().len() as u64;
            assert_eq!((comments, requests), (n, n + 1), "{flavour:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_status_is_set_again_while_gitlab_sets_another() {
    let (fake, client, head) = with_pull_request(ForgeKind::GitLab);
    fake.state().instead = Some(Instead {
        method: "POST".to_owned(),
        endpoint: "statuses/*".to_owned(),
        status: 409,
        body: json!({ "message": "Another update to this commit status is in progress" }),
    });
    let status = status_waiting(&"example".parse().unwrap(), None);
    client.set_status(&head, &status, None).await.unwrap();
    let state = fake.state();
    assert_eq!(state.asked("POST", "/statuses/"), 2);
    assert_eq!(state.status(&head).unwrap().description, status.description);
}

#[tokio::test(flavor = "multi_thread")]
async fn github_accepts_a_status_that_quotes_an_emoji() {
    let (fake, client, head) = with_pull_request(ForgeKind::GitHub);
    let status = status_waiting(&"example".parse().unwrap(), Some("🚧 José €"));
    client.set_status(&head, &status, None).await.unwrap();
    let description = fake.state().status(&head).unwrap().description.clone();
    assert!(description.contains("\u{fffd} José €"), "{description}");
}
