//! Lets the other users of a value follow when `app env` replaces it, or names those that do not.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};
use windlass_model::model::compose_syntax::variables_in;
use windlass_model::model::stack::{Interpolated, Stack};
use windlass_model::model::{self, Model};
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
    refuse_beside_file(stack, app, name)?;
    match set_in_dotenv(draft, app, name, value)? {
        Some(is_needed) => Ok(is_needed),
        None => Ok(!set_for_clients(draft, stack, app, name, value)?),
    }
}

/// An image that reads `NAME_FILE` ignores `NAME`, or refuses to start with both.
fn refuse_beside_file(stack: &Stack, app: &AppDescription, name: &str) -> Result<()> {
    let path = app.variables.get(&format!("{name}_FILE"));
    let files = stack
        .services
        .get(app.main_service())
        .into_iter()
        .flat_map(|it| &it.files);
    let mut texts = files
        .filter(|file| Some(&file.target) == path)
        .flat_map(|file| &file.text);
    if let Some(secret) = texts.find_map(|text| text.references().next()) {
        bail!(
            "{} reads {name} from the file in {name}_FILE: change its value with `windlass secret edit {secret}`",
            app.main_service()
        );
    }
    Ok(())
}

/// Changes a variable of `.env` that the services get under another name. If so, returns whether
/// they need it under its own name too.
fn set_in_dotenv(
    draft: &mut StackDraft<'_>,
    app: &AppDescription,
    name: &str,
    value: &str,
) -> Result<Option<bool>> {
    let mut files = ReleasedStack::open(&draft.change, &app.name)?;
    if files
        .dotenv
        .assignments()
        .rfind(|(other, _)| other == name)
        .is_none()
    {
        return Ok(None);
    }
    let is_structural = structural(&files.compose, &files.dotenv).contains(name);
    let mut marked = draft.change.clone();
    files.set_variable(&mut marked, name, MARKER);
    let model = model::load_partly(marked.snapshot());
    let marked = model.as_ref().and_then(|it| it.stack(&app.name));
    let uses = marked
        .map(|stack| uses(stack, |text| has_marker(stack, text)))
        .unwrap_or_default();
    let (own, others): (Vec<_>, Vec<_>) = uses
        .iter()
        .partition(|it| app.services.contains(&it.service));
    // An image's name or a build argument cannot hold a secret.
    let is_possible = !is_structural || variables_in(value).next().is_none();
    if is_possible && own.iter().any(|it| it.setting != name) {
        files.set_variable(&mut draft.change, name, value);
        let start = Text::fill("{} is a variable of .env, and so changes ", [name]);
        let settings = Text::list(uses.iter().map(ValueUse::words), 10);
        draft.notes.push(start.join(settings).ended());
        return Ok(Some(
            app.has_variable(name) && own.iter().all(|it| it.setting != name),
        ));
    }
    let unchanged = own
        .into_iter()
        .filter(|it| it.setting != name)
        .chain(others);
    let mut unchanged = Vec::from_iter(unchanged.map(ValueUse::words));
    unchanged.extend(is_structural.then(|| "the Compose file".to_owned()));
    if !unchanged.is_empty() {
        let start = Text::fill(
            "stacks/{}/.env keeps its own value of {}, for ",
            [&app.name, name],
        );
        draft
            .notes
            .push(start.join(Text::list(unchanged, 10)).ended());
    }
    Ok(None)
}

/// Gives a server's new password to its clients, and returns whether it has. A secret that is also
/// a key, or the password of a second server, stays: `review` then names its users.
fn set_for_clients(
    draft: &mut StackDraft<'_>,
    stack: &Stack,
    app: &AppDescription,
    name: &str,
    value: &str,
) -> Result<bool> {
    let Some(secret) = app.variables.get(name).and_then(|old| sole_secret(old)) else {
        return Ok(false);
    };
    let users = uses(stack, |text| text.references().any(|it| it == secret));
    let servers = users
        .iter()
        .map(|it| &it.service)
        .filter(|it| stack.servers.contains_key(*it));
    if sole_secret(value).is_none()
        || !BTreeSet::from_iter(servers)
            .into_iter()
            .eq([app.main_service()])
        || !model::server_passwords(&draft.before).contains(&secret)
        || model::uses_beyond_logins(&draft.before).contains_key(&secret)
    {
        return Ok(false);
    }
    let old = format!("${{{secret}}}");
    let changed = stack_values::rewrite(draft, |it| Some(it.text.replace(&old, value)))?;
    let settings = Text::list(users.iter().map(ValueUse::words), 10);
    draft
        .notes
        .push(Text::from("The new password is in ").join(settings).ended());
    Ok(!changed.is_empty())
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
            let end = ". If all of these need the new one, enter it with `windlass secret edit {}`. Otherwise give single ones {} with `windlass app env`.";
            draft.warnings.push(
                start
                    .join(Text::list(users, 10))
                    .join(Text::fill(end, [&secret, value])),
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
