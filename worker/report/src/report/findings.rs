//! Shows findings as compilers do: the line, a caret, how to fix it. All of it comes from a
//! repository that may be hostile, so control characters (which could move a terminal's cursor or
//! reverse a line) never get through, long lines are cropped, and secret files are never quoted.

use std::ops::Range;

use annotate_snippets::renderer::DecorStyle;
use annotate_snippets::{Annotation, AnnotationKind, Group, Level, Origin, Renderer, Snippet};
use windlass_model::codes::checks::{CHECK_KILLED, CHECK_REFUSED, CHECK_TIMED_OUT};
use windlass_model::finding::{Excerpt, Finding, Findings, Location, Severity};
use windlass_model::ids::NodeName;
use windlass_model::model::is_confidential_line;
use windlass_model::pin;
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::may_have_password;

use super::check::nodes_of;
use super::escape::{clean, is_hidden};
use super::message::Text;

/// Further findings are counted, not shown.
const MOST_SHOWN: usize = 200;
/// Further nodes of one finding are counted.
const MOST_NODES: usize = 8;
/// Characters of a line shown before and after the place.
const BEFORE: usize = 80;
const AFTER: usize = 120;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    Plain,
    Colour,
}

/// All findings and a last line that counts them; nothing where there are none.
pub fn text(findings: &Findings, snapshot: &Snapshot, style: Style) -> String {
    if findings.is_empty() {
        return String::new();
    }
    let findings: Findings = distinct(findings).into_iter().collect();
    let all = listed(&findings, snapshot, None, style);
    format!("{all}{}\n", summary(&findings))
}

/// All findings, each with an empty line behind it. With the bundle they name all of their nodes.
pub fn listed(
    findings: &Findings,
    snapshot: &Snapshot,
    bundle: Option<&Bundle>,
    style: Style,
) -> String {
    let distinct = distinct(findings);
    let mut text = String::new();
    for finding in distinct.iter().take(MOST_SHOWN) {
        let nodes = nodes_of(finding, bundle);
        text.push_str(&shown(finding, &nodes, snapshot, style));
        text.push_str("\n\n");
    }
    if distinct.len() > MOST_SHOWN {
        let more = distinct.len() - MOST_SHOWN;
        text.push_str(&format!("and {more} more findings\n\n"));
    }
    text
}

/// What several components lack alike is one finding with all of its places.
fn distinct(findings: &Findings) -> Vec<Finding> {
    let mut kept: Vec<Finding> = Vec::new();
    for finding in findings {
        let is_same = |known: &&mut Finding| {
            (known.code, &known.message, &known.hint)
                == (finding.code, &finding.message, &finding.hint)
                && known.severity == finding.severity
                && known.node == finding.node
                && known.component != finding.component
                && known.excerpt.is_none()
                && finding.excerpt.is_none()
        };
        let place = finding.component.as_ref().and(finding.at.as_ref());
        match (place, kept.iter_mut().find(is_same)) {
            (Some(at), Some(known)) => known.related.push((at.clone(), "and here".to_owned())),
            _ => kept.push(finding.clone()),
        }
    }
    kept
}

/// One finding, without a line break at its end.
pub fn one(finding: &Finding, snapshot: &Snapshot, style: Style) -> String {
    shown(finding, &nodes_of(finding, None), snapshot, style)
}

fn shown(finding: &Finding, nodes: &[&NodeName], snapshot: &Snapshot, style: Style) -> String {
    let renderer = match style {
        Style::Plain => Renderer::plain(),
        Style::Colour => Renderer::styled(),
    };
    let renderer = renderer.decor_style(DecorStyle::Ascii);
    renderer.render(&groups(finding, nodes, snapshot))
}

/// "2 errors, 1 warning".
pub fn summary(findings: &Findings) -> String {
    let errors = findings
        .iter()
        .filter(|finding| finding.severity == Severity::Error)
        .count();
    let counts = [(errors, "error"), (findings.len() - errors, "warning")];
    let words: Vec<String> = counts
        .into_iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, word)| format!("{count} {word}{}", if count == 1 { "" } else { "s" }))
        .collect();
    if words.is_empty() {
        "no findings".to_owned()
    } else {
        words.join(", ")
    }
}

