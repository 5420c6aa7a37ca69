//! What the owner has chosen for a new repository.

use std::net::IpAddr;
use std::path::PathBuf;

use windlass_model::ids::ClusterName;
use windlass_model::model::names::HostName;

use crate::setup::host_key::HostKeyTrust;
use crate::setup::login::Destination;

pub struct InitOptions {
    pub example: Option<String>,
    /// Without one, the repository gets examples.
    pub domain: Option<HostName>,
    pub nodes: Vec<Destination>,
    pub name: Option<ClusterName>,
    /// Whether the nodes serve the domain with BIND.
    pub has_zone: bool,
    /// The first machine's public addresses, instead of the detected ones.
    pub addresses: Vec<IpAddr>,
    pub email: Option<String>,
    pub acme_directory: Option<String>,
    pub no_https: bool,
    pub no_mesh: bool,
    /// Copy the components instead of pinning them.
    pub copy_components: bool,
    pub trust: HostKeyTrust,
    pub dir: PathBuf,
}
