//! The only module that prints, with `screen` for what moves. Results go to standard output;
//! progress, questions and errors go to standard error, so that a result can be piped.

use std::io::{IsTerminal, Write};
use std::path::PathBuf;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

use anstream::{AutoStream, ColorChoice};
use serde::Serialize;
use windlass_adapters::git::checkout;
use windlass_model::finding::Findings;
use windlass_operations::console::Console;
use windlass_report::report::escape::clean;
use windlass_report::report::machine::{self, github, junit, sarif};
use windlass_report::report::message::Text;
use windlass_report::report::terminal::Layout;

use super::options::{Colour, Format, Global};
use super::screen::{self, Screen, WaitDisplay};
use super::typed;

/// The options of this command line that the commands in its output need too.
static GIVEN: LazyLock<String> = LazyLock::new(|| typed::given(std::env::args_os().skip(1)));

#[derive(Debug, Clone)]
pub(super) struct Output {
    format: Format,
    colour: ColorChoice,
    quiet: bool,
    screen: Screen,
    repo: PathBuf,
}

impl Output {
    pub(super) fn new(global: &Global) -> Self {
        let colour = match global.color {
            Colour::Auto => ColorChoice::Auto,
            Colour::Always => ColorChoice::Always,
            Colour::Never => ColorChoice::Never,
        };
        let can_draw = std::env::var_os("TERM").is_some_and(|term| term != "dumb");
        let waiting = if global.quiet {
            WaitDisplay::Hidden
        } else if global.format == Format::Text && std::io::stderr().is_terminal() && can_draw {
            WaitDisplay::Live
        } else {
            WaitDisplay::Lines
        };
        Self {
            format: global.format,
            colour,
            quiet: global.quiet,
            screen: Screen::new(waiting),
            repo: global.repo.clone(),
        }
    }

    pub(super) fn is_json(&self) -> bool {
        self.format == Format::Json
    }

    /// Whether texts for standard output have colour.
    pub(super) fn colours(&self) -> bool {
        match self.colour {
            ColorChoice::Always | ColorChoice::AlwaysAnsi => true,
            ColorChoice::Never => false,
            ColorChoice::Auto => {
                std::io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none()
            }
        }
    }

    /// A result: `text` for people, `value` for programs.
    ///
    /// A reader that has gone away (`windlass plan | head`) is not an error.
    pub(super) fn result<T: Serialize>(
        &self,
        value: &T,
        text: impl FnOnce() -> String,
    ) -> anyhow::Result<()> {
        let text = match self.format {
            Format::Json => format!("{}\n", serde_json::to_string_pretty(value)?),
            // `formats` refuses the formats of findings for any other result.
            Format::Text | Format::Sarif | Format::Junit | Format::Github => text(),
        };
        self.text(&text);
        Ok(())
    }

    /// Prints findings in a format for other programs. False if the command line asks for text or
    /// JSON.
    pub(super) fn annotated(&self, findings: &Findings, verdict: &str) -> anyhow::Result<bool> {
        let rooted = |findings| machine::rooted(findings, &checkout::within(&self.repo));
        let text = match self.format {
            Format::Text | Format::Json => return Ok(false),
            Format::Sarif => {
                let value = sarif::value(&rooted(&sarif::placed(findings)), verdict);
                format!("{}\n", serde_json::to_string_pretty(&value)?)
            }
            Format::Junit => junit::text(&rooted(findings), verdict)?,
            Format::Github => github::text(&rooted(findings), verdict),
        };
        self.text(&text);
        Ok(true)
    }

    /// Shows that something is done, and how far it has come.
    pub(super) fn progress(&self, what: &'static str) -> Counter {
        self.wait_for(what);
        Counter {
            output: self.clone(),
            what,
            total: AtomicU64::new(0),
        }
    }

    /// Reads a line from the terminal without showing it.
    pub(super) fn ask_unseen(&self, question: &str) -> std::io::Result<String> {
        self.error(question);
        console::Term::stderr().read_secure_line()
    }
}

impl Console for Output {
    fn layout(&self) -> Layout {
        let size = console::Term::stdout().size_checked();
        Layout {
            width: size.map(|(_, columns)| usize::from(columns)),
            colour: self.colours(),
            given: GIVEN.as_str(),
        }
    }

    fn layout_of_errors(&self) -> Layout {
        let size = console::Term::stderr().size_checked();
        Layout {
            width: size.map(|(_, columns)| usize::from(columns)),
            // `error` takes the colour out where none is wanted.
            colour: true,
            given: GIVEN.as_str(),
        }
    }

    fn text(&self, text: &str) {
        self.settle();
        self.screen.aside(|| {
            let mut stdout = AutoStream::new(std::io::stdout(), self.colour);
            drop(
                stdout
                    .write_all(text.as_bytes())
                    .and_then(|()| stdout.flush()),
            );
        });
    }

    fn note(&self, text: &str) {
        if !self.quiet {
            self.error(text);
        }
    }

    fn error(&self, text: &str) {
        self.screen.aside(|| {
            let mut stderr = AutoStream::new(std::io::stderr(), self.colour);
            drop(writeln!(stderr, "{text}"));
        });
    }

    fn step(&self, column: &str, text: &Text) {
        self.screen.restart();
        let head = format!("{}  {column}", screen::time());
        let line = self.layout_of_errors().beside(&head, text);
        self.note(line.trim_end());
    }

    fn wait_for(&self, words: &str) {
        self.screen.wait_for(clean(words));
    }

    fn settle(&self) {
        self.screen.clear();
    }

    fn confirm(&self, question: &str) -> bool {
        if !std::io::stdin().is_terminal() {
            self.error("Cannot ask for confirmation, because standard input is not a terminal: give --yes.");
            return false;
        }
        let answer = self.ask(&format!("{question} [y/N]"));
        answer.is_some_and(|answer| matches!(answer.to_lowercase().as_str(), "y" | "yes"))
    }

    fn ask_secret(&self, question: &str) -> Option<String> {
        let answer = std::io::stdin()
            .is_terminal()
            .then(|| self.ask_unseen(question))?
            .ok()?;
        Some(answer.trim_end_matches(['\r', '\n']).to_owned())
    }

    fn ask(&self, question: &str) -> Option<String> {
        if !std::io::stdin().is_terminal() {
            return None;
        }
        self.settle();
        self.screen.aside(|| {
            let mut stderr = AutoStream::new(std::io::stderr(), self.colour);
            drop(write!(stderr, "{question} ").and_then(|()| stderr.flush()));
        });
        let mut answer = String::new();
        std::io::stdin().read_line(&mut answer).ok()?;
        Some(answer.trim().to_owned())
    }

    fn is_interactive(&self) -> bool {
        std::io::stdin().is_terminal() && std::io::stdout().is_terminal()
    }
}

/// Shown until it is dropped.
#[derive(Debug)]
pub(super) struct Counter {
    output: Output,
    what: &'static str,
    total: AtomicU64,
}

impl Counter {
    pub(super) fn set_length(&self, total: u64) {
        self.total.store(total, Ordering::Relaxed);
    }

    pub(super) fn set_position(&self, done: u64) {
        let (what, total) = (self.what, self.total.load(Ordering::Relaxed));
        self.output.wait_for(&format!("{what}: {done} of {total}"));
    }

    pub(super) fn finish_and_clear(&self) {
        self.output.settle();
    }
}

impl Drop for Counter {
    fn drop(&mut self) {
        self.finish_and_clear();
    }
}

#[cfg(test)]
#[path = "terminal_tests.rs"]
mod tests;
