//! Writes the Compose file for an application that has only a Dockerfile or an image.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;
use windlass_report::report::message::Text;

use super::state::StackImport;
use crate::app::compose::file::{ComposeFile, list, literal, map};
use crate::app::names::relative;
use crate::app::source::copy::SourceStorage;
use crate::app::source::given::AppSource;
use crate::app::source::paths;
use crate::setup::yaml_edit::scalar;

pub(super) fn pulled(import: &mut StackImport<'_>, image: &str) -> Result<ComposeFile> {
    import.build_arguments("")?;
    file(import, &format!("image: {}", scalar(image)))
}

/// Takes the sources of the context `dir`.
pub(super) fn built(
    import: &mut StackImport<'_>,
    source: &AppSource,
    dir: &Path,
    dockerfile: &str,
) -> Result<ComposeFile> {
    let is_fetched =
        !import.git_secrets.is_empty() || matches!(import.copy.storage, SourceStorage::Unsupported);
    let context = if let Some(mut remote) = source.remote.clone().filter(|_| is_fetched) {
        remote.folder = relative(dir, &source.root);
        let names = [&format!("{:.7}", remote.revision), &remote.url];
        import.notes.push(Text::fill(
            "The builder fetches the commit {} from {}.",
            names,
        ));
        remote.to_string()
    } else {
        import.refuse_unmarked_env_file(dir)?;
        paths::exclude_beside(dir, &mut import.copy);
        import.copy.add_context(dir, dockerfile, "app")?;
        let stored = import.copy.pins.values().next();
        stored.map_or_else(|| "./app".to_owned(), ToString::to_string)
    };
    if dir.join(".env").is_file() && import.options.env_file.is_none() {
        let note = "The folder's .env was not read, because --env-file does not name it.";
        import.notes.push(note.into());
    }
    let (context, arguments) = (scalar(&literal(&context)), import.build_arguments("")?);
    let mut keys = String::new();
    if dockerfile != "Dockerfile" {
        write!(keys, "\n    dockerfile: {}", scalar(&literal(dockerfile)))?;
    }
    if !arguments.is_empty() {
        let arguments = arguments
            .iter()
            .map(|(name, value)| (name.as_str(), scalar(value)));
        write!(keys, "\n    args: {}", map(arguments))?;
    }
    if !import.git_secrets.is_empty() {
        let ids = import.git_secrets.keys().map(|id| scalar(id));
        write!(keys, "\n    secrets: {}", list(ids))?;
    }
    match keys.is_empty() {
        true => file(import, &format!("build: {context}")),
        false => file(import, &format!("build:\n    context: {context}{keys}")),
    }
}

/// `origin` is the key `image` or `build`, with its value.
fn file(import: &StackImport<'_>, origin: &str) -> Result<ComposeFile> {
    let app = &import.proposal.app;
    let mut text =
        format!("# `windlass help compose` explains the keys.\nx-app: &app\n  {origin}\n");
    if !import.variables.is_empty() {
        text += "  environment:\n";
    }
    for (name, value) in &import.variables {
        writeln!(text, "    {}: {}", scalar(name), scalar(value))?;
    }
    writeln!(
        text,
        "services:\n  {}:\n    <<: *app",
        scalar(app.main_service())
    )?;
    ComposeFile::parse(&format!("stacks/{}/compose.yaml", app.name), text)
}
