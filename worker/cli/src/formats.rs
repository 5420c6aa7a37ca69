//! Which command has which formats. They are checked with the arguments, so that a wrong format is
//! refused before a node changes.

use clap::error::ErrorKind;

use super::app::AppCommand;
use super::app_commands::EverydayCommand;
use super::args::{DeadCommand, EventCommand};
use super::cert::CertCommand;
use super::component::ComponentCommand;
use super::options::Format;
use super::program::{CommandLine, ProgramCommand, command_line};
use super::secret::SecretCommand;

/// What a command prints.
enum Prints {
    /// Text, also in a form of its own.
    Words,
    /// A value.
    Value,
    /// A value, or the findings alone.
    Findings,
}

/// The command line, unless it asks for a format that its command does not have.
pub(super) fn accept(cli: CommandLine) -> Result<CommandLine, clap::Error> {
    let format = cli.global.format;
    let why = match (prints(&cli.command), format) {
        (_, Format::Text)
        | (Prints::Value | Prints::Findings, Format::Json)
        | (Prints::Findings, _) => return Ok(cli),
        (Prints::Words, Format::Json) => "this command has no JSON output: omit `--format json`",
        (_, Format::Sarif | Format::Junit | Format::Github) => {
            "sarif, junit and github are formats of `check` and `diff`"
        }
    };
    Err(command_line().error(ErrorKind::ArgumentConflict, why))
}

/// The help of `--format`, unless the command prints only text.
pub(super) fn describe(command: &ProgramCommand) -> Option<&'static str> {
    match prints(command) {
        Prints::Words => None,
        Prints::Value => Some("The output format: text or json"),
        Prints::Findings => {
            Some("The output format: text, json, or for findings alone sarif, junit or github")
        }
    }
}

fn prints(command: &ProgramCommand) -> Prints {
    match command {
        ProgramCommand::Check { .. } | ProgramCommand::Diff { .. } => Prints::Findings,
        ProgramCommand::Render { .. }
        | ProgramCommand::Plan { .. }
        | ProgramCommand::Roll { .. }
        | ProgramCommand::Rollback { .. }
        | ProgramCommand::Bootstrap { .. }
        | ProgramCommand::Status(_)
        | ProgramCommand::Traffic(_)
        | ProgramCommand::App(AppCommand::Everyday(EverydayCommand::Releases { .. }))
        | ProgramCommand::Drift
        | ProgramCommand::Adopt { .. }
        | ProgramCommand::Schema { .. }
        | ProgramCommand::Doctor { .. }
        | ProgramCommand::Explain { .. }
        | ProgramCommand::Drill(_)
        | ProgramCommand::Import(_)
        | ProgramCommand::Resync(_)
        | ProgramCommand::Component(ComponentCommand::List)
        | ProgramCommand::Secret(SecretCommand::Check)
        | ProgramCommand::Cert(
            CertCommand::List { .. } | CertCommand::Show { .. } | CertCommand::Plan { .. },
        )
        | ProgramCommand::Event(
            EventCommand::List { .. }
            | EventCommand::Show { .. }
            | EventCommand::Dead(DeadCommand::List { .. }),
        ) => Prints::Value,
        ProgramCommand::Init(_)
        | ProgramCommand::Component(_)
        | ProgramCommand::App(_)
        | ProgramCommand::Db(_)
        | ProgramCommand::Backup(_)
        | ProgramCommand::Clean(_)
        | ProgramCommand::Node(_)
        | ProgramCommand::Failover(_)
        | ProgramCommand::Pull
        | ProgramCommand::Rebuild(_)
        | ProgramCommand::Revoke(_)
        | ProgramCommand::Run(_)
        | ProgramCommand::Secret(_)
        | ProgramCommand::Completions { .. }
        | ProgramCommand::HelpTopic { .. }
        | ProgramCommand::Man { .. }
        | ProgramCommand::Worker { .. }
        | ProgramCommand::Health { .. }
        | ProgramCommand::RenderTrial
        | ProgramCommand::RenderRequest
        | ProgramCommand::ReleaseFollowed { .. }
        | ProgramCommand::Forge(_)
        | ProgramCommand::Notify(_)
        | ProgramCommand::Cert(_)
        | ProgramCommand::Event(_)
        | ProgramCommand::Retry { .. }
        | ProgramCommand::Accept { .. }
        | ProgramCommand::AcceptRewind { .. } => Prints::Words,
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    fn accepted(line: &str) -> bool {
        let cli = CommandLine::try_parse_from(line.split(' ')).unwrap();
        accept(cli).is_ok()
    }

    #[test]
    fn a_format_that_a_command_does_not_have_is_refused_with_the_arguments() {
        for format in ["sarif", "junit", "github"] {
            for command in ["roll --yes", "adopt vps1", "rollback", "status", "explain"] {
                assert!(!accepted(&format!("windlass {command} --format {format}")));
            }
            assert!(accepted(&format!("windlass check --format {format}")));
            assert!(accepted(&format!("windlass diff --format {format}")));
        }
        assert!(!accepted("windlass --format json init x"));
        for command in [
            "check",
            "rollback",
            "render --out x",
            "secret check",
            "event dead list",
        ] {
            assert!(accepted(&format!("windlass {command} --format json")));
            assert!(accepted(&format!("windlass {command}")));
        }
        assert!(accepted("windlass init x"));
    }
}
