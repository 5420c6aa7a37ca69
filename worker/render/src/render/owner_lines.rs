//! Finds the owner's line that an offered port follows from: a variable in cluster.yaml or a node's
//! file, a forward, a site. Nothing is guessed: a text that does more than name a value has no line
//! but its own.

use std::sync::OnceLock;

use serde_json::Value as Json;
use tera::Value;
use tera::value::Key;
use windlass_model::finding::Location;
use windlass_model::model::clauses::single_path;
use windlass_model::model::{Defined, Node};
use windlass_model::yaml::{self, At};

use super::each::Item;
use super::inputs::Inputs;
use crate::component::Folder;
use crate::component::placed_value::PlacedValue;
use crate::component::variables::spellings;

/// What a file holds, read when a variable is looked for.
pub(super) type ReadOnce = OnceLock<Option<PlacedValue>>;

/// The lines of one component's ports on one node.
pub(super) struct OwnerLines<'a> {
    inputs: &'a Inputs<'a>,
    folder: &'a Folder,
    node: &'a Defined<Node>,
    /// The same for all nodes.
    of_cluster: &'a ReadOnce,
    of_node: ReadOnce,
}

impl<'a> OwnerLines<'a> {
    pub(super) fn new(
        inputs: &'a Inputs<'a>,
        folder: &'a Folder,
        of_cluster: &'a ReadOnce,
        node: &'a Defined<Node>,
    ) -> Self {
        Self {
            inputs,
            folder,
            node,
            of_cluster,
            of_node: ReadOnce::new(),
        }
    }

    /// The line of the value that a text names. `item`: of `each`, with its number.
    pub(super) fn of(
        &self,
        text: &str,
        each: Option<&At<String>>,
        item: Option<&(usize, Item<'_>)>,
    ) -> Option<Location> {
        let number = item.map_or_else(String::new, |(number, _)| number.to_string());
        let mut steps: Vec<&str> = named(text)?.split('.').collect();
        let mut found = None;
        if let Some(clause) = each.and_then(|each| single_path(each))
            && steps.first() == Some(&clause.item)
        {
            let list = clause.list.split('.').chain([number.as_str()]);
            steps = list.chain(steps.into_iter().skip(1)).collect();
            found = item.and_then(|(_, item)| name_of(&item.values.first()?.1));
        }
        let model = self.inputs.model;
        match steps.as_slice() {
            ["vars", variable, rest @ ..] => self.variable(variable, rest),
            ["node", "ssh", "listen", ..] => {
                let listen = self.node.ssh.listen.as_ref();
                listen.map(|listen| self.node.place(listen))
            }
            ["forwards" | "routes", _, "listen"] => {
                let forward = model.forwards.get(found?)?;
                Some(forward.place(forward.listen.first()?))
            }
            ["sites" | "routes", _, "port"] => {
                let site = model.sites.get(found?)?;
                Some(site.place(site.port.as_ref()?))
            }
            _ => None,
        }
    }

    /// Where the owner overrides the variable; `rest` leads to a part of it.
    fn variable(&self, variable: &str, rest: &[&str]) -> Option<Location> {
        let cluster = &self.inputs.model.cluster;
        let name = self.folder.name();
        let default = self.folder.definition.vars.get(variable);
        let of_cluster = cluster
            .components
            .get(name)
            .and_then(|it| it.vars.get(variable));
        let of_node = self.node.vars.get(name.as_str());
        if of_node.is_some_and(|vars| vars.get(variable).is_some()) {
            let file = &self.node.file;
            let vars = self.written(file, &self.of_node, &["vars", name.as_str()])?;
            if let Some(part) = part(vars, variable, of_cluster.or(default), rest) {
                return located(file, part);
            }
        }
        of_cluster?;
        let keys = ["components", name.as_str(), "vars"];
        let vars = self.written(&cluster.file, self.of_cluster, &keys)?;
        located(&cluster.file, part(vars, variable, default, rest)?)
    }

    fn written<'r>(
        &self,
        file: &str,
        read: &'r ReadOnce,
        keys: &[&str],
    ) -> Option<&'r PlacedValue> {
        let bytes = self.inputs.snapshot.file(file)?;
        let document = read
            .get_or_init(|| yaml::parse(file, bytes).ok())
            .as_ref()?;
        keys.iter().try_fold(document, |at, key| at.below(key))
    }
}

/// The part of a variable that `rest` leads to, as far as it is written. `None` where the file only
/// adds to the inherited value, and the part is of that.
fn part<'v>(
    vars: &'v PlacedValue,
    variable: &str,
    inherited: Option<&Json>,
    rest: &[&str],
) -> Option<&'v PlacedValue> {
    let [plain, replacing, adding] = spellings(variable);
    let mut rest = Vec::from_iter(rest.iter().map(|step| (*step).to_owned()));
    let whole = vars.below(&plain).or_else(|| vars.below(&replacing));
    let mut at = whole.or_else(|| vars.below(&adding))?;
    match (inherited.filter(|_| whole.is_none()), rest.first_mut()) {
        (Some(Json::Array(items)), Some(index)) => {
            *index = index
                .parse::<usize>()
                .ok()?
                .checked_sub(items.len())?
                .to_string();
        }
        (Some(Json::Object(entries)), Some(key)) if entries.contains_key(key.as_str()) => {
            *key = spellings(key)
                .into_iter()
                .find(|key| at.below(key).is_some())?;
        }
        _ => {}
    }
    for step in &rest {
        let Some(below) = at.below(step) else { break };
        at = below;
    }
    Some(at)
}

fn located(file: &str, value: &PlacedValue) -> Option<Location> {
    let (line, column) = value.place()?;
    Some(Location::new(file, line, column))
}

fn name_of(item: &Value) -> Option<&str> {
    item.as_map()?.get(&Key::Str("name"))?.as_str()
}

/// The path in a text whose only expression names a value: `{{ vars.port }}/udp`.
fn named(text: &str) -> Option<&str> {
    let (before, rest) = text.split_once("{{")?;
    let (expression, after) = rest.split_once("}}")?;
    let path = expression.trim_matches(['-', ' ']);
    let is_path = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.');
    let is_alone = !before.contains("{%") && !after.contains("{%") && !after.contains("{{");
    (is_alone && path.chars().all(is_path)).then_some(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_path_names_a_value() {
        assert_eq!(named("{{ vars.port }}/udp"), Some("vars.port"));
        assert_eq!(named("{{- port -}}"), Some("port"));
        for other in [
            "8090",
            "{{ vars.port + 1 }}",
            "{{ vars.first }}:{{ vars.last }}",
            "{% if vars.port %}{{ vars.port }}{% endif %}",
        ] {
            assert_eq!(named(other), None, "{other}");
        }
    }
}