fn groups(finding: &Finding, nodes: &[&NodeName], snapshot: &Snapshot) -> Vec<Group<'static>> {
    let level = match finding.severity {
        Severity::Error => Level::ERROR,
        Severity::Warning => Level::WARNING,
    };
    // Only the message of a failed check has lines of its own: the last that its program printed.
    let is_check = [CHECK_REFUSED, CHECK_TIMED_OUT, CHECK_KILLED].contains(&finding.code);
    let parts = finding.message.split_once("\n  ").filter(|_| is_check);
    let (title, printed) = parts.unwrap_or((&finding.message, ""));
    let mut main = Group::with_title(level.primary_title(clean(title)).id(finding.code.as_str()));
    if let Some(at) = &finding.at {
        main = place(main, at, snapshot, AnnotationKind::Primary);
        if let Some(name) =
            pin::component_of(&at.file).filter(|name| pin::is_pinned(snapshot, name))
        {
            let note = format!(
                "this file is built in; `windlass component eject {name}` lets you edit it"
            );
            main = main.element(Level::NOTE.message(note));
        }
    }
    for line in printed.lines() {
        main = main.element(Level::NOTE.message(clean(line.trim_start())));
    }
    if let Some(place) = where_it_runs(finding, nodes) {
        main = main.element(Level::NOTE.message(place));
    }
    if let Some(hint) = finding
        .hint
        .as_deref()
        .filter(|_| finding.related.is_empty() && finding.excerpt.is_none())
    {
        return vec![main.element(Level::HELP.message(clean(hint)))];
    }
    let mut groups = vec![main];
    groups.extend(finding.excerpt.as_ref().map(excerpt));
    groups.extend(finding.related.iter().map(|(at, why)| {
        let group = Group::with_title(Level::NOTE.secondary_title(clean(why)));
        place(group, at, snapshot, AnnotationKind::Context)
    }));
    groups.extend(
        finding
            .hint
            .as_deref()
            .map(|hint| Group::with_title(Level::HELP.secondary_title(clean(hint)))),
    );
    groups
}

fn where_it_runs(finding: &Finding, nodes: &[&NodeName]) -> Option<String> {
    let names = nodes.iter().map(|node| node.as_str());
    let nodes = Text::list(names, MOST_NODES).plain();
    match (nodes.is_empty(), &finding.component) {
        (false, Some(component)) => Some(format!("{component} on {nodes}")),
        (false, None) => Some(format!("on {nodes}")),
        (true, Some(component)) => Some(format!("in {component}")),
        (true, None) => None,
    }
}

/// The line with a caret; where the line is not known or not to be shown, the place alone.
fn place(
    group: Group<'static>,
    at: &Location,
    snapshot: &Snapshot,
    kind: AnnotationKind,
) -> Group<'static> {
    let file = clean(&at.file);
    if let Some((line, span)) = quoted_line(at, snapshot) {
        let number = usize::try_from(at.line).unwrap_or(usize::MAX);
        let snippet = Snippet::<Annotation<'_>>::source(line)
            .line_start(number)
            .path(file)
            .annotation(kind.span(span));
        return group.element(snippet);
    }
    let mut origin = Origin::path(file);
    if at.line > 0 {
        origin = origin.line(usize::try_from(at.line).unwrap_or(usize::MAX));
    }
    if at.column > 0 {
        origin = origin.char_column(usize::try_from(at.column).unwrap_or(usize::MAX));
    }
    group.element(origin)
}

