//! The component tests about members: answers in and steps out, and `state` over given files and
//! programs, because a mistake there is the worst one.

use std::collections::BTreeMap;
use std::sync::Arc;

use windlass_model::collect::CollectMap as _;
use windlass_model::finding::{Finding, Findings, Severity};
use windlass_model::ids::{Digest, NodeName};
use windlass_model::model::Model;
use windlass_model::release::{Bundle, Check, CheckOn, Command, FileMeta, Release, STATE_SECONDS};
use windlass_model::shell::shell_quote;
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::At;
use windlass_render::component::{Components, Folder};
use windlass_render::render::component_test_runner::{Test, TestCache, cases};

use super::answer::Answer;
use super::record::MembershipRecord;
use super::shell;
use super::step::StepKind;
use super::table::Table;

const SILENT: &str = "silent";

/// An expectation about `state`, as a check for the worker's sandbox.
pub struct StateTrial {
    pub bundle: Bundle,
    /// Its message lacks what was said.
    failure: Finding,
}

impl StateTrial {
    /// `found`: what its check gave.
    pub fn judge(self, found: &Findings) -> Option<Finding> {
        let error = found.iter().find(|own| own.severity == Severity::Error)?;
        let message = format!("{}{}", self.failure.message, error.message);
        Some(Finding {
            message,
            ..self.failure
        })
    }
}

/// What fails of `steps`, and the trials of `state`. Only for components that some node has, because
/// each trial needs a sandbox.
pub fn run(snapshot: &Snapshot, model: &Model, all: &Components) -> (Findings, Vec<StateTrial>) {
    let (mut findings, mut trials) = (Findings::default(), Vec::new());
    let is_used = |folder: &&Folder| folder.members(model).next().is_some();
    let systems = all.iter().filter(|own| own.definition.members.is_some());
    for folder in systems.filter(is_used) {
        let alone = all.only(folder.name().as_str());
        let mut cache = TestCache::with_model(model);
        for (file, mut case) in cases(snapshot, folder.name().as_str()) {
            // Which of the repository's nodes have it is no business of the test.
            if !case.given.node.is_written() && case.given.definitions.is_none() {
                let first = folder.nodes(model).into_iter().next();
                case.given.node = first.map_or(case.given.node, At::nowhere);
            }
            let test = Test { file, case: &case };
            for expected in &case.expect {
                let wanted = expected.steps.iter();
                findings.extend(wanted.filter_map(|wanted| steps(&test, folder, wanted)));
                let Some(wanted) = &expected.state else {
                    continue;
                };
                match test.rendered(snapshot, &alone, &mut cache) {
                    Ok(release) => match trial(&test, release, wanted) {
                        Some(trial) => trials.push(trial),
                        None => findings.push(not_there(&test, wanted)),
                    },
                    Err(found) => findings.extend(found),
                }
            }
        }
    }
    (findings, trials)
}

fn not_there(test: &Test<'_>, wanted: &At<String>) -> Finding {
    let what = format!("{} does not have the component", test.case.given.node);
    test.failed(wanted, what)
        .hint("name another as `given.node`, or give it the role in `given.definitions`")
}

fn steps(test: &Test<'_>, folder: &Folder, wanted: &At<Vec<String>>) -> Option<Finding> {
    let mut table = Table::<NodeName> {
        wanted: Vec::new(),
        answers: BTreeMap::new(),
        record: MembershipRecord::default(),
    };
    for (name, said) in &test.case.given.machines {
        let said = said.as_str().unwrap_or_default();
        let answer = Answer::parse(said, |name| name.parse().ok());
        let is_meant = answer.is_some() || said.is_empty() || said == SILENT;
        let Some(node) = name.parse::<NodeName>().ok().filter(|_| is_meant) else {
            let what = format!("`{name}: {said}` is no machine with an answer");
            let hint = "write `none`, `out id=ID position=N`, `in id=ID members=A,B` or `silent`";
            return Some(test.failed(wanted, what).hint(hint));
        };
        table.wanted.push(node.clone());
        table.answers.insert(node, answer);
    }
    let members = folder.definition.members.as_ref();
    let forgets = members.is_some_and(|own| own.forget.is_some());
    let decision = table.decide(true);
    let waits = decision.wait.map_or("", |_| ", and it waits");
    let steps = decision.steps.into_iter();
    let steps = steps.map(|step| (step.node, StepKind::from(step.verb)));
    let steps = steps.filter(|(_, kind)| forgets || !matches!(kind, StepKind::Forget(_)));
    let steps: Vec<String> = steps.map(|(node, kind)| kind.words(&node)).collect();
    let what = format!("the steps are [{}]{waits}", steps.join(", "));
    (steps != wanted.value).then(|| test.failed(wanted, what))
}

fn trial(test: &Test<'_>, mut release: Release, wanted: &At<String>) -> Option<StateTrial> {
    let given = &test.case.given;
    let component = release.meta.components.first_mut()?;
    let run = format!(
        "PATH=$PWD:$PATH\n{}said=$(says)\n[ \"${{said:={SILENT}}}\" = {} ] || {{ echo \"state says $said\"; exit 1; }}\n",
        shell::says(component.members.as_ref()?),
        shell_quote(wanted.trim())
    );
    let programs = given.programs.iter();
    let programs = programs.filter(|(name, _)| !name.contains('/') && !name.starts_with('.'));
    let programs = programs.map(|(name, text)| (name.clone(), format!("#!/bin/sh\n{text}\n")));
    component.packages.clear();
    component.checks = vec![Check {
        command: Command {
            component: component.name.clone(),
            label: "state".to_owned(),
            run: run.into(),
            timeout: STATE_SECONDS + 5,
        },
        fail_on: None,
        finding: Some("(?m)^(?<message>state says .*)".to_owned()),
        on: CheckOn::Worker,
        scripts: programs.collect_map(),
    }];
    release.meta.files.retain(|_, file| !file.fetched);
    for (path, text) in &given.files {
        let file = FileMeta {
            digest: Digest::of(text.as_bytes()),
            mode: "0644".to_owned(),
            owner: "root:root".to_owned(),
            component: component.name.clone(),
            secret: false,
            serial: false,
            fetched: false,
            inputs: Vec::new(),
        };
        release.meta.files.insert(path.clone(), file);
        release
            .contents
            .insert(path.clone(), Arc::from(text.as_bytes()));
    }
    let failure = test.failed(wanted, String::new());
    let failure = failure.in_component(&component.name);
    let releases = BTreeMap::from([(given.node.value.clone(), release)]);
    let bundle = Bundle::new(String::new(), releases);
    Some(StateTrial { bundle, failure })
}
