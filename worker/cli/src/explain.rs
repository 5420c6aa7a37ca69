//! `windlass explain`: what a finding's code means and how to correct it.

use std::fmt::Write as _;

use windlass_model::codes::{self, CodeEntry};
use windlass_operations::console::Console as _;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::Exit;
use super::output::Output;

pub(super) fn run(output: &Output, code: Option<&str>) -> anyhow::Result<Exit> {
    let Some(code) = code else {
        let entries: Vec<CodeEntry> = codes::all().map(CodeEntry::from).collect();
        output.result(&entries, || {
            entries.iter().fold(String::new(), |mut text, entry| {
                _ = writeln!(text, "{}  {}", entry.code, entry.title);
                text
            })
        })?;
        return Ok(Exit::Done);
    };
    let Some(explanation) = codes::explain(code) else {
        let all = Step::new("See all of them:").command("windlass explain");
        let headline = Text::fill("There is no code {}.", [code]);
        let message = Message::new(Level::Attention, headline).option(all);
        output.error(output.layout_of_errors().message(&message).trim_end());
        return Ok(Exit::Usage);
    };
    let entry = CodeEntry::from(explanation);
    output.result(&entry, || {
        let layout = output.layout();
        let title = format!("{}: {}\n", entry.code, entry.title);
        // A paragraph of several lines has them for a reason.
        let paragraphs = entry
            .text
            .split("\n\n")
            .map(|text| match text.contains('\n') {
                true => format!("\n{text}\n"),
                false => format!("\n{}", layout.paragraph(&Text::told(text))),
            });
        paragraphs.fold(title, |text, paragraph| text + &paragraph)
    })?;
    Ok(Exit::Done)
}
