//! Lays messages and tables out for a terminal or a pipe. A name, a path or a command is never
//! broken: half of it reads like another one.

use std::fmt::Write as _;

use unicode_width::UnicodeWidthStr as _;

use super::escape::clean;
use super::message::{Level, Message, Span, Step, Text};
use super::unified_diff::painted;

/// Longer lines are hard to read, however wide the terminal is.
const WIDEST: usize = 100;
/// Between a step's text and what to type.
const GAP: usize = 4;
/// Below more lines, people look at the end first.
pub(super) const SCREEN: usize = 20;

/// How an output shows text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Layout {
    /// Columns of the terminal; `None` writes each paragraph in one line.
    pub width: Option<usize>,
    pub colour: bool,
    /// What a person must add to each command of ours, because this one was given it: " -C cluster".
    pub given: &'static str,
}

impl Layout {
    /// The sentences, what to do, and what may be done, with a blank line between them.
    pub fn message(&self, message: &Message) -> String {
        let mut text = self.headline(message.level, &message.headline, &message.about);
        if !message.steps.is_empty() {
            text.push('\n');
            text.push_str(&self.steps(&message.steps, true));
        }
        if !message.options.is_empty() {
            text.push('\n');
            text.push_str(&self.steps(&message.options, false));
        }
        text
    }

    /// The message, and below it the lines that belong to it. Where they fill a screen, the first
    /// sentence stands at the end again.
    pub fn with_details(&self, message: &Message, details: &str) -> String {
        let mut text = self.message(message);
        let details = details.trim_end_matches('\n');
        if details.is_empty() {
            return text;
        }
        _ = write!(text, "\n{details}\n");
        if details.lines().count() > SCREEN {
            text.push('\n');
            text.push_str(&self.headline(message.level, &message.headline, &[]));
        }
        text
    }

    /// The first sentence in the colour of its level, and the others after it.
    pub fn headline(&self, level: Level, headline: &Text, about: &[Text]) -> String {
        let mut text = self.paint(level, &self.wrapped(headline, 0));
        if !about.is_empty() {
            let about = about.iter().cloned();
            let about = about.reduce(|one, other| one.words(" ").join(other));
            text.push_str(&self.wrapped(&about.unwrap_or_default(), 0));
        }
        text
    }

    pub fn paragraph(&self, text: &Text) -> String {
        self.wrapped(text, 0)
    }

    /// A text behind what its line begins with; its further lines stand below its first word.
    pub fn beside(&self, head: &str, text: &Text) -> String {
        format!("{head}{}", self.wrapped(text, width(head)))
    }

    /// Steps with their commands in one column.
    pub fn steps(&self, steps: &[Step], numbered: bool) -> String {
        let indent = if numbered {
            steps.len().to_string().len() + 2
        } else {
            0
        };
        let typed = |step: &Step| step.command.as_deref().map(|command| self.typed(command));
        let lengths = steps.iter().filter(|step| step.command.is_some());
        let column = lengths.map(|step| width(&step.text.plain())).max();
        let column = column.unwrap_or_default() + GAP;
        let fits = |step: &Step| {
            let command = typed(step).map_or(0, |command| width(&command));
            indent + column + command <= self.columns().min(WIDEST)
        };
        let aligned = steps.iter().all(fits);
        let mut text = String::new();
        for (index, step) in steps.iter().enumerate() {
            if numbered {
                _ = write!(text, "{:<indent$}", format!("{}.", index + 1));
            }
            let command = typed(step);
            match &command {
                Some(command) if aligned => {
                    let words = step.text.plain();
                    let gap = column - width(&words);
                    _ = writeln!(text, "{words}{:gap$}{command}", "");
                }
                _ => {
                    text.push_str(&self.wrapped(&step.text, indent));
                    if let Some(command) = command {
                        _ = writeln!(text, "{:indent$}    {command}", "");
                    }
                }
            }
            for line in &step.evidence {
                _ = writeln!(text, "{:indent$}{}", "", clean(line));
            }
        }
        text
    }

    /// Columns as wide as their content; the last one is free text.
    pub fn table<const N: usize>(&self, head: [&str; N], rows: &[[String; N]]) -> String {
        let head = head.map(str::to_owned);
        let lines = std::iter::once(&head).chain(rows);
        self.grid(&Vec::from_iter(lines.map(|row| row.to_vec())))
    }

    /// A table with any number of columns; the first row is its head.
    pub(crate) fn grid(&self, rows: &[Vec<String>]) -> String {
        let mut widths = vec![0; rows.first().map_or(0, Vec::len)];
        for row in rows {
            for (cell, wide) in row.iter().zip(&mut widths) {
                *wide = width(&clean(cell)).max(*wide);
            }
        }
        let mut text = String::new();
        for row in rows {
            let mut line = String::new();
            for (cell, wide) in row.iter().zip(&widths) {
                let cell = clean(cell);
                let gap = wide + 2 - width(&cell);
                _ = write!(line, "{cell}{:gap$}", "");
            }
            _ = writeln!(text, "{}", line.trim_end());
        }
        text
    }

    /// Lines that begin with `+` or `-`: what is added is green, what is removed red.
    pub fn changes(&self, lines: &[String]) -> String {
        let lines = lines.iter().map(|line| painted(line, self.colour));
        lines.fold(String::new(), |text, line| text + &line + "\n")
    }

