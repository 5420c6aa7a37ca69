//! Finds components that are older than the key `ssh.listen`. They read `ssh.port` alone, so a port
//! would change, or not, without a finding.

use windlass_model::codes::components as codes;
use windlass_model::finding::Finding;

use super::inputs::Inputs;

const OLD: &str = "ssh.port";
const NEW: &str = "ssh.listen";

/// The components of nodes with `ssh.listen` that read only the old key.
pub(super) fn unread(inputs: &Inputs<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (name, node) in inputs.model.in_order() {
        let Some(listen) = &node.ssh.listen else {
            continue;
        };
        if node.ssh.listens() == [node.ssh.port.get()] {
            continue;
        }
        let on_node = inputs.components.iter();
        let old = on_node.filter(|folder| {
            folder.is_on(inputs.model, name, node) && folder.mentions(OLD) && !folder.mentions(NEW)
        });
        findings.extend(old.map(|folder| {
            let component = folder.name();
            let message = format!("the component `{component}` ignores `ssh.listen`");
            Finding::warning(codes::UNREAD, message)
                .at(node.place(listen))
                .hint(format!(
                    "put `node.ssh.listen` where it has `node.ssh.port`. For one of the starter's: {}",
                    how_to_update(component.as_str())
                ))
        }));
    }
    findings
}

/// How to get today's copies of the starter's components, given with blanks between them.
pub(super) fn how_to_update(component: &str) -> String {
    format!("run `windlass component update {component}`, which keeps your own changes")
}
