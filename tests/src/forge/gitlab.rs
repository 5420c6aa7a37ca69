//! GitLab's interface.

use axum::http::StatusCode;
use serde_json::{Value, json};

use super::ForgeKind;
use super::answers::{Answer, Question, missing, ok, refuse};
use super::ci::{jobs, pipelines};
use super::fields::filled;
use super::state::{BOT, Comment, FakePullRequest, State, Status};

/// Characters of a note.
const LONGEST: usize = 1_000_000;

pub(super) fn answer(state: &mut State, question: &Question) -> Answer {
    let path: Vec<&str> = question.path.iter().map(String::as_str).collect();
    let method = question.method.as_str();
    match (method, &path[..]) {
        ("GET", ["user"]) => return ok(filled(ForgeKind::GitLab, "me", user(state, BOT))),
        ("GET", ["personal_access_tokens", "self"]) => {
            let known = json!({ "id": 3, "scopes": state.scopes, "expires_at": "2027-01-01", "active": true });
            return ok(filled(ForgeKind::GitLab, "token", known));
        }
        ("GET", ["groups", group, "members", "all", wanted]) => {
            return member_of(state, id(group), id(wanted));
        }
        ("GET", ["groups", group]) => {
            return match state.teams.get(&id(group)) {
                Some((name, _)) => ok(json!({ "id": id(group), "name": name })),
                None => missing(),
            };
        }
        _ => {}
    }
    let ["projects", "ops%2Fcluster", rest @ ..] = &path[..] else {
        return missing();
    };
    if !state.sees {
        return missing();
    }
    of_project(state, question, method, rest)
}

fn of_project(state: &mut State, question: &Question, method: &str, rest: &[&str]) -> Answer {
    match (method, rest) {
        ("GET", ["merge_requests"]) => list(state, question),
        ("GET", ["merge_requests", number]) => match state.pull_requests.get(&id(number)) {
            Some(request) => ok(merge(state, id(number), request)),
            None => missing(),
        },
        (method, ["merge_requests", number, "notes", rest @ ..]) => {
            notes(state, question, method, id(number), rest)
        }
        ("GET", ["members", "all", wanted]) => {
            let found = state
                .accounts
                .iter()
                .find(|(_, account)| account.id == id(wanted));
            match found {
                Some((_, account)) => ok(member(account.id, account.level)),
                None => missing(),
            }
        }
        ("GET", ["protected_branches"]) if !state.shows => {
            refuse(StatusCode::FORBIDDEN, "403 Forbidden")
        }
        ("GET", ["protected_branches"]) => {
            let branches = state.protection.iter().cloned();
            let branches = branches.map(|known| filled(ForgeKind::GitLab, "protected", known));
            Answer::List(branches.collect())
        }
        ("GET", ["pipelines"]) => pipelines(state, question),
        ("GET", ["repository", "commits", commit, "statuses"]) => jobs(state, question, commit),
        ("POST", ["statuses", commit]) => status(state, question, commit),
        (_, ["hooks", ..]) if state.accounts[BOT].level < 40 => {
            refuse(StatusCode::FORBIDDEN, "403 Forbidden")
        }
        (method, ["hooks", rest @ ..]) => hooks(state, question, method, rest),
        _ => missing(),
    }
}

fn member(id: u64, level: u64) -> Value {
    let known = json!({ "id": id, "access_level": level });
    filled(ForgeKind::GitLab, "member", known)
}

fn member_of(state: &State, group: u64, wanted: u64) -> Answer {
    let mut accounts = state.accounts.iter();
    let found = accounts.find(|(_, account)| account.id == wanted);
    match found {
        Some((login, _)) if state.is_member(group, login) => ok(member(wanted, 30)),
        _ => missing(),
    }
}

fn list(state: &State, question: &Question) -> Answer {
    let base = question.query("target_branch");
    let wants_merged = question.query("state") == Some("merged");
    let wanted = state.pull_requests.iter().filter(|(_, request)| {
        let is_it = if wants_merged {
            request.merged.is_some()
        } else {
            request.open
        };
        is_it && base.is_none_or(|base| base == request.base)
    });
    Answer::List(
        wanted
            .map(|(number, request)| merge(state, *number, request))
            .collect(),
    )
}

fn hooks(state: &mut State, question: &Question, method: &str, rest: &[&str]) -> Answer {
    match (method, rest) {
        ("GET", []) => Answer::List(state.hooks.iter().map(hook).collect()),
        ("POST", []) => {
            state.last_id += 1;
            let mut sent = question.body.clone();
            sent["id"] = state.last_id.into();
            let shown = hook(&sent);
            state.hooks.push(sent);
            Answer::One(StatusCode::CREATED, shown)
        }
        ("PUT", [wanted]) => {
            let found = state.hooks.iter_mut().find(|hook| hook["id"] == id(wanted));
            let Some(kept) = found else { return missing() };
            for (key, value) in question.body.as_object().unwrap() {
                kept[key] = value.clone();
            }
            ok(hook(kept))
        }
        _ => missing(),
    }
}

/// Without its token.
fn hook(sent: &Value) -> Value {
    let mut shown = sent.clone();
    shown.as_object_mut().unwrap().remove("token");
    filled(ForgeKind::GitLab, "hook", shown)
}

