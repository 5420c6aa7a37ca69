//! Webhooks of the fake, signed as its forge signs.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::{Value, json};
use sha2::Sha256;

use super::fields::filled;
use super::github_comments::review;
use super::{Fake, ForgeKind};

/// What the webhook signs with.
pub const SECRET: &str = "correct horse battery staple";

/// What a delivery reports.
#[derive(Debug, Clone, Copy)]
pub enum Word {
    Push,
    Opened(u64),
    Pushed(u64),
    Merged(u64),
    Closed(u64),
    /// Pull request and comment.
    Commented(u64, u64),
    /// Pull request and review.
    Reviewed(u64, u64),
    /// Pull request and comment. Forges send a delivery for each edit of our own comment, too.
    Edited(u64, u64),
}

impl Fake {
    /// Sends a delivery to the worker at this port; returns the status of its answer.
    pub fn deliver(&self, port: u16, id: &str, word: Word) -> u16 {
        self.deliver_signed(port, id, word, SECRET)
    }

    pub fn deliver_signed(&self, port: u16, id: &str, word: Word, secret: &str) -> u16 {
        let (event, body) = self.delivery(word);
        // Gitea's own header is more precise than the one that it copied.
        let kind = match word {
            Word::Commented(..) | Word::Edited(..) => "pull_request_comment",
            Word::Reviewed(..) => "pull_request_review_comment",
            Word::Pushed(_) => "pull_request_sync",
            _ => event,
        };
        let body = body.to_string();
        let headers = headers(self.flavour, (event, kind), id, (secret, &body));
        let path = format!("/hooks/{}", self.flavour.word());
        post(port, &path, &headers, &body)
    }

    /// The event's name, and the body of its delivery.
    pub fn delivery(&self, word: Word) -> (&'static str, Value) {
        match self.flavour {
            ForgeKind::GitLab => ("Hook", self.of_gitlab(word)),
            _ => self.of_hub(word),
        }
    }

    fn of_hub(&self, word: Word) -> (&'static str, Value) {
        let flavour = self.flavour;
        let is_github = flavour == ForgeKind::GitHub;
        let repository = json!({ "full_name": "ops/cluster", "clone_url": format!("{}/ops/cluster.git", self.address()) });
        let of = |kind: &str, mut known: Value| {
            known["repository"] = repository.clone();
            let mut body = filled(flavour, kind, known);
            if body["action"] != "edited" {
                body.as_object_mut().unwrap().remove("changes");
            }
            body
        };
        let request = |number: u64| json!({ "number": number, "base": { "ref": "main" } });
        let pull = |action: &str, number: u64| {
            let known =
                json!({ "action": action, "number": number, "pull_request": request(number) });
            ("pull_request", of("hook_pull_request", known))
        };
        let comment = |action: &str, number: u64, id: u64| {
            let mut known = json!({
                "action": action, "issue": { "number": number },
                "comment": { "id": id, "body": self.said(id) },
            });
            if !is_github {
                (known["is_pull"], known["pull_request"]) = (true.into(), request(number));
            }
            ("issue_comment", of("hook_issue_comment", known))
        };
        match word {
            Word::Push => ("push", of("hook_push", json!({ "ref": "refs/heads/main" }))),
            Word::Opened(number) => pull("opened", number),
            Word::Pushed(number) if is_github => pull("synchronize", number),
            Word::Pushed(number) => pull("synchronized", number),
            Word::Merged(number) | Word::Closed(number) => pull("closed", number),
            Word::Commented(number, id) => comment("created", number, id),
            Word::Edited(number, id) => comment("edited", number, id),
            Word::Reviewed(number, id) if is_github => {
                let state = self.state();
                let found = state.reviews.iter().find(|it| it.id == id).unwrap();
                let known = json!({
                    "action": "submitted", "review": review(&state, found), "pull_request": request(number),
                });
                let body = of("hook_pull_request_review", known);
                ("pull_request_review", body)
            }
            // Gitea names neither the review nor its comments beside lines.
            Word::Reviewed(number, id) => {
                let state = self.state();
                let found = state.reviews.iter().find(|it| it.place == id).unwrap();
                let known = json!({
                    "action": "reviewed", "number": number, "pull_request": request(number),
                    "review": { "type": "pull_request_review_comment", "content": found.body },
                });
                ("pull_request_comment", of("hook_review", known))
            }
        }
    }

