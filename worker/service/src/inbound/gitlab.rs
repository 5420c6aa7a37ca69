//! Parses GitLab's deliveries, and finds their signature or token.

use axum::http::HeaderMap;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use serde_json::Value;

use super::delivery::{
    DeliveryEvent, Project, PullRequestRef, may_command, number, project, text, texts,
};
use super::signature::{Denied, SenderProof};

/// How far the time of a signed delivery may be from ours: an old one must not be replayed.
const TOLERANCE_SECONDS: i64 = 300;

pub(super) fn about(body: &Value) -> Project {
    let urls = [
        "/project/git_http_url",
        "/project/git_ssh_url",
        "/project/web_url",
    ];
    project(body, "/project/path_with_namespace", &urls)
}

pub(super) fn parse_delivery(body: &Value) -> DeliveryEvent {
    let event = match text(body, "/object_kind") {
        Some("push") => text(body, "/ref").map(|moved| DeliveryEvent::Push(moved.to_owned())),
        Some("merge_request") => changed(body),
        Some("note") => commented(body),
        _ => None,
    };
    event.unwrap_or(DeliveryEvent::Nothing)
}

fn changed(body: &Value) -> Option<DeliveryEvent> {
    // `update` does not reliably say what was updated. So it always counts, and for every branch:
    // the pull request may have been against another one.
    let matters = ["open", "update", "reopen", "close", "merge"];
    let action = text(body, "/object_attributes/action")?;
    if !matters.contains(&action) {
        return None;
    }
    let branches = match action {
        "update" => Vec::new(),
        _ => texts(body, &["/object_attributes/target_branch"]),
    };
    Some(DeliveryEvent::PullRequest(PullRequestRef {
        number: number(body, "/object_attributes/iid")?,
        branches,
        comment: None,
    }))
}

fn commented(body: &Value) -> Option<DeliveryEvent> {
    let on_request = text(body, "/object_attributes/noteable_type") == Some("MergeRequest");
    // Older versions send no action, because they report new notes only.
    let new = text(body, "/object_attributes/action").is_none_or(|action| action == "create");
    if !on_request || !new || !may_command(text(body, "/object_attributes/note")) {
        return None;
    }
    Some(DeliveryEvent::PullRequest(PullRequestRef {
        number: number(body, "/merge_request/iid")?,
        branches: texts(body, &["/merge_request/target_branch"]),
        comment: Some(number(body, "/object_attributes/id")?),
    }))
}

/// The signature, if there is one: the right token does not make up for a wrong signature.
pub(super) fn proof(headers: &HeaderMap, now: Timestamp) -> Result<SenderProof, Denied> {
    let field = |name: &str| headers.get(name).map(|value| value.to_str());
    let Some(signatures) = field("webhook-signature") else {
        let token = headers.get("x-gitlab-token").ok_or(Denied::Missing)?;
        return Ok(SenderProof::Token(token.as_bytes().to_vec()));
    };
    let stated = |name| field(name).and_then(Result::ok).ok_or(Denied::Malformed);
    let (id, time) = (stated("webhook-id")?, stated("webhook-timestamp")?);
    let seconds: i64 = time.parse().map_err(|_| Denied::Malformed)?;
    if seconds.abs_diff(now.as_second()) > TOLERANCE_SECONDS.unsigned_abs() {
        return Err(Denied::Stale);
    }
    let signatures = signatures.map_err(|_| Denied::Malformed)?.split(' ');
    let digests = signatures.filter_map(|one| {
        let digest = STANDARD.decode(one.strip_prefix("v1,")?).ok()?;
        digest.try_into().ok()
    });
    let digests: Vec<[u8; 32]> = digests.collect();
    if digests.is_empty() {
        return Err(Denied::Malformed);
    }
    let before = format!("{id}.{time}.");
    Ok(SenderProof::Stamped { before, digests })
}
