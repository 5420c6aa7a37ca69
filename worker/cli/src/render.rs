//! `windlass render`: writes what every node would hold to a folder.

use std::fs::{DirBuilder, OpenOptions, Permissions};
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

use anyhow::{Context as _, bail};
use windlass_model::ids::NodeName;
use windlass_model::release::Release;
use windlass_operations::console::Console as _;
use windlass_report::report::message::{Level, Message, Text};
use windlass_report::report::node_list::node_list;
use windlass_service::json_output::RenderSummary;

use super::Exit;
use super::session::Session;

/// Marks a folder as written by `render`, so that a later run may replace it.
const MARK: &str = ".windlass-render";

pub(super) fn run(
    session: &Session<'_>,
    out: &Path,
    node: Option<&str>,
    with_secrets: bool,
    rev: Option<&str>,
) -> anyhow::Result<Exit> {
    let prepared = session.render(rev)?;
    let Some(rendered) = prepared.sound() else {
        return session.broken(&prepared);
    };
    session.show(&prepared);
    let wanted = |name: &NodeName| node.is_none_or(|node| node == name.as_str());
    let releases: Vec<(&NodeName, &Release)> = rendered
        .bundle
        .releases
        .iter()
        .filter(|(name, _)| wanted(name))
        .collect();
    if releases.is_empty() {
        let known = node_list(rendered.bundle.releases.keys());
        let unknown = node.unwrap_or_default();
        bail!("no node is named {unknown:?}; there is: {known}");
    }
    clear(out)?;
    let mut left_out = 0;
    for (name, release) in &releases {
        left_out += write_release(&out.join(name.as_str()), release, with_secrets)?;
    }
    let written = RenderSummary {
        bundle: rendered.bundle.digest,
        out: out.display().to_string(),
        nodes: releases.iter().map(|(name, _)| (*name).clone()).collect(),
        secrets_left_out: left_out,
    };
    session.output.result(&written, || {
        let layout = session.output.layout();
        layout.message(&describe(&written))
    })?;
    Ok(Exit::Done)
}

fn describe(written: &RenderSummary) -> Message {
    let of = format!(" has the files of {}.", node_list(&written.nodes));
    let message = Message::new(Level::Fine, Text::default().name(&written.out).words(of));
    match written.secrets_left_out {
        0 => message,
        1 => message.about("1 secret file was left out; `--with-secrets` writes it too."),
        many => {
            let about =
                format!("{many} secret files were left out; `--with-secrets` writes them too.");
            message.about(about)
        }
    }
}

/// Empties a folder that an earlier `render` wrote; refuses any other that is not empty.
fn clear(out: &Path) -> anyhow::Result<()> {
    let held = out.exists()
        && out
            .read_dir()
            .with_context(|| format!("cannot read {}", out.display()))?
            .next()
            .is_some();
    if held {
        if !out.join(MARK).is_file() {
            bail!(
                "{} contains files that `windlass render` did not write; give an empty folder",
                out.display()
            );
        }
        std::fs::remove_dir_all(out).with_context(|| format!("cannot empty {}", out.display()))?;
    }
    std::fs::create_dir_all(out).with_context(|| format!("cannot create {}", out.display()))?;
    std::fs::write(out.join(MARK), "")
        .with_context(|| format!("cannot write into {}", out.display()))
}

/// Writes the files, and returns how many secret ones were left out. With secrets, only the owner
/// can open the folder.
fn write_release(dir: &Path, release: &Release, with_secrets: bool) -> anyhow::Result<usize> {
    let mut left_out = 0;
    let mut folders = DirBuilder::new();
    folders.recursive(true);
    if with_secrets {
        folders.mode(0o700);
    }
    folders.create(dir)?;
    for (path, content) in &release.contents {
        let meta = release.meta.files.get(path);
        if meta.is_some_and(|meta| meta.secret) && !with_secrets {
            left_out += 1;
            continue;
        }
        let target = dir.join(path.relative());
        if let Some(parent) = target.parent() {
            folders.create(parent)?;
        }
        let mode = meta
            .and_then(|meta| u32::from_str_radix(&meta.mode, 8).ok())
            .unwrap_or(0o600);
        write_file(&target, content, mode)
            .with_context(|| format!("cannot write {}", target.display()))?;
    }
    Ok(left_out)
}

/// Creates the file for its owner alone, so that no other user can read it before it has its final
/// mode, whatever the umask is.
fn write_file(target: &Path, content: &[u8], mode: u32) -> std::io::Result<()> {
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(target)?;
    file.write_all(content)?;
    file.set_permissions(Permissions::from_mode(mode))
}
