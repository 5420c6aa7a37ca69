//! `windlass db`: a shell, a dump, a tunnel and the slow queries of an application's database.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};
use windlass_model::ids::NodeName;
use windlass_operations::db::{self, DatabaseChoice};

use super::Exit;
use super::session::Session;

#[derive(Debug, Subcommand)]
pub(crate) enum DbCommand {
    /// Opens psql or the MariaDB client, which also read statements from a pipe.
    Shell {
        #[command(flatten)]
        of: DatabaseArgs,
        /// Options for the client.
        #[arg(last = true, value_name = "WORD")]
        words: Vec<String>,
    },
    /// Writes a dump to a local file, as SQL compressed with gzip.
    Dump {
        #[command(flatten)]
        of: DatabaseArgs,
        /// The file, which must not exist (default: NAME-TIME.sql.gz).
        #[arg(short, long, value_name = "FILE")]
        output: Option<PathBuf>,
    },
    /// Opens a local port for a GUI, until Ctrl-C; new connections follow a failover.
    Tunnel {
        #[command(flatten)]
        of: DatabaseArgs,
        /// The port on 127.0.0.1 (default: 15432 for PostgreSQL, 13306 for MariaDB).
        #[arg(long)]
        port: Option<u16>,
        /// Print the user's password too.
        #[arg(long)]
        show_password: bool,
    },
    /// Shows the blocked, the running and the most expensive queries.
    Queries(DatabaseArgs),
}

#[derive(Debug, Args)]
pub(crate) struct DatabaseArgs {
    /// The application, a file in databases/, or a restored copy such as shop_old.
    name: String,
    /// The service of a database in a container, if there are several.
    service: Option<String>,
    /// Another database of the same server, such as a restored copy.
    #[arg(long, value_name = "NAME")]
    database: Option<String>,
    /// Use this node.
    #[arg(long)]
    node: Option<NodeName>,
}

impl From<DatabaseArgs> for DatabaseChoice {
    fn from(args: DatabaseArgs) -> Self {
        Self {
            name: args.name,
            service: args.service,
            database: args.database,
            node: args.node,
        }
    }
}

pub(super) fn run(session: &Session<'_>, command: DbCommand) -> Result<ExitCode> {
    match command {
        DbCommand::Shell { of, words } => return db::shell(session, &of.into(), words),
        DbCommand::Queries(of) => return db::queries(session, &of.into()),
        DbCommand::Dump { of, output } => db::dump::run(session, &of.into(), output)?,
        DbCommand::Tunnel {
            of,
            port,
            show_password,
        } => db::tunnel::run(session, &of.into(), port, show_password)?,
    }
    Ok(Exit::Done.into())
}
