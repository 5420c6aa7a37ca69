//! Renders a commit in a process of its own, with limits on processor time and memory.
//! Templates cannot be interrupted, so an endless loop, or a text that doubles itself, would
//! otherwise block the worker for ever or use up its memory.

use std::collections::BTreeSet;
use std::io::{self, BufReader, Read};
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::Arc;

use anyhow::{Context as _, bail};
use windlass_adapters::secrets::Directories;
use windlass_model::codes::components::ENDLESS;
use windlass_model::finding::{Finding, Location};
use windlass_model::secrets::RenderSecrets;
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_render::component::Folder;
use windlass_render::render::{Inputs, RenderResult};

use super::prepare::{self, PipelineCache, PreparedCommit};
use super::render_protocol;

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

/// The hidden command that renders its input.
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

    /// Finds what exceeded the limits, by rendering parts alone.
    fn blame(&self, inputs: Inputs<'_>, signal: i32) -> anyhow::Result<Finding> {
        let snapshot = inputs.snapshot;
        // Without any template, a text inside a `component.yaml` is the cause, and it cannot be
        // located.
        if let Some(signal) = self.signal_with_only(inputs, |_| false)? {
            return Ok(endless(snapshot, signal));
        }
        for folder in inputs.components.iter() {
            let prefix = format!("components/{}/", folder.name());
            if let Some(signal) = self.signal_with_only(inputs, |path| path.starts_with(&prefix))? {
                let template = self.endless_template(inputs, folder, &prefix)?;
                let place = Location::file(template.unwrap_or_else(|| folder.file.clone()));
                return Ok(endless(snapshot, signal)
                    .at(place)
                    .in_component(folder.name()));
            }
        }
        Ok(endless(snapshot, signal))
    }

    /// Finds the component's template that exceeds the limits. Each is rendered alone with the
    /// templates that no file names, because it may include those.
    fn endless_template(
        &self,
        inputs: Inputs<'_>,
        folder: &Folder,
        prefix: &str,
    ) -> anyhow::Result<Option<String>> {
        let files = folder.definition.files.iter();
        let named: BTreeSet<String> = files
            .filter_map(|file| Some(format!("{prefix}{}", file.template.as_ref()?.as_str())))
            .collect();
        for template in &named {
            let is_kept = |path: &str| {
                path == template || (path.starts_with(prefix) && !named.contains(path))
            };
            if self.signal_with_only(inputs, is_kept)?.is_some() {
                return Ok(Some(template.clone()));
            }
        }
        Ok(None)
    }

    fn signal_with_only(
        &self,
        inputs: Inputs<'_>,
        is_kept: impl Fn(&str) -> bool,
    ) -> anyhow::Result<Option<i32>> {
        let snapshot = with_only(inputs.snapshot, is_kept);
        let mut process = self.start(&snapshot)?;
        match process
            .load(&snapshot)
            .and_then(|()| process.render(inputs.materials))
        {
            Ok(_) => Ok(None),
            Err(error) => process.signal(error).map(Some),
        }
    }

    fn start(&self, snapshot: &Snapshot) -> anyhow::Result<LimitedProcess> {
        let (seconds, mib) = limits(snapshot);
        let mut child = Command::new("prlimit")
            // The first limit sends SIGXCPU, which nothing else does.
            .arg(format!("--cpu={seconds}:{}", seconds + 1))
            .arg(format!("--data={0}:{0}", mib * 1024 * 1024))
            .arg("--core=0:0")
            .arg(&self.program)
            .args(emulated_program())
            .arg(COMMAND)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .context("cannot run prlimit (Debian package util-linux)")?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (input, output) = pipes.context("the rendering process has no pipes")?;
        Ok(LimitedProcess {
            child,
            input,
            output: BufReader::new(output),
        })
    }
}

/// Under qemu-user the process's file is the emulator, which needs the program as an argument.
/// qemu hides that in /proc/self, but not in /proc/thread-self.
fn emulated_program() -> Option<PathBuf> {
    let program = std::fs::read_link("/proc/self/exe").ok()?;
    (std::fs::read_link("/proc/thread-self/exe").ok()? != program).then_some(program)
}

/// Dropping it kills the process, which also saves it freeing its memory.
struct LimitedProcess {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl LimitedProcess {
    fn load(&mut self, snapshot: &Snapshot) -> io::Result<()> {
        render_protocol::write_snapshot(&mut self.input, snapshot)?;
        render_protocol::await_loaded(&mut self.output)
    }

    fn render(&mut self, materials: &RenderSecrets) -> io::Result<RenderResult> {
        render_protocol::write_secrets(&mut self.input, materials)?;
        render_protocol::read_result(&mut self.output)
    }

    /// The signal that caused this error. Fails if the cause was no signal.
    fn signal(&mut self, error: io::Error) -> anyhow::Result<i32> {
        if !matches!(
            error.kind(),
            io::ErrorKind::UnexpectedEof | io::ErrorKind::BrokenPipe
        ) {
            return Err(error).context("cannot read from the rendering process");
        }
        let mut printed = Vec::new();
        if let Some(stderr) = &mut self.child.stderr {
            stderr.read_to_end(&mut printed)?;
        }
        let Some(signal) = self.child.wait()?.signal() else {
            let printed = String::from_utf8_lossy(&printed);
            bail!("the rendering process failed: {}", printed.trim());
        };
        Ok(signal)
    }
}

impl Drop for LimitedProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Like `prepare::render`, but the templates run in the guard's process.
pub fn render_tried(
    snapshot: Arc<Snapshot>,
    directories: &Directories,
    cache: &PipelineCache,
    guard: Option<&RenderGuard>,
) -> anyhow::Result<PreparedCommit> {
    let Some(guard) = guard else {
        return prepare::render(snapshot, directories, cache);
    };
    let mut process = guard.start(&snapshot)?;
    // It loads first, because a kind's schema can be as endless as a template.
    if let Err(error) = process.load(&snapshot) {
        let finding = endless(&snapshot, process.signal(error)?);
        return Ok(PreparedCommit {
            snapshot,
            findings: [finding].into_iter().collect(),
            rendered: None,
        });
    }
    prepare::render_with(snapshot, directories, cache, |inputs| {
        process.render(inputs.materials).or_else(|error| {
            let finding = guard.blame(inputs, process.signal(error)?)?;
            Ok(RenderResult {
                bundle: None,
                findings: [finding].into_iter().collect(),
            })
        })
    })
}

/// Runs in the limited process, and responds on standard output. The secrets arrive in `input`.
pub fn render(input: impl Read) -> anyhow::Result<()> {
    Ok(render_protocol::serve(input, io::stdout().lock())?)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_templates_are_emptied() {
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
