//! Makes a stack of the owner's Compose file: copies what it refers to, and encrypts its passwords.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, ensure};
use windlass_model::yaml::Written;
use windlass_report::report::message::Text;

use super::state::StackImport;
use crate::app::compose::env_file::EnvFile;
use crate::app::compose::file::{ComposeFile, EnvironmentEntry, context, is_built, literal, map};
use crate::app::compose::variables::structural;
use crate::app::names::{file_name, folder_of, normalized};
use crate::app::proposal::{AppProject, ProjectEnv};
use crate::app::source::folder::read_text;
use crate::app::source::git_context::GitContext;
use crate::app::source::given::AppSource;
use crate::app::source::paths;
use crate::app::source::paths::{PathUse, UsedPath};
use crate::setup::yaml_edit::{self, scalar};

/// The env file for the variables of the command line that the Compose file does not know.
const SETTINGS_FILE: &str = "windlass.env";

pub(super) fn import(
    import: &mut StackImport<'_>,
    source: &AppSource,
    file: &Path,
    project: AppProject,
) -> Result<ComposeFile> {
    let dir = folder_of(file);
    import.refuse_unmarked_env_file(dir)?;
    for path in paths::used(&project.compose, dir) {
        source.refuse_outside(&path.from)?;
    }
    let (mut compose, mut env_files) = (project.compose, project.env_files);
    let is_variable = env_files
        .get(Path::new(".env"))
        .map(|env| paths::variables(&compose, &env.file))
        .unwrap_or_default();
    let application = import.application(&compose)?;
    for (path, env) in &mut env_files {
        seal_env_file(import, &compose, dir, path, env, &is_variable)?;
    }

    let used = paths::used(&compose, dir);
    paths::exclude_private(file, &used, &mut import.copy);
    import.copy.exclude(&dir.join(".env"));
    for path in &used {
        path.copy(&compose, &used, &mut import.copy)?;
        let within = normalized(path.from.strip_prefix(dir).unwrap_or(&path.from));
        if let (PathUse::EnvFile { .. }, Some(env)) = (&path.usage, env_files.get(&within)) {
            import
                .copy
                .files
                .insert(path.to.clone(), env.file.text().into());
        }
    }
    let (mut changes, further) = settings(import, &application, &is_variable);
    changes.extend(shared_secrets(import, &compose));
    changes.extend(paths::moved(&used));
    changes.extend(pinned_contexts(&compose)?);
    compose.replace(changes)?;
    seal_environment(import, &mut compose)?;
    for path in &used {
        adapt(import, &mut compose, path)?;
    }
    if !further.entries.is_empty() {
        import
            .copy
            .files
            .insert(SETTINGS_FILE.to_owned(), further.text().into());
        for (name, _) in &application {
            compose.append(name, "env_file", SETTINGS_FILE)?;
        }
    }
    compose.set_contexts(&import.copy.pinned(&compose))?;
    import.notes.dedup();
    note_overrides(import, file);
    add_arguments(import, &mut compose)?;
    Ok(compose)
}

