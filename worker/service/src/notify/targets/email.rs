//! E-mail by SMTP. STARTTLS is required, never only tried: else a server in between could have the
//! password sent unencrypted.

use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use lettre::address::Envelope;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Mailbox, SinglePart};
use lettre::transport::smtp::Error as SmtpError;
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Certificate, Tls, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use lettre::{AsyncSmtpTransport, AsyncTransport as _, Message, Tokio1Executor};
use schemars::JsonSchema;
use serde::Deserialize;
use windlass_model::yaml::At;

use crate::notify::address::is_loopback;
use crate::notify::attempt::{NotifyError, SendAttempt, SendRetry};
use crate::notify::keys::{NeededSecret, TargetKeys, TargetUrl};
use crate::notify::notification::Notification;
use crate::notify::server::TargetServer;
use crate::notify::target::{Sending, TargetKind, TargetMistake};

/// Mail through an SMTP server.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct EmailTarget {
    /// The server's name or address, without a port.
    host: At<String>,
    /// The server's port. Default: 587 with `starttls`, 465 with `implicit`, 25 with `none`.
    port: Option<u16>,
    /// The encryption. With `starttls`, the server must offer it. Default: `starttls`.
    #[serde(default)]
    tls: SmtpTls,
    /// The login name.
    user: Option<String>,
    /// File with the user's password.
    password_file: Option<PathBuf>,
    /// The sender: `windlass@example.org`, or `Windlass <windlass@example.org>`.
    from: At<String>,
    /// The recipients.
    to: Vec<At<String>>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum SmtpTls {
    #[default]
    Starttls,
    Implicit,
    None,
}

impl EmailTarget {
    fn mail(&self, notification: &Notification) -> anyhow::Result<Message> {
        let from: Mailbox = self.from.parse()?;
        let id = format!("<{}@{}>", notification.id, from.email.domain());
        // Keeps holiday replies away (RFC 3834).
        let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
        let mut mail = Message::builder()
            .from(from)
            .message_id(Some(id))
            .subject(&notification.title)
            .raw_header(HeaderValue::new(automatic, "auto-generated".to_owned()));
        for to in &self.to {
            mail = mail.to(to.parse()?);
        }
        let text = SinglePart::builder().header(ContentType::TEXT_PLAIN);
        Ok(mail.singlepart(text.body(notification.whole(usize::MAX)))?)
    }

    fn tls(&self, attempt: &SendAttempt) -> Result<(Tls, u16), String> {
        let parameters = || {
            let mut builder = TlsParameters::builder(self.host.value.clone());
            let authorities = attempt.authorities()?;
            if !authorities.is_empty() {
                let roots = Certificate::from_pem(&authorities);
                let roots = roots.map_err(|error| format!("cannot use `ca_file`: {error}"))?;
                builder = builder.add_root_certificate(roots);
            }
            let built = builder.build_rustls();
            built.map_err(|error| format!("cannot set up TLS: {error}"))
        };
        Ok(match self.tls {
            SmtpTls::Starttls => (Tls::Required(parameters()?), 587),
            SmtpTls::Implicit => (Tls::Wrapper(parameters()?), 465),
            SmtpTls::None => (Tls::None, 25),
        })
    }

    async fn deliver(&self, mail: Message, attempt: &SendAttempt) -> Result<(), NotifyError> {
        let (tls, port) = self.tls(attempt)?;
        let mut server = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(&*self.host)
            .port(self.port.unwrap_or(port))
            .tls(tls);
        // Strict servers refuse the default, which names the loopback address.
        if let Some(from) = mail.envelope().from() {
            server = server.hello_name(ClientId::Domain(from.domain().to_owned()));
        }
        if let (Some(user), Some(file)) = (&self.user, &self.password_file) {
            let password = attempt.secret(file)?;
            // As LOGIN and PLAIN send it.
            attempt.hide(&STANDARD_NO_PAD.encode(&password));
            attempt.hide(&STANDARD_NO_PAD.encode(format!("\0{user}\0{password}")));
            server = server.credentials(Credentials::new(user.clone(), password));
        }
        let server = server.build::<Tokio1Executor>();
        if attempt.served.lock().is_empty() {
            match server.send_raw(mail.envelope(), &mail.formatted()).await {
                Err(error) if self.to.len() > 1 && may_be_of_recipient(&error) => {}
                sent => return sent.map(drop).map_err(|error| self.failure(&error)),
            }
        }
        self.deliver_to_each(&server, &mail, attempt).await
    }

