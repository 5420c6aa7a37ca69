//! The options of `windlass init`.

use std::net::IpAddr;

use clap::{Args, ValueEnum};
use windlass_model::ids::ClusterName;
use windlass_model::model::names::HostName;

use crate::setup::login::{Destination, TrustArgs};

#[derive(Debug, Default, Args)]
pub(crate) struct InitArgs {
    /// Write this example instead of the starter; see `windlass help whole-stack`.
    #[arg(long, value_name = "NAME", value_parser = ["stack"], conflicts_with_all = ["domain", "nodes"])]
    pub(super) example: Option<String>,
    /// Your domain. The first site answers at this name and at www below it.
    #[arg(long, value_name = "NAME", requires = "nodes")]
    pub(super) domain: Option<HostName>,
    /// How you log in to a machine, as root or a user with sudo; also a host of ~/.ssh/config. May be given again.
    #[arg(long = "node", value_name = "USER@HOST[:PORT]", requires = "domain")]
    pub(super) nodes: Vec<Destination>,
    /// The cluster's name (default: the first label of the domain).
    #[arg(long, requires = "domain")]
    pub(super) name: Option<ClusterName>,
    /// Who answers DNS queries for the domain (default: provider).
    #[arg(long, value_enum, requires = "domain")]
    pub(super) dns: Option<DnsChoice>,
    /// The first machine's public IPv4 or IPv6 address, instead of all detected ones; may be given twice.
    #[arg(long = "public-address", value_name = "ADDRESS", requires = "domain")]
    pub(super) addresses: Vec<IpAddr>,
    /// A contact for the certificate authority and the zone.
    #[arg(long, value_name = "ADDRESS", requires = "domain")]
    pub(super) email: Option<String>,
    /// Another certificate authority than Let's Encrypt; --ca-file names its root.
    #[arg(long, value_name = "URL", env = "WINDLASS_ACME_DIRECTORY")]
    pub(super) acme_directory: Option<String>,
    /// Order no certificates, which only a worker can do.
    #[arg(long, requires = "domain")]
    pub(super) no_https: bool,
    /// Set up no WireGuard mesh: nodes reach each other at their public addresses.
    #[arg(long, requires = "domain")]
    pub(super) no_mesh: bool,
    #[command(flatten)]
    pub(super) trust: TrustArgs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum DnsChoice {
    /// Your current DNS provider, where you set the records that Windlass lists.
    Provider,
    /// BIND on the nodes, to which your registrar delegates the domain.
    Bind,
}
