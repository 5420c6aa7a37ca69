//! Apprise's API, which forwards to many other services.

use std::path::PathBuf;

use reqwest::{Method, StatusCode};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use windlass_model::yaml::At;

use crate::notify::attempt::{SendAttempt, SendRetry};
use crate::notify::http::{self, HttpCall};
use crate::notify::keys::{NeededSecret, TargetKeys, TargetUrl};
use crate::notify::notification::Notification;
use crate::notify::server::TargetServer;
use crate::notify::target::{Sending, TargetKind, TargetMistake, check_url, one_of};

/// An Apprise API server. Set either `url` or `url_file`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct AppriseTarget {
    /// `https://apprise.example.org/notify/KEY`; with `urls_file`, without the key.
    url: Option<At<String>>,
    /// File with that URL, where the key is a secret or the URL has a login.
    url_file: Option<PathBuf>,
    /// File with Apprise's URLs of the services, for a server that stores none.
    urls_file: Option<PathBuf>,
    /// Only the services with this tag are notified.
    tag: Option<String>,
}

impl TargetKind for AppriseTarget {
    fn keys() -> TargetKeys {
        TargetKeys {
            secrets: &["urls"],
            needed: NeededSecret::Key("url"),
            url: TargetUrl::Endpoint,
        }
    }

    fn check(&self, unencrypted: bool) -> Result<(), TargetMistake> {
        one_of("url", self.url.is_some(), self.url_file.is_some())?;
        let mut url = self.url.iter();
        url.try_for_each(|url| check_url(url, unencrypted))
    }

    fn files(&mut self) -> Vec<&mut PathBuf> {
        let files = self.url_file.iter_mut();
        files.chain(&mut self.urls_file).collect()
    }

    fn server(&self, attempt: &SendAttempt) -> Option<TargetServer> {
        let url = self.url.as_ref().map(|url| url.as_str());
        TargetServer::of_url(&attempt.url(url, self.url_file.as_deref()).ok()?)
    }

    fn send<'a>(&'a self, notification: &'a Notification, attempt: &'a SendAttempt) -> Sending<'a> {
        Box::pin(async move {
            let kind = match notification.loudness() {
                0 => "success",
                1 => "warning",
                _ => "failure",
            };
            let mut body = json!({
                "title": notification.title,
                "body": notification.body(),
                "type": kind,
                "format": "text",
            });
            if let Some(tag) = &self.tag {
                body["tag"] = json!(tag);
            }
            if let Some(file) = &self.urls_file {
                let urls = attempt.secret(file)?;
                body["urls"] = json!(urls.split_whitespace().collect::<Vec<_>>().join(" "));
            }
            let url = self.url.as_ref().map(|url| url.as_str());
            let url = attempt.url(url, self.url_file.as_deref())?;
            let is_notify = url.path().split('/').any(|part| part == "notify");
            match http::exchange(attempt, HttpCall::json(Method::POST, url, &body)).await? {
                // Apprise answers 204 where it has nothing to send to.
                Ok(answer) if answer.status() == StatusCode::NO_CONTENT => {
                    let why = "Apprise has no service to notify; check the key, or `urls_file`";
                    Err(why.to_owned().into())
                }
                Ok(_) if is_notify => Ok(()),
                // Its other pages answer 200 too. A proxy may have rewritten the path, so no retry.
                Ok(_) => Err(SendRetry::Misconfigured.because(
                    "Apprise sends only what is posted to /notify/KEY; correct the address",
                )),
                Err(refusal) if refusal.status == StatusCode::FAILED_DEPENDENCY => {
                    let hint = "one of Apprise's services failed, or none matches `tag`";
                    Err(SendRetry::Sparingly.because(format!("{}; {hint}", refusal.error.why)))
                }
                Err(refusal) => Err(refusal.error),
            }
        })
    }
}
