//! Keeps unchanged secret files out of a preview. It renders them from stand-ins, so they always
//! differ from the nodes' real files. If base and pull request render a secret file to the same
//! bytes, it counts as what the node holds.

use windlass_engine::observed::{NodeObservation, Observed};
use windlass_model::release::Bundle;
use windlass_model::stored::release_digest;

pub(super) fn keep_unchanged(head: &Bundle, base: &Bundle, observed: &Observed) -> Bundle {
    let mut releases = head.releases.clone();
    for (node, release) in &mut releases {
        let (Some(base), Some(NodeObservation::State(state))) =
            (base.releases.get(node), observed.nodes.get(node))
        else {
            continue;
        };
        let Some(held) = &state.current else {
            continue;
        };
        for (path, file) in &mut release.meta.files {
            let before = base.meta.files.get(path).filter(|old| old.secret);
            let same = before.is_some_and(|old| old.digest == file.digest);
            if let Some(held) = held.files.get(path).filter(|held| held.secret)
                && file.secret
                && same
            {
                file.digest = held.digest;
            }
        }
        release.meta.digest = release_digest(&release.meta, &release.meta.files);
    }
    let mut bundle = Bundle::new(head.commit.clone(), releases);
    bundle.incomplete.clone_from(&head.incomplete);
    bundle.pending.clone_from(&head.pending);
    bundle.ports.clone_from(&head.ports);
    bundle
}
