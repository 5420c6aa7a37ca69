//! Telegram: `sendMessage` of the Bot API, without a parse mode, so that text stays text.

use std::path::PathBuf;

use reqwest::Method;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use windlass_model::yaml::At;

use crate::notify::address::below;
use crate::notify::attempt::{SendAttempt, SendRetry};
use crate::notify::http::{self, HttpCall};
use crate::notify::keys::{NeededSecret, TargetKeys, TargetUrl};
use crate::notify::notification::Notification;
use crate::notify::server::TargetServer;
use crate::notify::target::{Sending, TargetKind, TargetMistake, check_url};

const LONGEST: usize = 4096;

/// A chat in which a Telegram bot may write.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct TelegramTarget {
    /// File with the bot's token.
    token_file: PathBuf,
    /// The chat's id or the channel's name, in quotes: `"-1001234567890"`, `"@name"`.
    chat: String,
    /// Your own Bot API server. Default: Telegram's.
    url: Option<At<String>>,
}

impl TelegramTarget {
    fn api(&self) -> &str {
        let own = self.url.as_ref();
        own.map_or("https://api.telegram.org", |url| url.as_str())
    }
}

impl TargetKind for TelegramTarget {
    fn keys() -> TargetKeys {
        TargetKeys {
            secrets: &["token"],
            needed: NeededSecret::Key("token"),
            url: TargetUrl::Server,
        }
    }

    fn check(&self, unencrypted: bool) -> Result<(), TargetMistake> {
        let mut url = self.url.iter();
        url.try_for_each(|url| check_url(url, unencrypted))
    }

    fn files(&mut self) -> Vec<&mut PathBuf> {
        vec![&mut self.token_file]
    }

    fn server(&self, attempt: &SendAttempt) -> Option<TargetServer> {
        TargetServer::of_url(&attempt.url(Some(self.api()), None).ok()?)
    }

    fn send<'a>(&'a self, notification: &'a Notification, attempt: &'a SendAttempt) -> Sending<'a> {
        Box::pin(async move {
            let mut body = json!({
                "chat_id": self.chat,
                "text": notification.whole(LONGEST),
                "link_preview_options": { "is_disabled": true },
                "disable_notification": notification.loudness() == 0,
            });
            let server = attempt.url(Some(self.api()), None)?;
            let bot = format!("bot{}", attempt.secret(&self.token_file)?);
            let url = below(server, &[&bot, "sendMessage"]);
            let call = HttpCall::json(Method::POST, url.clone(), &body);
            let Err(refusal) = http::exchange(attempt, call).await? else {
                return Ok(());
            };
            // A group gets a new id when it becomes a supergroup.
            let moved = refusal.json["parameters"]["migrate_to_chat_id"].as_i64();
            let chat = moved.ok_or(refusal.error)?;
            body["chat_id"] = json!(chat.to_string());
            http::send(attempt, HttpCall::json(Method::POST, url, &body)).await?;
            let why = format!("it arrived, but the chat has a new id; write `chat: \"{chat}\"`");
            Err(SendRetry::Misconfigured.because(why))
        })
    }
}
