//! Turns a check's exit status and output into findings. A program that exits 0 may still have
//! refused (`fail_on`), and one that fails names its reason somewhere in many lines (`finding`).
//! Nothing here trusts the output: it is stripped, redacted and cut, and the patterns are bounded,
//! because a commit decides what is printed.

use regex::{Captures, Regex, RegexBuilder};
use windlass_model::codes::{Code, checks};
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::ids::NodePath;
use windlass_model::release::{Check, CheckOn, Release};

use super::summary::{is_summary, message};
use super::{keywords, origin, redact};

const MAX_PATTERN_BYTES: usize = 256 * 1024;
const MAX_FINDINGS: usize = 20;
const MAX_MESSAGE_CHARS: usize = 400;
const LAST_LINES: usize = 5;
/// The shell's exit status for a program that does not exist.
const NOT_FOUND: i32 = 127;
const NOT_INSTALLED: &str = ", which is not installed";
/// `by_hand` removes it for people who ran the check in a checkout.
const HOW_TO_FIX: &str = "correct it there and push again; `windlass check` in a checkout runs the same program before that, and touches no node";

/// How a checking program ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProgramExit {
    Exit(i32),
    TimedOut,
    /// Killed by a limit or signal.
    Killed(String),
    /// It could not be started at all.
    NotFound(String),
}

/// What the check found against this release.
pub fn judge(check: &Check, ended: &ProgramExit, output: &str, release: &Release) -> Findings {
    let output = redact::secrets(&printable(output), release);
    let judgement = Judgement {
        check,
        output: &output,
        release,
    };
    match ended {
        ProgramExit::Exit(status) => {
            let mut programs = not_found(*status, &output).take(MAX_FINDINGS);
            match programs.find(|program| *status == NOT_FOUND || names(check, program)) {
                Some(program) => alone(judgement.missing(program)),
                None => judgement.findings_of(*status),
            }
        }
        ProgramExit::TimedOut => {
            let what = format!("timed out after {} s", check.command.timeout);
            alone(judgement.ended_badly(checks::CHECK_TIMED_OUT, &what))
        }
        ProgramExit::Killed(why) => {
            let what = format!("was stopped: {why}");
            alone(judgement.ended_badly(checks::CHECK_KILLED, &what))
        }
        ProgramExit::NotFound(program) => alone(judgement.missing(program)),
    }
}

/// For people who ran the check in a checkout: without the hint to do that.
pub fn by_hand(findings: Findings) -> Findings {
    let without_hint = |mut finding: Finding| {
        finding.hint = finding.hint.filter(|hint| hint != HOW_TO_FIX);
        finding
    };
    findings.into_iter().map(without_hint).collect()
}

struct Judgement<'a> {
    check: &'a Check,
    output: &'a str,
    release: &'a Release,
}

