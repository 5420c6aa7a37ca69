//! `windlass status --wait`, which the Git hook also runs: shows the roll of a commit of the cluster or
//! of an application, until the commit is live or has failed. The worker decides that; this side
//! prints, and reconnects.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use jiff::tz::TimeZone;
use windlass_adapters::git::checkout;
use windlass_model::ids::{ClusterName, is_full_commit};
use windlass_model::model::follow_rule;
use windlass_operations::app::own_checkout;
use windlass_operations::console::Console as _;
use windlass_operations::remote_worker::{WorkerLink, has_worker};
use windlass_operations::runtime::runtime;
use windlass_report::report::escape::clean;
use windlass_service::config::SERVICE_CONFIG;
use windlass_service::daemon::follow::application::ApplicationCommit;
use windlass_service::daemon::follow::session::FollowUpdate;
use windlass_service::daemon::status_socket::{FollowStream, StatusSubject};
use windlass_service::overview::short_status::StatusVerdict;

use super::options::{Colour, Global};
use super::output::Output;
use super::session::Session;
use super::status::StatusArgs;
use super::{BuiltInFiles, Exit, stop, worker, worker_checkout};

/// For a worker that restarts, or a connection that a roll has cut.
const RETURN: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_secs(1);

/// `is_remembered`: the cluster was named by the working directory's Git configuration, not by -C.
pub(super) fn for_status(
    global: &Global,
    output: &Output,
    files: &BuiltInFiles,
    args: &StatusArgs,
    is_remembered: bool,
) -> Result<ExitCode> {
    match application_commit(global, output, files, args, is_remembered)? {
        Some(wanted) => wait_for(global, output, files, StatusSubject::Application(wanted)),
        None => run(global, output, files, args.rev.as_deref()),
    }
}

/// `None` if a commit of the cluster is meant.
fn application_commit(
    global: &Global,
    output: &Output,
    files: &BuiltInFiles,
    args: &StatusArgs,
    is_remembered: bool,
) -> Result<Option<ApplicationCommit>> {
    let rev = args.rev.as_deref();
    if !args.repositories.is_empty() {
        let commit = rev.filter(|id| is_full_commit(id));
        return Ok(Some(ApplicationCommit {
            commit: commit.context("give the full commit id")?.to_owned(),
            repositories: args.repositories.clone(),
            is_optional: false,
        }));
    }
    let cluster = worker_checkout::has_checkout(global).then_some(global.repo.as_path());
    let root = own_checkout::application_root(Path::new("."), cluster);
    // With -C, a revision is the cluster's.
    let Some(root) = root.filter(|_| is_remembered || rev.is_none()) else {
        return Ok(None);
    };
    let repositories = own_checkout::repositories(&root);
    if cluster.is_some() && !is_remembered {
        let session = Session::new(global, output, files);
        if follow_rule::of_repositories(&*session.snapshot(None)?, &repositories).is_empty() {
            return Ok(None);
        }
        // A read-only checkout keeps needing -C.
        drop(own_checkout::remember_cluster(&session, &root));
    }
    Ok(Some(ApplicationCommit {
        commit: own_checkout::commit(&root, rev.unwrap_or("HEAD"))?,
        repositories,
        is_optional: cluster.is_none(),
    }))
}

/// Waits for a commit of the cluster.
pub(super) fn run(
    global: &Global,
    output: &Output,
    files: &BuiltInFiles,
    rev: Option<&str>,
) -> Result<ExitCode> {
    let is_checkout = worker_checkout::has_checkout(global);
    let commit = match rev {
        Some(id) if is_full_commit(id) => Some(id.to_ascii_lowercase()),
        None if !is_checkout => None,
        rev => {
            ensure!(is_checkout, "outside a checkout, give the full commit id");
            Some(checkout::snapshot_rev(&global.repo, rev.unwrap_or("HEAD"))?.commit)
        }
    };
    wait_for(global, output, files, StatusSubject::Commit(commit))
}

fn wait_for(
    global: &Global,
    output: &Output,
    files: &BuiltInFiles,
    subject: StatusSubject,
) -> Result<ExitCode> {
    ensure!(
        !output.is_json(),
        "--wait has no JSON output: use its exit code, then run `windlass status --format json`"
    );
    let (session, given) = (
        Session::new(global, output, files),
        env::var_os("WINDLASS_CONFIG"),
    );
    if given.is_none() && has_worker(&session) {
        return over_ssh(&session, global, subject);
    }
    let path = given.map_or_else(|| SERVICE_CONFIG.into(), PathBuf::from);
    ensure!(
        path.try_exists().unwrap_or(true),
        "--wait follows a worker, and there is no {}: run it on the worker's machine, or in the cluster's checkout after `windlass worker install`. In an application's checkout, give -C with the cluster's once",
        path.display()
    );
    let config = worker::read_without_keys(&path)?;
    let cluster = &worker_checkout::cluster(&config)?.name;
    let exit = runtime()?.block_on(follow(&config.state, cluster, &subject, output));
    output.settle();
    Ok(exit?.into())
}

/// After a lost connection it continues on any worker that responds.
fn over_ssh(session: &Session<'_>, global: &Global, subject: StatusSubject) -> Result<ExitCode> {
    let mut words = vec!["status".to_owned(), "--wait".to_owned()];
    let link = WorkerLink::open(session)?;
    match subject {
        StatusSubject::Status => {}
        StatusSubject::Commit(commit) => words.extend(commit),
        StatusSubject::Application(wanted) => {
            let keys = wanted.repositories.iter();
            words.extend(keys.map(|key| format!("--repository={key}")));
            words.push(wanted.commit);
        }
    }
    words.extend(global.quiet.then(|| "--quiet".to_owned()));
    words.extend(match global.color {
        Colour::Auto => None,
        Colour::Always => Some("--color=always".to_owned()),
        Colour::Never => Some("--color=never".to_owned()),
    });
    let (mut link, mut lost) = (Ok(link), None);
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
    subject: &StatusSubject,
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
        let shown =
            match FollowStream::open(state, cluster, subject.clone(), &output.layout()).await {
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
                    .to_zoned_datetime(TimeZone::system())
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
