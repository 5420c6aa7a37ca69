//! The warnings about stacks that need more than one snapshot: what a change does to their data, and
//! which of their files Git ignores.

use windlass_adapters::git::checkout;
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::finding::Findings;
use windlass_model::model::{self, Model};
use windlass_model::snapshot::Snapshot;
use windlass_service::pipeline::prepare::PreparedCommit;

use super::session::Session;

/// Compares with the revision `base`, or if that has errors with the last one before it that has none.
pub(super) fn changed_since(session: &Session<'_>, base: &str, new: &PreparedCommit) -> Findings {
    // The kind counts even without a stack, because removing the last one leaves data behind too.
    let has_stacks = |model: &Model| model.definitions.contains_key("stacks");
    let Some(rendered) = new
        .rendered
        .as_ref()
        .filter(|rendered| has_stacks(&rendered.model))
    else {
        return Findings::default();
    };
    let Some((before, old)) = session.last_sound_from(base) else {
        return Findings::default();
    };
    let is_replaced = |name: &str| {
        let path = path_of(name);
        let (Some(old), Some(new)) = (old.file(&path), new.snapshot.file(&path)) else {
            return false;
        };
        // `secret rotate` changes the file and not the value.
        let open = |armored| age::open(armored, session.age_identities()).ok();
        old != new && open(old).is_none_or(|value| Some(value) != open(new))
    };
    model::stack_changes(&before, &rendered.model, &new.snapshot, &is_replaced)
}

/// What a new value of this secret does to the stacks that use it.
pub(super) fn of_secret(snapshot: &Snapshot, secret: &str) -> Findings {
    let Some(model) = model::load_partly(snapshot) else {
        return Findings::default();
    };
    model::stack_changes(&model, &model, snapshot, &|name| name == secret)
}

/// `snapshot` stands for the working tree.
pub(super) fn ignored(session: &Session<'_>, snapshot: &Snapshot) -> Findings {
    model::ignored_inputs(snapshot, checkout::ignored_files(session.repo(), "stacks"))
}
