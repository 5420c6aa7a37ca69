//! `sites/<name>.yaml`: a web site.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::placement::Placement;
use crate::model::names::{HostName, Label, UrlPath};
use crate::model::scalars::{Port, Seconds};
use crate::yaml::At;

/// A web site: one file feeds every system that must know about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Site {
    /// The names it answers to; the first is the main one.
    pub hosts: Vec<At<HostName>>,
    /// Where the application runs.
    pub on: Placement,
    /// Where the application listens on those nodes.
    pub port: At<Port>,
    #[serde(default)]
    pub health: Health,
    /// Absent: plain HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<Tls>,
    /// From http to https, where there is `tls`.
    #[serde(default = "yes")]
    pub redirect: bool,
    #[serde(default)]
    pub backend: Backend,
    /// What visitors see while no instance is healthy; absent: the cluster's page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<Maintenance>,
    #[serde(default)]
    pub dns: SiteDns,
}

fn yes() -> bool {
    true
}

/// How a healthy instance answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Health {
    pub path: UrlPath,
    pub status: Vec<At<u16>>,
}

impl Default for Health {
    fn default() -> Self {
        Self {
            path: UrlPath::root(),
            status: vec![At::nowhere(200)],
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// The name of a file in `certificates/`; absent: ordered as `acme` in `cluster.yaml` says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<At<Label>>,
}

impl Site {
    /// The name of its certificate; `None` also until `derive_certificates` has set it.
    pub fn certificate(&self) -> Option<&At<Label>> {
        self.tls.as_ref()?.certificate.as_ref()
    }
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
