//! Lets health checks accept the host keys of a pushed commit that is not rolled out, as after the
//! failed roll to a replaced machine. That commit has passed the signature check, and its plan has
//! used the same keys. Whatever changes a node must not use this.

use windlass_adapters::queue::EventKind;
use windlass_adapters::store::latest_roll::ROLLBACK;
use windlass_adapters::store::reports::Report;
use windlass_model::model::Model;

/// Whether the report's commit was the branch's newest, and got as far as a plan.
pub fn is_planned_push(report: &Report) -> bool {
    report.bundle.is_some()
        && report.trigger != ROLLBACK
        && report.trigger != EventKind::Certificate.word()
}

/// The `rolled` definitions, in which each node also has its keys of `pushed`.
pub fn added(rolled: &Model, pushed: Option<&Model>) -> Model {
    let mut model = rolled.clone();
    for (name, newer) in pushed.iter().flat_map(|pushed| &pushed.nodes) {
        let Some(node) = model.nodes.get_mut(name) else {
            continue;
        };
        for key in &newer.ssh.host_keys {
            if !node
                .ssh
                .host_keys
                .iter()
                .any(|known| known.value == key.value)
            {
                node.make_mut().ssh.host_keys.push(key.clone());
            }
        }
    }
    model
}
