//! What the checks of a commit came to, in one sentence: who accepts the files, or who rejects what.

use std::collections::BTreeSet;

use windlass_model::codes::checks as codes;
use windlass_model::finding::{Finding, Findings, Severity};
use windlass_model::ids::{ComponentName, NodeName, NodePath};
use windlass_model::release::{Bundle, Check, CheckOn, ReleaseComponent};
use windlass_render::check::has_line;

use super::message::{Level, Message, Text};
use super::node_list::MOST_NAMES;

/// Further files are counted.
const MOST_FILES: usize = 3;

/// "haproxy and named accept the files of all 4 nodes.", or who rejects what. `bundle` is what was
/// rendered; without one there is an error.
pub fn message(bundle: Option<&Bundle>, findings: &Findings) -> Message {
    match bundle {
        Some(bundle) if !findings.has_errors() => accepted(bundle, findings),
        _ => {
            let why = refusal(bundle, findings).words(".");
            Message::new(Level::Attention, why)
        }
    }
}

/// Who rejects what, and on which nodes.
fn refusal(bundle: Option<&Bundle>, findings: &Findings) -> Text {
    let errors = findings.iter();
    let errors = errors.filter(|finding| finding.severity == Severity::Error);
    let errors: Vec<&Finding> = errors.collect();
    let rejected = errors.iter().copied();
    let rejected = rejected.filter(|error| error.code == codes::CHECK_REFUSED);
    let rejected: Vec<&Finding> = rejected.collect();
    if rejected.iter().any(|error| error.component.is_some()) {
        return rejection(bundle, &rejected);
    }
    let Some(first) = errors.first() else {
        return Text::from("Nothing can be rendered");
    };
    if let (true, Some(component)) = (is_unasked(first), &first.component) {
        return Text::fill("{} could not be checked", [component.as_str()]);
    }
    let places = errors.iter().filter_map(|error| error.at.as_ref());
    let files: BTreeSet<&str> = places.map(|at| at.file.as_str()).collect();
    if !files.is_empty() {
        let count = match (files.len(), errors.len()) {
            (1, 1) => " has an error".to_owned(),
            (1, count) => format!(" has {count} errors"),
            (_, count) => format!(" have {count} errors"),
        };
        return Text::list(files, MOST_FILES).words(count);
    }
    Text::from("Not checked: ").join(Text::told(&first.message))
}

/// The nodes that a finding is about. Equal findings of several nodes are merged, and name none:
/// then it is those whose file has the quoted line.
pub fn nodes_of<'b>(finding: &'b Finding, bundle: Option<&'b Bundle>) -> Vec<&'b NodeName> {
    if let Some(node) = &finding.node {
        return vec![node];
    }
    let (Some(bundle), Some(excerpt)) = (bundle, &finding.excerpt) else {
        return Vec::new();
    };
    let Ok(path) = excerpt.path.parse::<NodePath>() else {
        return Vec::new();
    };
    let releases = bundle.releases.iter();
    let holding = releases.filter(|(_, release)| has_line(release, &path, &excerpt.text));
    holding.map(|(node, _)| node).collect()
}

fn rejection(bundle: Option<&Bundle>, rejected: &[&Finding]) -> Text {
    let components = rejected.iter().filter_map(|error| error.component.as_ref());
    let components: BTreeSet<&str> = components.map(ComponentName::as_str).collect();
    let places = rejected.iter().filter_map(|error| rejected_place(error));
    let places: BTreeSet<String> = places.collect();
    let nodes = rejected.iter().flat_map(|error| nodes_of(error, bundle));
    let nodes: BTreeSet<&str> = nodes.map(NodeName::as_str).collect();
    let (verb, own) = match components.len() {
        1 => (" rejects ", "its files"),
        _ => (" reject ", "their files"),
    };
    let text = Text::list(components, MOST_NAMES).words(verb);
    let text = match places.is_empty() {
        true => text.words(own),
        false => text.join(Text::list(places, MOST_FILES)),
    };
    match nodes.is_empty() {
        true => text,
        false => text.words(" on ").join(Text::list(nodes, MOST_NAMES)),
    }
}

/// The owner's line as the comment under a pull request names it. Where only the template is known,
/// the rendered file says more.
fn rejected_place(error: &Finding) -> Option<String> {
    let rendered = error.excerpt.as_ref().map(|excerpt| excerpt.path.clone());
    match &error.at {
        Some(at) if at.file.starts_with("components/") => rendered,
        Some(at) if at.line > 0 => Some(format!("{}:{}", at.file, at.line)),
        Some(at) => Some(at.file.clone()),
        None => rendered,
    }
}

fn is_unasked(error: &Finding) -> bool {
    let codes = [
        codes::CHECK_TIMED_OUT,
        codes::CHECK_KILLED,
        codes::CHECK_PROGRAM_MISSING,
        codes::CHECK_PATTERN,
    ];
    codes.contains(&error.code)
}

