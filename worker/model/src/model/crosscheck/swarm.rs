//! Finds machines that guard the others' keys or backups, but are in the swarm: any manager can start
//! a container with the disk of any other.

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};

const SWARM: &str = "swarm";
/// Roles, and what an intruder gains with them.
const GUARDED: [(&str, &str); 2] = [
    (
        "windlass-worker",
        "the worker's keys, and so every node, secret and backup",
    ),
    ("backup-store", "the backups, and can delete them"),
];

pub(super) fn holds_no_keys(view: &View<'_>, findings: &mut Findings) {
    let nodes = &view.model.nodes;
    // A cluster of one machine has no better place.
    if nodes.len() < 2 {
        return;
    }
    for (name, node) in nodes.iter().filter(|(_, node)| node.has_role(SWARM)) {
        for role in &node.roles {
            let Some((_, gain)) = GUARDED.iter().find(|(known, _)| *known == role.as_str()) else {
                continue;
            };
            let message = format!("{name} is in the swarm, so root on any Swarm node gets {gain}");
            let hint = format!(
                "move `{role}` to a machine without the role `{SWARM}`, or add the comment `# accept: WL199`"
            );
            let finding = Finding::warning(codes::KEYS_IN_SWARM, message);
            findings.push(finding.at(node.place(role)).hint(hint));
        }
    }
}
