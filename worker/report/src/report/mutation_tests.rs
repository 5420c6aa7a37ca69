//! Whatever the files hold, loading ends with a model, or with findings that can be shown.

use proptest::prelude::*;
use proptest::sample::Index;
use windlass_model::model::example::snapshot;
use windlass_model::model::{ModelCache, derive, load, load_cached};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};

use super::findings;

/// The example with a few bytes of a few files replaced, removed or doubled.
fn mutated() -> impl Strategy<Value = Snapshot> {
    let mutation = (
        any::<Index>(),
        any::<Index>(),
        0..20_usize,
        "[-a-z0-9:{}\\[\\]\"&* \n#,|>%@]{0,6}",
    );
    proptest::collection::vec(mutation, 1..6).prop_map(|mutations| {
        let mut snapshot = snapshot();
        let paths: Vec<String> = snapshot.entries.keys().cloned().collect();
        for (file, at, length, text) in mutations {
            let path = file.get(&paths);
            let mut bytes = snapshot.file(path).unwrap_or_default().to_vec();
            let start = at.index(bytes.len() + 1);
            let end = (start + length).min(bytes.len());
            bytes.splice(start..end, text.bytes());
            snapshot
                .entries
                .insert(path.clone(), SnapshotEntry::File(bytes.into()));
        }
        snapshot
    })
}

proptest! {
    #[test]
    fn loading_ends_with_a_model_or_with_errors(snapshot in mutated()) {
        let loaded = load(&snapshot);
        prop_assert_eq!(loaded.model.is_none(), loaded.findings.has_errors());
        if let Some(model) = &loaded.model {
            derive::zones(model);
        }
        findings::text(&loaded.findings, &snapshot, findings::Style::Plain);
    }

    #[test]
    fn loading_twice_tells_the_same(snapshot in mutated()) {
        let shared = ModelCache::default();
        let (first, second, third) =
            (load_cached(&snapshot, &shared), load_cached(&snapshot, &shared), load(&snapshot));
        prop_assert_eq!(&first.findings, &second.findings);
        prop_assert_eq!(&first.findings, &third.findings);
        prop_assert_eq!(&first.model, &second.model);
    }
}