impl Judgement<'_> {
    fn findings_of(&self, status: i32) -> Findings {
        let patterns = (|| {
            let fail_on = self.check.fail_on.as_deref().map(pattern).transpose()?;
            let finding = self.check.finding.as_deref().map(pattern).transpose()?;
            Ok::<_, regex::Error>((fail_on, finding))
        })();
        let (fail_on, finding) = match patterns {
            Ok(patterns) => patterns,
            Err(error) => return alone(self.bad_pattern(&error)),
        };
        let hit = fail_on.and_then(|pattern| pattern.find(self.output));
        let failed = status != 0 || hit.is_some();
        let all: Vec<Captures<'_>> = finding
            .iter()
            .flat_map(|pattern| pattern.captures_iter(self.output))
            .collect();
        // A summary adds nothing to the errors that it sums up. A lone one counts, and then the
        // lines around it explain more.
        let (sums, mut matches): (Vec<_>, Vec<_>) = all.into_iter().partition(is_summary);
        if matches.is_empty() && !failed {
            matches = sums;
        }
        matches.truncate(MAX_FINDINGS + 1);
        if matches.is_empty() {
            let what = match hit {
                _ if !failed => return Findings::default(),
                Some(hit) if status == 0 => {
                    format!("exited with 0, but printed {:?}", cut(hit.as_str()))
                }
                _ => status_words(status),
            };
            return alone(
                self.ended_badly(checks::CHECK_REFUSED, &what)
                    .hint(self.how_to_fix()),
            );
        }
        let mut findings: Findings = matches
            .iter()
            .take(MAX_FINDINGS)
            .map(|captures| self.one(captures, failed))
            .collect();
        if matches.len() > MAX_FINDINGS {
            let more = format!("{}: further findings are omitted", self.label());
            findings.push(self.finding(failed, more));
        }
        findings
    }

    /// One match of the `finding` pattern.
    fn one(&self, captures: &Captures<'_>, failed: bool) -> Finding {
        let group = |name| captures.name(name).map(|group| group.as_str().trim());
        let message = message(captures);
        let labelled = |message: &str| format!("{}: {}", self.label(), cut(message));
        let mut finding = self.finding(failed, labelled(message));
        if let Some(path) = group("file").and_then(|file| self.path(file)) {
            let line = group("line").and_then(|line| line.parse().ok());
            finding = self.placed(finding, path, line.unwrap_or(0));
        }
        let refused = finding.excerpt.as_ref().map_or("", |excerpt| &excerpt.text);
        if let Some(shorter) = keywords::mistyped(message, refused) {
            finding.message = labelled(&shorter);
        }
        finding
    }

    /// Adds the rendered line and where it came from.
    fn placed(&self, mut finding: Finding, path: &NodePath, line: u32) -> Finding {
        let (Some(meta), Some(content)) = (
            self.release.meta.files.get(path),
            self.release.contents.get(path),
        ) else {
            return finding;
        };
        let text = String::from_utf8_lossy(content);
        let index = usize::try_from(line).unwrap_or(usize::MAX);
        if let Some(origin) = origin::line_origin(meta, path, &text, index) {
            finding.at = Some(origin.at);
            if let Some(template) = origin.template {
                let why = format!("{path} is rendered from this");
                finding = finding.related(template, why);
            }
        }
        if meta.secret {
            return finding.hint(format!(
                "check line {line} of {path}; a secret file is not quoted"
            ));
        }
        let refused = index.checked_sub(1).and_then(|at| text.lines().nth(at));
        match refused {
            Some(refused) => finding.quoting(path.as_str(), line, quoted(refused)),
            None => finding,
        }
    }

    /// The release's file that the program means; relative names must be unambiguous.
    fn path(&self, file: &str) -> Option<&NodePath> {
        let paths = self.release.contents.keys();
        if file.starts_with('/') {
            return paths.into_iter().find(|path| path.as_str() == file);
        }
        let ending = format!("/{}", file.trim_start_matches("./"));
        let mut fitting = paths.filter(|path| path.as_str().ends_with(&ending));
        fitting.next().filter(|_| fitting.next().is_none())
    }

    fn how_to_fix(&self) -> &'static str {
        match self.check.on {
            CheckOn::Node => {
                "correct it and push again; this check runs only on nodes, so `windlass check` does not show it"
            }
            CheckOn::Both | CheckOn::Worker => HOW_TO_FIX,
        }
    }

    fn finding(&self, failed: bool, message: String) -> Finding {
        let finding = if failed {
            Finding::error(checks::CHECK_REFUSED, message).hint(self.how_to_fix())
        } else {
            Finding::warning(checks::CHECK_WARNED, message)
        };
        self.by_component(finding)
    }

    fn by_component(&self, finding: Finding) -> Finding {
        let component = &self.check.command.component;
        let definition = format!("components/{component}/component.yaml");
        finding
            .on(&self.release.meta.node)
            .in_component(component)
            .at(Location::file(definition))
    }

    fn ended_badly(&self, code: Code, what: &str) -> Finding {
        let last: Vec<&str> = self
            .output
            .lines()
            .filter(|line| !line.is_empty())
            .collect();
        let last = &last[last.len().saturating_sub(LAST_LINES)..];
        let mut message = format!("{} {what}", self.label());
        for line in last {
            message.push_str("\n  ");
            message.push_str(&cut(line));
        }
        self.by_component(Finding::error(code, message))
    }

    fn missing(&self, program: &str) -> Finding {
        let component = &self.check.command.component;
        let components = self.release.meta.components.iter();
        let packages = components
            .filter(|candidate| candidate.name == *component)
            .flat_map(|component| component.preferred_packages())
            .collect::<Vec<_>>()
            .join(" ");
        let hint = if packages.is_empty() {
            format!("install the package that has {program} on the machine that runs the check")
        } else {
            format!("run `apt-get install {packages}` on the machine that runs the check")
        };
        let message = format!("{} needs {program}{NOT_INSTALLED}", self.label());
        self.by_component(Finding::error(checks::CHECK_PROGRAM_MISSING, message))
            .hint(hint)
    }

    fn bad_pattern(&self, error: &regex::Error) -> Finding {
        let message = format!("{}: {error}", self.label());
        self.by_component(Finding::error(checks::CHECK_PATTERN, message))
    }

    /// A check without a name has its whole command as label.
    fn label(&self) -> &str {
        self.check.command.label.lines().next().unwrap_or_default()
    }
}

