//! Lets the other users of a value follow when `app env` replaces it, or names those that do not.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use windlass_model::model::stack::{Interpolated, Stack};
use windlass_model::model::{self, Model, ModelNamedSecretsExt as _, ModelStacksExt as _};
use windlass_report::report::message::Text;

use crate::app::compose::env_file::EnvFile;
use crate::app::compose::secrets::sole_secret;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::compose::variables::structural;
use crate::app::derive::{StackDraft, stack_values};
use crate::app::description::AppDescription;
use crate::app::words::is_match;

/// A value that shows where a variable of `.env` ends up.
const MARKER: &str = "windlass-marker";

/// Changes a value where the application's other settings take it from: in `.env`, or as the secret
/// that a database server shares with its clients. Returns whether the services need the variable too.
pub(super) fn set_at_origin(
    draft: &mut StackDraft<'_>,
    stack: &Stack,
    app: &AppDescription,
    name: &str,
    value: &str,
) -> Result<bool> {
    let mut files = ReleasedStack::open(&draft.change, &app.name)?;
    if files.dotenv.assignments().any(|(other, _)| other == name)
        && !structural(&files.compose, &files.dotenv).contains(name)
    {
        let mut marked = draft.change.clone();
        files.set_variable(&mut marked, name, MARKER);
        let model = model::load_partly(marked.snapshot());
        let marked = model.as_ref().and_then(|it| it.stack(&app.name));
        let uses = marked
            .map(|stack| uses(stack, |text| has_marker(stack, text)))
            .unwrap_or_default();
        let own = || uses.iter().filter(|it| app.services.contains(&it.service));
        if own().any(|it| it.setting != name) {
            files.set_variable(&mut draft.change, name, value);
            let start = Text::fill("{} is a variable of .env, and so changes ", [name]);
            draft.notes.push(
                start
                    .join(Text::list(uses.iter().map(ValueUse::words), 10))
                    .ended(),
            );
            return Ok(app.has_variable(name) && own().all(|it| it.setting != name));
        }
    }
    let old = app
        .variables
        .get(name)
        .filter(|_| stack.servers.contains_key(app.main_service()));
    if let Some((old, secret)) = old.and_then(|old| Some((old, sole_secret(old)?)))
        && sole_secret(value).is_some()
        && model::server_passwords(&draft.before).contains(&secret)
    {
        let changed = stack_values::rewrite(draft, |it| Some(it.text.replace(old, value)))?;
        let note = "The stack's clients get the database's new password too.";
        draft.notes.push(note.into());
        return Ok(changed.is_empty());
    }
    Ok(true)
}

fn has_marker(stack: &Stack, text: &Interpolated) -> bool {
    let private = text.references().filter_map(|name| stack.private.get(name));
    private
        .map(String::as_str)
        .chain([text.as_str()])
        .any(|it| it.contains(MARKER))
}

/// A variable, a mounted file or the command of a service.
struct ValueUse {
    service: String,
    setting: String,
}

impl ValueUse {
    fn words(&self) -> String {
        format!("{} of {}", self.setting, self.service)
    }
}

fn uses(stack: &Stack, has_value: impl Fn(&Interpolated) -> bool) -> Vec<ValueUse> {
    let mut all = Vec::new();
    for (name, service) in &stack.services {
        let settings = service.settings().filter(|(_, text)| has_value(text));
        let settings = BTreeSet::from_iter(settings.map(|(setting, _)| setting));
        all.extend(settings.into_iter().map(|setting| ValueUse {
            service: name.clone(),
            setting: setting.to_owned(),
        }));
    }
    all
}

/// Checks the saved draft after the variables have got these `values`. `dotenv` is as it was before.
pub(super) fn review(
    draft: &mut StackDraft<'_>,
    old: &AppDescription,
    dotenv: &EnvFile,
    values: &BTreeMap<String, String>,
) -> Result<()> {
    let after = draft.change.model()?;
    for (name, value) in values {
        refuse_broken_url(draft, &after, name, value)?;
        let in_dotenv = dotenv
            .assignments()
            .rfind(|(other, _)| other == name)
            .map(|(_, it)| it);
        let former = old
            .variables
            .get(name)
            .or(in_dotenv)
            .filter(|it| *it != value);
        let Some(secret) = former
            .and_then(|it| sole_secret(it))
            .filter(|_| sole_secret(value).is_some())
        else {
            continue;
        };
        let users = users_of(&after, &old.name, &secret);
        if !users.is_empty() {
            let start = Text::fill("The former value of {} is still in ", [name]);
            let end = ". If these need the new one, enter it with `windlass secret edit {}`.";
            draft.warnings.push(
                start
                    .join(Text::list(users, 10))
                    .join(Text::fill(end, [secret])),
            );
        }
    }
    Ok(())
}

/// The settings of the stack `own`, and the other definitions, that have this secret.
fn users_of(model: &Model, own: &str, secret: &str) -> Vec<String> {
    let mut users = model.files_naming(secret);
    for stack in model.stacks() {
        let uses = uses(stack, |text| text.references().any(|it| it == secret));
        // `x-secrets` may list it without a use.
        users.retain(|file| *file != stack.file || stack.name != own && !uses.is_empty());
        if stack.name == own {
            users.extend(uses.iter().map(ValueUse::words));
        }
    }
    users
}

fn refuse_broken_url(draft: &StackDraft<'_>, after: &Model, name: &str, value: &str) -> Result<()> {
    let secret = sole_secret(value).and_then(|it| draft.secrets.values.get(&it));
    let stack = after
        .stack(draft.name())
        .filter(|_| secret.is_some_and(|it| is_match(r"[\s#%/?@\[\]]", it.reveal())));
    let in_urls = stack.map(|it| uses(it, |text| text.as_str().contains(&format!(":{value}@"))));
    let in_urls = Vec::from_iter(in_urls.iter().flatten().map(ValueUse::words));
    ensure!(
        in_urls.is_empty(),
        "{name} is also the password in {}, where its special characters would break the URL: choose letters and digits",
        in_urls.join(" and ")
    );
    Ok(())
}
