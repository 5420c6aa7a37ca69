//! `windlass help TOPIC` and `windlass man`: the manual, for whoever has only the program.

use std::ffi::OsString;
use std::fmt::Write as _;
use std::path::Path;

use anyhow::Context as _;
use include_dir::{Dir, File};
use windlass_operations::console::Console as _;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::BuiltInFiles;
use super::Exit;
use super::args::TOPIC_COMMAND;
use super::manual_search::search;
use super::output::Output;
use super::program::command_line;

const MOST_HITS: usize = 12;

/// Pages that were merged into another. Owners' repositories and older programs still name them.
const MERGED_PAGES: [(&str, &str); 10] = [
    (
        "0012-a-commit-is-rendered-twice",
        "0012-templates-run-in-a-child-process",
    ),
    ("acme", "certificates"),
    ("deploy-on-push", "install"),
    ("docker", "worker"),
    ("manual-setup", "worker"),
    ("page", "access"),
    ("rabbitmq", "queue"),
    ("renaming", "machines"),
    ("updating", "upgrading"),
    ("worker-yaml", "worker"),
];

/// The command line, with `help TOPIC` turned into a command: clap's `help` knows only commands.
pub(super) fn with_topic(mut words: Vec<OsString>) -> Vec<OsString> {
    let cli = command_line();
    let is_command = |word: &OsString| word == "help" || cli.find_subcommand(word).is_some();
    let is_topic = |word: &OsString| !is_command(word) && !word.to_string_lossy().starts_with('-');
    let mut from_command = words
        .iter_mut()
        .skip(1)
        .skip_while(|word| !is_command(word));
    if let (Some(command), Some(next)) = (from_command.next(), from_command.next())
        && *command == "help"
        // This page is older than the command of its name.
        && (is_topic(next) || *next == "failover" && from_command.all(|word| *word != "enable"))
    {
        *command = TOPIC_COMMAND.into();
        // Several words are one search.
        let is_word = |word: &&mut OsString| !word.to_string_lossy().starts_with('-');
        for word in from_command.take_while(is_word) {
            next.push(" ");
            next.push(std::mem::take(word));
        }
        words.retain(|word| !word.is_empty());
    }
    words
}

pub(super) fn topic(output: &Output, files: &BuiltInFiles, topic: &str) -> Exit {
    if topic == "topics" {
        output.text(&topics(files));
        return Exit::Done;
    }
    let page = page(files, topic).map(|page| String::from_utf8_lossy(page.contents()).into_owned());
    let Some(text) = page.or_else(|| mentions(files, topic)) else {
        let headline = Text::fill("There is no command or topic {}.", [topic]);
        let message = Message::new(Level::Attention, headline)
            .option(Step::new("See the commands:").command("windlass help"))
            .option(Step::new("See the topics:").command("windlass help topics"));
        output.error(output.layout_of_errors().message(&message).trim_end());
        return Exit::Usage;
    };
    output.text(&text);
    Exit::Done
}

pub(super) fn man(output: &Output, out: &Path) -> anyhow::Result<Exit> {
    std::fs::create_dir_all(out)
        .and_then(|()| clap_mangen::generate_to(command_line(), out))
        .with_context(|| format!("cannot write into {}", out.display()))?;
    output.note(&format!("man pages written to {}", out.display()));
    Ok(Exit::Done)
}

pub(super) fn completions(output: &Output, shell: clap_complete::Shell) -> Exit {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command_line(), "windlass", &mut script);
    output.text(&String::from_utf8_lossy(&script));
    Exit::Done
}

fn pages(files: &BuiltInFiles) -> impl Iterator<Item = &File<'_>> {
    let below = files.manual.dirs().flat_map(Dir::files);
    files.manual.files().chain(below).chain(&files.extra_pages)
}

/// A folder's README has the folder's name.
fn name(path: &Path) -> Option<&str> {
    let path = match path.file_name()? == "README.md" {
        true => path.parent()?,
        false => path,
    };
    path.file_stem()?.to_str()
}

