//! `windlass app stop`, `start` and `scale`: commits that say how often and where services run.

use std::str::FromStr;

use anyhow::{Context as _, Result, bail, ensure};
use windlass_model::ids::NodeName;
use windlass_model::model;
use windlass_model::model::stack::{Service, ServiceKind, Stack};
use windlass_render::component;
use windlass_report::report::findings;
use windlass_report::report::message::{Level, Message, Text};

use super::delivery::{AppEdit, existing};
use crate::app::compose::file::{ComposeFile, list, merged};
use crate::app::derive::StackDraft;
use crate::app::history::revert::ReleaseRevert;
use crate::setup::yaml_edit::{self, scalar};

const STOPPED: &str = "x-stopped";
const NODE: &str = "x-node";
/// The limit of a Compose file.
const MOST_REPLICAS: usize = 100;

/// An argument of `app scale`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceScale {
    service: String,
    amount: Amount,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Amount {
    Count(usize),
    AllNodes,
    Nodes(Vec<NodeName>),
}

impl FromStr for ServiceScale {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const USAGE: &str = "write SERVICE=NUMBER, SERVICE=NODE,NODE or SERVICE=all";
        let (service, value) = text.split_once('=').ok_or(USAGE)?;
        let nodes = || value.split(',').map(str::parse).collect::<Result<_, _>>();
        let amount = match value.parse() {
            Ok(count) => Amount::Count(count),
            Err(_) if value == "all" => Amount::AllNodes,
            Err(_) => Amount::Nodes(nodes().map_err(|_| USAGE)?),
        };
        let service = service.to_owned();
        Ok(Self { service, amount })
    }
}

/// What one key of a service decides.
#[derive(Debug, PartialEq, Eq)]
enum Setting {
    Stopped(bool),
    Replicas(u64),
    Nodes(Vec<NodeName>),
}

impl Setting {
    /// The same setting as a service has it.
    fn of(&self, stack: &Stack, service: &Service) -> Self {
        match self {
            Self::Stopped(_) => Self::Stopped(stack.stopped.contains(service.name.as_str())),
            Self::Replicas(_) => Self::Replicas(service.replicas.value),
            Self::Nodes(_) => Self::Nodes(service.nodes.clone()),
        }
    }

    fn write(&self, compose: &mut ComposeFile, name: &str) -> Result<()> {
        let keys = compose.service(name)?;
        let deploy = keys.get("deploy");
        let (key, value) = match self {
            Self::Stopped(is_stopped) => (STOPPED, is_stopped.to_string()),
            Self::Replicas(count) if keys.get("scale").is_some() && deploy.is_none() => {
                ("scale", count.to_string())
            }
            Self::Replicas(count) => (
                "deploy",
                merged(deploy, vec![("replicas", count.to_string())]),
            ),
            Self::Nodes(nodes) if nodes.len() == 1 => (NODE, scalar(nodes[0].as_str())),
            Self::Nodes(nodes) => (NODE, list(nodes.iter().map(|it| scalar(it.as_str())))),
        };
        compose.set(name, key, &value)
    }
}

fn present(draft: &mut StackDraft<'_>) -> Result<Stack> {
    let model = draft.load()?.context("the definitions have errors")?;
    Ok(existing(&model, draft.name())?.clone())
}

fn service<'s>(stack: &'s Stack, name: &str) -> Result<&'s Service> {
    stack.services.get(name).with_context(|| {
        let names = Text::list(stack.services.keys(), 20).plain();
        format!("{} has no service {name:?}; it has {names}", stack.name)
    })
}

/// Removes a key where the service itself has it.
fn remove_own(compose: &mut ComposeFile, name: &str, key: &str) -> Result<()> {
    let path = ["services", name, key];
    compose.edit(|text| {
        Ok(yaml_edit::unverified(text, &path, None).unwrap_or_else(|| text.to_owned()))
    })
}

