//! ntfy: JSON to the root of the server, and scheduled messages that can be replaced.

use std::path::PathBuf;

use jiff::SignedDuration;
use reqwest::{Method, StatusCode, Url};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};
use windlass_model::ids::Digest;
use windlass_model::yaml::At;

use crate::notify::attempt::{NotifyError, SendAttempt, SendOptions};
use crate::notify::http::{self, HttpCall};
use crate::notify::keys::{NeededSecret, TargetKeys, TargetUrl};
use crate::notify::notification::Notification;
use crate::notify::server::TargetServer;
use crate::notify::silence_alarm::ScheduleAnswer;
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
        if Url::parse(&self.url).is_ok_and(|url| url.path() != "/") {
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
            let topic = self.topic(attempt)?;
            let (priority, tag) = priority_and_tag(notification);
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
            let call = self.with_token(HttpCall::json(Method::POST, url, &body), attempt)?;
            http::send(attempt, call).await.map(drop)
        })
    }
}

impl NtfyTarget {
    fn topic(&self, attempt: &SendAttempt) -> Result<String, String> {
        match &self.topic_file {
            Some(file) => attempt.secret(file),
            None => Ok(self.topic.clone().unwrap_or_default()),
        }
    }

    fn with_token(&self, call: HttpCall, attempt: &SendAttempt) -> Result<HttpCall, String> {
        let Some(file) = &self.token_file else {
            return Ok(call);
        };
        Ok(call.header(
            "authorization",
            &format!("Bearer {}", attempt.secret(file)?),
        ))
    }
}

fn priority_and_tag(notification: &Notification) -> (u8, &'static str) {
    match notification.loudness() {
        0 => (2, "white_check_mark"),
        1 => (3, "warning"),
        2 => (4, "rotating_light"),
        _ => (5, "rotating_light"),
    }
}

/// A target with the topic that it had at one moment, so that a message can be cancelled after the
/// topic has changed.
#[derive(Clone)]
pub(in crate::notify) struct NtfyTopic {
    target: NtfyTarget,
    server: Url,
    topic: String,
    options: SendOptions,
    unencrypted: bool,
}

impl NtfyTopic {
    pub(super) fn open(
        target: &NtfyTarget,
        options: &SendOptions,
        unencrypted: bool,
    ) -> Option<Self> {
        let attempt = SendAttempt::new(options, unencrypted);
        Some(Self {
            target: target.clone(),
            server: attempt.url(Some(&target.url), None).ok()?,
            topic: target.topic(&attempt).ok()?,
            options: options.clone(),
            unencrypted,
        })
    }

    /// The same for all targets with this server and topic, and no secret.
    pub(in crate::notify) fn id(&self) -> String {
        Digest::of(format!("{}{}", self.server, self.topic).as_bytes()).to_string()
    }

    pub(in crate::notify) fn host(&self) -> &str {
        self.server.host_str().unwrap_or_default()
    }

    pub(in crate::notify) async fn send(
        &self,
        notification: &Notification,
    ) -> Result<(), NotifyError> {
        let attempt = self.attempt();
        attempt
            .finish(self.target.send(notification, &attempt))
            .await
    }

    /// Replaces the sequence's scheduled message.
    pub(in crate::notify) async fn schedule(
        &self,
        sequence: &str,
        notification: &Notification,
        delay: SignedDuration,
    ) -> ScheduleAnswer {
        let (attempt, mut answer) = (self.attempt(), ScheduleAnswer::Unanswered);
        let scheduling = async {
            let (priority, tag) = priority_and_tag(notification);
            let mut call = self
                .call(Method::POST, sequence, &attempt)?
                .header("x-delay", &format!("{}s", delay.as_secs()))
                .header("x-title", &notification.title)
                .header("x-priority", &priority.to_string())
                .header("x-tags", tag);
            call.body = notification.body();
            match http::exchange(&attempt, call).await? {
                Ok(response) => answer = judge(&http::body(response).await, sequence),
                Err(refusal) if refusal.status == StatusCode::NOT_FOUND => {
                    answer = ScheduleAnswer::Unsupported;
                }
                Err(refusal) => {
                    if !refusal.status.is_server_error() {
                        answer = ScheduleAnswer::Refused;
                    }
                    return Err(refusal.error);
                }
            }
            Ok(())
        };
        if let Err(error) = attempt.finish(scheduling).await {
            tracing::warn!(
                server = self.host(),
                error = error.why,
                "cannot schedule a message"
            );
        }
        answer
    }

    pub(in crate::notify) async fn cancel(&self, sequence: &str) -> Result<(), NotifyError> {
        let attempt = self.attempt();
        let cancelling = async {
            let call = self.call(Method::DELETE, sequence, &attempt)?;
            http::send(&attempt, call).await.map(drop)
        };
        attempt.finish(cancelling).await
    }

    fn attempt(&self) -> SendAttempt {
        let attempt = SendAttempt::new(&self.options, self.unencrypted);
        attempt.hide(&self.topic);
        attempt
    }

    /// The sequence is in the path, which ntfy before 2.16 answers with 404. In a header or in JSON,
    /// that server would ignore it, and deliver every message that was meant to be replaced.
    fn call(
        &self,
        method: Method,
        sequence: &str,
        attempt: &SendAttempt,
    ) -> Result<HttpCall, String> {
        let mut url = self.server.clone();
        url.set_path(&format!("{}/{sequence}", self.topic));
        self.target.with_token(HttpCall::new(method, url), attempt)
    }
}

/// ntfy answers with the message that it has stored. A proxy may answer with a page.
fn judge(body: &[u8], sequence: &str) -> ScheduleAnswer {
    match serde_json::from_slice::<Value>(body) {
        Ok(message) if message["sequence_id"] == sequence => ScheduleAnswer::Scheduled,
        Ok(_) => ScheduleAnswer::Unconfirmed,
        Err(_) => ScheduleAnswer::Refused,
    }
}