/// By its name, or as a link spells it: `../queue.md#dead-letters`.
fn page<'a>(files: &'a BuiltInFiles, topic: &str) -> Option<&'a File<'a>> {
    let path = topic.split_once('#').map_or(topic, |(path, _)| path);
    let typed = name(Path::new(path))?;
    let wanted = MERGED_PAGES
        .iter()
        .find(|(former, _)| former.eq_ignore_ascii_case(typed))
        .map_or(typed, |(_, current)| current);
    pages(files).find(|page| name(page.path()).is_some_and(|own| own.eq_ignore_ascii_case(wanted)))
}

/// The pages for owners, each with the word that makes `help` print it.
fn listed_pages<'a>(files: &'a BuiltInFiles) -> Vec<(String, &'a str)> {
    let cli = command_line();
    let listed = pages(files).filter(|page| !page.path().starts_with("decisions"));
    let with_topic = |page: &'a File<'a>| {
        let name = name(page.path()).unwrap_or_default();
        let topic = match cli.find_subcommand(name) {
            Some(_) => format!("{name}.md"),
            None => name.to_owned(),
        };
        (topic, page.contents_utf8().unwrap_or_default())
    };
    listed.map(with_topic).collect()
}

fn topics(files: &BuiltInFiles) -> String {
    let mut text = "`windlass help TOPIC` prints a page of the manual, in Markdown:\n\n".to_owned();
    for (topic, markdown) in listed_pages(files) {
        let title = markdown.lines().next().unwrap_or_default();
        _ = writeln!(text, "  {topic:21} {}", title.trim_start_matches("# "));
    }
    text
}

/// The list of pages that mention these words, if any does.
fn mentions(files: &BuiltInFiles, query: &str) -> Option<String> {
    let pages = listed_pages(files);
    let hits = search(pages.iter().map(|(topic, text)| (&**topic, *text)), query);
    if hits.is_empty() {
        return None;
    }
    let mut text = "No page has that name. These mention it:\n\n".to_owned();
    for hit in hits.iter().take(MOST_HITS) {
        let section = hit.heading.map(|heading| format!(": {heading}"));
        let (topic, title, section) = (hit.topic, hit.title, section.unwrap_or_default());
        _ = writeln!(text, "  windlass help {topic:21} {title}{section}");
    }
    if hits.len() > MOST_HITS {
        let more = hits.len() - MOST_HITS;
        _ = writeln!(
            text,
            "\n{more} more are not shown. Add a word to narrow the search."
        );
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use windlass_operations::checkout_files::FILES;

    #[test]
    fn only_what_is_no_command_is_a_topic() {
        for (typed, is_topic) in [
            ("help guide", true),
            ("-C there help worker.md", true),
            ("help", false),
            ("help help", false),
            ("help worker", false),
            ("help cert list", false),
            ("cert help guide", false),
            ("init help", false),
            ("-C help --quiet check", false),
        ] {
            let words = ["windlass"].into_iter().chain(typed.split(' '));
            let words = with_topic(words.map(OsString::from).collect());
            assert_eq!(words.contains(&TOPIC_COMMAND.into()), is_topic, "{typed}");
        }
    }

    #[test]
    fn every_page_is_found_by_its_name_and_by_its_path() {
        let page = |topic: &str| page(&FILES, topic);
        for own in pages(&FILES) {
            let path = format!("docs/{}#top", own.path().display());
            for topic in [name(own.path()).unwrap(), &path] {
                assert_eq!(page(topic).map(File::path), Some(own.path()), "{topic}");
            }
        }
        assert!(page("").is_none() && page("..").is_none() && page("guid").is_none());
    }

    #[test]
    fn every_released_topic_is_still_found() {
        let compat = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/compat");
        let released = std::fs::read_to_string(compat.join("topics.txt")).unwrap();
        for topic in released.lines() {
            assert!(page(&FILES, topic).is_some(), "{topic}");
        }
    }
}