/// The source line, cleaned and cropped, and the bytes in it that are meant.
fn quoted_line(at: &Location, snapshot: &Snapshot) -> Option<(String, Range<usize>)> {
    if at.line == 0 || is_secret(&at.file) {
        return None;
    }
    let text = std::str::from_utf8(snapshot.file(&at.file)?).ok()?;
    let line = text.lines().nth(usize::try_from(at.line).ok()? - 1)?;
    if !at.file.starts_with("components/") && may_have_password(line) {
        return None;
    }
    // An env file may have any name, and a password on any line.
    let is_yaml = at.file.ends_with(".yaml") || at.file.ends_with(".yml");
    if at.file.starts_with("stacks/") && (!is_yaml || is_confidential_line(line)) {
        return None;
    }
    let column = usize::try_from(at.column).ok()?.saturating_sub(1);
    let skipped = column.saturating_sub(BEFORE);
    let visible: Vec<char> = line
        .chars()
        .skip(skipped)
        .take(BEFORE + AFTER)
        .map(visible)
        .collect();
    let start = (column - skipped).min(visible.len());
    let end = start + token_length(&visible[start..]);
    let bytes = |chars: &[char]| chars.iter().map(|c| c.len_utf8()).sum::<usize>();
    let span = bytes(&visible[..start])..bytes(&visible[..end]);
    Some((visible.into_iter().collect(), span))
}

/// How many characters belong to the value that begins here.
fn token_length(rest: &[char]) -> usize {
    let length = match rest.first() {
        None => 0,
        Some(quote @ ('"' | '\'')) => rest
            .iter()
            .skip(1)
            .position(|c| c == quote)
            .map_or(rest.len(), |end| end + 2),
        Some(_) => rest
            .iter()
            .position(|c| c.is_whitespace() || ",]}".contains(*c))
            .unwrap_or(rest.len()),
    };
    length.max(usize::from(!rest.is_empty()))
}

fn excerpt(excerpt: &Excerpt) -> Group<'static> {
    let line: String = excerpt
        .text
        .chars()
        .take(BEFORE + AFTER)
        .map(visible)
        .collect();
    let span = line.len() - line.trim_start().len()..line.len();
    let number = usize::try_from(excerpt.line).unwrap_or(usize::MAX);
    let snippet = Snippet::<Annotation<'_>>::source(line)
        .line_start(number)
        .path(clean(&excerpt.path))
        .annotation(AnnotationKind::Primary.span(span));
    Group::with_title(Level::NOTE.secondary_title("in the rendered file")).element(snippet)
}

fn is_secret(path: &str) -> bool {
    path.starts_with("secrets/")
        || [".age", ".pem", ".key"]
            .iter()
            .any(|end| path.ends_with(end))
}

/// A character that can be shown in its own place.
fn visible(c: char) -> char {
    match c {
        '\t' => ' ',
        c if is_hidden(c) => char::REPLACEMENT_CHARACTER,
        c => c,
    }
}

#[cfg(test)]
mod tests {
    use windlass_model::codes::definitions::{DUPLICATE_HOST, WRONG_VALUE};
    use windlass_model::model::{example, load};

    use super::*;

    #[test]
    fn only_what_a_check_printed_has_lines_of_its_own() {
        let shown = |code| {
            let finding = Finding::error(code, "it failed\n  first\n  second");
            one(&finding, &example::snapshot(), Style::Plain)
        };
        let of_check = shown(CHECK_REFUSED);
        assert!(of_check.contains("it failed\n"), "{of_check}");
        assert!(of_check.contains("= note: first\n"), "{of_check}");
        assert!(shown(WRONG_VALUE).contains("it failed\\u{a}  first"));
    }

    fn broken_repository() -> Snapshot {
        let mut snapshot = example::with(
            "sites/wiki.yaml",
            "hosts: [blog.example.org, wiki.example.net]\non: { role: egde }\nport: 8081\n",
        );
        for (path, text) in [
            ("sites/tabs.yaml", "hosts:\n\t- x\n"),
            ("nodes/vps3.yaml", "roles: [edge]\nadresses: {}\n"),
            ("site/lost.yaml", "hosts: []\n"),
            (
                "zones/example.net.yaml",
                "contact: a@example.net\nprimary: { rolle: x }\n",
            ),
            (
                "forwards/ssh.yaml",
                "listen: 70000\non: { role: edge }\nto: { address: 192.0.2.1, port: 22 }\n",
            ),
            (
                "certificates/x.yaml",
                "names: [a.example.org]\nnames: [b.example.org]\n",
            ),
        ] {
            example::put(&mut snapshot, path, text);
        }
        snapshot
    }

