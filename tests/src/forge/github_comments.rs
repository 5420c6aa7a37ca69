//! Comments and reviews at GitHub, Gitea and Forgejo.

use axum::http::StatusCode;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::ForgeKind;
use super::answers::{Answer, Question, missing, ok, refuse};
use super::fields::{filled, time};
use super::github::{id, user};
use super::state::{BOT, Comment, Review, State};

pub(super) fn comments(
    state: &mut State,
    question: &Question,
    method: &str,
    pull_request: u64,
) -> Answer {
    if !state.pull_requests.contains_key(&pull_request) {
        return missing();
    }
    if method == "POST" {
        let text = question.text("body");
        if is_too_long(state, &text) {
            return refuse(StatusCode::UNPROCESSABLE_ENTITY, "body is too long");
        }
        let written = state.comment(pull_request, BOT, &text);
        let written = state.comments.iter().find(|it| it.id == written).unwrap();
        return Answer::One(StatusCode::CREATED, comment(state, written));
    }
    let of = state
        .comments
        .iter()
        .filter(|it| it.pull_request == pull_request);
    let of = of.map(|it| comment(state, it)).collect();
    match state.flavour {
        ForgeKind::GitHub => Answer::List(of),
        // Gitea and Forgejo return all at once, whatever page size the client asks for.
        _ => ok(Value::Array(of)),
    }
}

fn is_too_long(state: &State, text: &str) -> bool {
    state.flavour == ForgeKind::GitHub && text.encode_utf16().count() > 65_536
}

pub(super) fn one_comment(state: &mut State, question: &Question, method: &str, id: u64) -> Answer {
    let Some(found) = state.comments.iter().position(|it| it.id == id) else {
        let mut reviews = state.reviews.iter();
        let is_other = state.flavour != ForgeKind::GitHub
            && reviews.any(|it| it.place == id || it.lines.iter().any(|line| line.id == id));
        // Gitea knows this id, but it belongs to a review: the answer is empty.
        return if is_other {
            Answer::One(StatusCode::NO_CONTENT, Value::Null)
        } else {
            missing()
        };
    };
    match method {
        "GET" => ok(comment(state, &state.comments[found])),
        "PATCH" | "DELETE" if state.comments[found].author != BOT => {
            refuse(StatusCode::FORBIDDEN, "Forbidden")
        }
        "PATCH" if is_too_long(state, &question.text("body")) => {
            refuse(StatusCode::UNPROCESSABLE_ENTITY, "body is too long")
        }
        "PATCH" => {
            state.edit(found, question.text("body"));
            ok(comment(state, &state.comments[found]))
        }
        "DELETE" => {
            state.comments.remove(found);
            Answer::One(StatusCode::NO_CONTENT, Value::Null)
        }
        _ => missing(),
    }
}

/// Gitea's and Forgejo's timeline. They cut the page before they remove comments beside lines, and
/// an empty page is null.
pub(super) fn timeline(state: &State, question: &Question, pull_request: u64) -> Answer {
    if state.flavour == ForgeKind::GitHub || !state.pull_requests.contains_key(&pull_request) {
        return missing();
    }
    let of = |known: Value| filled(state.flavour, "timeline", known);
    let mut entries = vec![(
        0,
        Some(of(json!({ "id": 1, "type": "pull_push", "body": "{}" }))),
    )];
    for it in state
        .comments
        .iter()
        .filter(|it| it.pull_request == pull_request)
    {
        let mut entry = of(comment(state, it));
        entry["type"] = "comment".into();
        entries.push((it.id, Some(entry)));
    }
    for it in state
        .reviews
        .iter()
        .filter(|it| it.pull_request == pull_request)
    {
        entries.extend(it.lines.iter().map(|line| (line.id, None)));
        let at = |at: Timestamp| time(state.flavour, at);
        let entry = of(json!({
            "id": it.place, "type": "review", "review_id": it.id, "body": it.body, "user": user(state, &it.author),
            "created_at": at(it.sent), "updated_at": at(it.edited.unwrap_or(it.sent)),
        }));
        entries.push((it.place, Some(entry)));
    }
    entries.sort_by_key(|(id, _)| *id);
    let page = question.page(state.page);
    let shown = entries.into_iter().skip(page.start).take(page.len());
    let shown: Vec<Value> = shown.filter_map(|(_, entry)| entry).collect();
    ok(if shown.is_empty() {
        Value::Null
    } else {
        Value::Array(shown)
    })
}