/// Writes the options' values into an env file at `path` below `dir`, and encrypts its secrets.
fn seal_env_file(
    import: &mut StackImport<'_>,
    compose: &ComposeFile,
    dir: &Path,
    path: &Path,
    env: &mut ProjectEnv,
    is_variable: &BTreeSet<String>,
) -> Result<()> {
    let is_dotenv = path == Path::new(".env");
    for (name, value) in &import.variables {
        let is_replaced =
            |old: &(String, String)| old.0 == *name && import.proposal.replaced.contains(old);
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
    readable.extend(import.variables.keys().cloned());
    readable.extend(
        env.file
            .assignments()
            .filter(|_| env.is_sample)
            .map(|(name, _)| name.clone()),
    );
    import.secrets.seal(
        &dir.join(path).display().to_string(),
        &mut env.file,
        &readable,
    )?;
    if is_dotenv && (!env.file.entries.is_empty() || dir.join(path).is_file()) {
        import
            .copy
            .files
            .insert(".env".to_owned(), env.file.text().into());
    }
    Ok(())
}

fn add_arguments(import: &mut StackImport<'_>, compose: &mut ComposeFile) -> Result<()> {
    let added = import.build_arguments(&compose.text)?;
    if added.is_empty() {
        return Ok(());
    }
    for (name, service) in import.application(compose)? {
        let old = service.get("build").into_iter();
        let old = old.flat_map(|build| EnvironmentEntry::under(build, "args"));
        let others = old.filter(|entry| !added.contains_key(entry.name));
        let others = others.map(|it| (it.name, it.value.map_or_else(|| "null".to_owned(), scalar)));
        let new = added
            .iter()
            .map(|(name, value)| (name.as_str(), scalar(value)));
        compose.set_in_build(&name, "args", map(others.chain(new)))?;
    }
    Ok(())
}

fn note_overrides(import: &mut StackImport<'_>, file: &Path) {
    for ending in ["override.yaml", "override.yml"] {
        let other = file.with_extension(ending);
        let note = Text::fill("{} was not read.", [file_name(&other)]);
        import.notes.extend(other.exists().then_some(note));
    }
}

/// The command line's variables replace entries of `environment`. The others need an env file.
fn settings(
    import: &StackImport<'_>,
    application: &[(String, Written)],
    variables: &BTreeSet<String>,
) -> (Vec<(Written, String)>, EnvFile) {
    let (mut changes, mut further) = (Vec::new(), EnvFile::default());
    for (name, value) in import.variables.iter().rev() {
        let is_proposed = import.proposal.app.variables.contains_key(name);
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
fn shared_secrets(import: &StackImport<'_>, compose: &ComposeFile) -> Vec<(Written, String)> {
    let mut changes = Vec::new();
    for (_, service) in compose.services() {
        changes.extend(EnvironmentEntry::all(&service).iter().filter_map(|entry| {
            let old = (entry.name.to_owned(), entry.value?.to_owned());
            let (name, _) = import.proposal.replaced.get(&old)?;
            entry.changed_to(import.variables.get(name)?)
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

fn seal_environment(import: &mut StackImport<'_>, compose: &mut ComposeFile) -> Result<()> {
    let mut changes = Vec::new();
    for (_, service) in compose.section("services") {
        changes.extend(EnvironmentEntry::all(&service).iter().filter_map(|entry| {
            entry.changed_to(&import.secrets.if_password(entry.name, entry.value?)?)
        }));
    }
    compose.replace(changes)
}

/// What a path needs beyond a copy.
fn adapt(import: &mut StackImport<'_>, compose: &mut ComposeFile, path: &UsedPath) -> Result<()> {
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
        PathUse::Context { .. } => paths::build_here(compose, path)?,
        PathUse::Sources => {
            paths::unmount(compose, path)?;
            let words = "{} no longer mounts {}, because its image has the sources. What it writes there is not kept.";
            import.notes.push(Text::fill(words, [user, &shown]));
        }
        PathUse::Data
            if path
                .from
                .read_dir()
                .is_ok_and(|mut files| files.next().is_some()) =>
        {
            let words = "{} counts as data, so it is not copied and starts empty. A folder that is mounted with :ro is copied.";
            import.notes.push(Text::fill(words, [shown]));
        }
        PathUse::EnvFile { is_raw } if path.from.exists() => {
            ensure!(
                !is_raw,
                "{}: remove `format: raw`, with which no secret can be encrypted",
                compose.place(&path.node)
            );
        }
        PathUse::Secret if path.from.exists() => {
            let name = import.secrets.store(user, &read_text(&path.from)?);
            let stored = format!("{{ external: true, name: {name} }}");
            compose.edit(|text| yaml_edit::set(text, &["secrets", user], &stored))?;
        }
        _ => {}
    }
    Ok(())
}
