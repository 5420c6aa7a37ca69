//! The kinds of targets. A new one is a file that implements `TargetKind`, and a line in `kinds!`.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Deserialize;

use super::attempt::{NotifyError, SendAttempt, SendOptions, ServedRecipients};
use super::keys::TargetKeys;
use super::notification::Notification;
use super::server::TargetServer;
use super::target::{TargetKind, TargetMistake};

macro_rules! kinds {
    ($($key:ident: $kind:ident,)*) => {
        $(mod $key;)*

        /// Where notifications are sent: exactly one kind of target.
        #[derive(Debug, Clone, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub struct TargetConfig {
            /// The name in the log, in metrics and for `windlass notify test`. Default: its kind.
            name: Option<String>,
            /// Allows plain HTTP or SMTP to another machine, in a network that you trust.
            #[serde(default)]
            unencrypted: bool,
            $($key: Option<$key::$kind>,)*
        }

        pub const KINDS: &[&str] = &[$(stringify!($key)),*];

        /// What one of `KINDS` declares about its keys.
        pub fn keys_of(kind: &str) -> Option<TargetKeys> {
            match kind {
                $(stringify!($key) => Some(<$key::$kind as TargetKind>::keys()),)*
                _ => None,
            }
        }

        impl TargetConfig {
            fn kinds(&self) -> Vec<(&'static str, &dyn TargetKind)> {
                let mut kinds = Vec::<(_, &dyn TargetKind)>::new();
                $(if let Some(kind) = &self.$key {
                    kinds.push((stringify!($key), kind));
                })*
                kinds
            }

            /// Its files with secrets.
            pub(crate) fn files(&mut self) -> Vec<&mut PathBuf> {
                let mut files = Vec::new();
                $(files.extend(self.$key.iter_mut().flat_map(TargetKind::files));)*
                files
            }
        }
    };
}

kinds! {
    apprise: AppriseTarget,
    email: EmailTarget,
    gotify: GotifyTarget,
    matrix: MatrixTarget,
    ntfy: NtfyTarget,
    slack: SlackTarget,
    telegram: TelegramTarget,
    webhook: WebhookTarget,
}

pub(super) use ntfy::NtfyTopic;

impl TargetConfig {
    pub fn name(&self) -> String {
        let kind = self.kinds().first().map(|(key, _)| *key);
        self.name.as_deref().or(kind).unwrap_or_default().to_owned()
    }

    pub(crate) fn check(&self) -> Result<(), TargetMistake> {
        let [(_, kind)] = self.kinds()[..] else {
            return Err(TargetMistake::new(
                "a target needs exactly one kind",
                format!("give each entry one of: {}", KINDS.join(", ")),
            ));
        };
        let name = self.name();
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
        if !(1..=40).contains(&name.len()) || !name.chars().all(is_plain) || name == "heartbeat" {
            return Err(TargetMistake::new(
                "this `name` cannot name a target",
                "write up to 40 letters, digits, `-` and `_`, and not `heartbeat`",
            ));
        }
        kind.check(self.unencrypted)
    }

    pub(super) fn server(&self, options: &SendOptions) -> Option<TargetServer> {
        let kind = self.kinds().first().map(|(_, kind)| *kind)?;
        kind.server(&SendAttempt::new(options, self.unencrypted))
    }

    /// `None` for another kind, and where the topic's file cannot be read.
    pub(super) fn ntfy_topic(&self, options: &SendOptions) -> Option<NtfyTopic> {
        NtfyTopic::open(self.ntfy.as_ref()?, options, self.unencrypted)
    }

    pub(super) async fn send_to_rest(
        &self,
        notification: &Notification,
        options: &SendOptions,
        served: ServedRecipients,
    ) -> Result<(), NotifyError> {
        let kind = self.kinds().first().map(|(_, kind)| *kind);
        let kind = kind.ok_or_else(|| "the target has no kind".to_owned())?;
        let mut attempt = SendAttempt::new(options, self.unencrypted);
        attempt.served = served;
        attempt.finish(kind.send(notification, &attempt)).await
    }

    pub async fn send(
        &self,
        notification: &Notification,
        options: &SendOptions,
    ) -> Result<(), NotifyError> {
        self.send_to_rest(notification, options, ServedRecipients::default())
            .await
    }
}
