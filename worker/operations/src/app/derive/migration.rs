//! Adds the job `migrate`, or replaces its command.

use anyhow::{Result, ensure};
use windlass_model::yaml::Written;

use super::draft::{Difference, StackDraft};
use super::sibling;
use crate::app::compose::file::{ComposeFile, dependencies, literal};
use crate::setup::yaml_edit::scalar;

pub(super) fn derive(draft: &mut StackDraft<'_>, difference: &Difference<'_>) -> Result<()> {
    let (Difference { old, new, .. }, compose) = (difference, &mut draft.compose);
    let Some(line) = new
        .migration
        .as_ref()
        .filter(|_| old.migration != new.migration)
    else {
        return Ok(());
    };
    if old.migration.is_some() {
        return compose.set("migrate", "command", &command(line));
    }
    add(compose, &new.services, line)
}

/// Adds the job, for which the application's `services` then wait.
pub(crate) fn add(compose: &mut ComposeFile, services: &[String], line: &str) -> Result<()> {
    ensure!(
        compose.service("migrate").is_err(),
        "{} already has a service migrate: omit --migrate, and change its command there",
        compose.path
    );
    // The job cannot wait for services that wait for it, so it copies one that needs none of them.
    let is_independent = |service: &Written| {
        let needed = dependencies(service);
        !needed
            .iter()
            .any(|(other, _)| services.iter().any(|it| it == other))
    };
    let mut all = services.iter().filter_map(|it| compose.service(it).ok());
    let template = all.find(is_independent);
    let own = vec![format!("command: {}", command(line))];
    sibling::add(compose, template.as_ref(), "migrate", own)?;
    for name in services {
        compose.depend(name, "migrate", "service_completed_successfully")?;
    }
    Ok(())
}

/// Compose runs no shell, which `a && b` needs. Other commands must work in images without one.
pub(crate) fn command(line: &str) -> String {
    let written = scalar(&literal(line));
    let program = line.split(' ').next().unwrap_or(line);
    if line.contains(['&', ';', '|', '$', '<', '>', '*', '`', '\n']) || program.contains('=') {
        return format!("[sh, -c, {written}]");
    }
    written
}
