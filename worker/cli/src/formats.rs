//! Which command has which formats. They are checked with the arguments, so that a wrong format is
//! refused before a node changes.

use clap::error::ErrorKind;

use super::args::{CliCommand, DeadCommand, EventCommand};
use super::cert::CertCommand;
use super::component::ComponentCommand;
use super::options::Format;
use super::program::{AnyCommand, CommandLine, command_line};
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
    let prints = match &cli.command {
        AnyCommand::Public(command) => prints(command),
        AnyCommand::Drill(_) | AnyCommand::Import(_) => Prints::Value,
        AnyCommand::Component(ComponentCommand::List) | AnyCommand::Resync(_) => Prints::Value,
        AnyCommand::Component(_)
        | AnyCommand::Node(_)
        | AnyCommand::Rebuild(_)
        | AnyCommand::Run(_) => Prints::Words,
    };
    let why = match (prints, format) {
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

fn prints(command: &CliCommand) -> Prints {
    match command {
        CliCommand::Check { .. } | CliCommand::Diff { .. } => Prints::Findings,
        CliCommand::Render { .. }
        | CliCommand::Plan { .. }
        | CliCommand::Roll { .. }
        | CliCommand::Rollback { .. }
        | CliCommand::Bootstrap { .. }
        | CliCommand::Status
        | CliCommand::Drift
        | CliCommand::Adopt { .. }
        | CliCommand::Schema { .. }
        | CliCommand::Doctor { .. }
        | CliCommand::Explain { .. }
        | CliCommand::Secret(SecretCommand::Check)
        | CliCommand::Cert(
            CertCommand::List { .. } | CertCommand::Show { .. } | CertCommand::Plan { .. },
        )
        | CliCommand::Event(
            EventCommand::List { .. }
            | EventCommand::Show { .. }
            | EventCommand::Dead(DeadCommand::List { .. }),
        ) => Prints::Value,
        CliCommand::Init { .. }
        | CliCommand::Secret(_)
        | CliCommand::Completions { .. }
        | CliCommand::HelpTopic { .. }
        | CliCommand::Man { .. }
        | CliCommand::Worker { .. }
        | CliCommand::Health { .. }
        | CliCommand::RenderTrial
        | CliCommand::RenderRequest
        | CliCommand::Forge(_)
        | CliCommand::Notify(_)
        | CliCommand::Cert(_)
        | CliCommand::Event(_)
        | CliCommand::Retry { .. }
        | CliCommand::AcceptRewind { .. } => Prints::Words,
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
