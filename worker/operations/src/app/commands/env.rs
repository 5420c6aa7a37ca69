//! `windlass app env`: lists and changes an application's variables.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use windlass_model::model::stack::Service;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Text};

use super::delivery::{AppEdit, existing};
use super::former_secrets;
use crate::app::compose::secrets::shown;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::compose::variables;
use crate::app::derive::{self, Difference, StackDraft};
use crate::app::description::AppDescription;
use crate::app::options::VariableOptions;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;

#[derive(Default)]
pub struct VariableChanges {
    pub service: Option<String>,
    pub set: VariableOptions,
    pub unset: Vec<String>,
}

pub fn list(session: &Checkout, name: &str, only: Option<&str>) -> Result<()> {
    let change = RepoChange::open(session)?;
    let (model, compose) = (change.model()?, ReleasedStack::open(&change, name)?.compose);
    only.map(|name| compose.service(name)).transpose()?;
    let mut users: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    let services = existing(&model, name)?.services.iter();
    for (user, service) in services.filter(|(user, _)| only.is_none_or(|only| only == *user)) {
        for (name, value) in &service.environment {
            let value = shown(name, value.as_str()).replace("$$", "$");
            users.entry((name, value)).or_default().push(user);
        }
    }
    let rows = users
        .iter()
        .map(|((name, value), users)| [clean(name), users.join(", "), clean(value)]);
    let (console, head) = (session.console(), ["VARIABLE", "SERVICES", "VALUE"]);
    console.text(&console.layout().table(head, &Vec::from_iter(rows)));
    Ok(())
}

pub fn change(edit: &AppEdit<'_>, changes: &VariableChanges) -> Result<()> {
    let (mut draft, console) = (edit.draft()?, edit.session.console());
    let services = plan(&mut draft, changes)?;
    draft.change.verify(edit.session)?;
    let VariableOptions { plain, secrets } = &changes.set;
    let set = plain
        .iter()
        .map(|(name, _)| name)
        .chain(secrets.iter().map(|(name, _)| name));
    let names = Text::list(BTreeSet::from_iter(set.chain(&changes.unset)), 5);
    let subject = format!("Change {} of {}", names.plain(), edit.name);
    let headline = Text::from("Changed ").join(names).words(" for ");
    let mut message = Message::new(Level::Fine, headline.join(Text::list(services, 10)).ended());
    message.about.extend(draft.all_notes());
    for warning in &draft.warnings {
        console.error(&console.layout().beside("warning: ", warning));
    }
    edit.name_recipient(&mut message);
    edit.deliver(draft.change, &subject, message)
}

/// Returns the services that it changes.
pub(crate) fn plan(draft: &mut StackDraft<'_>, changes: &VariableChanges) -> Result<Vec<String>> {
    let model = draft.before.clone();
    let stack = existing(&model, draft.name())?;
    let mut old = AppDescription::empty(&stack.name, &model);
    old.read_services(&model, stack, &draft.compose, changes.service.as_deref())?;
    let (mut new, dotenv) = (
        old.clone(),
        ReleasedStack::open(&draft.change, &old.name)?.dotenv,
    );
    let arguments = stack
        .builds
        .values()
        .flat_map(|it| it.settings.args.keys())
        .cloned()
        .collect();
    let values = variables::of_options(
        &changes.set,
        &arguments,
        &mut draft.secrets,
        &mut draft.notes,
    )?;
    for (name, value) in &values {
        if former_secrets::set_at_origin(draft, stack, &old, name, value)? {
            new.variables.insert(name.clone(), value.clone());
        }
    }
    for name in &changes.unset {
        ensure!(
            old.has_variable(name),
            "{name} is not set for {}",
            old.services.join(", ")
        );
        new.variables.remove(name);
        new.uneven_variables.remove(name);
    }
    let difference = Difference {
        old: &old,
        new: &new,
        existing: Some(stack),
    };
    derive::apply(draft, &difference)?;
    former_secrets::review(draft, &old, &dotenv, &values)?;
    let after = draft.change.model()?;
    let is_changed = |(name, service): &(&String, &Service)| {
        let before = stack.services.get(*name);
        !new.services.contains(name) && before.is_some_and(|it| !it.texts().eq(service.texts()))
    };
    let others = existing(&after, &old.name)?
        .services
        .iter()
        .filter(is_changed);
    Ok(new
        .services
        .iter()
        .chain(others.map(|(name, _)| name))
        .cloned()
        .collect())
}
