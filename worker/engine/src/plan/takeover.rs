//! Finds what a machine has and serves already where a component is new to it: other files in the
//! place of ours, and services that would end. The findings are part of the plan, so that no roll
//! meets them half way.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::codes::{Code, plan as codes};
use windlass_model::finding::{Finding, Findings, Severity};
use windlass_model::ids::{ComponentName, NodeName, NodePath};
use windlass_model::release::{Question, Questions};
use windlass_model::shell::shell_quote;

use super::input::Input;
use crate::observed::{Found, InPlace, NodeObservation};

/// How many findings are shown, and how many paths in one of them.
const MOST: usize = 40;
const LONGEST: usize = 400;
/// How many bytes of an answer the agent sends.
const MOST_BYTES: usize = 65536;

/// How a line begins that names what would end, or what must be settled on the machine itself.
const ENDS: &str = "ends ";
const BLOCKS: &str = "blocks: ";

/// Something found on one machine or on several.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum What {
    /// Files that are not ours.
    Files(Vec<NodePath>),
    /// Something else than a file is in the place of ours.
    Taken(Vec<NodePath>),
    Ends {
        name: String,
        why: String,
        /// The operator allowed it.
        allowed: bool,
    },
    Blocks(String),
    Remark(String),
    Silent(String),
}

/// The machines that reported it, and the components that asked.
#[derive(Default)]
struct Sayers {
    nodes: Vec<NodeName>,
    components: BTreeSet<ComponentName>,
}

pub(super) fn findings(input: &Input<'_>) -> Findings {
    let mut all: BTreeMap<What, Sayers> = BTreeMap::new();
    for (node, found) in &input.observed.found {
        for (what, component) in of_node(input, node, found) {
            let sayers = all.entry(what).or_default();
            sayers.components.extend(component);
            if !sayers.nodes.contains(node) {
                sayers.nodes.push(node.clone());
            }
        }
    }
    let found = all.into_iter().map(|(what, sayers)| {
        let mut finding = what.finding(&sayers.nodes, input.bundle.releases.len());
        if let [node] = &sayers.nodes[..] {
            finding = finding.on(node);
        }
        match sayers.components.first() {
            Some(component) if sayers.components.len() == 1 => finding.in_component(component),
            _ => finding,
        }
    });
    let mut found: Vec<Finding> = found.collect();
    // Errors come first, so that the cut never hides the only one.
    found.sort_by_key(|finding| finding.severity != Severity::Error);
    let more = found.len().saturating_sub(MOST);
    found.truncate(MOST);
    if more > 0 {
        let message = format!("{more} more of these are not shown");
        found.push(Finding::warning(codes::BESIDE, message));
    }
    found.into_iter().collect()
}

fn of_node(
    input: &Input<'_>,
    node: &NodeName,
    found: &Found,
) -> Vec<(What, Option<ComponentName>)> {
    let (files, said) = match found {
        Found::Answers { files, said, .. } => (files, said),
        Found::Nothing(why) => return vec![(What::Silent(printable(why)), None)],
    };
    let of = |kind: InPlace| {
        let files = files.iter().filter(move |(_, own)| **own == kind);
        files.map(|(path, _)| path.clone())
    };
    let adopted = |path: &NodePath| input.adopt.paths.contains(&(node.clone(), path.clone()));
    let foreign: Vec<NodePath> = of(InPlace::File).filter(|path| !adopted(path)).collect();
    let taken: Vec<NodePath> = of(InPlace::Else).collect();
    let mut all = Vec::new();
    if !foreign.is_empty() {
        all.push((What::Files(foreign), None));
    }
    if !taken.is_empty() {
        all.push((What::Taken(taken), None));
    }
    let Some(release) = input.bundle.releases.get(node) else {
        return all;
    };
    let before = match input.observed.nodes.get(node) {
        Some(NodeObservation::State(state)) => state.current.as_ref(),
        _ => None,
    };
    let asked = Questions::changed(&release.meta, before).commands;
    for (question, (status, output)) in asked.iter().zip(said) {
        let component = Some(question.command.component.clone());
        for mut what in parse_answer(question, *status, output) {
            if let What::Ends { name, allowed, .. } = &mut what {
                *allowed = input.adopt.ended.contains(&(node.clone(), name.clone()));
            }
            all.push((what, component.clone()));
        }
    }
    all
}

fn parse_answer(question: &Question, status: Option<i32>, output: &str) -> Vec<What> {
    let lines = output.lines().map(printable);
    let lines = lines.filter(|line| !line.is_empty());
    let mut all: Vec<What> = lines.map(|line| What::parse(&line)).collect();
    let how = match status {
        Some(0) if output.len() < MOST_BYTES => return all,
        Some(0) => "its output is too long".to_owned(),
        Some(status) => format!("exit status {status}"),
        None => "it timed out".to_owned(),
    };
    all.push(What::Ends {
        name: printable(&question.command.label),
        why: format!("cannot check this: {how}"),
        allowed: false,
    });
    all
}

