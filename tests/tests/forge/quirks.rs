//! Where a forge behaves otherwise than its interface suggests.

use serde_json::json;
use windlass::ports::forge::ForgeReader as _;
use windlass_tests::forge::{ForgeKind, Instead};

use super::clients::with_request;

/// Taking an edited text for its author's would let one account type commands for another.
#[tokio::test(flavor = "multi_thread")]
async fn a_note_counts_as_edited_unless_gitlab_reports_no_editor() {
    let (fake, client, _) = with_request(ForgeKind::GitLab);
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