/// Changes one service. Those that inherit from it, by an anchor or `extends`, keep their setting.
fn apply(draft: &mut StackDraft<'_>, name: &str, wanted: &Setting) -> Result<()> {
    let before = present(draft)?;
    if wanted.of(&before, service(&before, name)?) == *wanted {
        return Ok(());
    }
    // The setting may be the default.
    match wanted {
        Setting::Stopped(_) => remove_own(&mut draft.compose, name, STOPPED)?,
        Setting::Nodes(_) => remove_own(&mut draft.compose, name, NODE)?,
        Setting::Replicas(_) => {}
    }
    let mut now = present(draft)?;
    if wanted.of(&now, service(&now, name)?) != *wanted {
        wanted.write(&mut draft.compose, name)?;
        now = present(draft)?;
    }
    for (other, old) in before.services.iter().filter(|(other, _)| *other != name) {
        let (keys, former) = (draft.compose.service(other)?, wanted.of(&before, old));
        // A job stops and starts with what it depends on.
        let is_derived = matches!(wanted, Setting::Stopped(_))
            && old.kind == ServiceKind::Job
            && [STOPPED, "extends"]
                .iter()
                .all(|key| keys.get(key).is_none());
        if !is_derived && former.of(&now, service(&now, other)?) != former {
            former.write(&mut draft.compose, other)?;
            now = present(draft)?;
        }
    }
    ensure!(
        wanted.of(&now, service(&now, name)?) == *wanted,
        "other keys in {} prevent this for {name}: see its volumes' `x-node`, its constraints and its `depends_on`",
        draft.file
    );
    Ok(())
}

pub(crate) fn plan_stop(draft: &mut StackDraft<'_>, names: &[String], stops: bool) -> Result<()> {
    for name in names {
        apply(draft, name, &Setting::Stopped(stops))?;
    }
    if names.is_empty() {
        for (name, keys) in draft.compose.section("services") {
            let own = draft.compose.field(&keys, STOPPED);
            if !stops || own.as_deref() != Some("true") {
                remove_own(&mut draft.compose, &name, STOPPED)?;
            }
        }
        draft.compose.edit(|text| match stops {
            true => yaml_edit::set(text, &[STOPPED], "true"),
            false => yaml_edit::remove_key(text, &[], STOPPED),
        })?;
        // An anchor may have the key.
        for name in present(draft)?.order.iter().filter(|_| !stops) {
            apply(draft, name, &Setting::Stopped(false))?;
        }
    }
    draft.save()
}

pub(crate) fn plan_scale(draft: &mut StackDraft<'_>, scales: &[ServiceScale]) -> Result<()> {
    let (components, _) = component::load(draft.change.snapshot());
    let runners = components.get("stacks").map(|it| it.nodes(&draft.before));
    let mut runners = runners.unwrap_or_default();
    let order = Vec::from_iter(draft.before.in_order().map(|(name, _)| name.clone()));
    runners.sort_by_key(|node| order.iter().position(|other| other == node));
    for scale in scales {
        let stack = present(draft)?;
        let setting = scaled(service(&stack, &scale.service)?, &scale.amount, &runners)?;
        if let Some(setting) = &setting {
            apply(draft, &scale.service, setting)?;
        }
        let is_stopped = scale.amount == Amount::Count(0);
        // A stop of the whole application lasts until `app start`.
        if is_stopped || draft.compose.tree.get(STOPPED).is_none() {
            apply(draft, &scale.service, &Setting::Stopped(is_stopped))?;
        }
    }
    draft.save()
}

