//! Adds the job `migrate`, or replaces its command.

use anyhow::{Result, ensure};
use windlass_model::yaml::Written;

use super::draft::{Difference, StackDraft};
use crate::app::compose::file::{ComposeFile, dependencies, flow, literal};
use crate::setup::yaml_edit::{self, scalar};

/// What the job takes over from the application's service.
const INHERITED: &str = "build configs depends_on entrypoint env_file environment extra_hosts image \
                         networks pull_policy secrets user volumes working_dir";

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
            .any(|(other, _)| new.services.iter().any(|it| it == other))
    };
    let mut services = new
        .services
        .iter()
        .filter_map(|it| compose.service(it).ok());
    let template = services.find(is_independent);
    let keys = template.iter().flat_map(|service| service.entries());
    let keys = keys.filter(|(key, _)| INHERITED.split(' ').any(|taken| taken == key.as_str()));
    let mut job = Vec::from_iter(keys.map(|(key, value)| format!("{key}: {}", flow(value))));
    job.push(format!("command: {}", command(line)));
    let shared = with_anchor(compose, &job);
    compose.edit(|text| match shared {
        Some(edited) => Ok(edited),
        None => yaml_edit::add_map(text, ["services", "migrate"], &job.join("\n")),
    })?;
    for name in &new.services {
        compose.depend(name, "migrate", "service_completed_successfully")?;
    }
    Ok(())
}

/// The file with a job that has these lines through the anchor `app`, so that the owner's later
/// edits there reach it. `None` if the anchor has keys that the job must not have.
fn with_anchor(compose: &ComposeFile, job: &[String]) -> Option<String> {
    let anchor = compose.app_anchor()?.entries().iter();
    let shared = Vec::from_iter(anchor.map(|(key, value)| format!("{key}: {}", flow(value))));
    let is_wanted = |line: &String| {
        job.iter()
            .any(|own| own.split(':').next() == line.split(':').next())
    };
    if !shared.iter().all(is_wanted) {
        return None;
    }
    let mut lines = "\n  <<: *app".to_owned();
    for line in job.iter().filter(|line| !shared.contains(line)) {
        lines.extend(["\n  ", line]);
    }
    let edited = yaml_edit::unverified(&compose.text, &["services", "migrate"], Some(&lines))?;
    yaml_edit::get(&edited, &["services", "migrate", "command"]).map(|_| edited)
}

/// Compose runs no shell, which `a && b` needs. Other commands must work in images without one.
fn command(line: &str) -> String {
    let written = scalar(&literal(line));
    let program = line.split(' ').next().unwrap_or(line);
    if line.contains(['&', ';', '|', '$', '<', '>', '*', '`', '\n']) || program.contains('=') {
        return format!("[sh, -c, {written}]");
    }
    written
}
