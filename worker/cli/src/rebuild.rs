//! `windlass rebuild`: its arguments, and the roll that it repeats.

use clap::{Args, Parser};
use futures_util::FutureExt as _;
use windlass_operations::rebuild::{self, RebuildOptions};

use super::args::RollArgs;
use super::candidate::HEAD;
use super::options::TrustArgs;
use super::remote_worker::args::InstallArgs;
use super::session::Session;
use super::{BuiltInFiles, Exit, roll};

#[derive(Debug, Args)]
pub(super) struct RebuildArgs {
    /// Restore the data as of this time in UTC, `latest` or `before-loss` (default: the last backups).
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    #[command(flatten)]
    trust: TrustArgs,
    /// Do not ask after showing the plan. New host keys still need your confirmation.
    #[arg(short, long)]
    yes: bool,
    /// Options for `windlass worker install`, such as --repository.
    #[arg(last = true, value_name = "OPTION")]
    worker: Vec<String>,
}

#[derive(Parser)]
#[command(
    name = "windlass rebuild --",
    no_binary_name = true,
    args_override_self = true
)]
struct WorkerOptions {
    #[command(flatten)]
    install: InstallArgs,
}

pub(super) fn run(
    session: &Session<'_>,
    files: &BuiltInFiles,
    args: RebuildArgs,
) -> anyhow::Result<Exit> {
    let words = args.worker.iter().map(String::as_str).chain(["--yes"]);
    let options = RebuildOptions {
        install: WorkerOptions::try_parse_from(words)?.install.into(),
        until: args.until,
        trust: args.trust.into(),
        yes: args.yes,
    };
    // Only a worker has ordered certificates, and it starts once the data is back.
    let no_certificates = tempfile::tempdir()?;
    let session = &session.with_ordered(no_certificates.path());
    let what = &RollArgs {
        rev: HEAD.to_owned(),
        retry: true,
    };
    let roll_head = move || roll::roll(session, what, false, true).boxed_local();
    rebuild::run(session, files, &options, &roll_head)
}
