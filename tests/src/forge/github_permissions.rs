//! The permissions of accounts at GitHub, Gitea and Forgejo.

use axum::http::StatusCode;
use serde_json::{Value, json};

use super::ForgeKind;
use super::answers::{Answer, missing, ok, refuse};
use super::fields::filled;
use super::github::{id, user};
use super::state::{BOT, State};
use super::token_scopes::administers;

/// Who may write, and what the branch's protection says.
pub(super) fn rights(state: &State, path: &[&str]) -> Answer {
    match path {
        ["collaborators", login, "permission"] => match state.accounts.get(*login) {
            Some(account) => {
                let (permission, role) = match account.level {
                    50.. => ("admin", "admin"),
                    40.. => ("write", "maintain"),
                    30.. => ("write", "write"),
                    _ => ("read", "read"),
                };
                let known = json!({ "permission": permission, "role_name": role, "user": user(state, login) });
                ok(filled(state.flavour, "permission", known))
            }
            None => missing(),
        },
        // All at once, without a count.
        ["teams"] => ok(Value::Array(teams(state))),
        ["rules", "branches", "main"] => Answer::List(state.rules.clone()),
        ["branches", "main"] if state.flavour == ForgeKind::GitHub => {
            let is_classic = !state.protection.is_empty();
            let protected = is_classic || !state.rules.is_empty();
            ok(
                json!({ "name": "main", "protected": protected, "protection": { "enabled": is_classic } }),
            )
        }
        ["branches", "main"] => {
            let rule = state.protection.first();
            let rule = rule.map_or("", |rule| rule["rule_name"].as_str().unwrap());
            let shown = if administers(state) { rule } else { "" };
            let known = json!({
                "name": "main", "protected": !rule.is_empty(), "effective_branch_protection_name": shown,
            });
            ok(filled(state.flavour, "branch", known))
        }
        ["branches", "main", "protection", ..] | ["branch_protections", _] if !state.shows => {
            refuse(StatusCode::FORBIDDEN, "Resource not accessible")
        }
        ["branches", "main", "protection", ..] if !administers(state) => missing(),
        ["branches", "main", "protection"] => match state.protection.first() {
            Some(restrictions) => ok(json!({ "restrictions": restrictions })),
            None => refuse(StatusCode::NOT_FOUND, "Branch not protected"),
        },
        ["branches", "main", "protection", "restrictions"] => protection(state, "restrictions"),
        ["branch_protections", rule] if *rule == escaped_rule(state) => {
            protection(state, "protection")
        }
        _ => missing(),
    }
}

fn protection(state: &State, kind: &str) -> Answer {
    let rule = state.protection.first().cloned();
    rule.map_or_else(missing, |rule| ok(filled(state.flavour, kind, rule)))
}

fn escaped_rule(state: &State) -> String {
    let rule = state.protection.first().map(|rule| &rule["rule_name"]);
    let rule = rule.and_then(Value::as_str).unwrap_or_default();
    rule.replace('*', "%2A")
}

fn teams(state: &State) -> Vec<Value> {
    let teams = state.teams.iter().map(|(id, (name, _))| {
        let (all, code) = match name.as_str() {
            "Owners" => ("owner", "owner"),
            _ => ("none", "write"),
        };
        let known = json!({ "id": id, "name": name, "permission": all, "units_map": { "repo.code": code } });
        filled(state.flavour, "team", known)
    });
    teams.collect()
}

/// Members of that very team and of Owners see it. For an account in no team the team does not
/// exist.
fn members(state: &State, team: u64) -> Answer {
    let ours: Vec<u64> = state
        .teams
        .keys()
        .copied()
        .filter(|it| state.is_member(*it, BOT))
        .collect();
    let owns = ours.iter().any(|it| state.teams[it].0 == "Owners");
    match state.teams.get(&team) {
        Some((_, members)) if owns || ours.contains(&team) => {
            Answer::Unlinked(members.iter().map(|login| user(state, login)).collect())
        }
        Some(_) if !ours.is_empty() => refuse(StatusCode::FORBIDDEN, "Must be a team member"),
        _ => missing(),
    }
}

pub(super) fn team(state: &State, path: &[&str]) -> Answer {
    let named = |name: &str| {
        let mut teams = state.teams.iter();
        teams
            .find(|(_, (known, _))| known == name)
            .map(|(id, _)| *id)
    };
    match path {
        ["orgs", "ops", "teams", name, "memberships", login] => match named(name) {
            Some(team) if state.is_member(team, login) => {
                let known = json!({ "state": "active", "role": "member" });
                ok(filled(state.flavour, "membership", known))
            }
            _ => missing(),
        },
        ["orgs", "ops", "teams", name] => match named(name) {
            Some(team) => ok(json!({ "id": team, "slug": name, "name": name })),
            None => missing(),
        },
        ["teams", team, "members"] => members(state, id(team)),
        _ => missing(),
    }
}
