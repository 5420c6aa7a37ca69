//! Decides whether a service's new container can start beside the old one, and if not, why.

use std::collections::BTreeMap;

use super::mounts::is_system_path;
use super::reader::StackReader;
use super::stack::{Mount, Replacement, Service, ServiceKind, Stack, Storage};
use crate::codes::definitions as codes;
use crate::collect::CollectMap as _;

pub(super) fn of_services(
    reader: &mut StackReader<'_>,
    stack: &Stack,
) -> BTreeMap<String, Replacement> {
    let services = stack.services.iter();
    let lasting = services.filter(|(_, service)| {
        matches!(service.kind, ServiceKind::Published | ServiceKind::Internal)
    });
    lasting
        .map(|(name, service)| (name.clone(), decide(reader, stack, service)))
        .collect_map()
}

fn decide(reader: &mut StackReader<'_>, stack: &Stack, service: &Service) -> Replacement {
    let wish = service.wishes.replacement.as_ref();
    let (obstacle, why) = if service.has_host_network() {
        (Replacement::HostNetwork, "uses the host's network")
    } else if service.ports.iter().any(|port| port.protocol == "udp") {
        (Replacement::Udp, "publishes a UDP port")
    } else if stack.servers.contains_key(service.name.as_str()) {
        (Replacement::Server, "is a database server")
    } else if let Some(wish) = wish {
        return wish.value;
    } else if service
        .mounts
        .iter()
        .any(|mount| is_only_writer(service, mount))
    {
        return Replacement::Volume;
    } else {
        return Replacement::Beside;
    };
    if let Some(wish) = wish.filter(|wish| wish.value == Replacement::Beside) {
        let message = format!("`start-first` has no effect, because the service {why}");
        reader.warn(codes::STACK_IGNORED, wish, &message, "remove `order`");
    }
    obstacle
}

/// Containers that already share their storage can share it with one more.
fn is_only_writer(service: &Service, mount: &Mount) -> bool {
    let is_system =
        matches!(&mount.storage, Storage::Bind { source, .. } if is_system_path(source));
    let runs_once = if service.kind == ServiceKind::Published || service.global.value {
        service.nodes.len() <= 1
    } else {
        service.replicas.value <= 1
    };
    mount.keeps_writes() && !is_system && (runs_once || !mount.is_remote())
}
