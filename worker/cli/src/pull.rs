//! Which commands first pull the remote's commits: all that commit, `app list` and `app releases`.

use anyhow::Result;
use windlass_operations::pull::{self, PullNeed};

use super::app::AppCommand;
use super::app_commands::EverydayCommand;
use super::backup::BackupCommand;
use super::node::NodeCommand;
use super::notify::NotifyAction;
use super::program::ProgramCommand;
use super::remote_worker::args::WorkerCommand;
use super::session::Session;

pub(super) fn before(session: &Session<'_>, command: &mut ProgramCommand) -> Result<()> {
    // A revision such as `HEAD~2` means the commit that the owner has seen.
    if let ProgramCommand::App(AppCommand::Everyday(everyday)) = &mut *command
        && let EverydayCommand::Rollback { to: Some(rev), .. } = everyday
        && let Ok(snapshot) = session.snapshot(Some(rev.as_str()))
    {
        rev.clone_from(&snapshot.commit);
    }
    need(command).map_or(Ok(()), |need| pull::before_command(session, need))
}

fn need(command: &ProgramCommand) -> Option<PullNeed> {
    use ProgramCommand::{App, Backup, Failover, Node, Notify, Rebuild, Revoke, Worker};
    let commits = match command {
        App(AppCommand::Everyday(command)) => return command.pull_need(),
        App(AppCommand::Release(args)) if args.push => return Some(PullNeed::Required),
        // Nothing may stand in the way of a lock-out.
        Revoke(_) => return Some(PullNeed::Optional),
        Backup(BackupCommand::Kit { check: true, .. }) => return Some(PullNeed::Optional),
        Failover(_) => return Some(PullNeed::Required),
        App(AppCommand::Release(args)) => !args.no_commit,
        App(AppCommand::Add(args)) => !args.no_commit,
        Node(NodeCommand::Add(args)) => !args.no_commit,
        Node(NodeCommand::Remove(args)) => !args.no_commit,
        Backup(BackupCommand::Enable { no_commit, .. }) => !no_commit,
        Worker { command, .. } => matches!(command, Some(WorkerCommand::Install(_))),
        Notify(NotifyAction::Add { .. } | NotifyAction::Remove { .. })
        | Backup(BackupCommand::Kit { .. })
        | Node(NodeCommand::Replace(_))
        | Rebuild(_) => true,
        _ => false,
    };
    commits.then_some(PullNeed::UnlessOffline)
}
