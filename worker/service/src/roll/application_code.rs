//! The commit of its own repository that each application runs, as its stack's `x-source` records it.

use std::collections::BTreeMap;

use jiff::Timestamp;
use windlass_model::model::Model;
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::as_tree;
use windlass_report::report::message::Text;

/// By the stack's name.
pub(crate) fn of_stacks(model: &Model, snapshot: &Snapshot) -> BTreeMap<String, Text> {
    let described = model.stacks().filter_map(|stack| {
        let document = as_tree(&stack.file, snapshot.file(&stack.file)?).ok()?;
        let key = |key| document.get("x-source")?.get(key)?.text();
        let commit = Text::commit(
            key("commit")?,
            &key("subject").unwrap_or_default().replace("$$", "$"),
        );
        let time = key("time").and_then(|text| text.parse::<Timestamp>().ok());
        let time = time.map(|time| time.strftime(" of %F %R UTC").to_string());
        Some((stack.name.clone(), commit.words(time.unwrap_or_default())))
    });
    described.collect()
}
