//! Turns a node's error into a finding, with a code to look up and a hint to follow.

use windlass_model::codes::nodes;
use windlass_model::finding::Finding;

use crate::ports::NodeError;

pub fn finding(error: &NodeError) -> Finding {
    let message = error.to_string();
    match error {
        NodeError::Unreachable { node, .. } => Finding::error(nodes::UNREACHABLE, message)
            .on(node)
            .hint(format!(
                "check `ssh` in nodes/{node}.yaml, and whether the machine is up"
            )),
        NodeError::HostKey { node, .. } => Finding::error(nodes::HOST_KEY, message)
            .on(node)
            .hint(format!("compare with `ssh.host_keys` in nodes/{node}.yaml")),
        NodeError::Refused { node, drift, .. } if !drift.is_empty() => {
            let paths: Vec<&str> = drift.iter().map(|path| path.as_str()).collect();
            Finding::error(nodes::DRIFT, message).on(node).hint(format!(
                "bring the change into the repository, or run `windlass adopt {node} {}`",
                paths.join(" ")
            ))
        }
        NodeError::Refused { node, .. } => Finding::error(nodes::NODE_REFUSED, message).on(node),
        NodeError::Failed { node, log, .. } => {
            let finding = Finding::error(nodes::STEP_FAILED, message).on(node);
            match log.last() {
                Some(line) => finding.hint(format!("check the last line of its log: {line}")),
                None => finding,
            }
        }
        NodeError::Fenced { node, .. } => Finding::error(nodes::FENCED, message).on(node),
        NodeError::Stuck { node, .. } => Finding::error(nodes::STUCK, message).on(node).hint(
            format!("log in to {node} and read /var/lib/windlass/journal and the attempt's `log`"),
        ),
    }
}