    #[test]
    fn a_broken_repository_is_told_of_like_a_broken_program() {
        let snapshot = broken_repository();
        insta::assert_snapshot!(text(&load(&snapshot).findings, &snapshot, Style::Plain));
    }

    #[test]
    fn cross_checks_point_at_both_places() {
        let snapshot = example::edited(
            "sites/shop.yaml",
            "www.example.org]",
            "\"blog.example.org\"]",
        );
        insta::assert_snapshot!(text(&load(&snapshot).findings, &snapshot, Style::Plain));
    }

    #[test]
    fn rendered_lines_are_quoted_and_counted() {
        let findings = Findings::from_iter([
            Finding::error(WRONG_VALUE, "unknown keyword 'bogus' in 'frontend' section")
                .at(Location::new("components/haproxy/haproxy.cfg.tera", 4, 0))
                .on(&"vps1".parse().unwrap())
                .in_component(&"haproxy".parse().unwrap())
                .quoting("/etc/haproxy/haproxy.cfg", 53, "    bogus 3")
                .hint("correct the line"),
            Finding::warning(DUPLICATE_HOST, "second"),
        ]);
        insta::assert_snapshot!(text(&findings, &Snapshot::default(), Style::Plain));
    }

    #[test]
    fn what_two_components_lack_is_told_once_with_both_places() {
        let lacking = |component: &str| {
            let at = Location::new(format!("components/{component}/component.yaml"), 18, 11);
            Finding::warning(WRONG_VALUE, "the secret `key` is missing")
                .at(at)
                .in_component(&component.parse().unwrap())
                .hint("make it")
        };
        let findings = Findings::from_iter(["a", "b", "c"].map(lacking));
        let text = text(&findings, &Snapshot::default(), Style::Plain);
        assert_eq!(text.matches("is missing").count(), 1, "{text}");
        assert_eq!(text.matches("make it").count(), 1, "{text}");
        assert!(text.contains("components/c/component.yaml:18:11"), "{text}");
        assert!(text.ends_with("\n1 warning\n"), "{text}");
    }

    #[test]
    fn terminals_are_safe_from_what_files_hold() {
        let nasty = "hosts: \u{1b}[2J\u{202e}x\n";
        let snapshot = example::with("sites/\u{1b}.yaml", nasty);
        let findings = Findings::from_iter([Finding::error(WRONG_VALUE, "bad \u{7}\u{1b}]0;x")
            .at(Location::new("sites/\u{1b}.yaml", 1, 8))
            .quoting("/etc/\u{9b}x", 1, "\u{8}\r\n")
            .related(Location::new("sites/\u{1b}.yaml", 1, 1), "why \u{202e}")
            .hint("\u{85}")]);
        let shown = text(&findings, &snapshot, Style::Plain);
        let hidden: Vec<char> = shown
            .chars()
            .filter(|c| is_hidden(*c) && *c != '\n')
            .collect();
        assert_eq!(hidden, [] as [char; 0], "{shown}");
        let coloured = text(&findings, &snapshot, Style::Colour);
        assert!(coloured.contains("\u{1b}[") && !coloured.contains("\u{1b}[2J"));
    }

    #[test]
    fn secret_files_are_never_quoted() {
        let snapshot = example::with("secrets/key.yaml", "key: swordfish\n");
        let at = Location::new("secrets/key.yaml", 1, 6);
        let findings = Findings::from_iter([Finding::error(WRONG_VALUE, "bad").at(at)]);
        let shown = text(&findings, &snapshot, Style::Plain);
        assert!(
            shown.contains("secrets/key.yaml:1:6") && !shown.contains("swordfish"),
            "{shown}"
        );
    }
}
