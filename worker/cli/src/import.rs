//! `windlass import`: drafts definitions from existing files, checks them with the real programs, and
//! only then writes them.

use std::fs::File;
use std::io::{ErrorKind, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use clap::{Args, Subcommand};
use windlass_adapters::check::{CheckCache, Checker, Sandbox, SandboxLimits};
use windlass_import::{
    ImportDraft, ImportNoteKind, ImportSources, MAX_INPUT_BYTES, compare_zones, import_haproxy,
    import_zone, listing,
};
use windlass_model::model::names::{CertName, DomainName};
use windlass_model::snapshot::{MAX_FILE_BYTES, Snapshot, SnapshotEntry};
use windlass_operations::console::Console as _;
use windlass_operations::setup::change::RepoChange;
use windlass_render::check::{by_hand, located};
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_service::json_output::ImportSummary;
use windlass_service::pipeline::prepare::PreparedCommit;

use super::Exit;
use super::session::Session;

/// Leaving out one record can make another invalid.
const MAX_ROUNDS: usize = 10;

#[derive(Debug, Args)]
pub(super) struct ImportArgs {
    #[command(subcommand)]
    input: Input,
    /// Report what would be imported, and write nothing.
    #[arg(long, global = true)]
    dry_run: bool,
    /// Write nothing if any line cannot be imported.
    #[arg(long, global = true)]
    strict: bool,
}

#[derive(Debug, Subcommand)]
enum Input {
    /// Writes zones/NAME.yaml for each zone file, and compares every record with the rendered zone.
    Zone {
        /// Zone files in BIND's format, a provider's export, or the output of `dig axfr`.
        #[arg(required = true, value_name = "FILE")]
        files: Vec<String>,
        /// The zone's name (default: from the SOA record, $ORIGIN or the file's name).
        #[arg(long, value_name = "NAME")]
        origin: Option<DomainName>,
    },
    /// Writes sites for the host rules of an haproxy.cfg, and forwards for its TCP sections.
    Haproxy {
        /// The files of one configuration, in the order in which HAProxy reads them.
        #[arg(required = true, value_name = "FILE")]
        files: Vec<String>,
        /// A host that no rule spells out, such as one of the default backend; may be repeated.
        #[arg(long = "host", value_name = "NAME")]
        hosts: Vec<CertName>,
    },
}

pub(super) fn run(session: &Session<'_>, args: &ImportArgs) -> anyhow::Result<Exit> {
    import(session, args).context("nothing was imported")
}

fn import(session: &Session<'_>, args: &ImportArgs) -> anyhow::Result<Exit> {
    let mut change = RepoChange::open(session)?;
    let mut sources = ImportSources::new(open);
    let mut draft = ImportDraft::default();
    match &args.input {
        Input::Zone { files, origin } => {
            for file in files {
                import_zone(
                    &mut draft,
                    &mut sources,
                    file,
                    origin.as_ref(),
                    change.snapshot(),
                )?;
            }
        }
        Input::Haproxy { files, hosts } => {
            let model = change.model()?;
            draft = import_haproxy(&mut sources, files, hosts, &model)?;
        }
    }
    refuse_unwritable(session.repo(), &draft)?;
    let prepared = check(session, change.snapshot(), &mut draft)?;
    let Some(rendered) = prepared.sound() else {
        session.output.error(listing(&draft.notes()).trim_end());
        let headline = "Nothing was imported, because the repository would have errors.";
        return session.refused(&prepared, &Message::new(Level::Attention, headline));
    };
    let (files, notes) = (draft.files(), draft.notes());
    let is_partial = notes
        .iter()
        .any(|note| note.kind == ImportNoteKind::NotImported);
    let is_refused = files.is_empty() || args.strict && is_partial;
    let summary = ImportSummary {
        written: !is_refused && !args.dry_run,
        zones: compare_zones(&draft, &rendered.model, &rendered.bundle)?,
        read: sources.names(),
        files: files.keys().cloned().collect(),
        notes,
    };
    if summary.written {
        // The checks take a while, and a file may have appeared since.
        refuse_unwritable(session.repo(), &draft)?;
        for (path, text) in files {
            change.put(&path, text);
        }
        change.apply(None)?;
    }
    session
        .output
        .result(&summary, || describe(session, &summary))?;
    Ok(if is_refused {
        Exit::Findings
    } else {
        Exit::Done
    })
}

fn refuse_unwritable(repo: &Path, draft: &ImportDraft) -> anyhow::Result<()> {
    for (path, text) in draft.files() {
        ensure!(
            repo.join(&path).symlink_metadata().is_err(),
            "{path} exists, and is never overwritten: move it away first"
        );
        ensure!(
            text.len() as u64 <= MAX_FILE_BYTES,
            "{path} would have {} KiB, and the limit for a definition is {} KiB",
            text.len() >> 10,
            MAX_FILE_BYTES >> 10
        );
    }
    Ok(())
}

/// Renders and checks the repository with the draft, and leaves out what is refused.
#[tokio::main]
async fn check(
    session: &Session<'_>,
    before: &Snapshot,
    draft: &mut ImportDraft,
) -> anyhow::Result<PreparedCommit> {
    let checker = Checker::new(Sandbox::new(SandboxLimits::default()));
    let cache = CheckCache::default();
    let _shown = session.output.progress("checks");
    for round in 0..MAX_ROUNDS {
        let mut snapshot = before.clone();
        snapshot.commit = format!("import-{round}");
        for (path, text) in draft.files() {
            snapshot
                .entries
                .insert(path, SnapshotEntry::File(text.into_bytes().into()));
        }
        let mut prepared = session.render_snapshot(Arc::new(snapshot))?;
        if let Some(rendered) = prepared.sound() {
            let found = checker
                .run(&rendered.bundle, &cache, &|_| {}, &session.cancel)
                .await?;
            prepared
                .findings
                .extend(by_hand(located(found, &prepared.snapshot)));
        }
        if !draft.leave_out(&prepared.findings) {
            return Ok(prepared);
        }
    }
    bail!(
        "the checks keep finding errors; correct these first:\n{}",
        listing(&draft.notes())
    )
}

/// A file that the main file refers to is also sought beside it, as in a copy of the server's folder.
fn open(path: &str, main: Option<&str>) -> Result<(String, Vec<u8>), String> {
    let mut candidates = vec![PathBuf::from(path)];
    if let Some(folder) = main.and_then(|main| Path::new(main).parent()) {
        candidates.insert(0, folder.join(path));
        candidates.extend(
            path.match_indices('/')
                .map(|(at, _)| folder.join(&path[at + 1..])),
        );
        // Opening a pipe would block.
        candidates.retain(|candidate| candidate.is_file());
    }
    let found = candidates
        .first()
        .ok_or("there is no such file; copy it beside the file that refers to it")?;
    let mut bytes = Vec::new();
    File::open(found)
        .and_then(|file| {
            file.take(MAX_INPUT_BYTES as u64 + 1)
                .read_to_end(&mut bytes)
        })
        .map_err(|error| match error.kind() {
            ErrorKind::IsADirectory => "it is a folder; name the files in it".to_owned(),
            _ => error.to_string(),
        })?;
    Ok((found.display().to_string(), bytes))
}

fn describe(session: &Session<'_>, summary: &ImportSummary) -> String {
    let lost = summary
        .notes
        .iter()
        .filter(|note| note.kind == ImportNoteKind::NotImported);
    let mut lost: Vec<_> = lost.map(|note| (&note.file, note.line)).collect();
    lost.dedup();
    let files = Text::list(&summary.files, 3);
    let headline = if summary.written {
        Text::from("Wrote ").join(files)
    } else if summary.files.is_empty() {
        Text::from("Found nothing to import")
    } else {
        Text::from("Nothing was written. The import would add ").join(files)
    };
    let (level, rest) = match lost.len() {
        0 => (Level::Fine, ".".to_owned()),
        1 => (Level::Attention, "; 1 line is not imported.".to_owned()),
        count => (
            Level::Attention,
            format!("; {count} lines are not imported."),
        ),
    };
    let mut message = Message::new(level, headline.words(rest));
    let mut details = listing(&summary.notes);
    for zone in &summary.zones {
        let words = format!(
            "{{}}: {} records are equal in the rendered zone, which adds {}.",
            zone.equal,
            zone.added.len()
        );
        message = message.about(Text::fill(&words, [&zone.zone]));
        details.extend(zone.added.iter().map(|record| format!("added: {record}\n")));
    }
    if summary.read.len() > 1 {
        message = message.about(
            Text::from("Read ")
                .join(Text::list(&summary.read, 20))
                .words("."),
        );
    }
    if summary.written {
        if !summary.zones.is_empty() {
            message = message.step("If the zone moves to other servers, update its `nameservers`.");
        }
        message = message.step(
            Step::new("Review the new files and their warnings, then commit them:")
                .command("windlass check"),
        );
    }
    session.output.layout().with_details(&message, &details)
}
