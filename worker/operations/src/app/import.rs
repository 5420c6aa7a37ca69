//! Makes a stack of the owner's Compose file: copies what it refers to, and encrypts its passwords.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, ensure};
use windlass_model::model::compose_syntax::variables_in;
use windlass_model::yaml::Written;
use windlass_report::report::message::Text;

use super::compose_file::{
    ComposeFile, EnvironmentEntry, context, flow, is_built, items, leaves, list, literal, map,
    short_or,
};
use super::draft::StackDraft;
use super::env_file::EnvFile;
use super::folder::read_text;
use super::git_source::GitContext;
use super::image;
use super::paths::{self, PathUse, UsedPath};
use super::source::folder_of;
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

pub(super) fn compose(draft: &mut StackDraft<'_>, file: &Path) -> Result<ComposeFile> {
    let dir = folder_of(file);
    let (mut compose, mut dotenv) = paths::open(file)?;
    let is_variable = variables(&compose, &dotenv);
    for (name, value) in &draft.settings {
        if is_variable.contains(name) || dotenv.assignments().any(|(other, _)| other == name) {
            dotenv.set(name, value);
        }
    }
    let structural = structural(&compose, &dotenv);
    draft.secrets.seal(
        &dir.join(".env").display().to_string(),
        &mut dotenv,
        &structural,
    )?;
    compose.variables.extend(dotenv.values());

    let used = paths::used(&compose, dir);
    paths::exclude_private(file, &used, &mut draft.copy);
    draft.copy.exclude(&dir.join(".env"));
    for path in &used {
        path.copy(&compose, &used, &mut draft.copy)?;
    }
    if !dotenv.entries.is_empty() || dir.join(".env").is_file() {
        draft
            .copy
            .files
            .insert(".env".to_owned(), dotenv.text().into());
    }
    let has_further = draft
        .settings
        .keys()
        .any(|name| !is_variable.contains(name));
    let application = if has_further {
        compose.application(draft.args.service.as_deref())?
    } else {
        Vec::new()
    };
    let (mut changes, further) = settings(draft, &application, &is_variable);
    let moved = used
        .iter()
        .filter(|path| !path.node.is_map() && path.usage != PathUse::Sources);
    changes.extend(moved.filter_map(|path| Some((path.node.clone(), path.rewritten.clone()?))));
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
    note_overrides(draft, file);
    Ok(compose)
}

fn note_overrides(draft: &mut StackDraft<'_>, file: &Path) {
    for ending in ["override.yaml", "override.yml"] {
        let other = file.with_extension(ending);
        let note = Text::fill("{} was not read.", [other.display().to_string()]);
        draft.notes.extend(other.exists().then_some(note));
    }
}

/// The variables that the files take from `.env`.
fn variables(compose: &ComposeFile, dotenv: &EnvFile) -> BTreeSet<String> {
    let texts = leaves(&compose.tree, &[])
        .into_iter()
        .filter_map(|leaf| leaf.text());
    let texts = texts.chain(dotenv.assignments().map(|(_, value)| value.as_str()));
    let mut names: BTreeSet<String> = texts.flat_map(variables_in).map(str::to_owned).collect();
    for (_, service) in compose.section("services") {
        let bare = EnvironmentEntry::all(&service)
            .into_iter()
            .filter(|entry| entry.value.is_none());
        names.extend(bare.map(|entry| entry.name.to_owned()));
    }
    for (_, source) in [compose.section("secrets"), compose.section("configs")].concat() {
        names.extend(compose.field(&source, "environment"));
    }
    names.extend(bare_arguments(compose));
    names.insert("COMPOSE_PROFILES".to_owned());
    names
}

/// Build arguments without a value, which take that of the variable.
fn bare_arguments(compose: &ComposeFile) -> Vec<String> {
    let services = compose.section("services");
    let builds = services.iter().filter_map(|(_, keys)| keys.get("build"));
    builds
        .flat_map(|build| EnvironmentEntry::under(build, "args"))
        .filter(|entry| entry.value.is_none())
        .map(|entry| entry.name.to_owned())
        .collect()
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
    names.extend(bare_arguments(compose));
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
    for (name, value) in draft
        .settings
        .iter()
        .rev()
        .filter(|(name, _)| !variables.contains(*name))
    {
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
    let (user, shown) = (path.user.as_str(), path.from.display().to_string());
    match &path.usage {
        PathUse::Context { dockerfile } => {
            let service = compose.service(user)?;
            let target = service
                .get("build")
                .and_then(|build| compose.field(build, "target"));
            let recipe = read_text(&path.from.join(dockerfile)).unwrap_or_default();
            draft.exposed.insert(
                user.to_owned(),
                image::declared(&recipe, target.as_deref()).tcp_ports,
            );
            build_here(compose, path)?;
        }
        PathUse::Sources => {
            let service = compose.service(user)?;
            let kept = items(&service, "volumes").iter().filter(|item| {
                short_or(item, "source").and_then(|node| node.text()) != path.node.text()
            });
            compose.set(user, "volumes", &list(kept.map(flow)))?;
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
            if !draft.copy.files.contains_key(&path.to) {
                let mut file = paths::read_env(&path.from)?;
                draft.secrets.seal(&shown, &mut file, &BTreeSet::new())?;
                draft.copy.files.insert(path.to.clone(), file.text().into());
            }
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

/// Beside `build`, `image` names the result, which other services may use. No registry has it.
fn build_here(compose: &mut ComposeFile, path: &UsedPath) -> Result<()> {
    if path.node.is_map() {
        let keys = path
            .node
            .entries()
            .iter()
            .map(|(key, value)| (key.as_str(), flow(value)));
        let build = map(keys.chain([("context", format!("./{}", path.to))]));
        compose.set(&path.user, "build", &build)?;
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
