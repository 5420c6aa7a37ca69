//! The subcommands of `windlass worker`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use windlass_operations::remote_worker::InstallOptions;

use crate::options::TrustArgs;

#[derive(Debug, Subcommand)]
pub(crate) enum WorkerCommand {
    /// Installs or upgrades the worker over SSH, so that `git push` deploys; see `windlass help install`.
    ///
    /// The worker's machine gets root on all nodes. An upgrade keeps its keys, its state and its worker.yaml.
    Install(Box<InstallArgs>),
    /// Serves the worker's web UI on this machine through SSH, until Ctrl-C.
    Ui {
        /// The local port.
        #[arg(long, default_value_t = 8320)]
        port: u16,
        /// Print the token for signing in, which the buttons need.
        #[arg(long)]
        show_token: bool,
    },
    /// Runs a windlass command on the worker's machine, with its keys and certificates.
    Exec {
        /// For example: adopt vps1.
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<String>,
    },
    /// Merges the workers' repositories if they have diverged, and keeps every commit.
    ///
    /// The workers deploy the merge. After a conflict it deploys nothing, and says how to merge in your checkout; see `windlass help queue`.
    Repair,
    /// Connects Git to the bare repository of the first worker that answers.
    #[command(hide = true)]
    Git {
        /// What Git asks for.
        #[arg(value_parser = ["upload-pack", "receive-pack"])]
        service: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct InstallArgs {
    /// Nodes, or one other machine as USER@HOST (default: the installed workers, else the first node).
    #[arg(value_name = "MACHINE")]
    machines: Vec<String>,
    /// Watch this repository at a forge, instead of a bare one on the worker's machine.
    #[arg(long, value_name = "URL")]
    repository: Option<String>,
    /// The access token for an https repository.
    #[arg(long, value_name = "FILE", requires = "repository")]
    token_file: Option<PathBuf>,
    /// The host key of an ssh repository's server, as "ssh-ed25519 AAAA…"; may be given again.
    #[arg(
        long,
        value_name = "KEY",
        requires = "repository",
        conflicts_with = "token_file"
    )]
    repository_host_key: Vec<String>,
    /// The ACME directory of the certificate authority (default: as in cluster.yaml, else Let's Encrypt).
    #[arg(long, value_name = "URL", env = "WINDLASS_ACME_DIRECTORY")]
    acme_directory: Option<String>,
    /// The name server for the worker's DNS check before an order (default: its machine's).
    #[arg(long, value_name = "ADDRESS", env = "WINDLASS_ACME_RESOLVER")]
    acme_resolver: Option<String>,
    /// Leave the ACME settings of cluster.yaml as they are.
    #[arg(long)]
    no_acme: bool,
    /// The program to install, a release's tarball, or a folder of release files (default: this program).
    #[arg(long, value_name = "FILE", env = "WINDLASS_WORKER_PROGRAM")]
    program: Option<PathBuf>,
    /// Do not ask before a machine gets root on all nodes.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    trust: TrustArgs,
}

impl From<InstallArgs> for InstallOptions {
    fn from(args: InstallArgs) -> Self {
        Self {
            machines: args.machines,
            repository: args.repository,
            token_file: args.token_file,
            repository_host_key: args.repository_host_key,
            acme_directory: args.acme_directory,
            acme_resolver: args.acme_resolver,
            no_acme: args.no_acme,
            program: args.program,
            yes: args.yes,
            trust: args.trust.into(),
        }
    }
}
