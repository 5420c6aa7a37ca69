//! GitHub's interface, and Gitea's and Forgejo's where theirs differs.

use axum::http::StatusCode;
use serde_json::{Value, json};

use super::ForgeKind;
use super::answers::{Answer, Question, missing, ok, refuse};
use super::ci::{combined_status, workflow_runs};
use super::fields::filled;
use super::github_comments::{comments, one_comment, reviews, timeline};
use super::github_permissions::{rights, team};
use super::state::{BOT, FakePullRequest, State, Status};
use super::token_scopes::{administers, refused};

pub(super) fn answer(state: &mut State, question: &Question) -> Answer {
    let path: Vec<&str> = question.path.iter().map(String::as_str).collect();
    let method = question.method.as_str();
    if state.flavour != ForgeKind::GitHub
        && let Some(refusal) = refused(state, question)
    {
        return refusal;
    }
    if let ("GET", ["user"]) = (method, &path[..]) {
        let kind = if state.flavour == ForgeKind::GitHub {
            "me"
        } else {
            "user"
        };
        return ok(filled(state.flavour, kind, user(state, BOT)));
    }
    if let ("GET", ["orgs" | "teams", ..]) = (method, &path[..]) {
        return team(state, &path);
    }
    let ["repos", "ops", "cluster", rest @ ..] = &path[..] else {
        return missing();
    };
    if !state.sees {
        return missing();
    }
    match (method, rest) {
        ("GET", []) => repository(state),
        ("GET", ["pulls"]) => pulls(state, question),
        ("GET", ["pulls", number]) => match state.pull_requests.get(&id(number)) {
            Some(request) => ok(pull(state, question, (id(number), request))),
            None => missing(),
        },
        ("GET", ["pulls", number, rest @ ..]) => reviews(state, id(number), rest),
        (
            "GET",
            [
                "collaborators" | "rules" | "branches" | "branch_protections" | "teams",
                ..,
            ],
        ) => rights(state, rest),
        ("GET", ["issues", number, "timeline"]) => timeline(state, question, id(number)),
        (method, ["issues", "comments", one]) => one_comment(state, question, method, id(one)),
        (method, ["issues", number, "comments"]) => comments(state, question, method, id(number)),
        ("GET", ["git", "matching-refs", name @ ..]) => matching_refs(state, &name.join("/")),
        ("GET", ["commits", commit, "statuses"]) => statuses(state, commit),
        ("GET", ["commits", commit, "status"]) => combined_status(state, question, commit),
        ("GET", ["actions", "runs"]) => workflow_runs(state, question),
        ("POST", ["statuses", commit]) => status(state, question, commit),
        (_, ["hooks", ..]) if !administers(state) => missing(),
        (method, ["hooks", rest @ ..]) => hooks(state, question, method, rest),
        _ => missing(),
    }
}

fn repository(state: &State) -> Answer {
    let mut known = json!({ "full_name": "ops/cluster" });
    if state.flavour != ForgeKind::GitHub {
        known["empty"] = state.empty.into();
    } else {
        let kind = if state.is_personal {
            "User"
        } else {
            "Organization"
        };
        known["owner"] = json!({ "login": "ops", "type": kind });
    }
    ok(filled(state.flavour, "repo", known))
}

fn pulls(state: &State, question: &Question) -> Answer {
    let wants_open = question.query("state") != Some("closed");
    let all = state.pull_requests.iter();
    let wanted = all.filter(|(_, request)| request.open == wants_open);
    let pulls = wanted.map(|(number, request)| {
        let mut pull = pull(state, question, (*number, request));
        if state.flavour == ForgeKind::GitHub {
            // Only the answer about a single pull request has this field.
            pull.as_object_mut().unwrap().remove("merged");
        }
        pull
    });
    Answer::List(pulls.collect())
}

