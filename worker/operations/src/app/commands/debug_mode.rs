//! Keeps a new version of an application from running in debug mode on a site without a password.

use std::cell::LazyCell;

use anyhow::{Result, bail};
use windlass_model::model::stack::{ServiceKind, Stack};
use windlass_model::model::{self, Model};
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::as_tree;
use windlass_report::report::message::Text;

use crate::app::compose::file::ComposeFile;
use crate::app::compose::variables::{Assignments, assign, without_debug};
use crate::app::source::code_fault;
use crate::app::source::copy::FolderCopy;
use crate::app::source::django::DjangoSettings;
use crate::app::source::dockerfile;
use crate::app::source::flask;
use crate::app::source::folder::{listed, read_text};
use crate::app::words::{find, is_match};
use crate::setup::change::RepoChange;

const MODULE: &str = "DJANGO_SETTINGS_MODULE";

/// Whether one of the stack's sites admits everyone, or may. The sites' files are read, because the
/// model lacks a site whose stack has no node or has errors.
fn is_public(snapshot: &Snapshot, name: &str) -> bool {
    let paths = snapshot.entries.keys();
    let mut sites = paths.filter(|path| is_match(r"\Asites/[^/]+\.yaml\z", path));
    sites.any(|path| {
        let site = snapshot.file(path).and_then(|it| as_tree(path, it).ok());
        site.is_none_or(|site| {
            let stack = site.get("on").and_then(|on| on.get("stack")?.text());
            stack == Some(name) && site.get("auth").is_none()
        })
    })
}

/// Checks the build contexts that `copy` has taken for the stack in `folder`.
pub(super) fn refuse_in_code(change: &RepoChange, folder: &str, copy: &FolderCopy) -> Result<()> {
    let name = folder.trim_start_matches("stacks/");
    if !is_public(change.snapshot(), name) {
        return Ok(());
    }
    let model = LazyCell::new(|| model::load_partly(change.snapshot()));
    let stack = || Option::as_ref(&model).and_then(|it| it.stack(name));
    for (dir, file) in &copy.contexts {
        let files = listed(dir).unwrap_or_default();
        let stage = dockerfile::read(&read_text(&dir.join(file)).unwrap_or_default(), None);
        let mut faults = Vec::new();
        if files.iter().any(|file| file.ends_with("manage.py")) {
            let module = stack().and_then(settings_module);
            let module = module.or_else(|| stage.environment().remove(MODULE));
            faults.extend(DjangoSettings::read(dir, &files, module.as_deref()).debug());
        }
        if flask::starts_debugger(&format!("{} {}", stage.entrypoint, stage.command))
            && stack().is_none_or(publishes_image_command)
        {
            faults.extend(flask::debug_option(&dir.join(file)));
        }
        if !faults.is_empty() {
            let (list, step) = code_fault::explain(&faults, &copy.root, copy.confined_to.is_some());
            bail!(
                "this version is not safe on a site without a password, so nothing was changed\n{list}{step}"
            );
        }
    }
    Ok(())
}

/// Whether a service that answers visitors runs the command of its image.
fn publishes_image_command(stack: &Stack) -> bool {
    let mut services = stack.services.values();
    services.any(|it| it.kind == ServiceKind::Published && it.command.is_none())
}

/// The settings that the stack names, preferably for a service that answers visitors.
fn settings_module(stack: &Stack) -> Option<String> {
    let mut services = Vec::from_iter(stack.services.values());
    services.sort_by_key(|it| it.kind != ServiceKind::Published);
    services.into_iter().find_map(|service| {
        let words = service.command.iter().flatten().map(|word| word.as_str());
        let line = Vec::from_iter(words).join(" ");
        find(&format!(r"(?:--settings[= ]|{MODULE}=)([\w.]+)"), &line)
            .or_else(|| Some(service.environment.get(MODULE)?.as_str().to_owned()))
    })
}

/// Switches off the debug variables that the stack `after` has gained. Returns the warnings.
pub(super) fn switch_off(
    compose: &mut ComposeFile,
    snapshot: &Snapshot,
    before: &Model,
    after: &Model,
    name: &str,
) -> Result<Vec<Text>> {
    let mut warnings = Vec::new();
    let services = after
        .stack(name)
        .filter(|_| is_public(snapshot, name))
        .into_iter()
        .flat_map(|it| &it.services);
    for (service, keys) in services.filter(|(_, it)| it.kind == ServiceKind::Published) {
        let old = before.stack(name).and_then(|it| it.services.get(service));
        for (variable, value) in &keys.environment {
            if let Some(off) = without_debug(variable, value.as_str(), name)
                && old.is_none_or(|old| old.environment.get(variable) != Some(value))
            {
                let values = Assignments::from([(variable.as_str(), Some(off))]);
                assign(compose, std::slice::from_ref(service), &values)?;
                let words = "{} gets {}={}, because in debug mode its errors may show visitors the code and its settings.";
                warnings.push(Text::fill(words, [service.as_str(), variable, off]));
            }
        }
    }
    Ok(warnings)
}
