//! `sites/<name>.yaml`: a web site, or some paths of one.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::access::{Auth, Client, not_empty};
use super::own_vars::OwnVars;
use super::placement::{Placement, Upstream};
use super::redirect::Redirect;
use crate::ids::{Digest, NodeName};
use crate::model::names::{Host, HostName, HostPattern, Label, PathPrefix, UrlPath};
use crate::model::scalars::{Port, Seconds, Several};
use crate::model::traffic::TrafficPolicy;
use crate::yaml::At;

/// A website, or some paths of one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Site {
    /// The host names; the first is the main one. `*.` matches exactly one label, and exact names
    /// take precedence.
    pub hosts: Vec<At<HostPattern>>,
    /// Serves only these paths and everything below them. The longest match wins. Default: the
    /// whole host.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    pub path: Option<Several<PathPrefix>>,
    /// Passes `/api/x` on as `/x`, with `X-Forwarded-Prefix: /api`. The application must use that
    /// header in its redirects.
    #[serde(default)]
    pub strip_path: At<bool>,
    /// More host names, which redirect to the first host that is not a wildcard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redirect_from: Option<Several<HostPattern>>,
    /// Where the application runs. Required unless `redirect` is a URL.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on: Option<Upstream>,
    /// The application's port. Required unless `redirect` is a URL or the stack publishes only one
    /// port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<At<Port>>,
    /// The protocol between the edge and the application.
    #[serde(default)]
    pub scheme: At<Scheme>,
    /// The health check of each instance.
    #[serde(default)]
    pub health: Health,
    /// Enables HTTPS. With `true` or `{}`, the worker orders the certificate. Default: `false`.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "tls"
    )]
    #[schemars(with = "Option<TlsForm>")]
    pub tls: Option<At<Tls>>,
    /// Whether a site with `tls` redirects HTTP to HTTPS. With a URL, the whole site redirects
    /// there and has no `on` or `port`.
    #[serde(default)]
    pub redirect: At<Redirect>,
    /// The addresses, CIDR ranges and network names that may connect; others get 403. A network
    /// covers only the address families that it lists. Default: everyone.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    pub allow: Option<Several<Client>>,
    /// Requires a password. The host needs `tls`.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    pub auth: Option<Auth>,
    /// How long the application may send nothing, up to 24 days. Default: the component's, `60s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<At<Seconds>>,
    #[serde(default)]
    pub backend: At<Backend>,
    /// What visitors see while the site is `closed` or no instance is healthy. Default: the
    /// cluster's page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<Maintenance>,
    /// The site's DNS records.
    #[serde(default)]
    pub dns: At<SiteDns>,
    /// Custom configuration, under the name of the component that uses it.
    #[serde(default, skip_serializing_if = "OwnVars::is_empty")]
    pub vars: OwnVars,
    /// Closes the site for maintenance: visitors get its `maintenance` page with status 503.
    #[serde(default)]
    pub closed: At<bool>,
    /// While `closed`: the SHA-256 of the token that opens the site for its owner, from `windlass app maintenance`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bypass: Option<At<Digest>>,
    /// What follows when visitors' requests fail.
    #[serde(default)]
    pub traffic: TrafficPolicy,
    /// The nodes that `on.roles` or `on.stack` stands for. `resolve_roles` or `compose::sites` sets it.
    #[serde(skip)]
    pub(in crate::model) chosen: Vec<At<NodeName>>,
    /// Whether the service of its stack has `x-stopped`. `compose::sites` sets it.
    #[serde(skip)]
    pub(in crate::model) is_stopped: bool,
    /// Its hosts whose DNS and certificate are another site's, with that site. `derive_holders` sets it.
    #[serde(skip)]
    pub(in crate::model) holders: BTreeMap<HostName, Label>,
}

impl Site {
    /// The name of its certificate; `None` also until `derive_certificates` has set it.
    pub fn certificate(&self) -> Option<&At<Label>> {
        self.tls.as_ref()?.certificate.as_ref()
    }

    /// Its hosts, then the names that redirect to it.
    pub fn names(&self) -> impl Iterator<Item = &At<HostPattern>> {
        self.hosts.iter().chain(self.redirected())
    }

    pub fn redirected(&self) -> &[At<HostPattern>] {
        self.redirect_from.as_deref().unwrap_or_default()
    }

    /// The names for which it says DNS, certificate and https.
    pub fn held(&self) -> impl Iterator<Item = &At<HostPattern>> {
        self.names().filter(|name| self.holds(name))
    }

    pub fn holds(&self, name: &HostName) -> bool {
        !self.holders.contains_key(name)
    }

    /// Empty for the whole host.
    pub fn paths(&self) -> impl Iterator<Item = &At<PathPrefix>> {
        let paths = if self.is_whole() {
            &[]
        } else {
            self.written_paths()
        };
        paths.iter()
    }

    fn written_paths(&self) -> &[At<PathPrefix>] {
        self.path.as_deref().unwrap_or_default()
    }

    /// Whether it takes all paths of its hosts that no other site names.
    pub fn is_whole(&self) -> bool {
        let paths = self.written_paths();
        paths.is_empty() || paths.iter().any(|path| path.is_root())
    }

    /// The first host that is no wildcard.
    pub fn main_host(&self) -> Option<&At<HostPattern>> {
        self.hosts.iter().find(|host| !host.is_wildcard())
    }

