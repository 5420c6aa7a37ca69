//! Warns of two stacks that write to the same volume or folder, as after copying a stack.

use std::collections::{BTreeMap, BTreeSet};

use super::mounts::is_system_path;
use super::reader::short;
use super::stack::{Mount, Stack, Storage};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};

pub(super) fn check(stacks: &[Stack], findings: &mut Findings) {
    let (mut writers, mut reported) = (BTreeMap::new(), BTreeSet::new());
    for stack in stacks {
        for service in stack.services.values() {
            let is_server = stack.servers.contains_key(service.name.as_str());
            for mount in &service.mounts {
                let Some(place) = written_place(mount) else {
                    continue;
                };
                for node in &service.nodes {
                    let node = (!mount.is_remote()).then_some(node);
                    let (other, there, is_server_there) = *writers
                        .entry((node, place.clone()))
                        .or_insert((stack, mount, is_server));
                    // `databases::check_exclusive` reports two servers.
                    if other.name != stack.name
                        && !(is_server && is_server_there)
                        && reported.insert((&stack.name, place.clone()))
                    {
                        findings.push(finding((stack, mount), (other, there)));
                    }
                }
            }
        }
    }
}

/// Names the storage outside the container, if the service writes data there.
fn written_place(mount: &Mount) -> Option<String> {
    match &mount.storage {
        _ if !mount.keeps_writes() => None,
        Storage::Volume {
            source, options, ..
        } => Some(match (options.get("device"), options.get("o")) {
            (Some(device), Some(address)) if mount.is_remote() => format!("{address}{device}"),
            (device, _) => device.unwrap_or(source).trim_end_matches('/').to_owned(),
        }),
        Storage::Bind { source, .. } if !is_system_path(source) => Some(source.clone()),
        _ => None,
    }
}

fn finding((stack, mount): (&Stack, &Mount), (other, there): (&Stack, &Mount)) -> Finding {
    let message = format!(
        "the stacks `{}` and `{}` write to the same storage, `{}`",
        other.name,
        stack.name,
        short(&mount.written)
    );
    let hint = "in the newer stack, mount another folder or remove the volume's `name`; if they are meant to share it, write `# accept: WL187` on this line";
    Finding::warning(codes::STACK_PLACEMENT, message)
        .at(mount.written.location(&stack.file))
        .related(there.written.location(&other.file), "also mounted here")
        .hint(hint)
}
