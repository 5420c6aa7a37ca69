//! Options that several commands have, with the words that `--help` shows.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use windlass_adapters::secrets::Directories;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_operations::setup::host_key::HostKeyTrust;

#[derive(Debug, Clone, Args)]
pub(crate) struct Global {
    /// The checkout of the cluster repository.
    #[arg(
        short = 'C',
        long,
        value_name = "DIR",
        default_value = ".",
        global = true
    )]
    pub(crate) repo: PathBuf,
    /// The output format; JSON has schemas (`windlass schema`), and the last three list findings only.
    #[arg(long, value_enum, default_value_t = Format::Text, global = true)]
    pub(crate) format: Format,
    /// Colour: by default only on a terminal.
    #[arg(long, value_enum, default_value_t = Colour::Auto, global = true)]
    pub(crate) color: Colour,
    /// Print only results, without progress.
    #[arg(short, long, global = true)]
    pub(crate) quiet: bool,
    #[command(flatten)]
    pub(crate) access: KeyOptions,
}

/// What the worker is given besides the repository; never in Git.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Keys and secrets")]
pub(crate) struct KeyOptions {
    /// SSH private key for the nodes (default: the SSH agent and ~/.ssh as usual).
    #[arg(long, value_name = "FILE", env = "WINDLASS_IDENTITY", global = true)]
    pub(crate) identity: Option<PathBuf>,
    /// Directory with `<name>.pem` (chain and key) for every certificate of the repository.
    #[arg(long, value_name = "DIR", env = "WINDLASS_CERTIFICATES", global = true)]
    pub(crate) certificates: Option<PathBuf>,
    /// Directory with one file for every secret that templates name.
    #[arg(long, value_name = "DIR", env = "WINDLASS_SECRETS", global = true)]
    pub(crate) secrets: Option<PathBuf>,
    /// An age identity file that decrypts the repository's secrets; may be repeated.
    #[arg(
        long = "age-identity",
        value_name = "FILE",
        env = "WINDLASS_AGE_IDENTITY",
        global = true
    )]
    pub(crate) age_identities: Vec<PathBuf>,
    /// PEM file of further trust roots for HTTPS and TLS gates.
    #[arg(long, value_name = "FILE", env = "WINDLASS_CA_FILE", global = true)]
    pub(crate) ca_file: Option<PathBuf>,
    /// Where rolls are journalled (default: $XDG_STATE_HOME/windlass).
    #[arg(long, value_name = "DIR", env = "WINDLASS_STATE", global = true)]
    pub(crate) state: Option<PathBuf>,
}

impl KeyOptions {
    pub(super) fn directories(&self) -> Directories {
        Directories {
            certificates: self.certificates.clone(),
            secrets: self.secrets.clone(),
            age_identities: self.age_identities.clone(),
            ..Directories::default()
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    Text,
    Json,
    /// Findings for code scanning (SARIF 2.1.0); `check` and `diff` only.
    Sarif,
    /// Findings as a test report; `check` and `diff` only.
    Junit,
    /// Findings as annotations of a GitHub Actions run; `check` and `diff` only.
    Github,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Colour {
    Auto,
    Always,
    Never,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct ConfigArg {
    /// The worker's configuration.
    #[arg(
        long,
        value_name = "FILE",
        default_value = windlass_service::config::SERVICE_CONFIG,
        env = "WINDLASS_CONFIG"
    )]
    pub(crate) config: PathBuf,
}

#[derive(Debug, Args)]
pub(super) struct ResyncArgs {
    /// A clustered service, such as galera.
    pub(super) component: ComponentName,
    /// The broken member, whose data is erased.
    pub(super) node: NodeName,
    /// The node's name again, to skip the confirmation prompt.
    #[arg(long, value_name = "NODE")]
    pub(super) confirm: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct TrustArgs {
    /// Trust the host key with this fingerprint instead of asking; once for each machine.
    #[arg(long = "fingerprint", value_name = "SHA256:…")]
    fingerprints: Vec<String>,
    /// Trust the host key that the machine shows, unless your known_hosts has another.
    #[arg(long, conflicts_with = "fingerprints")]
    accept_host_key: bool,
}

impl From<TrustArgs> for HostKeyTrust {
    fn from(args: TrustArgs) -> Self {
        Self {
            fingerprints: args.fingerprints,
            accept_host_key: args.accept_host_key,
        }
    }
}