    /// lettre gives a mail up at the first recipient that the server refuses.
    async fn deliver_to_each(
        &self,
        server: &AsyncSmtpTransport<Tokio1Executor>,
        mail: &Message,
        attempt: &SendAttempt,
    ) -> Result<(), NotifyError> {
        let (mut reasons, mut is_final) = (Vec::new(), true);
        for to in mail.envelope().to() {
            if attempt.served.lock().contains(&to.to_string()) {
                continue;
            }
            let envelope = Envelope::new(mail.envelope().from().cloned(), vec![to.clone()])
                .map_err(|error| error.to_string())?;
            if let Err(error) = server.send_raw(&envelope, &mail.formatted()).await {
                let failure = self.failure(&error);
                is_final &= failure.retry == SendRetry::Refused;
                reasons.push(format!("not delivered to {to}: {}", failure.why));
            } else {
                attempt.served.lock().insert(to.to_string());
            }
        }
        let reached_some = !attempt.served.lock().is_empty();
        let retry = match (reached_some, is_final) {
            _ if reasons.is_empty() => return Ok(()),
            (true, true) => SendRetry::Misconfigured,
            (true, false) => SendRetry::Sparingly,
            (false, true) => SendRetry::Refused,
            (false, false) => SendRetry::Later,
        };
        Err(retry.because(reasons.join("; ")))
    }

    fn failure(&self, error: &SmtpError) -> NotifyError {
        let (hint, retry) = match error.status().map(u16::from) {
            Some(530 | 534 | 535) => ("; check `user` and `password_file`", SendRetry::Later),
            Some(550..=556) => ("", SendRetry::Refused),
            _ => ("", SendRetry::Later),
        };
        retry.because(format!("cannot send through {}: {error}{hint}", *self.host))
    }
}

fn may_be_of_recipient(error: &SmtpError) -> bool {
    matches!(
        error.status().map(u16::from),
        Some(450..=455 | 501 | 504 | 550..=556)
    )
}

impl TargetKind for EmailTarget {
    fn keys() -> TargetKeys {
        TargetKeys {
            secrets: &["password"],
            needed: NeededSecret::Login {
                user: "user",
                password: "password",
            },
            url: TargetUrl::Absent,
        }
    }

    fn check(&self, unencrypted: bool) -> Result<(), TargetMistake> {
        let is_name = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        let is_name = !self.host.is_empty() && self.host.chars().all(is_name);
        if !is_name && self.host.parse::<std::net::IpAddr>().is_err() {
            let hint = "write `host: smtp.example.org`, and the port as `port`";
            return Err(TargetMistake::new("`host` is not a server's name", hint).at(&self.host));
        }
        let mut addresses = self.to.iter().chain([&self.from]);
        if let Some(wrong) = addresses.find(|own| own.parse::<Mailbox>().is_err()) {
            let hint = "write `ops@example.org`, or `Name <ops@example.org>`";
            return Err(TargetMistake::new("this is not an e-mail address", hint).at(wrong));
        }
        let (message, hint) = if self.to.is_empty() {
            ("the mail has no recipient", "write `to: [ops@example.org]`")
        } else if self.user.is_some() != self.password_file.is_some() {
            (
                "a login needs `user` and `password_file`",
                "add the missing one, or remove the other",
            )
        } else if self.tls == SmtpTls::None && !unencrypted && !is_loopback(&self.host) {
            (
                "the mail would cross the network unencrypted",
                "remove `tls: none`; in a network that you trust, add `unencrypted: true`",
            )
        } else {
            return Ok(());
        };
        Err(TargetMistake::new(message, hint))
    }

    fn files(&mut self) -> Vec<&mut PathBuf> {
        self.password_file.iter_mut().collect()
    }

    fn server(&self, attempt: &SendAttempt) -> Option<TargetServer> {
        let (_, port) = self.tls(attempt).ok()?;
        Some(TargetServer {
            host: self.host.value.clone(),
            port: self.port.unwrap_or(port),
        })
    }

    fn send<'a>(&'a self, notification: &'a Notification, attempt: &'a SendAttempt) -> Sending<'a> {
        Box::pin(async move {
            let mail = self.mail(notification);
            let mail = mail.map_err(|error| format!("cannot write the mail: {error}"))?;
            self.deliver(mail, attempt).await
        })
    }
}
