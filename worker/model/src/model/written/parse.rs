//! Parses a definition's file into its released struct and the keys beyond it.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;

use super::{WrittenCluster, WrittenNode, WrittenSite, WrittenZone};
use crate::finding::Findings;
use crate::model::cluster::variables_of;
use crate::model::definitions::{Ssh, UpstreamForm, WrittenForward};
use crate::model::{Acme, Cluster, Defined, Forward, Node, Site, Zone};
use crate::yaml;

pub fn cluster(file: &str, bytes: &[u8]) -> Result<Defined<Cluster>, Findings> {
    let WrittenCluster { mut base, extra } = yaml::parse(file, bytes)?;
    base.internal = extra.internal.as_ref().and_then(|all| all.first().cloned());
    base.policy = extra.policy.clone().into();
    base.components = variables_of(&extra.components);
    base.acme = extra.acme.as_ref().map(|acme| Acme {
        dns: acme.extra.dns.clone().map(Into::into),
        ..acme.base.clone()
    });
    let mut cluster = defined(file, base);
    cluster.further.cluster = Some(Arc::new(extra));
    Ok(cluster)
}

pub fn node(file: &str, bytes: &[u8]) -> Result<Defined<Node>, Findings> {
    let written: WrittenNode = yaml::parse(file, bytes)?;
    let node = Node {
        roles: written.roles.clone(),
        addresses: written.addresses.clone(),
        listen: written.listen.clone(),
        ssh: Ssh {
            jump: written.ssh.extra.jump.first().cloned(),
            ..written.ssh.base.clone()
        },
        retired: written.retired,
        vars: written.vars.clone(),
    };
    let mut node = defined(file, node);
    node.further.node = Some(Arc::new(written));
    Ok(node)
}

pub(crate) fn site(file: &str, bytes: &[u8]) -> Result<Defined<Site>, Findings> {
    let WrittenSite { mut base, extra } = yaml::parse(file, bytes)?;
    base.on = extra.on.clone().map(UpstreamForm::into_upstream);
    let mut site = defined(file, base);
    site.further.site = Some(Arc::new(extra));
    Ok(site)
}

pub(crate) fn zone(file: &str, bytes: &[u8]) -> Result<Defined<Zone>, Findings> {
    let WrittenZone { mut base, extra } = yaml::parse(file, bytes)?;
    base.secondaries = extra.secondaries.servers.clone();
    let mut zone = defined(file, base);
    zone.further.zone = Some(Arc::new(extra));
    Ok(zone)
}

pub(crate) fn forward(file: &str, bytes: &[u8]) -> Result<Defined<Forward>, Findings> {
    let written: WrittenForward = yaml::parse(file, bytes)?;
    let mut forward = defined(file, Forward::from(written.clone()));
    forward.further.stack = written.to.stack.as_ref().map(ToString::to_string);
    forward.further.forward = Some(Arc::new(written));
    Ok(forward)
}

/// For a kind without further keys.
pub(crate) fn plain<T: DeserializeOwned + JsonSchema>(
    file: &str,
    bytes: &[u8],
) -> Result<Defined<T>, Findings> {
    Ok(defined(file, yaml::parse(file, bytes)?))
}

fn defined<T>(file: &str, value: T) -> Defined<T> {
    Defined::new(Arc::from(file), Arc::new(value))
}
