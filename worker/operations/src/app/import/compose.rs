//! Makes a stack of the owner's Compose file: copies what it refers to, and encrypts its passwords.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, ensure};
use windlass_model::model::compose_syntax::variables_in;
use windlass_model::yaml::Written;
use windlass_report::report::message::Text;

use crate::app::compose::file::{ComposeFile, EnvironmentEntry, context, flow, is_built, items, leaves, list, literal, short_or};
use crate::app::derive::draft::StackDraft;
use crate::app::compose::env_file::EnvFile;
use crate::app::source::folder::read_text;
use crate::app::source::git_context::GitContext;
use crate::app::names::{file_name, folder_of, normalized};
use crate::app::source::paths;
use crate::app::source::paths::{PathUse, UsedPath};
use crate::app::proposal::{AppProject, ProjectEnv};
use crate::setup::yaml_edit;

/// For the variables of the command line that the Compose file does not know.
const SETTINGS_FILE: &str = "windlass.env";
const TAKE_SECRETS: [&str; 6] = [
    "command",
    "content",
    "entrypoint",
    "environment",
    "labels",
    "test",
];

pub(crate) fn compose(
    draft: &mut StackDraft<'_>,
    file: &Path,
    project: AppProject,
) -> Result<ComposeFile> {
    let dir = folder_of(file);
    let AppProject {
        mut compose,
        mut env_files,
        ..
    } = project;
    let is_variable = env_files
        .get(Path::new(".env"))
        .map(|env| paths::variables(&compose, &env.file))
        .unwrap_or_default();
    let application = draft.application(&compose)?;
    for (path, env) in &mut env_files {
        seal_env_file(draft, &compose, dir, path, env, &is_variable)?;
    }

    let used = paths::used(&compose, dir);
    paths::exclude_private(file, &used, &mut draft.copy);
    draft.copy.exclude(&dir.join(".env"));
    for path in &used {
        path.copy(&compose, &used, &mut draft.copy)?;
        let within = normalized(path.from.strip_prefix(dir).unwrap_or(&path.from));
        if let (PathUse::EnvFile { .. }, Some(env)) = (&path.usage, env_files.get(&within)) {
            draft
                .copy
                .files
                .insert(path.to.clone(), env.file.text().into());
        }
    }
    let (mut changes, further) = settings(draft, &application, &is_variable);
    changes.extend(shared_secrets(draft, &compose));
    changes.extend(moved(&used));
    changes.extend(pinned_contexts(&compose)?);
    compose.replace(changes)?;
    seal_environment(draft, &mut compose)?;
    for path in &used {
        adapt(draft, &mut compose, path)?;
    }
    if !further.entries.is_empty() {
        draft
            .copy
            .files
            .insert(SETTINGS_FILE.to_owned(), further.text().into());
        for (name, _) in &application {
            compose.append(name, "env_file", SETTINGS_FILE)?;
        }
    }
    compose.set_contexts(&draft.copy.pinned(&compose))?;
    draft.notes.dedup();
    note_overrides(draft, file);
    Ok(compose)
}

/// Writes the options' values into an env file at `path` below `dir`, and encrypts its secrets.
fn seal_env_file(
    draft: &mut StackDraft<'_>,
    compose: &ComposeFile,
    dir: &Path,
    path: &Path,
    env: &mut ProjectEnv,
    is_variable: &BTreeSet<String>,
) -> Result<()> {
    let is_dotenv = path == Path::new(".env");
    for (name, value) in &draft.settings {
        let is_replaced =
            |old: &(String, String)| old.0 == *name && draft.proposal.replaced.contains(old);
        if is_dotenv && is_variable.contains(name)
            || env.file.assignments().any(is_replaced)
            || env.file.assignments().any(|(other, _)| other == name)
                && (is_dotenv || name.contains("PASS"))
        {
            env.file.set(name, value);
        }
    }
    let mut readable = if is_dotenv {
        structural(compose, &env.file)
    } else {
        BTreeSet::new()
    };
    readable.extend(draft.settings.keys().cloned());
    readable.extend(
        env.file
            .assignments()
            .filter(|_| env.is_sample)
            .map(|(name, _)| name.clone()),
    );
    draft.secrets.seal(
        &dir.join(path).display().to_string(),
        &mut env.file,
        &readable,
    )?;
    if is_dotenv && (!env.file.entries.is_empty() || dir.join(path).is_file()) {
        draft
            .copy
            .files
            .insert(".env".to_owned(), env.file.text().into());
    }
    Ok(())
}

fn note_overrides(draft: &mut StackDraft<'_>, file: &Path) {
    for ending in ["override.yaml", "override.yml"] {
        let other = file.with_extension(ending);
        let note = Text::fill("{} was not read.", [file_name(&other)]);
        draft.notes.extend(other.exists().then_some(note));
    }
}

/// The variables that end up where the loader takes no secret.
fn structural(compose: &ComposeFile, dotenv: &EnvFile) -> BTreeSet<String> {
    let sections = compose
        .tree
        .entries()
        .iter()
        .filter(|(key, node)| !key.starts_with("x-") || node.text().is_some());
    let nodes = sections.flat_map(|(_, node)| leaves(node, &TAKE_SECRETS));
    let used = nodes.filter_map(|node| node.text()).flat_map(variables_in);
    let mut names: BTreeSet<String> = used.map(str::to_owned).collect();
    names.extend(paths::bare_arguments(compose));
    for (name, value) in dotenv.assignments().rev() {
        if names.contains(name) {
            names.extend(variables_in(value).map(str::to_owned));
        }
    }
    names
}