/// Of all references, the fake lists only those of the merge queue.
fn matching_refs(state: &State, name: &str) -> Answer {
    let Some(queue) = &state.merge_queue else {
        return refuse(StatusCode::FORBIDDEN, "Resource not accessible");
    };
    let references = queue.iter().filter_map(|(number, commit)| {
        let (branch, base) = (&state.pull_requests[number].base, "1".repeat(40));
        let found = format!("heads/gh-readonly-queue/{branch}/pr-{number}-{base}");
        let object = json!({ "type": "commit", "sha": commit });
        found
            .starts_with(name)
            .then(|| json!({ "ref": format!("refs/{found}"), "object": object }))
    });
    ok(references.collect())
}

/// The newest first.
fn statuses(state: &State, commit: &str) -> Answer {
    let of_commit = state.statuses.iter().rev().filter(|it| it.commit == commit);
    let statuses = of_commit.map(|it| {
        let link = (!it.link.is_empty()).then_some(&it.link);
        let known = json!({
            "state": it.state, "description": it.description, "context": it.context,
            "target_url": link,
        });
        filled(state.flavour, "status", known)
    });
    Answer::List(statuses.collect())
}

fn status(state: &mut State, question: &Question, commit: &str) -> Answer {
    if commit.bytes().all(|digit| digit == b'0') {
        let words = format!("No commit found for SHA: {commit}");
        return refuse(StatusCode::UNPROCESSABLE_ENTITY, &words);
    }
    let description = question.text("description");
    if description.chars().count() > 140 {
        return refuse(
            StatusCode::UNPROCESSABLE_ENTITY,
            "description is too long (maximum is 140 characters)",
        );
    }
    if state.flavour == ForgeKind::GitHub && description.chars().any(|it| it.len_utf8() == 4) {
        let words = "Description doesn't accept 4-byte Unicode";
        return refuse(StatusCode::UNPROCESSABLE_ENTITY, words);
    }
    state.statuses.push(Status {
        commit: commit.to_owned(),
        state: question.text("state"),
        description: description.clone(),
        context: question.text("context"),
        link: question.text("target_url"),
    });
    let of_commit = state.statuses.iter().filter(|it| it.commit == commit);
    // Gitea and Forgejo number them for each commit, and name the field as GitLab does.
    let (id, word) = match state.flavour {
        ForgeKind::GitHub => (state.statuses.len(), "state"),
        _ => (of_commit.count(), "status"),
    };
    let known = json!({
        "id": id, word: question.text("state"), "description": description,
        "context": question.text("context"), "creator": user(state, BOT),
    });
    let status = filled(state.flavour, "status", known);
    Answer::One(StatusCode::CREATED, status)
}

/// Webhooks are stored as they were sent, and shown without the secret.
fn hooks(state: &mut State, question: &Question, method: &str, rest: &[&str]) -> Answer {
    let url = question.body["config"]["url"].as_str();
    if method != "GET" && url.is_some_and(|url| !url.starts_with("http")) {
        return refuse(StatusCode::UNPROCESSABLE_ENTITY, "Invalid url");
    }
    match (method, rest) {
        ("GET", []) => {
            let hooks = state.hooks.iter().map(|it| hook(state.flavour, it));
            let hooks = hooks.collect();
            if state.flavour == ForgeKind::GitHub {
                Answer::List(hooks)
            } else {
                Answer::Unlinked(hooks)
            }
        }
        ("POST", []) => {
            state.last_id += 1;
            let mut sent = question.body.clone();
            sent["id"] = state.last_id.into();
            let shown = hook(state.flavour, &sent);
            state.hooks.push(sent);
            Answer::One(StatusCode::CREATED, shown)
        }
        ("GET", [_, "deliveries"]) => Answer::List(state.sent.clone()),
        (method, [wanted]) => {
            let mut hooks = state.hooks.iter();
            let Some(found) = hooks.position(|hook| hook["id"] == id(wanted)) else {
                return missing();
            };
            if method == "DELETE" {
                state.hooks.remove(found);
                return Answer::One(StatusCode::NO_CONTENT, Value::Null);
            }
            if method == "GET" {
                return ok(hook(state.flavour, &state.hooks[found]));
            }
            let kept = &mut state.hooks[found];
            let secret = kept["config"]["secret"].take();
            for (key, value) in question.body.as_object().unwrap() {
                kept[key] = value.clone();
            }
            if state.flavour != ForgeKind::GitHub {
                // Gitea and Forgejo never change it.
                kept["config"]["secret"] = secret;
                if question.body["events"].is_null() {
                    kept["events"] = json!(["push"]);
                }
            }
            ok(hook(state.flavour, &state.hooks[found]))
        }
        _ => missing(),
    }
}