fn accepted(bundle: &Bundle, findings: &Findings) -> Message {
    let files = match bundle.releases.keys().next() {
        Some(only) if bundle.releases.len() == 1 => format!("the files of {only}"),
        _ => format!("the files of all {} nodes", bundle.releases.len()),
    };
    let has = |code| findings.iter().any(|finding| finding.code == code);
    if has(codes::NO_SANDBOX) {
        let words = format!("Windlass can render {files}, but not run every check here.");
        return Message::new(Level::Attention, words);
    }
    let unasked = findings.iter().filter(|finding| is_unasked(finding));
    let unasked = unasked.filter_map(|finding| finding.component.as_ref());
    let unasked: BTreeSet<&str> = unasked.map(ComponentName::as_str).collect();
    let mut programs = BTreeSet::new();
    let releases = bundle.releases.values();
    for component in releases.flat_map(|release| &release.meta.components) {
        let checks = component.checks.iter();
        let checks = checks.filter(|check| check.on != CheckOn::Node);
        if !unasked.contains(component.name.as_str()) {
            programs.extend(checks.map(|check| program(check, component)));
        }
    }
    let verb = match programs.len() {
        0 => return Message::new(Level::Fine, format!("Windlass can render {files}.")),
        1 => " accepts ",
        _ => " accept ",
    };
    let headline = Text::list(programs, MOST_NAMES).words(format!("{verb}{files}."));
    let message = Message::new(Level::Fine, headline);
    if unasked.is_empty() {
        return message;
    }
    let rest = Text::from("The nodes run the checks of ").join(Text::list(unasked, MOST_NAMES));
    message.about(rest.words(", before anything changes there."))
}

/// What a check asks, by the name that its component has for it: its own, a unit's or a package's.
/// The first command that begins with one of them decides.
fn program<'c>(check: &'c Check, component: &'c ReleaseComponent) -> &'c str {
    let scripts = check.scripts.values().map(String::as_str);
    let texts = std::iter::once(check.command.run.body.as_str()).chain(scripts);
    let is_plain = |word: &&str| word.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    let commands = texts.flat_map(str::lines);
    let commands = commands.filter_map(|line| line.split_whitespace().next());
    let commands: Vec<&str> = commands.filter(is_plain).collect();
    let known = component.units.iter().chain(&component.packages);
    let mut names = std::iter::once(component.name.as_str()).chain(known.map(String::as_str));
    let asked = names.find(|name| commands.iter().any(|command| command.starts_with(name)));
    asked.unwrap_or(component.name.as_str())
}

#[cfg(test)]
mod tests {
    use windlass_engine::plan::fixtures::{bundle, component, release};
    use windlass_model::codes::definitions::WRONG_VALUE;
    use windlass_model::finding::Location;
    use windlass_model::release::Command;

    use super::*;

    const CFG: &str = "/etc/haproxy/haproxy.cfg";

    /// Two edge nodes with a line that only they have, and one that only serves names.
    fn cluster() -> Bundle {
        let part = |name: &str, unit: &str, run: &str| {
            let mut part = component(name, &[]);
            part.units = vec![unit.to_owned()];
            part.checks = vec![Check {
                command: Command {
                    component: part.name.clone(),
                    label: "a check".to_owned(),
                    run: run.into(),
                    timeout: 30,
                },
                fail_on: None,
                finding: None,
                on: CheckOn::Both,
                scripts: [].into(),
            }];
            part
        };
        let edge = || part("haproxy", "haproxy", "cd /etc\nhaproxy.cfg\nhaproxy -c");
        let names = part("bind-primary", "named", "named-checkconf -z");
        let text = "global\n    timeout client 60 s\n";
        let files = [(CFG, "haproxy", text)];
        bundle(
            "c",
            vec![
                release("vps1", "c", &files, vec![edge()], Vec::new()),
                release("vps2", "c", &files, vec![edge()], Vec::new()),
                release("homelab", "c", &[], vec![names], Vec::new()),
            ],
        )
    }

    fn headline(findings: impl IntoIterator<Item = Finding>) -> String {
        let findings = findings.into_iter().collect();
        message(Some(&cluster()), &findings).headline.plain()
    }

    fn on_haproxy(finding: Finding) -> Finding {
        finding.in_component(&"haproxy".parse().unwrap())
    }

    #[test]
    fn the_programs_that_were_asked_are_named() {
        assert_eq!(
            headline([]),
            "haproxy and named accept the files of all 3 nodes."
        );
        let missing = Finding::warning(codes::CHECK_PROGRAM_MISSING, "no haproxy");
        let findings = [on_haproxy(missing)].into_iter().collect();
        let message = message(Some(&cluster()), &findings);
        assert_eq!(
            message.headline.plain(),
            "named accepts the files of all 3 nodes."
        );
        assert!(message.about[0].plain().contains("haproxy"));
        let none = Finding::warning(codes::NO_SANDBOX, "9 checks were not run here");
        assert!(headline([none]).contains("not run every check"));
    }

    #[test]
    fn who_rejects_is_named_with_the_file_and_its_nodes() {
        let refused = || on_haproxy(Finding::error(codes::CHECK_REFUSED, "no"));
        assert_eq!(
            headline([refused().quoting(CFG, 2, "    timeout client 60 s")]),
            "haproxy rejects /etc/haproxy/haproxy.cfg on vps1 and vps2."
        );
        let led = refused().quoting(CFG, 2, "    timeout client 60 s");
        assert_eq!(
            headline([led.at(Location::new("cluster.yaml", 39, 16))]),
            "haproxy rejects cluster.yaml:39 on vps1 and vps2."
        );
        // Without a line it is not known which of its nodes it is.
        assert_eq!(headline([refused()]), "haproxy rejects its files.");
        let late = on_haproxy(Finding::error(codes::CHECK_TIMED_OUT, "too slow"));
        assert_eq!(headline([late]), "haproxy could not be checked.");
    }

    #[test]
    fn errors_of_definitions_are_counted_by_file() {
        let wrong = |file: &str| Finding::error(WRONG_VALUE, "no").at(Location::new(file, 1, 1));
        assert_eq!(headline([wrong("a.yaml")]), "a.yaml has an error.");
        assert_eq!(
            headline([wrong("a.yaml"), wrong("b.yaml"), wrong("b.yaml")]),
            "a.yaml and b.yaml have 3 errors."
        );
    }
}