    fn of_gitlab(&self, word: Word) -> Value {
        let project = json!({ "path_with_namespace": "ops/cluster", "git_http_url": format!("{}/ops/cluster.git", self.address()) });
        let of = |kind: &str, mut known: Value| {
            known["project"] = project.clone();
            filled(ForgeKind::GitLab, kind, known)
        };
        let merge = |action: &str, number: u64| {
            let known = json!({
                "object_kind": "merge_request",
                "object_attributes": { "iid": number, "action": action, "target_branch": "main" },
            });
            let mut body = of("hook_merge_request", known);
            // GitLab does not even list every new branch among the changes.
            body["changes"] = json!({});
            body
        };
        let note = |action: &str, number: u64, id: u64| {
            let known = json!({
                "object_kind": "note",
                "object_attributes": { "id": id, "note": self.said(id), "noteable_type": "MergeRequest", "action": action },
                "merge_request": { "iid": number, "target_branch": "main" },
            });
            of("hook_note", known)
        };
        match word {
            Word::Push => {
                let known = json!({ "object_kind": "push", "ref": "refs/heads/main" });
                of("hook_push", known)
            }
            Word::Opened(number) => merge("open", number),
            Word::Pushed(number) => merge("update", number),
            Word::Merged(number) => merge("merge", number),
            Word::Closed(number) => merge("close", number),
            Word::Commented(number, id) | Word::Reviewed(number, id) => note("create", number, id),
            Word::Edited(number, id) => note("update", number, id),
        }
    }

    fn said(&self, id: u64) -> String {
        let state = self.state();
        let found = state.comments.iter().find(|it| it.id == id);
        found.map_or_else(String::new, |it| it.body.clone())
    }
}

/// What a forge sends with a delivery, signed.
pub fn headers(
    flavour: ForgeKind,
    (event, kind): (&str, &str),
    id: &str,
    (secret, body): (&str, &str),
) -> Vec<(&'static str, String)> {
    let mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).unwrap();
    let digest = mac.chain_update(body).finalize().into_bytes();
    let digits = hex::encode(digest);
    let prefixed = format!("sha256={digits}");
    let headers: &[(&str, &str)] = match flavour {
        ForgeKind::GitHub => &[
            ("X-GitHub-Event", event),
            ("X-GitHub-Delivery", id),
            ("X-Hub-Signature-256", &prefixed),
        ],
        ForgeKind::Gitea => &[
            ("X-Gitea-Event", event),
            ("X-Gitea-Event-Type", kind),
            ("X-Gitea-Delivery", id),
            ("X-Gitea-Signature", &digits),
        ],
        ForgeKind::Forgejo => &[
            ("X-Forgejo-Event", event),
            ("X-Forgejo-Event-Type", kind),
            ("X-Forgejo-Delivery", id),
            ("X-Forgejo-Signature", &digits),
            ("X-Gitea-Event", event),
            ("X-Gitea-Delivery", id),
            ("X-Gitea-Signature", &digits),
        ],
        ForgeKind::GitLab => &[("Idempotency-Key", id), ("X-Gitlab-Token", secret)],
    };
    let headers = headers.iter();
    headers
        .map(|(name, value)| (*name, (*value).to_owned()))
        .collect()
}

pub(super) fn post(port: u16, path: &str, headers: &[(&str, String)], body: &str) -> u16 {
    let headers = headers.iter();
    let headers: String = headers
        .map(|(name, value)| format!("{name}: {value}\r\n"))
        .collect();
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let length = body.len();
    write!(
        stream,
        "POST {path} HTTP/1.1\r\nHost: worker\r\nConnection: close\r\nContent-Type: application/json\r\n{headers}Content-Length: {length}\r\n\r\n{body}"
    )
    .unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer.split(' ').nth(1).unwrap().parse().unwrap()
}
