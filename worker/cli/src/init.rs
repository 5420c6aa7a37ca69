//! The options of `windlass init`.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::builder::ArgPredicate;
use clap::{ArgGroup, Args, ValueEnum};
use windlass_model::ids::ClusterName;
use windlass_model::model::names::HostName;
use windlass_operations::init::InitOptions;
use windlass_operations::setup::login::Destination;

use super::options::TrustArgs;

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("machines").args(["nodes", "example"]).multiple(true))]
pub(crate) struct InitArgs {
    /// Write this example instead of the starter. Give --node for three VPSs, then for three machines at home; see `windlass help whole-stack`.
    #[arg(long, value_name = "NAME", value_parser = ["stack"], conflicts_with_all = ["dns", "no_https", "no_mesh"])]
    example: Option<String>,
    /// Your domain. The first site answers at this name and at www below it.
    #[arg(long, value_name = "NAME", requires = "machines")]
    domain: Option<HostName>,
    /// How you log in to a machine, as root or a user with sudo; also a host of ~/.ssh/config. May be given again.
    #[arg(long = "node", value_name = "USER@HOST[:PORT]", requires = "domain")]
    nodes: Vec<Destination>,
    /// The cluster's name (default: the first label of the domain).
    #[arg(long, requires = "domain")]
    name: Option<ClusterName>,
    /// Who answers DNS queries for the domain (default: provider).
    #[arg(long, value_enum, requires = "domain")]
    dns: Option<DnsChoice>,
    /// The first machine's public IPv4 or IPv6 address, instead of all detected ones; may be given twice.
    #[arg(long = "public-address", value_name = "ADDRESS", requires = "nodes")]
    addresses: Vec<IpAddr>,
    /// A contact for the certificate authority and the zone.
    #[arg(long, value_name = "ADDRESS", requires = "domain")]
    email: Option<String>,
    /// Another certificate authority than Let's Encrypt; --ca-file names its root.
    #[arg(long, value_name = "URL", env = "WINDLASS_ACME_DIRECTORY")]
    acme_directory: Option<String>,
    /// Order no certificates, which only a worker can do.
    #[arg(long, requires = "domain")]
    no_https: bool,
    /// Set up no WireGuard mesh: nodes reach each other at their public addresses.
    #[arg(long, requires = "domain")]
    no_mesh: bool,
    /// With --node: copy the components into the repository, instead of pinning them in cluster.yaml.
    #[arg(long)]
    copy_components: bool,
    #[command(flatten)]
    trust: TrustArgs,
    /// An empty or new folder (default with --domain: this one).
    #[arg(
        required = false,
        required_unless_present = "domain",
        default_value_if("domain", ArgPredicate::IsPresent, ".")
    )]
    dir: PathBuf,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum DnsChoice {
    /// Your current DNS provider, where you set the records that Windlass lists.
    Provider,
    /// BIND on the nodes, to which your registrar delegates the domain.
    Bind,
}

impl From<InitArgs> for InitOptions {
    fn from(args: InitArgs) -> Self {
        Self {
            example: args.example,
            domain: args.domain,
            nodes: args.nodes,
            name: args.name,
            has_zone: args.dns == Some(DnsChoice::Bind),
            addresses: args.addresses,
            email: args.email,
            acme_directory: args.acme_directory,
            no_https: args.no_https,
            no_mesh: args.no_mesh,
            copy_components: args.copy_components,
            trust: args.trust.into(),
            dir: args.dir,
        }
    }
}
