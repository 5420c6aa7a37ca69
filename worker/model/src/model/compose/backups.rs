//! Warns of data that the component `backups` leaves out.

use super::reader::{StackReader, short};
use super::stack::{Mount, Service, Stack, Storage};
use super::units::is_within;
use crate::codes::definitions as codes;
use crate::ids::NodeName;

pub(super) const COMPONENT: &str = "components/backups";
/// The system paths below which people do keep files.
const SKIPPED: [&str; 2] = ["/tmp", "/var/lib/docker/volumes"];

/// `nodes` are those that have the component.
pub(super) fn check(reader: &mut StackReader<'_>, stack: &Stack, nodes: &[NodeName]) {
    if nodes.is_empty() {
        return;
    }
    for service in stack.services.values() {
        for mount in service.mounts.iter().filter(|mount| mount.keeps_writes()) {
            if let Some((why, edit)) = omission(service, mount, nodes) {
                let message = format!(
                    "no backup will contain `{}`, because {why}",
                    short(&mount.written)
                );
                let hint = format!(
                    "{edit}, or write `# accept: {}` on this line",
                    codes::STACK_BACKUP
                );
                reader.warn(codes::STACK_BACKUP, &mount.written, &message, &hint);
            }
        }
    }
}

/// Why a mount is not backed up, and the edit after which it is.
fn omission(
    service: &Service,
    mount: &Mount,
    nodes: &[NodeName],
) -> Option<(&'static str, &'static str)> {
    const MOVE: &str = "keep the data in a named volume without `driver` and `driver_opts`";
    let path = match &mount.storage {
        Storage::Volume {
            driver, options, ..
        } => {
            if driver.is_some() || options.get("type").is_some_and(|kind| kind != "none") {
                return Some(("the volume has its own driver or file system", MOVE));
            }
            ""
        }
        Storage::Bind { source, .. } => source,
        Storage::Shared { .. } | Storage::Tmpfs { .. } => "",
    };
    if SKIPPED
        .iter()
        .any(|folder| path != *folder && is_within(path, folder))
        && !path.ends_with(".sock")
    {
        return Some(("it is a system path", "keep the data in a named volume"));
    }
    let is_data = path.is_empty()
        || service
            .wishes
            .local_data
            .iter()
            .any(|data| data.source == path);
    let is_covered =
        service.nodes.is_empty() || service.nodes.iter().any(|node| nodes.contains(node));
    (is_data && !is_covered).then_some((
        "its node lacks the component `backups`",
        "add the node to the component's `on`",
    ))
}