/// The command line's variables replace entries of `environment`. The others need an env file.
fn settings(
    draft: &StackDraft<'_>,
    application: &[(String, Written)],
    variables: &BTreeSet<String>,
) -> (Vec<(Written, String)>, EnvFile) {
    let (mut changes, mut further) = (Vec::new(), EnvFile::default());
    for (name, value) in draft.settings.iter().rev() {
        let is_proposed = draft.proposal.settings.contains_key(name) || name == "DATABASE_URL";
        if variables.contains(name) && !is_proposed {
            continue;
        }
        for (_, service) in application {
            match EnvironmentEntry::all(service)
                .iter()
                .rfind(|entry| entry.name == name)
            {
                Some(entry) => changes.extend(entry.changed_to(value)),
                None => further.set(name, value),
            }
        }
    }
    (changes, further)
}

/// The entries of any service that have a value which the command line's secrets replace.
fn shared_secrets(draft: &StackDraft<'_>, compose: &ComposeFile) -> Vec<(Written, String)> {
    let mut changes = Vec::new();
    for (_, service) in compose.services() {
        changes.extend(EnvironmentEntry::all(&service).iter().filter_map(|entry| {
            let old = (entry.name.to_owned(), entry.value?.to_owned());
            let (name, _) = draft.proposal.replaced.get(&old)?;
            entry.changed_to(draft.settings.get(name)?)
        }));
    }
    changes
}

fn pinned_contexts(compose: &ComposeFile) -> Result<Vec<(Written, String)>> {
    let mut changes = Vec::new();
    for (_, service) in compose
        .services()
        .iter()
        .filter(|(_, service)| is_built(service))
    {
        if let Some(node) = context(service)
            && let Some(written) = compose.value(node)
            && let Some(mut remote) = GitContext::parse(&written)
        {
            remote.refuse_login()?;
            remote.pin()?;
            let pinned = remote.to_string();
            changes.extend((pinned != written).then(|| (node.clone(), literal(&pinned))));
        }
    }
    Ok(changes)
}

fn seal_environment(draft: &mut StackDraft<'_>, compose: &mut ComposeFile) -> Result<()> {
    let mut changes = Vec::new();
    for (_, service) in compose.section("services") {
        changes.extend(EnvironmentEntry::all(&service).iter().filter_map(|entry| {
            entry.changed_to(&draft.secrets.if_password(entry.name, entry.value?)?)
        }));
    }
    compose.replace(changes)
}

/// What a path needs beyond a copy.
fn adapt(draft: &mut StackDraft<'_>, compose: &mut ComposeFile, path: &UsedPath) -> Result<()> {
    let (user, shown) = (
        path.user.as_str(),
        path.from
            .strip_prefix(folder_of(Path::new(&compose.path)))
            .map_or_else(
                |_| path.to.clone(),
                |inner| format!("./{}", inner.display()),
            ),
    );
    match &path.usage {
        PathUse::Context { .. } => build_here(compose, path)?,
        PathUse::Sources => {
            unmount(compose, path)?;
            let words = "{} no longer mounts {}, because its image has the sources. What it writes there is not kept.";
            draft.notes.push(Text::fill(words, [user, &shown]));
        }
        PathUse::Data
            if path
                .from
                .read_dir()
                .is_ok_and(|mut files| files.next().is_some()) =>
        {
            let words = "{} counts as data, so it is not copied and starts empty. A folder that is mounted with :ro is copied.";
            draft.notes.push(Text::fill(words, [shown]));
        }
        PathUse::EnvFile { is_raw } if path.from.exists() => {
            ensure!(
                !is_raw,
                "{}: remove `format: raw`, with which no secret can be encrypted",
                compose.place(&path.node)
            );
        }
        PathUse::Secret if path.from.exists() => {
            let name = draft.secrets.store(user, &read_text(&path.from)?);
            let stored = format!("{{ external: true, name: {name} }}");
            compose.edit(|text| yaml_edit::set(text, &["secrets", user], &stored))?;
        }
        _ => {}
    }
    Ok(())
}

/// The new texts of the paths that have another place in the stack.
pub(crate) fn moved(used: &[UsedPath]) -> impl Iterator<Item = (Written, String)> {
    used.iter()
        .filter(|path| !path.node.is_map() && path.usage != PathUse::Sources)
        .filter_map(|path| Some((path.node.clone(), path.rewritten.clone()?)))
}

pub(crate) fn unmount(compose: &mut ComposeFile, path: &UsedPath) -> Result<()> {
    let service = compose.service(&path.user)?;
    let kept = items(&service, "volumes")
        .iter()
        .filter(|item| short_or(item, "source").and_then(|node| node.text()) != path.node.text());
    compose.set(&path.user, "volumes", &list(kept.map(flow)))
}

/// Beside `build`, `image` names the result, which other services may use. No registry has it.
pub(crate) fn build_here(compose: &mut ComposeFile, path: &UsedPath) -> Result<()> {
    if path.node.is_map() {
        compose.set_in_build(&path.user, "context", format!("./{}", path.to))?;
    }
    let service = compose.service(&path.user)?;
    let (Some(image), Some(build)) = (service.get("image"), service.get("build")) else {
        return Ok(());
    };
    for (name, other) in compose.services() {
        if other
            .get("image")
            .is_some_and(|other| other.text() == image.text())
        {
            compose.set(&name, "pull_policy", "build")?;
            if other.get("build").is_none() {
                compose.set(&name, "build", &flow(build))?;
            }
        }
    }
    Ok(())
}
