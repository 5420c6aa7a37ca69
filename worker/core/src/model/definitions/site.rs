//! `sites/<name>.yaml`: a web site, or some paths of one.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::de::value::MapAccessDeserializer;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::access::{Auth, Client, not_empty};
use super::own_vars::OwnVars;
use super::placement::{Placement, Upstream, UpstreamForm, upstream};
use super::redirect::Redirect;
use crate::model::names::{Host, HostName, HostPattern, Label, PathPrefix, UrlPath};
use crate::model::scalars::{Port, Seconds, Several};
use crate::yaml::At;

/// A web site: one file feeds every system that must know about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Site {
    /// The names it answers to; the first is the main one. `*.` stands for exactly one label.
    pub hosts: Vec<At<HostPattern>>,
    /// Only these paths of the hosts, with all below them; the longest path of a host wins. Absent: the whole host.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    pub path: Option<Several<PathPrefix>>,
    /// The application sees `/x` for `/api/x`.
    #[serde(default)]
    pub strip_path: At<bool>,
    /// Further names, which lead to the first host with their path kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redirect_from: Option<Several<HostPattern>>,
    /// Where the application runs. Required, unless `redirect` is a URL.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "upstream"
    )]
    #[schemars(with = "Option<UpstreamForm>")]
    pub on: Option<Upstream>,
    /// Where the application listens there. Required, unless `redirect` is a URL or the stack publishes only one port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<At<Port>>,
    /// What the application speaks.
    #[serde(default)]
    pub scheme: At<Scheme>,
    #[serde(default)]
    pub health: Health,
    /// `true`: a certificate is ordered. Absent: plain HTTP.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "tls"
    )]
    #[schemars(with = "Option<TlsForm>")]
    pub tls: Option<At<Tls>>,
    /// From http to https, where there is `tls`; or a URL, to which the site only leads.
    #[serde(default)]
    pub redirect: At<Redirect>,
    /// Who may come: addresses, CIDRs and names of `networks`. Others get 403. Absent: everyone.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    pub allow: Option<Several<Client>>,
    /// A password that the browser asks for.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "not_empty"
    )]
    pub auth: Option<Auth>,
    /// How long the application may be silent; absent: as the edge's component says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<At<Seconds>>,
    #[serde(default)]
    pub backend: At<Backend>,
    /// What visitors see while no instance is healthy; absent: the cluster's page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<Maintenance>,
    #[serde(default)]
    pub dns: At<SiteDns>,
    /// Lines of your own, below the name of the component that writes them.
    #[serde(default, skip_serializing_if = "OwnVars::is_empty")]
    pub vars: OwnVars,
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
        self.on.as_ref()?.placement()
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

/// What an application speaks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Scheme {
    #[default]
    Http,
    /// TLS, with HTTP/2 where it is offered. The application's certificate is not verified.
    Https,
    /// HTTP/2 without TLS, as gRPC servers speak it.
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

/// How a healthy instance answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Health {
    /// As the application sees it.
    pub path: At<UrlPath>,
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
    /// The name of a file in `certificates/`; absent: ordered as `acme` in `cluster.yaml` says.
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
    /// Its own instance; the others only when that is down.
    #[default]
    LocalFirst,
    /// All in turn.
    Balance,
    /// All in turn, and a visitor stays with one, by a cookie.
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
    /// An HTML file of the repository, below `errors/`.
    Page(At<String>),
}

/// What DNS says of the site.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SiteDns {
    /// Absent: the zone's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<At<Seconds>>,
    /// Derive the address records of the hosts.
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
