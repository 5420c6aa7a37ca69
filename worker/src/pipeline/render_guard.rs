//! Renders a commit first in a process of its own, with limits on processor time and memory.
//! Templates cannot be interrupted, so an endless loop, or a text that doubles itself, would
//! otherwise block the worker for ever or use up its memory.

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;

use anyhow::{Context as _, bail};
use windlass_core::codes::components::ENDLESS;
use windlass_core::component::{self, Folder};
use windlass_core::finding::{Finding, Location};
use windlass_core::snapshot::{Snapshot, SnapshotEntry};

use super::ipc;
use super::prepare::{self, PipelineCache, PreparedCommit};
use crate::secrets::Directories;

/// Rendering a thousand sites on three nodes takes a fifth of a second.
const CPU_SECONDS: usize = 10;
/// Rendering five thousand sites on three nodes takes a fourth of it.
const MIB: usize = 512;

/// Each node's files list the other nodes and all sites. For so many such pairs the limits are
/// granted once more, so that a large cluster does not pass or fail by the machine's load.
const PAIRS_PER_STEP: usize = 5000;
const MAX_CPU_STEPS: usize = 12;
const MAX_MEMORY_STEPS: usize = 4;

const SIGXCPU: i32 = 24;

/// The hidden command that renders its input, and reports only by its exit status.
pub const COMMAND: &str = "render-trial";

/// Runs this program again, within limits.
#[derive(Debug, Clone)]
pub struct RenderGuard {
    program: PathBuf,
}

impl RenderGuard {
    /// The running program's own file, even if an upgrade has replaced it on disk.
    pub fn of_this_program() -> Self {
        let program = PathBuf::from(format!("/proc/{}/exe", std::process::id()));
        Self { program }
    }

    /// Returns a finding if rendering exceeds the limits. It names the template, or else the
    /// component. Blocks.
    pub fn check_limits(
        &self,
        snapshot: &Snapshot,
        directories: &Directories,
    ) -> anyhow::Result<Option<Finding>> {
        let Some(signal) = self.end(snapshot, directories)?.signal() else {
            return Ok(None);
        };
        // Without any template, a text inside a `component.yaml` is the cause, and it cannot be
        // located.
        let none = with_only(snapshot, |_| false);
        if let Some(signal) = self.end(&none, directories)?.signal() {
            return Ok(Some(endless(snapshot, signal)));
        }
        let (components, _) = component::load(snapshot);
        for folder in components.iter() {
            let own = format!("components/{}/", folder.name());
            let alone = with_only(snapshot, |path| path.starts_with(&own));
            if let Some(signal) = self.end(&alone, directories)?.signal() {
                let template = self.endless_template(snapshot, directories, folder, &own)?;
                let place = Location::file(template.unwrap_or_else(|| folder.file.clone()));
                return Ok(Some(
                    endless(snapshot, signal)
                        .at(place)
                        .in_component(folder.name()),
                ));
            }
        }
        Ok(Some(endless(snapshot, signal)))
    }

    /// Finds the component's template that exceeds the limits. Each is rendered alone with the
    /// templates that no file names, because it may include those.
    fn endless_template(
        &self,
        snapshot: &Snapshot,
        directories: &Directories,
        folder: &Folder,
        own: &str,
    ) -> anyhow::Result<Option<String>> {
        let files = folder.definition.files.iter();
        let named: BTreeSet<String> = files
            .filter_map(|file| Some(format!("{own}{}", file.template.as_ref()?.as_str())))
            .collect();
        for template in &named {
            let alone = with_only(snapshot, |path| {
                path == template || (path.starts_with(own) && !named.contains(path))
            });
            if self.end(&alone, directories)?.signal().is_some() {
                return Ok(Some(template.clone()));
            }
        }
        Ok(None)
    }

    fn end(&self, snapshot: &Snapshot, directories: &Directories) -> anyhow::Result<ExitStatus> {
        let (seconds, mib) = limits(snapshot);
        let mut command = Command::new("prlimit");
        // The first limit sends SIGXCPU, which nothing else does.
        command.arg(format!("--cpu={seconds}:{}", seconds + 1));
        command.arg(format!("--data={0}:{0}", mib * 1024 * 1024));
        command.arg("--core=0:0").arg(&self.program).arg(COMMAND);
        let given = [
            ("--certificates", &directories.certificates),
            ("--secrets", &directories.secrets),
        ];
        for (flag, dir) in given {
            if let Some(dir) = dir {
                command.arg(flag).arg(dir);
            }
        }
        for file in &directories.age_identities {
            command.arg("--age-identity").arg(file);
        }
        command.stdin(Stdio::piped());
        command.stdout(Stdio::null()).stderr(Stdio::piped());
        let mut child = command
            .spawn()
            .context("cannot run prlimit (Debian package util-linux)")?;
        if let Some(pipe) = child.stdin.take() {
            // If the process ends before it has read everything, its exit status says why.
            let _ = write(snapshot, pipe);
        }
        let ended = child.wait_with_output();
        let ended = ended.context("cannot wait for the rendering process")?;
        // A rendering that failed must not count as completed within the limits.
        if ended.status.signal().is_none() && !ended.status.success() {
            let output = String::from_utf8_lossy(&ended.stderr);
            bail!("the rendering process failed: {}", output.trim());
        }
        Ok(ended.status)
    }
}

