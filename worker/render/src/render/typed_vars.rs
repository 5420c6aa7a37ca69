//! Reads all variables that the definitions set by the types of their components. The model that
//! is rendered has them in their normal form, and what a file adds already joined with what it
//! inherits.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::{Map, Value};
use windlass_model::finding::{Findings, Severity};
use windlass_model::model::definitions::OwnVars;
use windlass_model::model::{Defined, Model, Node};
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;

use super::inputs::Inputs;
use super::lockouts::lockouts;
use super::slow_failover::slow_failover;
use super::values::lines_of;
use super::worker_login::ended_logins;
use crate::component::definition_vars::{DefinitionVars, LineRules};
use crate::component::variables::{Layer, VarReader, findings_in};
use crate::component::{Components, Folder};

type Vars = Map<String, Value>;
type Declared = fn(&DefinitionVars) -> &BTreeMap<String, LineRules>;

/// The model is copied only where a value differs from what is written.
pub(super) fn typed<'a>(inputs: &Inputs<'a>) -> (Cow<'a, Model>, Findings) {
    let written = inputs.model;
    let networks = Vec::from_iter(written.cluster.networks.keys().map(|name| name.as_str()));
    let mut typing = Typing {
        inputs: *inputs,
        networks: &networks,
        findings: Findings::default(),
    };
    let mut model = Cow::Borrowed(written);
    typing.cluster(&mut model);
    // What the nodes inherit is unknown, so their problems might only follow from that.
    let inherits = !typing.findings.has_errors();
    for (name, node) in &written.nodes {
        let vars = typing.node(&model, node, inherits);
        if vars != node.vars
            && let Some(node) = model.to_mut().nodes.get_mut(name)
        {
            node.make_mut().vars = vars;
        }
    }
    for (name, site) in &written.sites {
        if let Some(vars) = typing.definition(&site.file, &site.vars, |it| &it.sites)
            && let Some(site) = model.to_mut().sites.get_mut(name)
        {
            site.make_mut().vars = vars;
        }
    }
    for (name, forward) in &written.forwards {
        if let Some(vars) = typing.definition(&forward.file, &forward.vars, |it| &it.forwards)
            && let Some(forward) = model.to_mut().forwards.get_mut(name)
        {
            forward.make_mut().vars = vars;
        }
    }
    for (name, zone) in &written.zones {
        if let Some(vars) = typing.definition(&zone.file, &zone.vars, |it| &it.zones)
            && let Some(zone) = model.to_mut().zones.get_mut(name)
        {
            zone.make_mut().vars = vars;
        }
    }
    (model, typing.findings)
}

/// The same for a commit that is known to render.
pub fn typed_model(model: &Model, components: &Components) -> Model {
    without_files(model, components).0
}

/// What is wrong with the variables, without the lines at which it is written.
pub fn variable_findings(model: &Model, components: &Components) -> Findings {
    without_files(model, components).1
}

fn without_files(model: &Model, components: &Components) -> (Model, Findings) {
    let inputs = Inputs {
        snapshot: &Snapshot::default(),
        model,
        components,
        materials: &RenderSecrets::none(SecretText::new("")),
    };
    let (model, mut findings) = typed(&inputs);
    let inputs = Inputs {
        model: &model,
        ..inputs
    };
    findings.extend(lockouts(&inputs));
    findings.extend(ended_logins(&inputs));
    findings.extend(slow_failover(&inputs));
    (model.into_owned(), findings)
}

struct Typing<'a> {
    inputs: Inputs<'a>,
    networks: &'a [&'a str],
    findings: Findings,
}

impl<'a> Typing<'a> {
    /// A component that no node has yet may name a network that comes with its first node.
    fn reader(&self, folder: &Folder) -> VarReader<'a> {
        let is_used = folder.members(self.inputs.model).next().is_some();
        VarReader::new(is_used.then_some(self.networks))
    }

    fn bytes(&self, file: &str) -> &'a [u8] {
        self.inputs.snapshot.file(file).unwrap_or_default()
    }

    fn cluster(&mut self, model: &mut Cow<'_, Model>) {
        let cluster = &self.inputs.model.cluster;
        let mut problems = Vec::new();
        for (name, written) in &cluster.components {
            let Some(folder) = self.inputs.components.get(name.as_str()) else {
                continue;
            };
            let mut reader = self.reader(folder);
            let vars = layer(folder, None).lay(&mut reader, &written.vars);
            let keys = vec!["components", name.as_str(), "vars"];
            problems.extend(reader.problems.into_iter().map(|it| (keys.clone(), it)));
            if vars != written.vars
                && let Some(entry) = model.to_mut().cluster.make_mut().components.get_mut(name)
            {
                entry.vars = vars;
            }
        }
        let found = findings_in(&cluster.file, self.bytes(&cluster.file), problems);
        self.findings.extend(found);
    }

    /// `model` has the result for cluster.yaml.
    fn node(&mut self, model: &Model, node: &Defined<Node>, inherits: bool) -> Vars {
        let mut vars = node.vars.clone();
        let mut problems = Vec::new();
        for (name, written) in &node.vars {
            let folder = self.inputs.components.get(name);
            let Some((folder, written)) = folder.zip(written.as_object()) else {
                continue;
            };
            let of_cluster = model.cluster.components.get(folder.name());
            let mut reader = self.reader(folder);
            let laid = layer(folder, of_cluster.map(|it| &it.vars)).lay(&mut reader, written);
            vars.insert(name.clone(), laid.into());
            let keys = vec!["vars", name.as_str()];
            problems.extend(reader.problems.into_iter().map(|it| (keys.clone(), it)));
        }
        let found = findings_in(&node.file, self.bytes(&node.file), problems).into_iter();
        let found = found.filter(|it| inherits || it.severity == Severity::Error);
        self.findings.extend(found);
        vars
    }

    /// The variables of a site, forward or zone; `None` where they stay as they are written.
    fn definition(&mut self, file: &str, written: &OwnVars, declared: Declared) -> Option<OwnVars> {
        let mut vars = written.clone();
        let mut problems = Vec::new();
        for (name, values) in &mut vars {
            let Some(folder) = self.inputs.components.get(name.as_str()) else {
                continue;
            };
            let mut reader = self.reader(folder);
            for (key, value) in values {
                // `own_lines` reports unknown variables, and those that are not the lines they must be.
                let rules = declared(&folder.definition.definition_vars).get(key);
                let fits =
                    |it: &LineRules| *it == LineRules::default() || lines_of(value).is_some();
                if rules.is_some_and(fits)
                    && let Some(var_type) = folder.var_types.get(key)
                {
                    value.value = reader.variable(key, var_type, value);
                }
            }
            let keys = vec!["vars", folder.name().as_str()];
            problems.extend(reader.problems.into_iter().map(|it| (keys.clone(), it)));
        }
        if !problems.is_empty() {
            self.findings
                .extend(findings_in(file, self.bytes(file), problems));
        }
        (vars != *written).then_some(vars)
    }
}

fn layer<'t, 'v>(folder: &'t Folder, of_cluster: Option<&'v Vars>) -> Layer<'t, 'v>
where
    't: 'v,
{
    Layer {
        types: &folder.var_types,
        defaults: &folder.definition.vars,
        of_cluster,
    }
}
