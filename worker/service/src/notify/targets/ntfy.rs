//! ntfy: JSON to the root of the server.

use std::path::PathBuf;

use reqwest::Method;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use windlass_model::yaml::At;

use crate::notify::attempt::SendAttempt;
use crate::notify::http::{self, HttpCall};
use crate::notify::keys::{NeededSecret, TargetKeys, TargetUrl};
use crate::notify::notification::Notification;
use crate::notify::server::TargetServer;
use crate::notify::target::{Sending, TargetKind, TargetMistake, check_url, one_of};

/// A topic of an ntfy server.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NtfyTarget {
    /// The server, without the topic: `https://ntfy.sh`.
    url: At<String>,
    /// The topic. Set either this or `topic_file`.
    topic: Option<String>,
    /// File with the topic: on a server without accounts, the topic is the password.
    topic_file: Option<PathBuf>,
    /// File with an access token.
    token_file: Option<PathBuf>,
}

impl TargetKind for NtfyTarget {
    fn keys() -> TargetKeys {
        TargetKeys {
            secrets: &["token"],
            needed: NeededSecret::Key("topic"),
            url: TargetUrl::ServerOr("https://ntfy.sh"),
        }
    }

    fn check(&self, unencrypted: bool) -> Result<(), TargetMistake> {
        check_url(&self.url, unencrypted)?;
        // Sent to a topic's address, the JSON would be published as it is.
        if reqwest::Url::parse(&self.url).is_ok_and(|url| url.path() != "/") {
            let hint = "write only the server as `url`, and the rest as `topic` or `topic_file`";
            return Err(TargetMistake::new("ntfy's `url` has a path", hint).at(&self.url));
        }
        one_of("topic", self.topic.is_some(), self.topic_file.is_some())
    }

    fn files(&mut self) -> Vec<&mut PathBuf> {
        let files = self.topic_file.iter_mut();
        files.chain(&mut self.token_file).collect()
    }

    fn server(&self, attempt: &SendAttempt) -> Option<TargetServer> {
        TargetServer::of_url(&attempt.url(Some(&self.url), None).ok()?)
    }

    fn send<'a>(&'a self, notification: &'a Notification, attempt: &'a SendAttempt) -> Sending<'a> {
        Box::pin(async move {
            let topic = match &self.topic_file {
                Some(file) => Some(attempt.secret(file)?),
                None => self.topic.clone(),
            };
            let (priority, tag) = match notification.loudness() {
                0 => (2, "white_check_mark"),
                1 => (3, "warning"),
                2 => (4, "rotating_light"),
                _ => (5, "rotating_light"),
            };
            let mut body = json!({
                "topic": topic,
                "title": notification.title,
                "message": notification.body(),
                "priority": priority,
                "tags": [tag],
            });
            if !notification.link.is_empty() {
                body["click"] = json!(notification.link);
            }
            let url = attempt.url(Some(&self.url), None)?;
            let mut call = HttpCall::json(Method::POST, url, &body);
            if let Some(file) = &self.token_file {
                call = call.header(
                    "authorization",
                    &format!("Bearer {}", attempt.secret(file)?),
                );
            }
            http::send(attempt, call).await.map(drop)
        })
    }
}