pub(super) fn reviews(state: &State, pull_request: u64, path: &[&str]) -> Answer {
    let of: Vec<&Review> = state
        .reviews
        .iter()
        .filter(|it| it.pull_request == pull_request)
        .collect();
    let lines = |it: &Review| {
        let lines = it.lines.iter().map(|of| line(state, it, of));
        lines.collect::<Vec<_>>()
    };
    match path {
        ["reviews"] => Answer::List(of.into_iter().map(|it| review(state, it)).collect()),
        ["comments"] if state.flavour == ForgeKind::GitHub => {
            Answer::List(of.into_iter().flat_map(lines).collect())
        }
        ["reviews", wanted, rest @ ..] => {
            let Some(found) = of.into_iter().find(|it| it.id == id(wanted)) else {
                return missing();
            };
            match rest {
                [] => ok(review(state, found)),
                ["comments"] => Answer::List(lines(found)),
                _ => missing(),
            }
        }
        _ => missing(),
    }
}

/// GitHub's answer to the one GraphQL query: when each text was edited.
pub(super) fn edits(state: &State, question: &Question) -> Answer {
    let wanted = question.body["variables"]["ids"].as_array().unwrap().iter();
    let nodes = wanted.map(|node| {
        let reviews = state.reviews.iter();
        let edited = reviews.filter(|it| *node == format!("PRR_{}", it.id));
        let edited = edited.filter_map(|it| it.edited).next();
        json!({ "id": node, "lastEditedAt": edited.map(|at| at.to_string()) })
    });
    ok(json!({ "data": { "nodes": nodes.collect::<Vec<_>>() } }))
}

pub(super) fn review(state: &State, it: &Review) -> Value {
    let mut review = filled(
        state.flavour,
        "given",
        json!({
            "id": it.id, "body": it.body, "user": user(state, &it.author), "state": "COMMENTED",
            "submitted_at": time(state.flavour, it.sent),
        }),
    );
    if state.flavour == ForgeKind::GitHub {
        review["node_id"] = format!("PRR_{}", it.id).into();
    } else {
        review["comments_count"] = it.lines.len().into();
    }
    review
}

fn line(state: &State, review: &Review, it: &Comment) -> Value {
    let at = |at: Timestamp| time(state.flavour, at);
    let mut line = filled(
        state.flavour,
        "line",
        json!({
            "id": it.id, "body": it.body, "user": user(state, &it.author), "pull_request_review_id": review.id,
            "created_at": at(it.created), "updated_at": at(it.updated),
        }),
    );
    if state.flavour == ForgeKind::GitHub {
        line["node_id"] = format!("PRRC_{}", it.id).into();
    }
    line
}

pub(super) fn comment(state: &State, it: &Comment) -> Value {
    let at = |at: Timestamp| time(state.flavour, at);
    let known = json!({
        "id": it.id, "body": it.body, "user": user(state, &it.author),
        "created_at": at(it.created), "updated_at": at(it.updated),
    });
    let mut comment = filled(state.flavour, "comment", known);
    // Gitea has different fields for a pull request's address and an issue's.
    let pull_request = it.pull_request;
    if state.flavour == ForgeKind::GitHub {
        let address = format!("https://git.invalid/api/v3/repos/ops/cluster/issues/{pull_request}");
        comment["issue_url"] = address.into();
    } else {
        comment["issue_url"] = "".into();
        let address = format!("https://git.invalid/ops/cluster/pulls/{pull_request}");
        comment["pull_request_url"] = address.into();
    }
    comment
}