    /// A command that works as this one did. `explain` needs no cluster.
    fn typed(&self, command: &str) -> String {
        let is_ours = command.starts_with("windlass ") && !command.contains(" explain ");
        clean(command) + if is_ours { self.given } else { "" }
    }

    fn columns(&self) -> usize {
        self.width.map_or(usize::MAX, |width| width.min(WIDEST))
    }

    /// Lines that end at spaces of ours. `used`: how many columns are before the first one. The others
    /// begin below it, unless that leaves them little room.
    fn wrapped(&self, text: &Text, mut used: usize) -> String {
        let mut lines = String::new();
        let indent = if used > self.columns() / 2 { GAP } else { used };
        for (index, piece) in pieces(text).iter().enumerate() {
            let length = width(piece);
            let space = usize::from(index > 0);
            let can_break = index > 0 || used > indent;
            if can_break && used + space + length > self.columns() {
                _ = write!(lines, "\n{:indent$}", "");
                used = indent;
            } else if index > 0 {
                lines.push(' ');
                used += 1;
            }
            lines.push_str(piece);
            used += length;
        }
        lines.push('\n');
        lines
    }

    fn paint(&self, level: Level, text: &str) -> String {
        let code = match level {
            Level::Trouble => "31",
            Level::Attention => "33",
            Level::Fine => return text.to_owned(),
        };
        if !self.colour {
            return text.to_owned();
        }
        let text = text.trim_end_matches('\n');
        format!("\x1b[{code}m{text}\x1b[0m\n")
    }
}

/// What stays on one line: words of ours between spaces, with the names that touch them.
fn pieces(text: &Text) -> Vec<String> {
    let spans = text.spans().iter();
    // A cleaned name has no line break, so each one marks a space of ours.
    let marked: String = spans
        .map(|span| match span {
            Span::Words(words) => words.replace(' ', "\n"),
            Span::Name(name) => clean(name),
        })
        .collect();
    let pieces = marked.split('\n').filter(|piece| !piece.is_empty());
    pieces.map(str::to_owned).collect()
}

fn width(text: &str) -> usize {
    text.width()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(width: usize) -> Layout {
        Layout {
            width: Some(width),
            ..Layout::default()
        }
    }

    #[test]
    fn a_line_ends_at_a_space_and_never_within_a_name() {
        let text = Text::fill("look at {} and go on.", ["/etc/my file with spaces.conf"]);
        assert_eq!(
            at(20).paragraph(&text),
            "look at\n/etc/my file with spaces.conf\nand go on.\n"
        );
        assert_eq!(Layout::default().paragraph(&text).lines().count(), 1);
    }

    #[test]
    fn commands_stand_in_one_column_where_they_fit() {
        let message = Message::new(Level::Attention, "2 files on vps1 were changed by hand.")
            .step(Step::new("See what was changed:").command("windlass drift"))
            .step(
                Step::new("Overwrite the edits (a copy is kept):").command("windlass adopt vps1"),
            );
        assert_eq!(
            at(80).message(&message),
            "2 files on vps1 were changed by hand.\n\n\
             1. See what was changed:                    windlass drift\n\
             2. Overwrite the edits (a copy is kept):    windlass adopt vps1\n"
        );
        let narrow = at(40).message(&message);
        assert!(
            narrow.contains("\n       windlass adopt vps1\n"),
            "{narrow}"
        );
    }

    #[test]
    fn a_command_of_ours_gets_the_options_of_this_one() {
        let layout = Layout {
            given: " -C 'my cluster'",
            ..at(80)
        };
        let steps = ["windlass roll", "windlass explain WL401", "git push"];
        let steps = steps.map(|command| Step::new("Type:").command(command));
        assert_eq!(
            layout.steps(&steps, false),
            "Type:    windlass roll -C 'my cluster'\nType:    windlass explain WL401\n\
             Type:    git push\n"
        );
    }

    #[test]
    fn a_narrow_terminal_has_room_for_words() {
        let text = Text::from("holds what it held before");
        assert_eq!(
            at(20).beside("17:19:42  vps1  ", &text),
            "17:19:42  vps1  \n    holds what it\n    held before\n"
        );
    }

    #[test]
    fn below_a_long_text_the_first_sentence_comes_again() {
        let message = Message::new(Level::Fine, "All is well.");
        let with = |lines: usize| at(80).with_details(&message, &"x\n".repeat(lines));
        assert_eq!(with(0), "All is well.\n");
        assert_eq!(with(1), "All is well.\n\nx\n");
        assert!(with(21).ends_with("x\n\nAll is well.\n"));
    }

    #[test]
    fn only_the_first_sentence_has_a_colour() {
        let message = Message::new(Level::Trouble, "vps1 is stuck.").about("No site is down.");
        let layout = Layout {
            colour: true,
            ..at(80)
        };
        assert_eq!(
            layout.message(&message),
            "\x1b[31mvps1 is stuck.\x1b[0m\nNo site is down.\n"
        );
    }

    #[test]
    fn columns_are_as_wide_as_their_content() {
        let rows = [["vps1", "current"], ["homelab", "away"]].map(|row| row.map(str::to_owned));
        assert_eq!(
            at(80).table(["NODE", "STATE"], &rows),
            "NODE     STATE\nvps1     current\nhomelab  away\n"
        );
    }
}
