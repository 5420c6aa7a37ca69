//! The arguments of `windlass cert`, with the words that `--help` shows.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use windlass_service::acme::Reason;

use crate::options::ConfigArg;

const STORY: &str = "Examples:
  windlass cert list                          expiry dates, and what each node serves
  windlass cert show blog                     why it was not renewed, and when it is retried
  windlass cert renew blog                    order a new certificate now, and roll it out
  windlass cert revoke blog --reason key-compromise
  windlass cert import blog.pem               a certificate from elsewhere, as `blog`
  windlass cert export blog --out /root/pem";

const LOOKED: &str = "Exit codes:
  0  nothing is wrong
  1  findings: a certificate expires soon (WL328), a node serves an outdated one
     (WL329), one cannot be ordered (WL330)
  2  usage error";

/// What is done.
#[derive(Debug, Clone, Subcommand)]
#[command(after_help = STORY)]
pub(crate) enum CertCommand {
    /// Lists the certificates with their expiry, their next renewal and the nodes that serve them.
    #[command(after_help = LOOKED)]
    List {
        #[command(flatten)]
        look: Look,
        #[command(flatten)]
        of: ClusterOption,
    },
    /// Shows everything about one certificate: names, serial, when and why it is due, what failed last, each node.
    #[command(after_help = LOOKED)]
    Show {
        /// As `windlass cert list` prints it.
        name: String,
        #[command(flatten)]
        look: Look,
        #[command(flatten)]
        of: ClusterOption,
    },
    /// Shows which certificates would be ordered now, and why; contacts no CA and no node.
    Plan {
        #[command(flatten)]
        of: ClusterOption,
    },
    /// Makes the worker renew a certificate before it is due.
    ///
    /// After a failed order the usual backoff applies; `windlass cert show` shows when it ends.
    Renew {
        /// As `windlass cert list` prints it.
        name: String,
        /// Ignore the backoff after failed orders. The CA's rate limits still apply.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        of: ClusterOption,
    },
    /// Revokes the certificate in use, and makes the worker order a new one at once.
    ///
    /// The nodes serve the revoked certificate until the new one is rolled out. Clients that check revocation reject it;
    /// other clients still trust it.
    Revoke {
        /// As `windlass cert list` prints it.
        name: String,
        /// The revocation reason that is sent to the CA.
        #[arg(long, value_enum)]
        reason: RevokeReason,
        /// The CA that issued it, if the worker has no record of that.
        #[arg(long, value_name = "NAME")]
        authority: Option<String>,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
        #[command(flatten)]
        of: ClusterOption,
    },
    /// Validates a PEM file (certificate, chain, key) and makes the worker roll it out.
    ///
    /// If the certificate is defined with ACME, the worker still renews it.
    Import {
        /// The PEM file.
        file: PathBuf,
        /// Which certificate it is (default: the file's name without `.pem`).
        #[arg(long)]
        name: Option<String>,
        #[command(flatten)]
        of: ClusterOption,
    },
    /// Writes the certificate in use with its chain and private key to `NAME.pem`, mode 0600.
    Export {
        /// As `windlass cert list` prints it.
        name: String,
        /// The output folder; created if it does not exist.
        #[arg(long, value_name = "DIR", required_unless_present = "stdout")]
        out: Option<PathBuf>,
        /// Print it, including the private key.
        #[arg(long, conflicts_with = "out")]
        stdout: bool,
        #[command(flatten)]
        of: ClusterOption,
    },
    /// Rotates the private keys of the ACME accounts.
    RollKey {
        /// Only the account with this CA.
        #[arg(long, value_name = "NAME")]
        authority: Option<String>,
        #[command(flatten)]
        of: ClusterOption,
    },
}

impl CertCommand {
    pub(crate) fn cluster_option(&self) -> &ClusterOption {
        match self {
            Self::List { of, .. }
            | Self::Show { of, .. }
            | Self::Plan { of }
            | Self::Renew { of, .. }
            | Self::Revoke { of, .. }
            | Self::Import { of, .. }
            | Self::Export { of, .. }
            | Self::RollKey { of, .. } => of,
        }
    }
}

#[derive(Debug, Clone, Args)]
pub(crate) struct Look {
    /// Do not check which certificates the nodes serve.
    #[arg(long)]
    pub(crate) no_probe: bool,
}

/// Whose certificates.
#[derive(Debug, Clone, Args)]
pub(crate) struct ClusterOption {
    /// Its name in the worker's configuration; needed where the worker watches several.
    #[arg(long, value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    #[command(flatten)]
    pub(crate) config: ConfigArg,
}

/// Why a certificate is declared void.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum RevokeReason {
    Unspecified,
    /// Somebody else has, or may have, the private key.
    KeyCompromise,
    /// The names have a new owner.
    AffiliationChanged,
    /// Another certificate has replaced it.
    Superseded,
    /// The names are not served any more.
    CessationOfOperation,
}

impl RevokeReason {
    pub(super) fn reason(self) -> Reason {
        match self {
            Self::Unspecified => Reason::Unspecified,
            Self::KeyCompromise => Reason::KeyCompromise,
            Self::AffiliationChanged => Reason::AffiliationChanged,
            Self::Superseded => Reason::Superseded,
            Self::CessationOfOperation => Reason::CessationOfOperation,
        }
    }
}