fn hook(flavour: ForgeKind, sent: &Value) -> Value {
    let url = &sent["config"]["url"];
    let mut events = sent["events"].clone();
    let known = json!({
        "id": sent["id"], "active": sent["active"],
        "config": { "url": url, "content_type": sent["config"]["content_type"] },
    });
    let filter = &sent["branch_filter"];
    let mut hook = filled(flavour, "hook", known);
    match flavour {
        ForgeKind::GitHub => hook["config"]["secret"] = "********".into(),
        ForgeKind::Forgejo => hook["url"] = url.clone(),
        _ => {}
    }
    if filter.is_string() {
        hook["branch_filter"] = filter.clone();
    }
    if flavour != ForgeKind::GitHub && events.to_string().contains("\"pull_request\"") {
        // Both subscribe to the related events as well.
        let relatives = ["pull_request_label", "pull_request_review"];
        events
            .as_array_mut()
            .unwrap()
            .extend(relatives.map(Value::from));
    }
    hook["events"] = events;
    hook
}

pub(super) fn id(text: &str) -> u64 {
    text.parse().unwrap_or(0)
}

/// `ghost`'s account was deleted.
pub(super) fn user(state: &State, login: &str) -> Value {
    let flavour = state.flavour;
    let (id, login) = match (login, flavour) {
        ("ghost", ForgeKind::GitHub) => return Value::Null,
        ("ghost", _) => (-1, "Ghost"),
        ("gitea-actions", _) => (-2, login),
        _ => {
            let account = state.accounts.get(login);
            (account.map_or(1, |it| it.id.cast_signed()), login)
        }
    };
    let mut user = filled(flavour, "user", json!({ "id": id, "login": login }));
    if flavour == ForgeKind::GitHub {
        user["type"] = "User".into();
    } else {
        user["username"] = login.into();
    }
    user
}

pub(super) fn pull(
    state: &State,
    question: &Question,
    (number, request): (u64, &FakePullRequest),
) -> Value {
    let version = question.headers.get("x-github-api-version");
    // The newest version omits the field, and may become the default at any time.
    let is_newest = version.is_none_or(|version| version != "2022-11-28");
    let flavour = state.flavour;
    let made = match flavour {
        ForgeKind::GitHub if is_newest => None,
        // An open pull request has the commit of a trial merge.
        ForgeKind::GitHub => request.merged.as_ref().or(Some(&request.head)),
        _ => request.merged.as_ref(),
    };
    let repository = |id: u64, name: &str, parent: Value| {
        let mut repository = filled(flavour, "repo", json!({ "id": id, "full_name": name }));
        if flavour != ForgeKind::GitHub {
            repository["parent"] = parent;
        }
        repository
    };
    let ours = repository(1, "ops/cluster", Value::Null);
    let source = if request.foreign {
        repository(2, "mallory/cluster", ours.clone())
    } else {
        ours.clone()
    };
    let merged = request.merged.is_some();
    let known = json!({
        "id": 5000 + number, "number": number, "state": if request.open { "open" } else { "closed" },
        "title": "@everyone <!-- windlass:example -->", "user": user(state, &request.author),
        "head": { "ref": request.branch, "sha": request.head, "repo": source },
        "base": { "ref": request.base, "sha": "1".repeat(40), "repo": ours },
        "merged": merged, "merge_commit_sha": made,
        "a_field_of_next_year": { "x": [1, 2] },
    });
    let mut pull = filled(flavour, "pull", known);
    if !merged {
        (pull["merged_at"], pull["merged_by"]) = (Value::Null, Value::Null);
    }
    pull["updated_at"] = state.updated(number).into();
    pull
}
