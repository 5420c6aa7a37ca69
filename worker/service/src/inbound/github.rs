//! Parses deliveries of GitHub, and of Gitea and Forgejo, which use its format with a few other
//! words.

use serde_json::Value;
use windlass_adapters::ports::forge::Comment;

use super::delivery::{
    DeliveryEvent, Project, PullRequestRef, may_command, number, project, text, texts,
};

/// Actions that may change what merging would do, or whether it happened.
const MATTERS: [&str; 8] = [
    "opened",
    "reopened",
    "closed",
    "synchronize",
    "synchronized",
    "ready_for_review",
    "converted_to_draft",
    "merged",
];

pub(super) fn about(body: &Value) -> Project {
    let urls = [
        "/repository/clone_url",
        "/repository/ssh_url",
        "/repository/html_url",
    ];
    project(body, "/repository/full_name", &urls)
}

pub(super) fn parse_delivery(event: &str, body: &Value) -> DeliveryEvent {
    let delivered = match event {
        "push" => text(body, "/ref").map(|moved| DeliveryEvent::Push(moved.to_owned())),
        _ if is_review(event, body) => reviewed(body),
        // Newer versions of Gitea name events `pull_request_sync`, `pull_request_comment` …
        "issue_comment" | "pull_request_comment" => commented(body),
        _ if event.starts_with("pull_request") => changed(body),
        _ => None,
    };
    delivered.unwrap_or(DeliveryEvent::Nothing)
}

/// Gitea names a review's event by the verdict, `pull_request_approved`, and one without a verdict
/// like that of a comment.
fn is_review(event: &str, body: &Value) -> bool {
    match text(body, "/action") {
        Some("submitted") => event == "pull_request_review",
        Some("reviewed") => event.starts_with("pull_request"),
        _ => false,
    }
}

/// The delivery lacks comments on lines, so any review may hold a command.
fn reviewed(body: &Value) -> Option<DeliveryEvent> {
    let pull_request = number(body, "/number").or_else(|| number(body, "/pull_request/number"))?;
    // Gitea and Forgejo do not say which review it is.
    let review = number(body, "/review/id").filter(|_| text(body, "/action") == Some("submitted"));
    let review = review.map(|id| id.saturating_add(Comment::REVIEWS));
    Some(DeliveryEvent::PullRequest(PullRequestRef {
        number: pull_request,
        branches: texts(body, &["/pull_request/base/ref"]),
        comment: Some(review.unwrap_or(Comment::UNNUMBERED)),
    }))
}

fn changed(body: &Value) -> Option<DeliveryEvent> {
    let action = text(body, "/action")?;
    // GitHub names the previous branch. Gitea and Forgejo name the new one there, so the event
    // counts for every branch.
    let was = "/changes/base/ref/from";
    let is_unnamed = text(body, "/changes/ref/from").is_some();
    let retargeted = action == "edited" && (is_unnamed || text(body, was).is_some());
    if !retargeted && !MATTERS.contains(&action) {
        return None;
    }
    let pull_request = number(body, "/number").or_else(|| number(body, "/pull_request/number"))?;
    let branches = if retargeted && is_unnamed {
        Vec::new()
    } else {
        texts(body, &["/pull_request/base/ref", was])
    };
    Some(DeliveryEvent::PullRequest(PullRequestRef {
        number: pull_request,
        branches,
        comment: None,
    }))
}

fn commented(body: &Value) -> Option<DeliveryEvent> {
    let on_request = body.get("is_pull").and_then(Value::as_bool) == Some(true)
        || body
            .pointer("/issue/pull_request")
            .is_some_and(|it| !it.is_null())
        || body.get("pull_request").is_some_and(Value::is_object);
    // An edited comment does not count: a command must not change after people have agreed to it.
    let new = text(body, "/action") == Some("created");
    if !on_request || !new || !may_command(text(body, "/comment/body")) {
        return None;
    }
    let pull_request =
        number(body, "/issue/number").or_else(|| number(body, "/pull_request/number"))?;
    Some(DeliveryEvent::PullRequest(PullRequestRef {
        number: pull_request,
        branches: texts(body, &["/pull_request/base/ref"]),
        comment: Some(number(body, "/comment/id")?),
    }))
}
