//! Keeps a new version of an application from running in debug mode on a site without a password.

use anyhow::{Result, bail};
use windlass_model::model::stack::{ServiceKind, Stack};
use windlass_model::model::{self, Model};
use windlass_report::report::message::Text;

use crate::app::compose::file::ComposeFile;
use crate::app::compose::variables::{Assignments, assign, without_debug};
use crate::app::source::code_fault;
use crate::app::source::copy::FolderCopy;
use crate::app::source::django::DjangoSettings;
use crate::app::source::dockerfile;
use crate::app::source::folder::{listed, read_text};
use crate::app::words::find;
use crate::setup::change::RepoChange;

const MODULE: &str = "DJANGO_SETTINGS_MODULE";

/// The stack, if one of its sites admits everyone.
fn public_stack<'m>(model: &'m Model, name: &str) -> Option<&'m Stack> {
    let sites = model.sites.values();
    let mut own = sites.filter(|site| site.stack() == Some(name));
    model
        .stack(name)
        .filter(|_| own.any(|site| site.auth.is_none()))
}

/// Checks the build contexts that `copy` has taken for the stack in `folder`.
pub(super) fn refuse_in_code(change: &RepoChange, folder: &str, copy: &FolderCopy) -> Result<()> {
    for (dir, file) in &copy.contexts {
        let files = listed(dir).unwrap_or_default();
        if files.iter().all(|file| !file.ends_with("manage.py")) {
            continue;
        }
        let model = model::load_partly(change.snapshot());
        let name = folder.trim_start_matches("stacks/");
        let Some(stack) = model.as_ref().and_then(|it| public_stack(it, name)) else {
            return Ok(());
        };
        let stage = dockerfile::read(&read_text(&dir.join(file)).unwrap_or_default(), None);
        let module = settings_module(stack).or_else(|| stage.environment().remove(MODULE));
        if let Some(fault) = DjangoSettings::read(dir, &files, module.as_deref()).debug() {
            let (list, step) =
                code_fault::explain(&[fault], &copy.root, copy.confined_to.is_some());
            bail!(
                "this version is not safe on a site without a password, so nothing was changed\n{list}{step}"
            );
        }
    }
    Ok(())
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
    before: &Model,
    after: &Model,
    name: &str,
) -> Result<Vec<Text>> {
    let mut warnings = Vec::new();
    let services = public_stack(after, name)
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
