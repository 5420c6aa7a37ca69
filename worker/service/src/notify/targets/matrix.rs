//! Matrix: a message in a room. The notification's id names the transaction, so the homeserver
//! ignores a repeated attempt.

use std::path::PathBuf;

use reqwest::Method;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use windlass_model::yaml::At;

use crate::notify::address::below;
use crate::notify::attempt::SendAttempt;
use crate::notify::http::{self, HttpCall};
use crate::notify::keys::{NeededSecret, TargetKeys, TargetUrl};
use crate::notify::notification::Notification;
use crate::notify::server::TargetServer;
use crate::notify::target::{Sending, TargetKind, TargetMistake, check_url};

const LONGEST: usize = 4096;

/// A Matrix room without end-to-end encryption, which the account has joined.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct MatrixTarget {
    /// The homeserver: `https://matrix.example.org`.
    url: At<String>,
    /// The room's id, in quotes: `"!abc:example.org"`.
    room: At<String>,
    /// File with the account's access token.
    token_file: PathBuf,
}

impl TargetKind for MatrixTarget {
    fn keys() -> TargetKeys {
        TargetKeys {
            secrets: &["token"],
            needed: NeededSecret::Key("token"),
            url: TargetUrl::Server,
        }
    }

    fn check(&self, unencrypted: bool) -> Result<(), TargetMistake> {
        if !self.room.starts_with('!') {
            let hint = "copy the id from the room's settings, in quotes: `\"!abc:example.org\"`";
            return Err(TargetMistake::new("`room` is not a room's id", hint).at(&self.room));
        }
        check_url(&self.url, unencrypted)
    }

    fn files(&mut self) -> Vec<&mut PathBuf> {
        vec![&mut self.token_file]
    }

    fn server(&self, attempt: &SendAttempt) -> Option<TargetServer> {
        TargetServer::of_url(&attempt.url(Some(&self.url), None).ok()?)
    }

    fn send<'a>(&'a self, notification: &'a Notification, attempt: &'a SendAttempt) -> Sending<'a> {
        Box::pin(async move {
            // Without `m.mentions`, an `@room` in a commit's subject would alert the whole room.
            let body = json!({
                "msgtype": "m.text",
                "body": notification.whole(LONGEST),
                "m.mentions": {},
            });
            let url = attempt.url(Some(&self.url), None)?;
            let room = below(url, &["_matrix", "client", "v3", "rooms", &self.room]);
            let url = below(room, &["send", "m.room.message", &notification.id]);
            let token = attempt.secret(&self.token_file)?;
            let call = HttpCall::json(Method::PUT, url, &body)
                .header("authorization", &format!("Bearer {token}"));
            http::send(attempt, call).await.map(drop)
        })
    }
}