    /// `None` where the application is on no node.
    pub fn placement(&self) -> Option<Placement> {
        match self.on.as_ref()? {
            Upstream::Role(role) => Some(Placement::Role(role.clone())),
            Upstream::Nodes(nodes) => Some(Placement::Nodes(nodes.clone())),
            Upstream::Roles(_) | Upstream::Stack(_) => Some(Placement::Nodes(self.chosen.clone())),
            Upstream::Address(_) => None,
        }
    }

    /// The name in `on.stack`.
    pub fn stack(&self) -> Option<&str> {
        match &self.on {
            Some(Upstream::Stack(name)) => Some(name.as_str()),
            _ => None,
        }
    }

    pub(in crate::model) fn roles(&self) -> Option<&[At<Label>]> {
        match &self.on {
            Some(Upstream::Roles(roles)) => Some(roles.as_slice()),
            _ => None,
        }
    }

    /// Whether visitors get the maintenance page: it has `closed`, or its service is stopped.
    pub fn is_closed(&self) -> bool {
        self.closed.value || self.is_stopped
    }

    /// `bypass`, which has an effect only with `closed`.
    pub fn active_bypass(&self) -> Option<&At<Digest>> {
        self.bypass.as_ref().filter(|_| self.closed.value)
    }

    /// The machines of the application that are no nodes.
    pub fn addresses(&self) -> &[At<Host>] {
        match &self.on {
            Some(Upstream::Address(addresses)) => addresses,
            _ => &[],
        }
    }

    /// Whether some visitors are refused.
    pub fn is_guarded(&self) -> bool {
        self.allow.is_some() || self.auth.is_some()
    }

    /// The path at which the application is asked whether it is well, as it sees it.
    pub fn health_path(&self) -> &str {
        let is_default = !self.health.path.is_written() && !self.strip_path.value;
        let own = self.paths().next().filter(|_| is_default);
        let path = own.map_or_else(|| self.health.path.as_str(), |path| path.as_str());
        // No client sends a fragment, and in a configuration file it would begin a comment.
        path.split('#').next().unwrap_or(path)
    }

    /// Whether every answer below 500 is healthy. Few applications answer 200 to a request that
    /// their owner did not choose: below a path, over gRPC, for a name that was made up.
    pub fn takes_any_answer(&self) -> bool {
        let health = &self.health;
        let is_chosen = health.path.is_written() || health.status.iter().all(At::is_written);
        let is_unusual =
            !self.is_whole() || self.scheme.value == Scheme::H2c || self.main_host().is_none();
        is_unusual && !is_chosen
    }
}

/// An application's protocol.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Scheme {
    #[default]
    Http,
    /// TLS, with HTTP/2 if offered. The certificate of a public `on.address` is verified.
    Https,
    /// HTTP/2 without TLS, for gRPC.
    H2c,
}

impl Scheme {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Http => "http",
            Self::Https => "https",
            Self::H2c => "h2c",
        }
    }
}

/// How a healthy instance responds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Health {
    /// The path to request, as the application sees it.
    pub path: At<UrlPath>,
    /// The accepted status codes.
    pub status: Vec<At<u16>>,
}

impl Default for Health {
    fn default() -> Self {
        Self {
            path: At::nowhere(UrlPath::root()),
            status: vec![At::nowhere(200)],
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// The name of a file in `certificates/`, which must cover every host. Default: ordered by the
    /// worker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<At<Label>>,
}

/// `true` is `{}`, and `false` is no key.
#[derive(JsonSchema)]
#[serde(untagged)]
enum TlsForm {
    Switch(bool),
    Keys(Tls),
}

impl<'de> Deserialize<'de> for TlsForm {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = TlsForm;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("`true`, `false` or `{ certificate: NAME }`")
            }
            fn visit_bool<E: de::Error>(self, value: bool) -> Result<TlsForm, E> {
                Ok(TlsForm::Switch(value))
            }
            fn visit_unit<E: de::Error>(self) -> Result<TlsForm, E> {
                Err(E::custom(
                    "`tls` is empty: write `tls: true` or `tls: {}` for a certificate of its own, or remove the key",
                ))
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<TlsForm, A::Error> {
                Tls::deserialize(MapAccessDeserializer::new(map)).map(TlsForm::Keys)
            }
        }
        deserializer.deserialize_any(Either)
    }
}

fn tls<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<At<Tls>>, D::Error> {
    let At {
        value,
        line,
        column,
    } = At::<TlsForm>::deserialize(deserializer)?;
    let value = match value {
        TlsForm::Switch(is_on) => is_on.then(Tls::default),
        TlsForm::Keys(tls) => Some(tls),
    };
    Ok(value.map(|value| At {
        value,
        line,
        column,
    }))
}

/// How an edge node chooses among the instances.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Backend {
    /// Its own instance, with failover to the others.
    #[default]
    LocalFirst,
    /// Round robin.
    Balance,
    /// Round robin, with a cookie that keeps each visitor on one instance.
    Sticky,
}

impl Backend {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::LocalFirst => "local-first",
            Self::Balance => "balance",
            Self::Sticky => "sticky",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Maintenance {
    /// One sentence for the visitor.
    Text(At<String>),
    /// An HTML file in `errors/`. It must fit HAProxy's buffer, which by default leaves about 12
    /// KiB.
    Page(At<String>),
}

/// The address records of the site's hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SiteDns {
    /// The TTL of the records. Default: the zone's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<At<Seconds>>,
    /// Creates the records in the zone that contains the host.
    pub manage: bool,
}

impl Default for SiteDns {
    fn default() -> Self {
        Self {
            ttl: None,
            manage: true,
        }
    }
}