fn alone(finding: Finding) -> Findings {
    [finding].into_iter().collect()
}

/// `^` and `$` mean lines, as people expect of a program's output.
fn pattern(text: &str) -> Result<Regex, regex::Error> {
    RegexBuilder::new(text)
        .multi_line(true)
        .size_limit(MAX_PATTERN_BYTES)
        .dfa_size_limit(MAX_PATTERN_BYTES)
        .build()
}

fn status_words(status: i32) -> String {
    match status {
        129..=192 => format!("failed with exit status {status} (signal {})", status - 128),
        _ => format!("failed with exit status {status}"),
    }
}

/// The program that a failed check's shell could not find: `sh: 1: haproxy: not found`. A script
/// may turn the shell's status 127 into another; then only a whole line of this form counts.
pub fn missing_program(status: i32, output: &str) -> Option<&str> {
    not_found(status, output).next()
}

/// The program that this finding misses.
pub fn needed_program(finding: &Finding) -> Option<&str> {
    let before = finding.message.strip_suffix(NOT_INSTALLED)?;
    let (_, program) = before.rsplit_once(" needs ")?;
    (finding.code == checks::CHECK_PROGRAM_MISSING).then_some(program)
}

/// Whether the command or a script of the check has this word. A checker that quotes the files may
/// print any other as if the shell had.
fn names(check: &Check, program: &str) -> bool {
    let separates = |c: char| !c.is_alphanumeric() && !"-_./+".contains(c);
    let mut texts = check.scripts.values().chain([&check.command.run.body]);
    texts.any(|text| text.split(separates).any(|word| word == program))
}

fn not_found(status: i32, output: &str) -> impl Iterator<Item = &str> {
    output.lines().rev().filter_map(move |line| {
        let before = line
            .strip_suffix(": command not found")
            .or_else(|| line.strip_suffix(": not found"))?;
        let parts: Vec<&str> = before.split(": ").collect();
        let is_the_shells = matches!(parts[..], [script, number, program]
            if number.trim_start_matches("line ").parse::<u32>().is_ok()
                && !script.contains(' ')
                && !program.contains(' '));
        let counts = status == NOT_FOUND || (status != 0 && is_the_shells);
        parts.last().copied().filter(|_| counts)
    })
}

/// A line of a rendered file as findings quote it.
pub(super) fn quoted(line: &str) -> String {
    cut(&printable(line))
}

/// Without control characters (terminal escapes above all), but with its lines.
fn printable(text: &str) -> String {
    text.chars()
        .filter(|c| !c.is_control() || matches!(c, '\n' | '\t'))
        .collect()
}

fn cut(text: &str) -> String {
    match text.char_indices().nth(MAX_MESSAGE_CHARS) {
        Some((at, _)) => format!("{}…", &text[..at]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
#[path = "judge_tests.rs"]
mod tests;