fn notes(
    state: &mut State,
    question: &Question,
    method: &str,
    request: u64,
    rest: &[&str],
) -> Answer {
    if !state.pull_requests.contains_key(&request) {
        return missing();
    }
    match (method, rest) {
        ("GET", []) => {
            let of = state
                .comments
                .iter()
                .filter(|it| it.pull_request == request);
            let known = json!({ "id": 1, "body": "added 1 commit", "system": true, "author": user(state, "alice") });
            let system = filled(ForgeKind::GitLab, "comment", known);
            let notes = of.map(|it| note(state, it));
            Answer::List(std::iter::once(system).chain(notes).collect())
        }
        ("POST", []) | ("PUT", [_]) if question.text("body").chars().count() > LONGEST => refuse(
            StatusCode::BAD_REQUEST,
            "Note is too long (maximum is 1000000 characters)",
        ),
        ("POST", []) => {
            let written = state.comment(request, BOT, &question.text("body"));
            let written = state.comments.iter().find(|it| it.id == written).unwrap();
            Answer::One(StatusCode::CREATED, note(state, written))
        }
        (method, [wanted]) => {
            let found = state
                .comments
                .iter()
                .position(|it| it.id == id(wanted) && it.pull_request == request);
            let Some(found) = found else { return missing() };
            if method != "GET" {
                if state.comments[found].author != BOT {
                    return refuse(StatusCode::FORBIDDEN, "403 Forbidden");
                }
                if method == "DELETE" {
                    state.comments.remove(found);
                    return Answer::One(StatusCode::NO_CONTENT, Value::Null);
                }
                state.edit(found, question.text("body"));
            }
            ok(note(state, &state.comments[found]))
        }
        _ => missing(),
    }
}

/// GitLab looks for a status of the same name that has not ended. A pending one cannot become
/// pending again, and keeps its description; where all have ended, GitLab adds another one.
fn status(state: &mut State, question: &Question, commit: &str) -> Answer {
    let words = [
        ("pending", "pending"),
        ("success", "success"),
        ("failed", "failure"),
        ("canceled", "canceled"),
    ];
    let sent = question.text("state");
    let Some((_, word)) = words.iter().find(|(gitlab, _)| *gitlab == sent) else {
        return refuse(StatusCode::BAD_REQUEST, "state does not have a valid value");
    };
    let context = question.text("name");
    let latest = state
        .statuses
        .iter()
        .rev()
        .find(|it| it.commit == commit && it.context == context);
    if sent == "pending" && latest.is_some_and(|it| it.state == "pending") {
        let words = "Cannot transition status via :enqueue from :pending (Reason(s): Status cannot transition)";
        return refuse(StatusCode::BAD_REQUEST, words);
    }
    state.statuses.push(Status {
        link: question.text("target_url"),
        commit: commit.to_owned(),
        state: (*word).to_owned(),
        description: question.text("description"),
        context,
    });
    let known = json!({ "id": state.statuses.len(), "status": sent, "author": user(state, BOT) });
    let status = filled(ForgeKind::GitLab, "status", known);
    Answer::One(StatusCode::CREATED, status)
}

fn id(text: &str) -> u64 {
    text.parse().unwrap_or(0)
}

fn user(state: &State, login: &str) -> Value {
    let id = state.accounts.get(login).map_or(1, |account| account.id);
    let known = json!({ "username": login, "id": id, "name": login, "state": "active" });
    filled(ForgeKind::GitLab, "user", known)
}

fn merge(state: &State, number: u64, request: &FakePullRequest) -> Value {
    let stage = match (&request.merged, request.open) {
        (Some(_), _) => "merged",
        (None, true) => "opened",
        (None, false) => "closed",
    };
    let known = json!({
        "id": 5000 + number, "iid": number, "project_id": 1, "state": stage, "sha": request.head,
        "title": "@all /close", "author": user(state, &request.author), "draft": false,
        "source_branch": request.branch, "target_branch": request.base, "target_project_id": 1,
        "source_project_id": if request.foreign { 2 } else { 1 },
        "merge_commit_sha": request.merged, "detailed_merge_status": "mergeable",
        "updated_at": state.updated(number),
    });
    filled(ForgeKind::GitLab, "pull", known)
}

/// The last edit or reaction.
fn touched(it: &Comment) -> jiff::Timestamp {
    it.updated.max(it.liked.unwrap_or(it.updated))
}

/// The answer to a GraphQL query: when each text was edited, and by whom. For a text that was never
/// edited, GitLab reports the time of any other change.
pub(super) fn edits(state: &State, question: &Question) -> Answer {
    let asked = question.text("query");
    let of = |it: &&Comment| asked.contains(&format!("gid://gitlab/Note/{}\"", it.id));
    let notes = state.comments.iter().filter(of).map(|it| {
        // GitLab gives whole seconds.
        let is_edited = it.edits > 0;
        let at = if is_edited { it.updated } else { touched(it) };
        let mut note = json!({ "lastEditedAt": at.strftime("%Y-%m-%dT%H:%M:%SZ").to_string() });
        if asked.contains("lastEditedBy { id }") {
            note["lastEditedBy"] =
                json!(is_edited.then(|| json!({ "id": "gid://gitlab/User/11" })));
        }
        (format!("n{}", it.id), note)
    });
    ok(json!({ "data": notes.collect::<serde_json::Map<_, _>>() }))
}

/// Those beside lines differ in a few more fields, which no client reads.
fn note(state: &State, it: &Comment) -> Value {
    let known = json!({
        "id": it.id, "body": it.body, "author": user(state, &it.author), "system": false,
        "noteable_type": "MergeRequest", "noteable_iid": it.pull_request, "resolvable": false,
        "created_at": it.created.to_string(), "updated_at": touched(it).to_string(),
    });
    filled(ForgeKind::GitLab, "comment", known)
}
