//! Adds a service that runs the application's image with its settings.

use anyhow::Result;
use windlass_model::yaml::Written;

use crate::app::compose::file::{ComposeFile, flow};
use crate::setup::yaml_edit;

/// What the new service takes over from the application's.
const INHERITED: &str = "build configs depends_on entrypoint env_file environment extra_hosts image \
                         init networks pull_policy secrets user volumes working_dir";

/// `own` are its further lines, such as its command.
pub(crate) fn add(
    compose: &mut ComposeFile,
    template: Option<&Written>,
    name: &str,
    own: Vec<String>,
) -> Result<()> {
    let keys = template.iter().flat_map(|service| service.entries());
    let keys = keys.filter(|(key, _)| INHERITED.split(' ').any(|taken| taken == key.as_str()));
    let mut lines = Vec::from_iter(keys.map(|(key, value)| format!("{key}: {}", flow(value))));
    lines.extend(own);
    let shared = with_anchor(compose, name, &lines);
    compose.edit(|text| match shared {
        Some(edited) => Ok(edited),
        None => yaml_edit::add_map(text, ["services", name], &lines.join("\n")),
    })
}

/// The file with a service that has these lines through the anchor `app`, so that the owner's later
/// edits there reach it. `None` if the anchor has keys that the service must not have.
fn with_anchor(compose: &ComposeFile, name: &str, wanted: &[String]) -> Option<String> {
    let anchor = compose.app_anchor()?.entries().iter();
    let shared = Vec::from_iter(anchor.map(|(key, value)| format!("{key}: {}", flow(value))));
    let is_wanted = |line: &String| {
        let mut all = wanted.iter();
        all.any(|own| own.split(':').next() == line.split(':').next())
    };
    if !shared.iter().all(is_wanted) {
        return None;
    }
    let mut lines = "\n  <<: *app".to_owned();
    for line in wanted.iter().filter(|line| !shared.contains(line)) {
        lines.extend(["\n  ", line]);
    }
    let edited = yaml_edit::unverified(&compose.text, &["services", name], Some(&lines))?;
    yaml_edit::get(&edited, &["services", name, "command"]).map(|_| edited)
}