impl What {
    fn parse(line: &str) -> Self {
        if let Some((name, why)) = line.strip_prefix(ENDS).and_then(|it| it.split_once(": ")) {
            return Self::Ends {
                name: name.to_owned(),
                why: why.to_owned(),
                allowed: false,
            };
        }
        match line.strip_prefix(BLOCKS) {
            Some(words) => Self::Blocks(words.to_owned()),
            None => Self::Remark(line.to_owned()),
        }
    }

    fn finding(&self, nodes: &[NodeName], all: usize) -> Finding {
        let on: Vec<&str> = nodes.iter().map(NodeName::as_str).collect();
        let named = if on.len() == all && all > 1 {
            "--all".to_owned()
        } else {
            on.join(" ")
        };
        let on = on.join(", ");
        let error =
            |code: Code, message: String, hint: String| Finding::error(code, message).hint(hint);
        match self {
            Self::Files(paths) => error(
                codes::NOT_OURS,
                format!("on {on} these files are unmanaged: {}", listed(paths)),
                format!(
                    "run `windlass adopt {named}` to replace them and keep copies; `windlass plan --diff` shows how they differ"
                ),
            ),
            Self::Taken(paths) => error(
                codes::BLOCKED,
                format!(
                    "on {on} something other than a file is in the place of {}",
                    listed(paths)
                ),
                "move it away on the machine: Windlass does not replace it".to_owned(),
            ),
            Self::Ends {
                name,
                why,
                allowed: false,
            } => error(
                codes::ENDS,
                format!("{on} would stop serving {name}: {why}"),
                format!(
                    "add it to the definitions, or accept its removal: `windlass adopt {named} --end {}`",
                    shell_quote(name)
                ),
            ),
            Self::Ends { name, why, .. } => {
                Finding::warning(codes::ENDS, format!("{on} will stop serving {name}: {why}"))
            }
            Self::Blocks(words) => Finding::error(codes::BLOCKED, format!("{on}: {words}")),
            Self::Remark(words) => Finding::warning(codes::BESIDE, format!("{on}: {words}")),
            Self::Silent(why) => {
                Finding::error(codes::NOT_ASKED, format!("cannot inspect {on}: {why}"))
            }
        }
    }
}

fn listed(paths: &[NodePath]) -> String {
    let shown: Vec<&str> = paths.iter().take(MOST).map(NodePath::as_str).collect();
    let more = match paths.len().saturating_sub(MOST) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    format!("{}{more}", shown.join(", "))
}

/// A machine that is not managed yet may print anything.
fn printable(line: &str) -> String {
    let plain = line.chars().filter(|c| !c.is_control());
    plain.take(LONGEST).collect::<String>().trim().to_owned()
}

#[cfg(test)]
mod tests {
    use windlass_model::release::Command;

    use super::*;
    use crate::plan::fixtures::{PlanFixture, bundle, component, node, path, release, state};

    const PATH: &str = "/etc/web/web.conf";

    fn world(files: &[(&str, InPlace)], said: &str, status: Option<i32>) -> PlanFixture {
        let mut web = component("web", &[]);
        web.takeover.push(Question {
            command: Command {
                component: "web".parse().unwrap(),
                label: "what web serves".to_owned(),
                run: "look".into(),
                timeout: 30,
            },
            scripts: BTreeMap::new(),
            given: String::new(),
            when: Vec::new(),
        });
        let new = release("vps1", "c", &[(PATH, "web", "text")], vec![web], Vec::new());
        let mut world = PlanFixture::new(bundle("c", vec![new]), vec![("vps1", state(None))]);
        let files = files.iter().map(|(at, kind)| (path(at), *kind));
        let found = Found::Answers {
            files: files.collect(),
            texts: BTreeMap::new(),
            said: vec![(status, said.to_owned())],
        };
        world.observed.found.insert(node("vps1"), found);
        world
    }

    fn reported(world: &PlanFixture) -> Vec<(String, String)> {
        let plan = world.plan();
        let findings = plan.findings.iter();
        findings
            .map(|it| (it.code.to_string(), it.message.clone()))
            .collect()
    }

    #[test]
    fn files_of_others_stop_the_plan_until_they_are_adopted() {
        let mut world = world(&[(PATH, InPlace::File)], "", Some(0));
        assert_eq!(reported(&world)[0].0, "WL421");
        assert!(world.plan().findings.has_errors());
        world.adopt.paths.insert((node("vps1"), path(PATH)));
        assert!(reported(&world).is_empty());
        assert_eq!(world.plan().turns[&node("vps1")].adopt, [path(PATH)]);
        // A folder is never replaced, adopted or not.
        let found = Found::Answers {
            files: BTreeMap::from([(path(PATH), InPlace::Else)]),
            texts: BTreeMap::new(),
            said: Vec::new(),
        };
        world.observed.found.insert(node("vps1"), found);
        assert_eq!(reported(&world)[0].0, "WL423");
    }

