//! A webhook: the notification as JSON, or the operator's template; signed if there is a secret.

use std::collections::BTreeMap;
use std::error::Error as _;
use std::io::{self, Write};
use std::path::PathBuf;

use hmac::{Hmac, KeyInit as _, Mac as _};
use jiff::Timestamp;
use reqwest::Method;
use reqwest::header::{HeaderName, HeaderValue};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use sha2::Sha256;
use tera::{Context, Tera};
use windlass_model::percent::encode_value;
use windlass_model::yaml::At;

use crate::notify::attempt::{NotifyError, SendAttempt, SendRetry};
use crate::notify::http::{self, HttpCall};
use crate::notify::keys::{NeededSecret, TargetKeys, TargetUrl};
use crate::notify::notification::Notification;
use crate::notify::server::TargetServer;
use crate::notify::target::{Sending, TargetKind, TargetMistake, check_url, one_of};

/// Any server that accepts a POST request.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct WebhookTarget {
    /// The URL. Set either this or `url_file`.
    url: Option<At<String>>,
    /// File with the URL, where that is a secret.
    url_file: Option<PathBuf>,
    /// A Tera template with the notification's fields. Values are escaped only if `content_type` is
    /// JSON or a form. Default: all fields as JSON.
    body: Option<At<String>>,
    /// The body's media type. Default: `application/json`.
    content_type: Option<String>,
    /// Additional headers.
    #[serde(default)]
    headers: BTreeMap<String, String>,
    /// Additional headers whose values are read from files.
    #[serde(default)]
    header_files: BTreeMap<String, PathBuf>,
    /// File with the secret for `X-Windlass-Signature-256`, the body's HMAC-SHA-256.
    secret_file: Option<PathBuf>,
}

impl WebhookTarget {
    fn content_type(&self) -> &str {
        self.content_type.as_deref().unwrap_or("application/json")
    }

    fn render(&self, notification: &Notification) -> Result<String, String> {
        let Some(template) = &self.body else {
            return serde_json::to_string(notification).map_err(|error| error.to_string());
        };
        let content_type = self.content_type().to_ascii_lowercase();
        let is_json = content_type.contains("json");
        let is_form = content_type.contains("x-www-form-urlencoded");
        let mut tera = Tera::default();
        tera.set_escape_fn(if is_json { escape_json } else { escape_form });
        let body = Context::from_serialize(notification)
            .and_then(|context| tera.render_str(template, &context, is_json || is_form))
            .map_err(|error| {
                let cause = error.source().map(ToString::to_string);
                let cause = cause.unwrap_or_else(|| error.to_string());
                let cause = cause.lines().next().unwrap_or_default();
                format!(
                    "cannot render `body`: {}",
                    cause.trim_start_matches("error: ")
                )
            })?;
        if is_json && let Err(error) = serde_json::from_str::<Value>(&body) {
            return Err(format!("`body` does not give JSON: {error}"));
        }
        Ok(body)
    }
}

impl TargetKind for WebhookTarget {
    fn keys() -> TargetKeys {
        TargetKeys {
            secrets: &["secret"],
            needed: NeededSecret::Key("url"),
            url: TargetUrl::Endpoint,
        }
    }

    fn check(&self, unencrypted: bool) -> Result<(), TargetMistake> {
        one_of("url", self.url.is_some(), self.url_file.is_some())?;
        if let Some(url) = &self.url {
            check_url(url, unencrypted)?;
        }
        let mut names = self.headers.keys().chain(self.header_files.keys());
        let mut values = self.headers.values().chain(&self.content_type);
        if names.any(|name| HeaderName::try_from(name).is_err())
            || values.any(|value| HeaderValue::try_from(value).is_err())
        {
            let hint = "write names without spaces or colons, and values on one line and in ASCII";
            return Err(TargetMistake::new("a header cannot be sent", hint));
        }
        let Some(template) = &self.body else {
            return Ok(());
        };
        let rendered = self.render(&Notification::test(None, Timestamp::UNIX_EPOCH));
        rendered.map(drop).map_err(|why| {
            let hint = "write it like `{\"text\": \"{{ title }}\"}`, or set `content_type`; `windlass help notifications` lists the fields";
            TargetMistake::new(why, hint).at(template)
        })
    }

    fn files(&mut self) -> Vec<&mut PathBuf> {
        let files = self.url_file.iter_mut().chain(&mut self.secret_file);
        files.chain(self.header_files.values_mut()).collect()
    }

    fn server(&self, attempt: &SendAttempt) -> Option<TargetServer> {
        let url = self.url.as_ref().map(|url| url.as_str());
        TargetServer::of_url(&attempt.url(url, self.url_file.as_deref()).ok()?)
    }

    fn send<'a>(&'a self, notification: &'a Notification, attempt: &'a SendAttempt) -> Sending<'a> {
        Box::pin(async move {
            let url = self.url.as_ref().map(|url| url.as_str());
            let url = attempt.url(url, self.url_file.as_deref())?;
            let mut call = HttpCall::new(Method::POST, url)
                .header("content-type", self.content_type())
                .header("idempotency-key", &notification.id);
            call.body = self.render(notification).map_err(|why| NotifyError {
                why,
                retry: SendRetry::Refused,
            })?;
            call.headers.extend(self.headers.clone());
            for (name, file) in &self.header_files {
                call = call.header(name, &attempt.secret(file)?);
            }
            if let Some(file) = &self.secret_file {
                let signature = signature(&attempt.secret(file)?, &call.body)?;
                call = call.header("x-windlass-signature-256", &signature);
            }
            http::send(attempt, call).await.map(drop)
        })
    }
}

fn signature(secret: &str, body: &str) -> Result<String, String> {
    let mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes());
    let mac = mac.map_err(|error| format!("cannot use `secret_file`: {error}"))?;
    let digest = mac.chain_update(body).finalize().into_bytes();
    Ok(format!("sha256={}", hex::encode(digest)))
}

/// For the inside of a JSON string.
fn escape_json(text: &str, out: &mut dyn Write) -> io::Result<()> {
    let quoted = Value::from(text).to_string();
    out.write_all(&quoted.as_bytes()[1..quoted.len() - 1])
}

fn escape_form(text: &str, out: &mut dyn Write) -> io::Result<()> {
    out.write_all(encode_value(text).as_bytes())
}
