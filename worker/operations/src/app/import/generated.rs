//! Writes the Compose file for an application that has none.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;
use windlass_report::report::message::Text;

use super::state::StackImport;
use crate::app::compose::file::{ComposeFile, block, list, literal, map};
use crate::app::names::relative;
use crate::app::platform::command;
use crate::app::source::given::AppSource;
use crate::app::source::paths;
use crate::setup::yaml_edit::scalar;

pub(super) fn pulled(
    import: &mut StackImport<'_>,
    source: &AppSource,
    image: &str,
) -> Result<ComposeFile> {
    import.build_arguments("")?;
    file(import, source, &format!("image: {}", scalar(image)))
}

/// Takes the sources of the context `dir`.
pub(super) fn built(
    import: &mut StackImport<'_>,
    source: &AppSource,
    dir: &Path,
    dockerfile: &str,
) -> Result<ComposeFile> {
    let is_fetched = !import.git_secrets.is_empty();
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
    let (context, keys) = (
        scalar(&literal(&context)),
        build_keys(import, source, dockerfile)?,
    );
    match keys.is_empty() {
        true => file(import, source, &format!("build: {context}")),
        false => file(
            import,
            source,
            &format!("build:\n    context: {context}{keys}"),
        ),
    }
}

/// The lines that follow `context`.
fn build_keys(
    import: &mut StackImport<'_>,
    source: &AppSource,
    dockerfile: &str,
) -> Result<String> {
    let arguments = import.build_arguments("")?;
    let mut keys = String::new();
    if dockerfile != "Dockerfile" {
        write!(keys, "\n    dockerfile: {}", scalar(&literal(dockerfile)))?;
    }
    if let Some(target) = source
        .declaration
        .target
        .as_ref()
        .filter(|_| source.written.is_none())
    {
        write!(keys, "\n    target: {}", scalar(&literal(target)))?;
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
    if let Some(written) = &source.written {
        let text = block(&literal(&written.text));
        // `init` lets a program without a handler for SIGTERM end at once, as on the platforms.
        write!(
            keys,
            "\n    # Written by `windlass app add`, and yours to edit. `$$` stands for `$`.\n    dockerfile_inline: |\n{text}  init: true"
        )?;
        let words = "The Dockerfile is in {}, where you can edit it.";
        import.notes.push(Text::fill(
            words,
            [format!("stacks/{}/compose.yaml", import.proposal.app.name)],
        ));
    }
    Ok(keys)
}

/// `origin` is the key `image` or `build`, with its value.
fn file(import: &StackImport<'_>, source: &AppSource, origin: &str) -> Result<ComposeFile> {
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
    if let Some(line) = source.web_command() {
        writeln!(text, "    command: {}", command::of_process(&line))?;
    }
    for (name, process) in &source.declaration.processes {
        let lines = command::lines(&process.value).join("\n    ");
        writeln!(text, "  {}:\n    <<: *app\n    {lines}", scalar(name))?;
    }
    ComposeFile::parse(&format!("stacks/{}/compose.yaml", app.name), text)
}