    #[test]
    fn what_would_end_stops_the_plan_until_it_may_end() {
        let said =
            "ends zone old.example: named serves it\nufw is on\n\nblocks: nginx has port 80\n";
        let mut world = world(&[], said, Some(0));
        let codes = |world: &PlanFixture| -> Vec<String> {
            let mut codes: Vec<String> = reported(world).into_iter().map(|it| it.0).collect();
            codes.sort();
            codes
        };
        assert_eq!(codes(&world), ["WL422", "WL423", "WL424"]);
        let errors = |world: &PlanFixture| {
            let plan = world.plan();
            let errors = plan.findings.iter();
            let errors = errors.filter(|it| it.severity == Severity::Error);
            errors.map(|it| it.code.to_string()).collect::<Vec<_>>()
        };
        let zone = || "zone old.example".to_owned();
        world.adopt.ended.insert((node("vps2"), zone()));
        assert_eq!(
            errors(&world),
            ["WL422", "WL423"],
            "that was for another node"
        );
        world.adopt.ended.insert((node("vps1"), zone()));
        assert_eq!(errors(&world), ["WL423"]);
        assert_eq!(codes(&world), ["WL422", "WL423", "WL424"]);
    }

    /// The name becomes part of a command that an operator pastes.
    #[test]
    fn a_name_from_a_machine_is_one_word_of_the_command() {
        let world = world(&[], "ends x'; reboot; y: why\n", Some(0));
        let plan = world.plan();
        let hint = plan.findings.iter().next().unwrap().hint.clone().unwrap();
        assert!(hint.ends_with(r"--end 'x'\''; reboot; y'`"), "{hint}");
    }

    #[test]
    fn more_than_anybody_reads_is_counted_and_still_stops_the_roll() {
        let line = |n| format!("a remark {n}\nends zone z{n}: served\n");
        let said: String = (0..60).map(line).collect();
        let mut world = world(&[], &said, Some(0));
        for n in 0..59 {
            let zone = format!("zone z{n}");
            world.adopt.ended.insert((node("vps1"), zone));
        }
        let plan = world.plan();
        let mut findings = plan.findings.iter();
        let first = findings.find(|it| it.severity == Severity::Error);
        assert!(first.unwrap().message.contains("zone z59"), "{first:?}");
        assert_eq!(plan.findings.iter().count(), MOST + 1);
    }

    #[test]
    fn what_several_machines_say_is_said_once() {
        let mut world = world(&[], "ends zone old.example: named serves it\n", Some(0));
        let mut second = world.bundle.releases[&node("vps1")].clone();
        second.meta.node = node("vps2");
        world.bundle.releases.insert(node("vps2"), second);
        let seen = world.observed.nodes[&node("vps1")].clone();
        world.observed.nodes.insert(node("vps2"), seen);
        let found = world.observed.found[&node("vps1")].clone();
        world.observed.found.insert(node("vps2"), found);
        let reported = reported(&world);
        assert_eq!(reported.len(), 1, "{reported:?}");
        let message = "vps1, vps2 would stop serving zone old.example: named serves it";
        assert_eq!(reported[0].1, message);
    }

    #[test]
    fn a_question_is_asked_once_and_again_when_a_file_that_it_waits_for_is_new() {
        let mut component = component("web", &[]);
        let ask = |when: &[&str]| Question {
            command: Command {
                component: "web".parse().unwrap(),
                label: when.concat(),
                run: "look".into(),
                timeout: 30,
            },
            scripts: BTreeMap::new(),
            given: String::new(),
            when: when.iter().map(|glob| (*glob).to_owned()).collect(),
        };
        component.takeover = vec![ask(&[]), ask(&["/etc/web/zones/*"])];
        let of = |files: &[&str]| {
            let files: Vec<_> = files.iter().map(|at| (*at, "web", "text")).collect();
            release("vps1", "c", &files, vec![component.clone()], Vec::new()).meta
        };
        let asked = |before: Option<&[&str]>, now: &[&str]| {
            let before = before.map(of);
            Questions::changed(&of(now), before.as_ref()).commands.len()
        };
        assert_eq!(asked(None, &[PATH]), 2);
        assert_eq!(asked(Some(&[PATH]), &[PATH]), 0);
        assert_eq!(asked(Some(&[PATH]), &[PATH, "/etc/web/zones/a"]), 1);
        assert_eq!(asked(Some(&[PATH]), &[PATH, "/etc/web/zones/a/b"]), 0);
    }

    #[test]
    fn a_question_that_fails_is_not_taken_for_a_no() {
        for status in [Some(1), None] {
            let mut world = world(&[], "", status);
            assert_eq!(reported(&world)[0].0, "WL422", "{status:?}");
            let label = "what web serves".to_owned();
            world.adopt.ended.insert((node("vps1"), label));
            assert!(!world.plan().findings.has_errors());
        }
        let mut world = world(&[], "", Some(0));
        let silent = Found::Nothing("it broke off".to_owned());
        world.observed.found.insert(node("vps1"), silent);
        assert_eq!(reported(&world)[0].0, "WL426");
    }
}
