//! `windlass revoke` and its options.

use anyhow::Result;
use clap::Args;
use windlass_operations::revoke::{self, RevokeOptions};

use super::Exit;
use super::chained::ChainedRolls;
use super::options::Global;
use super::session::Session;

#[derive(Debug, Args)]
pub(super) struct RevokeArgs {
    /// A person, or a key's name, fingerprint or `age1…`. Without one, all keys are listed.
    #[arg(value_name = "NAME")]
    who: Vec<String>,
    /// The person has no age key.
    #[arg(long, requires = "who")]
    no_age_key: bool,
    /// Do not renew this secret; may be repeated.
    #[arg(long, value_name = "SECRET", requires = "who")]
    keep: Vec<String>,
    /// Do not ask after showing the plan.
    #[arg(short, long)]
    yes: bool,
}

pub(super) fn run(global: &Global, session: &Session<'_>, args: RevokeArgs) -> Result<Exit> {
    let options = RevokeOptions {
        who: args.who,
        no_age_key: args.no_age_key,
        keep: args.keep,
        yes: args.yes,
    };
    revoke::run(session, &options, &ChainedRolls { global, session })
}
