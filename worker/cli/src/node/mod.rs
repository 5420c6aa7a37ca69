//! `windlass node`: commits the definitions that add or remove a machine. A roll carries them out.

mod add;
mod args;
mod remove;

pub(super) use args::NodeCommand;

use super::Exit;
use super::session::Checkout;

pub(super) fn run(session: &Checkout<'_>, command: &NodeCommand) -> anyhow::Result<Exit> {
    match command {
        NodeCommand::Add(args) => add::run(session, args)?,
        NodeCommand::Remove(args) => remove::run(session, args)?,
    }
    Ok(Exit::Done)
}
