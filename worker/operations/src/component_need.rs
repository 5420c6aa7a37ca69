//! The one check that a repository's component is new enough for a command. Old pins and copies
//! check, render and roll, but a command that needs more refuses, and has no other way.

use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::snapshot::Snapshot;

use crate::setup::yaml_edit;

/// What a command needs of a component.
#[derive(Clone, Copy)]
pub enum ComponentNeed<'a> {
    /// A key of its component.yaml, by its path: a task, an argument, a variable or an offer.
    Key(&'a [&'a str]),
    /// An item of `features` in the schema of the kind that has the component's name.
    Feature(&'a str),
    /// A file in its folder.
    File(&'a str),
}

impl ComponentNeed<'_> {
    /// Fails if the component lacks this. One that is absent or unreadable passes, because an
    /// update would not help there.
    pub fn require(self, snapshot: &Snapshot, component: &str) -> Result<()> {
        let file = |name: &str| snapshot.file(&format!("components/{component}/{name}"));
        let read =
            |name: &str, path: &[&str]| yaml_edit::get(str::from_utf8(file(name)?).ok()?, path);
        if read("component.yaml", &[]).is_none() {
            return Ok(());
        }
        let is_met = match self {
            Self::Key(path) => read("component.yaml", path).is_some(),
            Self::Feature(name) => matches!(
                read(&format!("kinds/{component}.json"), &["features"]),
                Some(Value::Array(features)) if features.contains(&Value::from(name))
            ),
            Self::File(name) => file(name).is_some(),
        };
        refuse_outdated(&Vec::from_iter((!is_met).then(|| component.to_owned())))
    }
}

/// Fails if there are any such components.
pub(crate) fn refuse_outdated(components: &[String]) -> Result<()> {
    ensure!(
        components.is_empty(),
        "this command needs a newer version of {}: run `windlass component update` first",
        components.join(", ")
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::ComponentNeed::{Feature, File, Key};
    use super::*;

    #[test]
    fn only_a_component_that_lacks_what_is_needed_is_refused() {
        let definition = "tasks: { top: { args: { stack: {} } } }";
        let files = [
            ("components/stacks/component.yaml", definition),
            (
                "components/stacks/kinds/stacks.json",
                r#"{ "features": ["builds"] }"#,
            ),
            ("components/stacks/top.py", ""),
            ("components/broken/component.yaml", "tasks: ["),
        ];
        let snapshot = Snapshot::of_texts("HEAD", files);
        let refusal =
            "this command needs a newer version of stacks: run `windlass component update` first";
        for (component, need, expected) in [
            ("stacks", Key(&["tasks", "top", "args", "stack"]), None),
            (
                "stacks",
                Key(&["tasks", "top", "args", "all"]),
                Some(refusal),
            ),
            ("stacks", Feature("builds"), None),
            ("stacks", Feature("stopped"), Some(refusal)),
            ("stacks", File("top.py"), None),
            ("stacks", File("logs.py"), Some(refusal)),
            ("broken", Key(&["tasks", "top"]), None),
            ("absent", Key(&["tasks", "top"]), None),
        ] {
            let error = need.require(&snapshot, component).err();
            assert_eq!(error.map(|error| error.to_string()).as_deref(), expected);
        }
    }
}
