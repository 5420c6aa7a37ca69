//! Gotify: `POST /message` with the token of an application.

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

/// An application of a Gotify server.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct GotifyTarget {
    /// The server: `https://gotify.example.org`.
    url: At<String>,
    /// File with the application's token.
    token_file: PathBuf,
}

impl TargetKind for GotifyTarget {
    fn keys() -> TargetKeys {
        TargetKeys {
            secrets: &["token"],
            needed: NeededSecret::Key("token"),
            url: TargetUrl::Server,
        }
    }

    fn check(&self, unencrypted: bool) -> Result<(), TargetMistake> {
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
            let priority = match notification.loudness() {
                0 => 2,
                1 => 5,
                2 => 7,
                _ => 9,
            };
            let mut body = json!({
                "title": notification.title,
                "message": notification.body(),
                "priority": priority,
                "extras": { "client::display": { "contentType": "text/plain" } },
            });
            if !notification.link.is_empty() {
                let click = json!({ "click": { "url": notification.link } });
                body["extras"]["client::notification"] = click;
            }
            let url = below(attempt.url(Some(&self.url), None)?, &["message"]);
            let call = HttpCall::json(Method::POST, url, &body)
                .header("x-gotify-key", &attempt.secret(&self.token_file)?);
            http::send(attempt, call).await.map(drop)
        })
    }
}
