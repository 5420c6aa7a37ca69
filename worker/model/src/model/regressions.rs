//! `policy.on_regression` and `policy.accept` of cluster.yaml.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What happens if a turn breaks or exposes something.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OnRegression {
    /// The turn is rolled back. The starter repository sets this.
    Refuse,
    /// It is reported, and the roll continues.
    #[default]
    Warn,
    /// Nothing is compared.
    Ignore,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RegressionPolicy {
    pub on_regression: OnRegression,
    pub accept: Vec<RegressionId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RegressionKind {
    AddressLost,
    PortOpened,
    Unfiltered,
    PortClosed,
    ForwardSilent,
    NameLost,
    LameServer,
    DnsExposed,
    SiteBroken,
    SiteReplaced,
    SiteExposed,
    SlowClient,
    ParallelClient,
    LoginLost,
    LoginGained,
    PasswordLogin,
    SudoLost,
    SudoGained,
    Lockout,
    FileExposed,
    ServiceFailed,
    AcmeBlocked,
    RequestRefused,
    LowLimit,
    Unhealthy,
    RequestsFailing,
    Warning,
}

impl RegressionKind {
    const WORDS: [(Self, &'static str); 27] = [
        (Self::PortOpened, "port-opened"),
        (Self::Unfiltered, "unfiltered"),
        (Self::PortClosed, "port-closed"),
        (Self::ForwardSilent, "forward-silent"),
        (Self::NameLost, "name-lost"),
        (Self::LameServer, "lame-server"),
        (Self::DnsExposed, "dns-exposed"),
        (Self::SiteBroken, "site-broken"),
        (Self::SiteReplaced, "site-replaced"),
        (Self::SiteExposed, "site-exposed"),
        (Self::SlowClient, "slow-client"),
        (Self::ParallelClient, "parallel-client"),
        (Self::LoginLost, "login-lost"),
        (Self::LoginGained, "login-gained"),
        (Self::PasswordLogin, "password-login"),
        (Self::SudoLost, "sudo-lost"),
        (Self::SudoGained, "sudo-gained"),
        (Self::Lockout, "lockout"),
        (Self::FileExposed, "file-exposed"),
        (Self::ServiceFailed, "service-failed"),
        (Self::AddressLost, "address-lost"),
        (Self::AcmeBlocked, "acme-blocked"),
        (Self::RequestRefused, "request-refused"),
        (Self::LowLimit, "low-limit"),
        (Self::Unhealthy, "unhealthy"),
        (Self::RequestsFailing, "requests-failing"),
        (Self::Warning, "warning"),
    ];
}

/// A regression as a roll's report names it, such as `port-opened 3306 public6`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
pub struct RegressionId {
    pub kind: RegressionKind,
    pub subject: String,
}

impl TryFrom<String> for RegressionId {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        let mut words = text.split_whitespace();
        let first = words.next().unwrap_or_default();
        let subject = Vec::from_iter(words).join(" ");
        match RegressionKind::WORDS
            .iter()
            .find(|(_, word)| *word == first)
        {
            Some(&(kind, _)) if !subject.is_empty() => Ok(Self { kind, subject }),
            _ => {
                let shown: String = text.chars().take(80).collect();
                Err(format!(
                    "{shown:?} names no regression: copy the entry from the roll's report, such as `port-opened 3306 public6`"
                ))
            }
        }
    }
}

impl fmt::Display for RegressionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entry = RegressionKind::WORDS.iter().find(|it| it.0 == self.kind);
        write!(f, "{} {}", entry.map_or("", |it| it.1), self.subject)
    }
}

impl From<RegressionId> for String {
    fn from(id: RegressionId) -> Self {
        id.to_string()
    }
}
