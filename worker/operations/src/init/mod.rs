//! `windlass init`: writes the starter repository, which the program contains.

mod cluster;
mod definitions;
mod example;
mod machines;
mod options;
mod starter;

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use anyhow::{Context as _, bail};
use include_dir::Dir;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::terminal::Layout;

pub use options::InitOptions;

use windlass_adapters::git::checkout;

use super::checkout::Checkout;
use super::shell_word::quoted;
use super::{BuiltInFiles, Exit};

/// Git ignores a hook that is not executable, and the files in the program have no modes.
const HOOK: &str = "hooks/post-receive";

pub fn run(session: &Checkout, args: &InitOptions) -> anyhow::Result<Exit> {
    let dir = args.dir.as_path();
    if dir.exists()
        && dir
            .read_dir()
            .with_context(|| format!("cannot read {}", dir.display()))?
            // A new clone has only this.
            .any(|entry| !entry.is_ok_and(|entry| entry.file_name() == ".git"))
    {
        bail!("{} is not empty; give a new or empty folder", dir.display());
    }
    if let Some(name) = &args.example {
        example::run(session, name, args)?;
        return Ok(Exit::Done);
    }
    if let Some(domain) = &args.domain {
        cluster::run(session, dir, domain, args)?;
        return Ok(Exit::Done);
    }
    write(session.built_in(), dir)?;
    let output = session.console();
    let layout = Layout {
        // The steps are typed in the new folder.
        given: "",
        ..output.layout()
    };
    output.text(&layout.message(&next_steps(&session.built_in().starter, dir)));
    Ok(Exit::Done)
}

/// What a newcomer does with it, in this order.
fn next_steps(starter: &Dir<'_>, dir: &Path) -> Message {
    let count = |folder: &str, what: &str| {
        let files = starter.get_dir(folder).map(|folder| folder.files());
        let count = files.map_or(0, Iterator::count);
        format!("{count} {what}{}", if count == 1 { "" } else { "s" })
    };
    let (nodes, sites) = (count("nodes", "example node"), count("sites", "site"));
    let shown = dir.display().to_string();
    let headline = Text::default().name(&shown);
    let headline = headline.words(format!(" has a starter repository: {nodes} and {sites}."));
    // A repository within another would be committed there as a link, without its files.
    let commit = match checkout::is_in_repository(dir) {
        true => "git add . && git commit -m 'Our machines' .",
        false => "git init -b main && git add -A && git commit -m 'Our machines'",
    };
    let message = Message::new(Level::Fine, headline);
    let message = match shown.as_str() {
        "." | "./" => message,
        _ => message.step(Step::new("Go there:").command(format!("cd {}", quoted(&shown)))),
    };
    message
        .step("Put your machines into nodes/ and cluster.yaml, and remove the examples.")
        .step(Step::new("Commit them:").command(commit))
        .step(Step::new("Check every file:").command("windlass check"))
        .step(Step::new("See what a roll lacks:").command("windlass doctor --nodes"))
        .step(Step::new("See what it would change:").command("windlass plan"))
        .step(Step::new("Change the nodes, one by one:").command("windlass roll"))
}

/// Creates `dir` if it is missing.
fn write(files: &BuiltInFiles, dir: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(dir).with_context(|| format!("cannot make {}", dir.display()))?;
    for (path, content) in starter::files(files, starter::StarterKind::Plain)? {
        let path = dir.join(path);
        fs::create_dir_all(path.parent().unwrap_or(dir))
            .and_then(|()| fs::write(&path, content))
            .with_context(|| format!("cannot write into {}", dir.display()))?;
    }
    let hook = dir.join(HOOK);
    fs::set_permissions(&hook, Permissions::from_mode(0o755))
        .with_context(|| format!("cannot make {} executable", hook.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkout_files::FILES;

    #[test]
    fn a_newcomer_is_told_the_next_steps() {
        let text = Layout::default().message(&next_steps(&FILES.starter, Path::new("my cluster")));
        assert!(
            text.starts_with("my cluster has a starter repository: 4 example nodes and 1 site.\n"),
            "{text}"
        );
        assert!(text.contains("cd 'my cluster'\n"), "{text}");
        let here = Layout::default().message(&next_steps(&FILES.starter, Path::new(".")));
        assert!(!here.contains("cd "), "{here}");
    }

    #[test]
    fn within_a_repository_no_second_one_is_advised() {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("infra/edge");
        write(&FILES, &dir).unwrap();
        let advises_init = || {
            Layout::default()
                .message(&next_steps(&FILES.starter, &dir))
                .contains("git init")
        };
        assert!(advises_init());
        git2::Repository::init(root.path()).unwrap();
        assert!(!advises_init());
        fs::write(root.path().join(".gitignore"), "infra/\n").unwrap();
        assert!(advises_init());
        assert!(dir.join(".gitattributes").is_file());
    }

    #[test]
    fn git_can_run_the_hook() {
        let dir = tempfile::tempdir().unwrap();
        write(&FILES, dir.path()).unwrap();
        let mode = fs::metadata(dir.path().join(HOOK)).unwrap().permissions();
        assert_eq!(mode.mode() & 0o777, 0o755);
    }
}
