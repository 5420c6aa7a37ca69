//! `windlass status --wait`, which the Git hook also runs: shows a commit's roll until the commit is
//! live or has failed. The worker decides that; this side prints, and reconnects.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use jiff::tz::TimeZone;
use windlass_adapters::git::checkout;
use windlass_model::ids::{ClusterName, is_full_commit};
use windlass_operations::console::Console as _;
use windlass_operations::remote_worker::{WorkerLink, has_worker};
use windlass_operations::runtime::runtime;
use windlass_report::report::escape::clean;
use windlass_service::config::SERVICE_CONFIG;
use windlass_service::daemon::follow::session::FollowUpdate;
use windlass_service::daemon::status_socket::FollowStream;
use windlass_service::overview::short_status::StatusVerdict;

use super::options::{Colour, Global};
use super::output::Output;
use super::session::Session;
use super::{Exit, stop, worker, worker_checkout};

/// For a worker that restarts, or a connection that a roll has cut.
const RETURN: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_secs(1);

pub(super) fn run(global: &Global, output: &Output, rev: Option<&str>) -> Result<ExitCode> {
    ensure!(
        !output.is_json(),
        "--wait has no JSON output: use its exit code, then run `windlass status --format json`"
    );
    let is_checkout = worker_checkout::has_checkout(global);
    let commit = match rev {
        Some(id) if is_full_commit(id) => Some(id.to_ascii_lowercase()),
        None if !is_checkout => None,
        rev => {
            ensure!(is_checkout, "outside a checkout, give the full commit id");
            Some(checkout::snapshot_rev(&global.repo, rev.unwrap_or("HEAD"))?.commit)
        }
    };
    let (session, given) = (Session::new(global, output), env::var_os("WINDLASS_CONFIG"));
    if given.is_none() && has_worker(&session) {
        return over_ssh(&session, global, commit);
    }
    let path = given.map_or_else(|| SERVICE_CONFIG.into(), PathBuf::from);
    ensure!(
        path.try_exists().unwrap_or(true),
        "--wait follows a worker, and there is no {}: run it on the worker's machine, or in a checkout after `windlass worker install`",
        path.display()
    );
    let config = worker::read_without_keys(&path)?;
    let cluster = &worker_checkout::cluster(&config)?.name;
    let exit = runtime()?.block_on(follow(&config.state, cluster, commit.as_deref(), output));
    output.settle();
    Ok(exit?.into())
}

/// After a lost connection it continues on any worker that responds.
fn over_ssh(session: &Session<'_>, global: &Global, commit: Option<String>) -> Result<ExitCode> {
    let mut words = vec!["status".to_owned(), "--wait".to_owned()];
    words.extend(commit);
    words.extend(global.quiet.then(|| "--quiet".to_owned()));
    words.extend(match global.color {
        Colour::Auto => None,
        Colour::Always => Some("--color=always".to_owned()),
        Colour::Never => Some("--color=never".to_owned()),
    });
    let (mut link, mut lost) = (Ok(WorkerLink::open(session)?), None);
    loop {
        let (began, was_open) = (Instant::now(), link.is_ok());
        let error = match link.and_then(|link: WorkerLink| link.windlass(&words)) {
            Ok(status) => return Ok(status.into()),
            Err(error) => error,
        };
        if was_open {
            session.output.note(&clean(&format!("warning: {error}")));
            lost.take_if(|_| began.elapsed() > RETURN);
        }
        if lost.get_or_insert_with(Instant::now).elapsed() > RETURN {
            return Err(error);
        }
        std::thread::sleep(PAUSE * 5);
        link = WorkerLink::open(session);
    }
}

async fn follow(
    state: &Path,
    cluster: &ClusterName,
    commit: Option<&str>,
    output: &Output,
) -> Result<Exit> {
    stop::at_once(output.clone());
    let is_closed =
        fs::read_dir(state).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied);
    ensure!(
        !is_closed,
        "run it as root, or as the owner of {}",
        state.display()
    );
    let mut heard = Instant::now();
    loop {
        let shown = match FollowStream::open(state, cluster, commit, &output.layout()).await {
            Ok(stream) => show(stream, output, &mut heard).await,
            Err(error) => Err(error),
        };
        if shown.is_ok() || heard.elapsed() > RETURN {
            return shown.context(
                "the worker does not respond, so the outcome is unknown; see `systemctl status windlass` on its machine",
            );
        }
        output.wait_for("waiting for the worker to start");
        tokio::time::sleep(PAUSE).await;
    }
}

async fn show(mut stream: FollowStream, output: &Output, heard: &mut Instant) -> Result<Exit> {
    let mut last = String::new();
    loop {
        match stream.next().await? {
            FollowUpdate::Step(at, line) => {
                let time = at
                    .to_zoned(TimeZone::system())
                    .strftime("%H:%M:%S")
                    .to_string();
                output.settle();
                output.note(&format!("{time}  {}", clean(&line)));
                last = line;
            }
            FollowUpdate::Waiting(words) if words == last => {
                output.wait_for(&format!("{words} (continues)"))
            }
            FollowUpdate::Waiting(words) => output.wait_for(&words),
            FollowUpdate::End(text, verdict) => {
                output.text(&text);
                return Ok(match verdict {
                    StatusVerdict::Fine => Exit::Done,
                    StatusVerdict::Findings => Exit::Findings,
                    StatusVerdict::Stuck => Exit::Stuck,
                });
            }
        }
        *heard = Instant::now();
    }
}
