//! Slack's incoming webhooks, which Mattermost, Rocket.Chat and Discord accept too.

use std::path::PathBuf;

use reqwest::Method;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use crate::notify::attempt::{SendAttempt, SendRetry};
use crate::notify::http::{self, HttpCall};
use crate::notify::keys::{NeededSecret, TargetKeys, TargetUrl};
use crate::notify::notification::Notification;
use crate::notify::server::TargetServer;
use crate::notify::target::{Sending, TargetKind, TargetMistake};

/// Discord takes 2000 characters; the rest is room for escapes.
const LONGEST: usize = 1800;

/// An incoming webhook of Slack, or of a service that is compatible with it.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SlackTarget {
    /// File with the webhook's URL, which is a secret.
    url_file: PathBuf,
}

impl TargetKind for SlackTarget {
    fn keys() -> TargetKeys {
        TargetKeys {
            secrets: &["url"],
            needed: NeededSecret::Key("url"),
            url: TargetUrl::Endpoint,
        }
    }

    fn check(&self, _: bool) -> Result<(), TargetMistake> {
        Ok(())
    }

    fn files(&mut self) -> Vec<&mut PathBuf> {
        vec![&mut self.url_file]
    }

    fn server(&self, attempt: &SendAttempt) -> Option<TargetServer> {
        TargetServer::of_url(&attempt.url(None, Some(&self.url_file)).ok()?)
    }

    fn send<'a>(&'a self, notification: &'a Notification, attempt: &'a SendAttempt) -> Sending<'a> {
        Box::pin(async move {
            let body = json!({
                "text": escaped(&notification.whole(LONGEST)),
                "mrkdwn": false,
                "unfurl_links": false,
            });
            let url = attempt.url(None, Some(&self.url_file))?;
            let call = HttpCall::json(Method::POST, url, &body);
            match http::send(attempt, call).await {
                // Mattermost also answers 400 while its database is down.
                Err(error) if error.retry == SendRetry::Refused => {
                    Err(SendRetry::Sparingly.because(error.why))
                }
                sent => sent.map(drop),
            }
        })
    }
}

/// Mattermost ignores `mrkdwn`, so a space without width breaks mentions and Markdown's links. An
/// `@` within a word stays, because commands such as `ssh root@vps1` are copied.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    let mut last = ' ';
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '@' if !last.is_alphanumeric() => escaped.push_str("@\u{200b}"),
            '(' if last == ']' => escaped.push_str("\u{200b}("),
            c => escaped.push(c),
        }
        last = c;
    }
    escaped
}
