//! Warns where a component with `members` would lose its majority although nothing looks wrong:
//! with too few members, and through another component that restarts its service.

use super::inputs::Inputs;
use crate::codes::components as codes;
use crate::component::Folder;
use crate::component::actions::Action;
use crate::component::format::Selector;
use crate::finding::{Finding, Location};
use crate::model::{Defined, Model, Node};
use crate::yaml::At;

pub(super) fn at_risk(inputs: &Inputs<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let folders = inputs.components.iter();
    for clustered in folders.filter(|folder| folder.definition.members.is_some()) {
        findings.extend(too_few(inputs.model, clustered));
        for other in inputs.components.iter() {
            let mut members = clustered.members(inputs.model);
            if other.name() != clustered.name()
                && members.any(|(name, node)| other.is_on(name, node))
            {
                findings.extend(interruptions(clustered, other));
            }
        }
    }
    findings
}

fn too_few(model: &Model, folder: &Folder) -> Option<Finding> {
    let name = folder.name();
    let members: Vec<_> = folder.members(model).collect();
    let (message, node) = match members.as_slice() {
        // With a single machine nobody expects more.
        [(only, node)] if model.nodes.len() > 1 => (
            format!("{name} survives no failure: {only} is its only member"),
            node,
        ),
        [(first, _), (second, node)] => (
            format!(
                "{name} survives no failure: of its two members, {first} and {second}, neither has a majority alone"
            ),
            node,
        ),
        _ => return None,
    };
    let finding = Finding::warning(codes::FEW_MEMBERS, message).at(membership(folder, node));
    let hint = format!("give {name} to three nodes or more: then one may fail");
    Some(finding.in_component(name).hint(hint))
}

/// The line that makes the node a member.
fn membership(folder: &Folder, node: &Defined<Node>) -> Location {
    let roles = match &folder.definition.on {
        Selector::Role(role) => std::slice::from_ref(role),
        Selector::Roles(roles) => roles.as_slice(),
        Selector::Nodes(_) | Selector::All => &[],
    };
    let mut given = node.roles.iter();
    let role = given.find(|given| roles.iter().any(|role| role.as_str() == given.as_str()));
    match (role, &folder.definition.on) {
        (Some(role), _) => node.place(role),
        (None, Selector::Nodes(nodes)) if !nodes.is_empty() => folder.place(&nodes[0]),
        (None, _) => folder.place(&folder.definition.name),
    }
}

fn interruptions(clustered: &Folder, other: &Folder) -> Vec<Finding> {
    let steps = &other.definition;
    let actions = [&steps.apply, &steps.drain, &steps.undrain, &steps.remove];
    let findings = actions.into_iter().flatten().filter_map(|action| {
        let mut units = clustered.definition.units.iter();
        let (unit, at) = units.find_map(|unit| Some((unit, interrupts(action, unit)?)))?;
        let name = clustered.name();
        let message = format!("this interrupts {unit} without regard to the majority of {name}");
        let hint = format!(
            "move the files that need this into {name}, whose restarts wait for a majority"
        );
        let finding = Finding::warning(codes::MEMBER_INTERRUPTED, message)
            .at(other.place(at))
            .related(clustered.place(unit), format!("the unit belongs to {name}"));
        Some(finding.in_component(other.name()).hint(hint))
    });
    findings.collect()
}

/// The key by which an action restarts or stops the unit.
fn interrupts<'a>(action: &'a Action, unit: &str) -> Option<&'a At<String>> {
    let is_it = |word: &str| word.trim_end_matches(".service") == unit.trim_end_matches(".service");
    let is_interruption = |command: &str| {
        let words = || {
            command
                .split_whitespace()
                .map(|word| word.trim_matches(['"', '\'']))
        };
        words().any(|word| word.ends_with("systemctl") || word == "service")
            && words().any(|word| word.ends_with("restart") || word == "stop")
            && words().any(is_it)
    };
    let mut named = action.restart.iter().chain(&action.stop);
    let run = action.run.as_ref();
    let by_shell = || run.filter(|run| run.split(['\n', ';', '&', '|']).any(is_interruption));
    named.find(|at| is_it(at)).or_else(by_shell)
}
