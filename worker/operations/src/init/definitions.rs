//! The first definitions of a real cluster, which replace the starter's examples.

use std::fmt::Write as _;
use std::net::SocketAddr;

use anyhow::Result;
use ipnet::IpNet;
use windlass_model::ids::{ClusterName, NodeName};
use windlass_model::model::names::HostName;

use super::options::InitOptions;
use crate::setup::yaml_edit::scalar;

pub(super) const ACME_ROOT: &str = "keys/acme-root.pem";
const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

/// cluster.yaml, still without nodes.
pub(super) fn cluster(
    name: &ClusterName,
    domain: &HostName,
    mesh: Option<IpNet>,
    recipient: &str,
    pin: &str,
) -> String {
    let name = scalar(name.as_str());
    let mesh = mesh.map(|range| {
        format!("  mesh: {range}\n\n# Nodes reach each other through WireGuard.\ninternal: mesh\n")
    });
    let mesh = mesh.unwrap_or_default();
    format!(
        "# The cluster as a whole. `windlass help keys-cluster` explains every key.
name: {name}
domain: {domain}
backups: with-first-data
{pin}
# `windlass node add` and `windlass node remove` maintain `networks` and `order`.
networks:
  public: []
{mesh}
# Every node once, in the order of their turns.
order: []

# Sites are published at the addresses of these nodes.
edge: {{ role: edge, network: public }}

policy:
  min_healthy_time: 10s   # How long a node's gates must pass before the next node's turn.
  soak_turns: canary      # Only the first and last turn wait that long, unless a quorum is at stake.
  on_regression: refuse   # Roll back a turn that breaks or exposes something.

# The age keys that can decrypt secrets/.
secrets:
  recipients:
    - {recipient}
"
    )
}

/// The rest of cluster.yaml, for certificates that a worker at this address orders.
pub(super) fn acme(args: &InitOptions, has_root: bool, worker: SocketAddr) -> Result<String> {
    let mut text =
        "\n# By listing a certificate authority you agree to its terms.\nacme:\n".to_owned();
    if let Some(email) = &args.email {
        writeln!(text, "  contact: [{}]", scalar(email))?;
    }
    let (name, directory) = match &args.acme_directory {
        Some(directory) => ("ca", directory.as_str()),
        None => ("letsencrypt", LETS_ENCRYPT),
    };
    writeln!(text, "  authorities:\n    - name: {name}")?;
    writeln!(text, "      directory: {}", scalar(directory))?;
    if has_root {
        writeln!(text, "      root: {ACME_ROOT}")?;
    }
    text += "\n# Variables of components, for all nodes.\ncomponents:\n  haproxy:\n    vars:\n";
    writeln!(text, "      acme_server: [\"{worker}\"]   # the worker")?;
    Ok(text)
}

pub(super) fn site(domain: &HostName, https: bool) -> String {
    format!(
        "# A greeting from the component `hello`. `windlass help keys-site` explains every key.
hosts: [{domain}, www.{domain}]
on: {{ role: web }}
port: 8081
tls: {https}
"
    )
}

pub(super) fn zone(domain: &HostName, primary: &NodeName, email: Option<&str>) -> String {
    let contact = email.map_or_else(|| format!("hostmaster@{domain}"), scalar);
    format!(
        "# Addresses of sites and name servers are derived. Add all other records of the domain, such as
# those for mail, before you delegate it: `windlass help zones`.
contact: {contact}
primary: {{ role: dns-primary }}
nameservers: [{primary}.{domain}]
"
    )
}