/// Like `prepare::render`, but only after a process of its own has completed the same rendering.
/// The last rendered commit needs no second try.
pub fn render_tried(
    snapshot: Arc<Snapshot>,
    directories: &Directories,
    cache: &PipelineCache,
    guard: Option<&RenderGuard>,
) -> anyhow::Result<PreparedCommit> {
    let completed = || cache.ended.lock();
    if completed().as_deref() != Some(&snapshot.commit)
        && let Some(guard) = guard
        && let Some(finding) = guard.check_limits(&snapshot, directories)?
    {
        return Ok(PreparedCommit {
            snapshot,
            findings: [finding].into_iter().collect(),
            rendered: None,
        });
    }
    let prepared = prepare::render(snapshot, directories, cache)?;
    *completed() = Some(prepared.snapshot.commit.clone());
    Ok(prepared)
}

/// Runs in the limited process: renders the snapshot from `input`, and drops the result.
pub fn render(input: impl Read, directories: &Directories) -> anyhow::Result<()> {
    let snapshot = read(input).context("cannot read the snapshot")?;
    prepare::render(Arc::new(snapshot), directories, &PipelineCache::default()).map(drop)
}

/// Seconds of processor time, and MiB of memory.
fn limits(snapshot: &Snapshot) -> (usize, usize) {
    let count = |folder: &str| {
        snapshot
            .entries
            .keys()
            .filter(|path| path.starts_with(folder))
            .count()
    };
    let nodes = count("nodes/");
    let steps = 1 + nodes * (nodes + count("sites/")) / PAIRS_PER_STEP;
    (
        CPU_SECONDS * steps.min(MAX_CPU_STEPS),
        MIB * steps.min(MAX_MEMORY_STEPS),
    )
}

fn endless(snapshot: &Snapshot, signal: i32) -> Finding {
    let (seconds, mib) = limits(snapshot);
    let limit = if signal == SIGXCPU {
        format!("{seconds} s of processor time")
    } else {
        format!("{mib} MiB of memory")
    };
    let message = format!("rendering its templates takes more than {limit}, and was ended");
    Finding::error(ENDLESS, message).hint(
        "check what the commit changed for nested loops, and for a `set` that doubles its own text",
    )
}

/// The snapshot with all other templates empty. They stay as files, because components and
/// templates name them.
fn with_only(snapshot: &Snapshot, is_kept: impl Fn(&str) -> bool) -> Snapshot {
    let mut alone = snapshot.clone();
    for (path, entry) in &mut alone.entries {
        let template = path.starts_with("components/") && path.ends_with(".tera");
        if template && !is_kept(path) {
            *entry = SnapshotEntry::File(Arc::from([]));
        }
    }
    alone
}

/// Writes only files: a tree with anything else is refused before it is rendered.
fn write(snapshot: &Snapshot, pipe: impl Write) -> std::io::Result<()> {
    let entries = snapshot.entries.iter();
    let files = entries.filter_map(|(path, entry)| match entry {
        SnapshotEntry::File(bytes) => Some((path, &**bytes)),
        _ => None,
    });
    let (paths, contents): (Vec<&String>, Vec<&[u8]>) = files.unzip();
    ipc::write(pipe, &paths, contents)
}

fn read(input: impl Read) -> std::io::Result<Snapshot> {
    let mut snapshot = Snapshot {
        commit: "trial".to_owned(),
        ..Snapshot::default()
    };
    let (paths, contents): (Vec<String>, _) = ipc::read(input)?;
    if paths.len() != contents.len() {
        return Err(std::io::ErrorKind::UnexpectedEof.into());
    }
    let files = contents.into_iter();
    let files = files.map(|bytes| SnapshotEntry::File(Arc::from(bytes)));
    snapshot.entries = paths.into_iter().zip(files).collect();
    Ok(snapshot)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_arrives_as_it_was() {
        let long = format!("zones/{}.yaml", "a".repeat(150));
        let given = [
            ("cluster.yaml", "name: a"),
            (long.as_str(), ""),
            ("../a/../b", "c"),
        ];
        let snapshot = Snapshot::of_texts("trial", given);
        let mut packed = Vec::new();
        write(&snapshot, &mut packed).unwrap();
        assert_eq!(read(packed.as_slice()).unwrap(), snapshot);
        assert!(read(&packed[..packed.len() / 4]).is_err());
        let (a, ab) = ("components/a/x.tera", "components/ab/x.tera");
        let given = [(a, "1"), (ab, "2"), ("components/ab/component.yaml", "3")];
        let alone = with_only(&Snapshot::of_texts("trial", given), |path| path == a);
        let expected = [(a, "1"), (ab, ""), ("components/ab/component.yaml", "3")];
        assert_eq!(alone, Snapshot::of_texts("trial", expected));
    }

    #[test]
    fn limits_grow_with_the_cluster_up_to_a_cap() {
        for (nodes, sites, expected) in [
            (4, 1000, (10, 512)),
            (7, 1000, (20, 1024)),
            (100, 1000, (120, 2048)),
        ] {
            let paths: Vec<String> = (0..nodes)
                .map(|n| format!("nodes/{n}.yaml"))
                .chain((0..sites).map(|n| format!("sites/{n}.yaml")))
                .collect();
            let snapshot = Snapshot::of_texts("c", paths.iter().map(|path| (path.as_str(), "")));
            assert_eq!(limits(&snapshot), expected);
        }
    }
}
