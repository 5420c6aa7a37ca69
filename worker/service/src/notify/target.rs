//! What a kind of target implements.

use std::path::PathBuf;

use futures_util::future::BoxFuture;
use windlass_model::yaml::At;

use super::address;
use super::attempt::{NotifyError, SendAttempt};
use super::keys::TargetKeys;
use super::notification::Notification;
use super::server::TargetServer;

pub(super) type Sending<'a> = BoxFuture<'a, Result<(), NotifyError>>;

/// Its keys in `worker.yaml`, and its protocol.
pub(super) trait TargetKind: Sync {
    /// Which of its keys are secrets.
    fn keys() -> TargetKeys
    where
        Self: Sized;

    /// What the types of its keys cannot express. `unencrypted`: the operator allows that.
    fn check(&self, unencrypted: bool) -> Result<(), TargetMistake>;

    /// Its files with secrets.
    fn files(&mut self) -> Vec<&mut PathBuf>;

    /// The server that `send` connects to; `None` if that is not known.
    fn server(&self, attempt: &SendAttempt) -> Option<TargetServer>;

    /// Reads secrets only through `attempt`, which removes them from the error.
    fn send<'a>(&'a self, notification: &'a Notification, attempt: &'a SendAttempt) -> Sending<'a>;
}

/// It never quotes a value: a secret may stand there by mistake.
#[derive(Debug)]
pub(crate) struct TargetMistake {
    /// `None`: where the target begins.
    pub(crate) at: Option<At<()>>,
    pub(crate) message: String,
    pub(crate) hint: String,
}

impl TargetMistake {
    pub(crate) fn new(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self {
            at: None,
            message: message.into(),
            hint: hint.into(),
        }
    }

    #[must_use]
    pub(crate) fn at<T>(mut self, value: &At<T>) -> Self {
        self.at = Some(value.with(()));
        self
    }
}

/// For a value that is given in `worker.yaml` or in a file.
pub(super) fn one_of(key: &str, plain: bool, file: bool) -> Result<(), TargetMistake> {
    if plain != file {
        return Ok(());
    }
    Err(TargetMistake::new(
        format!("the target needs either `{key}` or `{key}_file`"),
        format!("write `{key}_file` if the value is a secret, else `{key}`"),
    ))
}

/// For a URL in `worker.yaml`.
pub(super) fn check_url(url: &At<String>, unencrypted: bool) -> Result<(), TargetMistake> {
    let wrong = |(message, hint)| TargetMistake::new(message, hint).at(url);
    let parsed = address::parse(url, unencrypted).map_err(wrong)?;
    if !parsed.username().is_empty() || parsed.password().is_some() {
        return Err(wrong((
            "the URL carries a user or password",
            "put secrets into files; `windlass help notifications` has the keys",
        )));
    }
    Ok(())
}