/// `runners` are the nodes that run stacks, in their order. A number keeps the present nodes.
fn scaled(service: &Service, amount: &Amount, runners: &[NodeName]) -> Result<Option<Setting>> {
    let name = &service.name;
    let is_on_each = service.kind == ServiceKind::Published || service.global.value;
    let known = Text::list(runners.iter().map(NodeName::as_str), 20).plain();
    let chosen = match amount {
        Amount::Count(0) => return Ok(None),
        Amount::Count(count) if is_on_each => {
            ensure!(
                *count <= runners.len(),
                "{name} runs once on each node, and stacks run only on {known}"
            );
            let mut preferred = runners.to_vec();
            preferred.sort_by_key(|node| !service.nodes.contains(node));
            preferred.truncate(*count);
            preferred
        }
        Amount::Count(count) if service.kind == ServiceKind::Internal => {
            ensure!(
                *count <= MOST_REPLICAS,
                "write a number from 0 to {MOST_REPLICAS} for {name}"
            );
            return Ok(Some(Setting::Replicas(*count as u64)));
        }
        Amount::Count(1) => return Ok(None),
        Amount::Count(_) => bail!("{name} is a job, which runs once at a time"),
        Amount::AllNodes => runners.to_vec(),
        Amount::Nodes(nodes) => nodes.clone(),
    };
    if let Some(node) = chosen.iter().find(|node| !runners.contains(node)) {
        bail!("{node} runs no stacks: choose among {known}");
    }
    let ordered = runners.iter().filter(|node| chosen.contains(node));
    Ok(Some(Setting::Nodes(ordered.cloned().collect())))
}

/// Without `services`, the whole application.
pub fn stop_or_start(edit: &AppEdit<'_>, services: &[String], stops: bool) -> Result<()> {
    let revert = edit.revert()?;
    let mut draft = edit.draft_after(revert.as_ref())?;
    plan_stop(&mut draft, services, stops)?;
    let verb = if stops { "Stop" } else { "Start" };
    let subject = match services {
        [] => format!("{verb} {}", edit.name),
        _ => format!("{verb} {} of {}", services.join(", "), edit.name),
    };
    deliver(edit, revert, draft, &subject)
}

pub fn scale(edit: &AppEdit<'_>, scales: &[ServiceScale]) -> Result<()> {
    let revert = edit.revert()?;
    let mut draft = edit.draft_after(revert.as_ref())?;
    plan_scale(&mut draft, scales)?;
    let names = Vec::from_iter(scales.iter().map(|it| it.service.as_str()));
    let subject = format!("Scale {} of {}", names.join(", "), edit.name);
    deliver(edit, revert, draft, &subject)
}

fn deliver(
    edit: &AppEdit<'_>,
    revert: Option<ReleaseRevert>,
    draft: StackDraft<'_>,
    subject: &str,
) -> Result<()> {
    draft.change.verify(edit.session)?;
    let (after, snapshot) = (draft.change.model()?, draft.change.snapshot());
    let console = edit.session.console();
    let caused = model::stack_changes(&draft.before, &after, snapshot, &|_| false);
    let warnings = findings::text(
        &caused.into_iter().collect(),
        snapshot,
        edit.session.style(),
    );
    if !warnings.is_empty() {
        console.error(&warnings);
    }
    let stack = existing(&after, edit.name)?;
    let headline = Text::fill("Changed {}.", [&draft.file]);
    let mut message = Message::new(Level::Fine, headline);
    let lasting = stack.services.values();
    let lasting = lasting.filter(|it| it.kind != ServiceKind::Job);
    message.about.extend(lasting.map(|it| describe(stack, it)));
    let is_closed = |it: &Service| !it.ports.is_empty() && stack.stopped.contains(it.name.as_str());
    if stack.services.values().any(is_closed) {
        message = message.about("A stopped service's sites show their maintenance page.");
    }
    edit.deliver_after(revert, draft.change, subject, message)
}

fn describe(stack: &Stack, service: &Service) -> Text {
    let name = service.name.as_str();
    let nodes = Text::list(service.nodes.iter().map(NodeName::as_str), 5);
    match service.kind {
        _ if stack.stopped.contains(name) => Text::fill("{} is to be stopped.", [name]),
        ServiceKind::Scheduled => Text::fill("{} is to run on its schedule.", [name]),
        ServiceKind::Internal if !service.global.value => match service.replicas.value {
            1 => Text::fill("{} is to run once.", [name]),
            count => Text::fill("{} is to run {} times.", [name, &count.to_string()]),
        },
        _ => Text::fill("{} is to run on ", [name]).join(nodes).ended(),
    }
}
