//! A failed action that explains itself: ``LABEL: HEADLINE; cause: CAUSE; see `COMMAND` ``, or
//! with `fix with` in place of `see`. Only the end counts, because the cause may quote anything.

use super::command_end::CommandEnd;

/// Components write it, and the agent looks for it too.
const CAUSE: &str = "; cause: ";
/// Begins the last line of a command whose failure no later probe can undo.
pub(super) const FATAL: &str = "fatal: ";
/// In the headline of the component `stacks`, before the job's name.
const JOB: &str = " in its job ";
const COMMAND: &str = "; see `";
const REMEDY: &str = "; fix with `";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExplainedFailure<'a> {
    pub headline: &'a str,
    /// May quote a log.
    pub cause: &'a str,
    /// Shows the log.
    pub command: Option<&'a str>,
    /// Corrects the cause.
    pub remedy: Option<&'a str>,
}

impl<'a> ExplainedFailure<'a> {
    pub fn parse(text: &'a str) -> Option<Self> {
        let (start, rest) = text.split_once(CAUSE)?;
        // After an exit status comes a program's output, which may have any form.
        if CommandEnd::before_output(start).is_some() {
            return None;
        }
        let (_label, headline) = start.rsplit_once(": ")?;
        let [advised, remedied] = [COMMAND, REMEDY].map(|words| {
            rest.strip_suffix('`')
                .and_then(|rest| rest.rsplit_once(words))
                .filter(|(_, command)| is_plain(command))
        });
        Some(Self {
            headline,
            cause: advised.or(remedied).map_or(rest, |(cause, _)| cause),
            command: advised.map(|(_, command)| command),
            remedy: remedied.map(|(_, command)| command),
        })
    }

    /// The name of the job that has failed, such as a migration.
    pub fn job(&self) -> Option<&'a str> {
        self.headline.split_once(JOB)?.1.split(' ').next()
    }

    /// As a gate writes it whose failure no later probe can undo. The headline must not contain ": ".
    pub fn as_fatal(&self) -> String {
        let commands = [(COMMAND, self.command), (REMEDY, self.remedy)].into_iter();
        let mut end = commands.filter_map(|(words, command)| Some(format!("{words}{}`", command?)));
        let (headline, cause) = (self.headline, self.cause);
        format!(
            "{FATAL}{headline}{CAUSE}{cause}{}",
            end.next_back().unwrap_or_default()
        )
    }

    /// The `text` that this was parsed from, with another cause.
    pub fn with_cause(&self, text: &str, cause: &str) -> String {
        let (start, rest) = text.split_once(CAUSE).unwrap_or_default();
        let end = rest.strip_prefix(self.cause).unwrap_or_default();
        format!("{start}{CAUSE}{cause}{end}")
    }

    /// Any text up to where such a cause begins.
    pub fn before_cause(text: &str) -> Option<&str> {
        text.split_once(CAUSE).map(|(start, _)| start)
    }
}

/// A node wrote it, and the owner pastes it into a shell.
fn is_plain(command: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || " ._-/:=".contains(c);
    command.starts_with("windlass ") && command.chars().all(is_allowed)
}
