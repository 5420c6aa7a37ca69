//! `windlass rebuild` and `node replace`: their arguments, and the roll that they repeat.

use clap::Args;
use futures_util::FutureExt as _;
use windlass_operations::rebuild::{self, NodeReplacement, RebuildOptions};

use super::args::RollArgs;
use super::candidate::HEAD;
use super::chained::{ChainedRolls, WorkerArgs};
use super::options::{Global, TrustArgs};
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
    #[command(flatten)]
    worker: WorkerArgs,
}

pub(super) fn run(
    global: &Global,
    session: &Session<'_>,
    files: &BuiltInFiles,
    args: RebuildArgs,
    only: Option<NodeReplacement>,
) -> anyhow::Result<Exit> {
    let options = RebuildOptions {
        install: args.worker.options()?,
        only,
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
    rebuild::run(
        session,
        files,
        &options,
        &roll_head,
        &ChainedRolls { global, session },
    )
}
