//! Warns where a component with `members` would lose its majority although nothing looks wrong:
//! with too few members, and through another component that restarts its service.

use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::model::selector::Selector;
use windlass_model::model::{Defined, Model, Node};
use windlass_model::yaml::At;

use super::inputs::Inputs;
use crate::component::Folder;
use crate::component::actions::Action;
use crate::component::validate::is_template;

pub(super) fn at_risk(inputs: &Inputs<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let folders = inputs.components.iter();
    for clustered in folders.filter(|folder| folder.definition.members.is_some()) {
        findings.extend(too_few(inputs, clustered));
        for other in inputs.components.iter() {
            let mut members = clustered.members(inputs.model);
            if other.name() != clustered.name()
                && members.any(|(name, node)| other.is_on(inputs.model, name, node))
            {
                findings.extend(interruptions(clustered, other));
            }
        }
    }
    findings
}

fn too_few(inputs: &Inputs<'_>, folder: &Folder) -> Option<Finding> {
    let (model, name) = (inputs.model, folder.name());
    // One warning is enough, about the service that applications use.
    let elects_another = inputs.components.iter().any(|other| {
        other
            .elector()
            .is_some_and(|elector| elector.value == *name)
            && other.members(model).next().is_some()
    });
    if elects_another {
        return None;
    }
    let members: Vec<_> = folder.members(model).collect();
    if let (Some(elector), [_, .., (_, last)]) = (folder.elector(), members.as_slice()) {
        let elector = inputs.components.get(elector.as_str())?;
        return too_few_voters(model, folder, elector)
            .map(|finding| finding.at(membership(model, folder, last)));
    }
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
    let finding = Finding::warning(codes::FEW_MEMBERS, message).at(membership(model, folder, node));
    let hint = format!("give {name} to three nodes or more: then one may fail");
    Some(finding.in_component(name).hint(hint))
}

fn too_few_voters(model: &Model, folder: &Folder, elector: &Folder) -> Option<Finding> {
    let (name, voters) = (folder.name(), elector.nodes(model));
    let elector = elector.name();
    let need = match voters.as_slice() {
        [] => "is on no node".to_owned(),
        [only] => format!("runs only on {only}"),
        [first, second] => format!("needs both {first} and {second}"),
        _ => return None,
    };
    let message = format!(
        "{name} keeps a copy of its data, but cannot fail over: {elector} elects its primary, and {need}"
    );
    let hint =
        format!("give {elector} to three nodes: then one may fail. The third does not need {name}");
    Some(
        Finding::warning(codes::FEW_MEMBERS, message)
            .in_component(name)
            .hint(hint),
    )
}

/// The line that makes the node a member.
fn membership(model: &Model, folder: &Folder, node: &Defined<Node>) -> Location {
    let on = folder.selector(model);
    let mut given = node.roles.iter();
    let role = given.find(|given| on.roles().contains(given));
    match (role, model.cluster.placement(folder.name().as_str()), on) {
        (Some(role), ..) => node.place(role),
        (None, Some(overridden), _) => model.cluster.place(overridden),
        (None, None, Selector::Nodes(nodes)) if !nodes.is_empty() => folder.place(&nodes[0]),
        (None, None, _) => folder.place(&folder.definition.name),
    }
}

fn interruptions(clustered: &Folder, other: &Folder) -> Vec<Finding> {
    let steps = &other.definition;
    let actions = [&steps.apply, &steps.drain, &steps.undrain, &steps.remove];
    let findings = actions.into_iter().flatten().filter_map(|action| {
        let mut units = clustered
            .definition
            .units
            .iter()
            .map(|unit| &unit.name)
            .filter(|unit| !is_template(unit));
        let (unit, at) = units.find_map(|unit| Some((unit, interrupts(action, unit)?)))?;
        Some(interruption(clustered, unit, other, at))
    });
    findings.collect()
}

/// The same for one node, once templates have named the units. `units`: those of `clustered`;
/// `stopped`: those that `other` restarts or stops.
pub(super) fn rendered_interruptions(
    (clustered, units): (&Folder, &[At<String>]),
    (other, stopped): (&Folder, &[At<String>]),
) -> Vec<Finding> {
    let findings = stopped.iter().filter_map(|at| {
        let unit = units.iter().find(|unit| is_same_unit(unit, at))?;
        Some(interruption(clustered, unit, other, at))
    });
    findings.collect()
}

fn interruption(clustered: &Folder, unit: &At<String>, other: &Folder, at: &At<String>) -> Finding {
    let name = clustered.name();
    let message = format!("this interrupts {unit} without regard to the majority of {name}");
    let hint =
        format!("move the files that need this into {name}, whose restarts wait for a majority");
    Finding::warning(codes::MEMBER_INTERRUPTED, message)
        .at(other.place(at))
        .related(clustered.place(unit), format!("the unit belongs to {name}"))
        .in_component(other.name())
        .hint(hint)
}

fn is_same_unit(one: &str, other: &str) -> bool {
    one.trim_end_matches(".service") == other.trim_end_matches(".service")
}

/// The key by which an action restarts or stops the unit.
fn interrupts<'a>(action: &'a Action, unit: &str) -> Option<&'a At<String>> {
    let is_it = |word: &str| is_same_unit(word, unit);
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
