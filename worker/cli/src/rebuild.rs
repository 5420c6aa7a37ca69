//! `windlass rebuild` and `node replace`: their arguments, and the roll that they repeat.

use std::net::IpAddr;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use futures_util::FutureExt as _;
use windlass_model::ids::NodeName;
use windlass_operations::rebuild::{self, OffsiteCopy, RebuildOptions};
use windlass_operations::setup::owner_keys;

use super::args::RollArgs;
use super::backup::read_secret;
use super::candidate::HEAD;
use super::chained::{ChainedRolls, WorkerArgs};
use super::options::{Global, TrustArgs};
use super::session::Session;
use super::{Exit, roll};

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

#[derive(Debug, Args)]
pub(super) struct ClusterRebuildArgs {
    /// A new machine's IPv4 or IPv6 address, if that has changed; once for each address.
    #[arg(long = "public-address", value_name = "NODE=ADDRESS", value_parser = node_address)]
    addresses: Vec<(NodeName, IpAddr)>,
    /// The file of `windlass backup kit`, to take the Git repository from the off-site copy; `-` reads standard input.
    #[arg(long, value_name = "FILE")]
    kit: Option<PathBuf>,
    /// The same without a kit: asks for this restic repository's password, and takes its login from the environment.
    #[arg(long, value_name = "REPOSITORY")]
    offsite: Option<String>,
    #[command(flatten)]
    rebuild: RebuildArgs,
}

fn node_address(text: &str) -> Result<(NodeName, IpAddr), String> {
    let parts = text.split_once('=');
    let parsed = parts.and_then(|(name, address)| name.parse().ok().zip(address.parse().ok()));
    parsed.ok_or_else(|| "write the node's name and its IP address, as in vps1=203.0.113.7".into())
}

impl RebuildArgs {
    /// For all empty machines, at their old addresses.
    pub(super) fn options(self) -> anyhow::Result<RebuildOptions> {
        Ok(RebuildOptions {
            install: self.worker.options()?,
            only: None,
            addresses: Vec::new(),
            offsite: None,
            is_cloned: false,
            until: self.until,
            trust: self.trust.into(),
            yes: self.yes,
        })
    }
}

/// `windlass rebuild`, which may have to make its checkout first.
pub(super) fn cluster(
    global: &Global,
    session: &Session<'_>,
    args: ClusterRebuildArgs,
) -> anyhow::Result<Exit> {
    let mut options = args.rebuild.options()?;
    options.addresses = args.addresses;
    let kit = args.kit.as_deref().map(read_secret).transpose();
    let kit = kit.context("cannot read the file of --kit")?;
    if kit.is_some() || args.offsite.is_some() {
        let copy = OffsiteCopy::open(session.console(), kit.as_ref(), args.offsite.as_deref())?;
        options.offsite = Some(copy);
    }
    let mut global = global.clone();
    if !global.repo.join("cluster.yaml").exists() {
        let copy = options.offsite.as_ref().context(
            "there is no cluster.yaml here: go to the cluster repository, or give --kit to restore that from the off-site copy",
        )?;
        rebuild::clone(session, copy)?;
        options.is_cloned = true;
        let Global { repo, access, .. } = &mut global;
        owner_keys::add_defaults(repo, &mut access.identity, &mut access.age_identities);
    }
    let session = Session::new(&global, session.output, session.built_in());
    run(&global, &session, &options)
}

pub(super) fn run(
    global: &Global,
    session: &Session<'_>,
    options: &RebuildOptions,
) -> anyhow::Result<Exit> {
    // Only a worker has ordered certificates, and it starts once the data is back.
    let no_certificates = tempfile::tempdir()?;
    let session = &session.with_ordered(no_certificates.path());
    let what = &RollArgs {
        rev: HEAD.to_owned(),
        retry: true,
    };
    let roll_head = move |left| roll::roll_as_step(session, what, left).boxed_local();
    rebuild::run(
        session,
        options,
        &roll_head,
        &ChainedRolls { global, session },
    )
}
