//! `windlass backup` and its options.

use std::fs::File;
use std::io::{self, IsTerminal as _, Read};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, Result, ensure};
use clap::Subcommand;
use clap::builder::NonEmptyStringValueParser;
use windlass_model::ids::NodeName;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::as_text;
use windlass_operations::backup::commands::{self, RestoreRequest};
use windlass_operations::backup::enable::{self, BackupSetup};
use windlass_operations::backup::{kit, kit_check};

use super::Exit;
use super::session::Session;

/// More than any secret may have.
const MOST_READ: u64 = 16 << 20;

#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// Commits the components, the store's role and the keys for backups of all data.
    ///
    /// Repeat it to add a store or an off-site copy.
    Enable {
        /// The node that keeps the backups (default: the current store, or the node with the least data).
        #[arg(long, value_name = "NODE")]
        store: Option<NodeName>,
        /// A restic repository for a daily encrypted copy, such as s3:s3.example.org/backups.
        #[arg(long, value_name = "REPOSITORY")]
        offsite: Option<String>,
        /// A file with that repository's login as NAME=VALUE lines; `-` reads standard input.
        #[arg(long, value_name = "FILE")]
        credentials: Option<PathBuf>,
        /// Write the files without committing them.
        #[arg(long)]
        no_commit: bool,
        /// Do not try an S3 repository's address, login and bucket first.
        #[arg(long)]
        no_check: bool,
    },
    /// Writes the recovery kit: the off-site copy's address, password and login, to keep elsewhere.
    ///
    /// With it and your age key, `windlass rebuild` needs nothing else; see `windlass help disaster-recovery`.
    Kit {
        /// A new file outside the repository; with --check, the kit that you keep.
        file: PathBuf,
        /// Test the kit instead: open the copy, decrypt its secrets with your age key, and show how old its data is.
        #[arg(long)]
        check: bool,
        /// Where this computer reaches the copy, if not at the kit's address.
        #[arg(long, value_name = "REPOSITORY", requires = "check")]
        offsite: Option<String>,
    },
    /// Backs up all data now, and updates the off-site copy.
    ///
    /// If a node is down or a step fails, it backs up the rest and exits with 1.
    Now,
    /// Lists the data sets with their newest backups.
    List {
        /// List every restorable time of these data sets, such as 'galera/*'.
        pattern: Option<String>,
    },
    /// Takes a backup and restores it as a test, without touching live data.
    Verify,
    /// Restores data; it shows what it will replace, asks first, and keeps the replaced data.
    Restore {
        /// stack/NAME, DATABASE, DATABASE.TABLE, postgresql/DATABASE, or a name from `windlass backup list`.
        what: String,
        /// A time in UTC, `latest`, `before-loss` or `dump` (default: the newest backup).
        #[arg(value_name = "TIME", value_parser = NonEmptyStringValueParser::new())]
        until: Option<String>,
        /// Restore into this database, volume or stack, such as a new copy or a staging copy. The original stays as it is.
        #[arg(long = "as", value_name = "NAME", conflicts_with = "node", value_parser = NonEmptyStringValueParser::new())]
        destination: Option<String>,
        /// Use only the backups of this node.
        #[arg(long, value_name = "NODE")]
        from: Option<NodeName>,
        /// Load Galera's tables on this member (default: the first that is healthy).
        #[arg(long)]
        node: Option<NodeName>,
        /// Do not ask before the data is replaced.
        #[arg(short, long)]
        yes: bool,
    },
}

pub(super) fn run(session: &Session<'_>, command: BackupCommand) -> Result<ExitCode> {
    match command {
        BackupCommand::Enable {
            store,
            offsite,
            credentials,
            no_commit,
            no_check,
        } => {
            let credentials = credentials.as_deref().map(read_secret).transpose();
            // Without the argument, which may be the secret itself by mistake.
            let credentials = credentials.context("cannot read the file of --credentials")?;
            let setup = BackupSetup {
                store,
                offsite,
                credentials,
                no_commit,
                no_check,
            };
            enable::run(session, &setup)?;
            Ok(Exit::Done.into())
        }
        BackupCommand::Kit {
            file, check: false, ..
        } => kit::run(session, &file).map(|()| Exit::Done.into()),
        BackupCommand::Kit { file, offsite, .. } => {
            let kit = read_secret(&file).context("cannot read the kit")?;
            kit_check::run(session, &kit, offsite.as_deref()).map(Into::into)
        }
        BackupCommand::Now => commands::now(session),
        BackupCommand::List { pattern } => commands::list(session, pattern.as_deref()),
        BackupCommand::Verify => commands::verify(session),
        BackupCommand::Restore {
            what,
            until,
            destination,
            from,
            node,
            yes,
        } => {
            let request = RestoreRequest {
                what,
                until,
                destination,
                from,
                node,
                yes,
            };
            commands::restore(session, request)
        }
    }
}

pub(super) fn read_secret(path: &Path) -> Result<SecretText> {
    let source: Box<dyn Read> = if path == Path::new("-") {
        ensure!(
            !io::stdin().is_terminal(),
            "standard input is a terminal, which would show them"
        );
        Box::new(io::stdin())
    } else {
        Box::new(File::open(path)?)
    };
    let mut bytes = Vec::new();
    source.take(MOST_READ).read_to_end(&mut bytes)?;
    Ok(SecretText::new(str::from_utf8(&as_text(&bytes))?))
}
