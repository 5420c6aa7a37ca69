//! `windlass db dump`: the file gets its name only once the whole dump has arrived.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use tempfile::NamedTempFile;
use tokio::io::AsyncBufReadExt as _;
use windlass_report::report::escape::clean;

use super::DatabaseChoice;
use crate::checkout::Checkout;
use crate::task::{TaskStream, cancel_on_signals, candidates};

const PROGRESS_EVERY: Duration = Duration::from_secs(1);

#[tokio::main]
pub async fn run(session: &Checkout, choice: &DatabaseChoice, path: Option<PathBuf>) -> Result<()> {
    let (model, options) = choice.task(session, "dump")?;
    let stamp = Timestamp::now().strftime("%Y%m%d-%H%M%S");
    let path = path.unwrap_or_else(|| format!("{}-{stamp}.sql.gz", choice.name).into());
    let shown = clean(&path.display().to_string());
    ensure!(
        path.symlink_metadata().is_err(),
        "{shown} exists already: give another --output"
    );
    let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
    let folder = folder.unwrap_or_else(|| Path::new("."));
    let cannot_write = || format!("cannot write {shown}");
    let mut file = NamedTempFile::new_in(folder).with_context(cannot_write)?;

    let (nodes, machines) = (
        session.nodes(&model)?,
        candidates(&model, choice.node.as_ref())?,
    );
    cancel_on_signals(session)?;
    let lacking = choice.unreachable();
    let opening = TaskStream::open(session, &nodes, &machines, &options, &lacking);
    let mut stream = Box::pin(opening).await?;
    let receiving = receive(session, &mut stream, &mut file);
    let received = session.cancel.run_until_cancelled(receiving).await;
    session.console().settle();
    let is_whole = match received {
        Some(Ok(_)) => stream.finish().await,
        _ => {
            stream.close().await;
            false
        }
    };
    let size = received.transpose().with_context(cannot_write)?;
    ensure!(is_whole, "the dump is incomplete, so no file was written");
    file.as_file().sync_all().with_context(cannot_write)?;
    file.persist_noclobber(&path).with_context(cannot_write)?;

    let size = mebibytes(size.unwrap_or_default());
    session
        .console()
        .text(&format!("Wrote {shown} ({size}).\n"));
    if git2::Repository::discover(folder).is_ok() {
        let note = "It has your users' data: keep it out of Git.";
        session.console().note(note);
    }
    Ok(())
}

/// Returns the number of bytes.
async fn receive(
    session: &Checkout,
    stream: &mut TaskStream,
    file: &mut NamedTempFile,
) -> std::io::Result<usize> {
    let (mut size, mut shown) = (0, Instant::now());
    loop {
        let chunk = stream.output.fill_buf().await?;
        let length = chunk.len();
        if length == 0 {
            return Ok(size);
        }
        file.write_all(chunk)?;
        stream.output.consume(length);
        size += length;
        if shown.elapsed() > PROGRESS_EVERY {
            shown = Instant::now();
            let words = format!("the dump from {}: {}", stream.node, mebibytes(size));
            session.console().wait_for(&words);
        }
    }
}

fn mebibytes(size: usize) -> String {
    format!("{:.1} MiB", size as f64 / f64::from(1 << 20))
}
