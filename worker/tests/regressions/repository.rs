//! The starter's components with the definitions of a table, and the roll from one commit to the next.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::Value;
use windlass_engine::observed::{HeldAddresses, NodeObservation, NodeState, Observed};
use windlass_engine::plan::harm::DefinitionChange;
use windlass_engine::plan::{self, Input, Inventory, Outline, Plan};
use windlass_engine::regression::Comparison;
use windlass_model::finding::Findings;
use windlass_model::model::regressions::RegressionId;
use windlass_model::model::{self, Loaded, Model};
use windlass_model::release::{Bundle, Release};
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;
use windlass_render::component::{self, Components};
use windlass_render::render::{self, Inputs, RenderCache};

const COMPONENTS: [&str; 7] = [
    "base",
    "bind-primary",
    "bind-secondary",
    "firewall",
    "haproxy",
    "netfilter",
    "sshd",
];

/// `FILE KEY.KEY` sets a value in a file. `FILE` alone writes the file, or appends to it if the
/// value is a string. Null removes either.
pub(super) type Edits = BTreeMap<String, Value>;
type Files = BTreeMap<String, String>;

pub(super) struct Roll {
    pub(super) bundle: Bundle,
    pub(super) plan: Plan,
    pub(super) comparison: Comparison,
}

struct Commit {
    loaded: Loaded,
    findings: Findings,
    model: Arc<Model>,
    components: Components,
    bundle: Bundle,
}

pub(super) struct Repository {
    start: Files,
    cache: RenderCache,
    commits: BTreeMap<Files, Rc<Commit>>,
}

impl Repository {
    pub(super) fn new(definitions: &Edits) -> Self {
        let starter = Path::new(env!("CARGO_MANIFEST_DIR")).join("../repo-template");
        let mut files = Files::new();
        for name in COMPONENTS {
            for entry in fs::read_dir(starter.join("components").join(name)).unwrap() {
                let path = entry.unwrap().path();
                if path.is_file() {
                    let file = path.strip_prefix(&starter).unwrap().display().to_string();
                    files.insert(file, fs::read_to_string(&path).unwrap());
                }
            }
        }
        Self {
            start: edited(files, definitions),
            cache: RenderCache::default(),
            commits: BTreeMap::new(),
        }
    }

    pub(super) fn roll(
        &mut self,
        given: &Edits,
        edit: &Edits,
        accepted: &[RegressionId],
    ) -> Result<Roll, String> {
        let files = edited(self.start.clone(), given);
        let (old, new) = (
            self.commit(files.clone())?,
            self.commit(edited(files, edit))?,
        );
        let releases = old.bundle.releases.iter();
        let observed = Observed {
            nodes: releases
                .map(|(node, release)| (node.clone(), running(release, &old.model)))
                .collect(),
            found: BTreeMap::new(),
        };
        let outline = Outline::new(&new.model, Some(&new.components));
        let base = Inventory::before(&old.model, &new.model);
        let now = Timestamp::UNIX_EPOCH;
        let mut plan = plan::make(&Input::new(
            &outline,
            &new.bundle,
            "Edit",
            &observed,
            Some(&base),
            now,
        ));
        if plan.findings.has_errors() || plan.turns.is_empty() {
            return Err(format!("nothing is rolled: {:?}", plan.findings));
        }
        let change = DefinitionChange {
            before: &old.loaded,
            model: &new.model,
            bundle: &new.bundle,
            components: &new.components,
            findings: &new.findings,
        };
        change.object(&mut plan, accepted);
        Ok(Roll {
            comparison: Comparison::new(&new.model, &new.components, &new.bundle, &plan),
            bundle: new.bundle.clone(),
            plan,
        })
    }

    fn commit(&mut self, files: Files) -> Result<Rc<Commit>, String> {
        if let Some(known) = self.commits.get(&files) {
            return Ok(Rc::clone(known));
        }
        let texts = files.iter().map(|(path, text)| (&**path, &**text));
        let snapshot = Snapshot::of_texts(&format!("{:040}", self.commits.len()), texts);
        let loaded = model::load(&snapshot);
        let (components, mut findings) = component::load(&snapshot);
        findings.extend(loaded.findings.clone());
        let Some(model) = loaded.model.clone().filter(|_| !findings.has_errors()) else {
            return Err(format!("{findings:?}"));
        };
        let inputs = Inputs {
            snapshot: &snapshot,
            model: &model,
            components: &components,
            materials: &secrets(),
        };
        let rendered = render::render(inputs, &mut self.cache);
        let Some(bundle) = rendered.bundle else {
            return Err(format!("{:?}", rendered.findings));
        };
        findings.extend(rendered.findings);
        let commit = Rc::new(Commit {
            loaded,
            findings,
            model,
            components,
            bundle,
        });
        self.commits.insert(files, Rc::clone(&commit));
        Ok(commit)
    }
}

fn edited(mut files: Files, edits: &Edits) -> Files {
    for (place, value) in edits {
        match (place.split_once(' '), value) {
            (Some((file, keys)), _) => {
                let mut content = serde_yaml::from_str(&files[file]).unwrap();
                set(&mut content, keys, value);
                files.insert(file.to_owned(), format!("{content:#}\n"));
            }
            (None, Value::Null) => drop(files.remove(place).unwrap()),
            (None, Value::String(line)) => {
                files
                    .get_mut(place)
                    .unwrap()
                    .push_str(&format!("\n{line}\n"));
            }
            (None, _) => drop(files.insert(place.clone(), format!("{value:#}\n"))),
        }
    }
    files
}

fn set(content: &mut Value, keys: &str, value: &Value) {
    match keys.split_once('.') {
        Some((key, rest)) => set(&mut content[key], rest, value),
        None if value.is_null() => drop(content.as_object_mut().unwrap().remove(keys).unwrap()),
        None => content[keys] = value.clone(),
    }
}

fn secrets() -> RenderSecrets {
    let mut secrets = RenderSecrets::none(SecretText::new("stand-in"));
    let key = SecretText::new("bm90IGEga2V5IGJ1dCBhIGdvbGRlbiBvbmU=");
    secrets.secrets.insert("xfer_key".to_owned(), key);
    for name in ["wildcard", "other"] {
        let pem = SecretText::new("chain and key");
        secrets.certificates.insert(name.to_owned(), pem);
    }
    secrets
}

fn running(release: &Release, model: &Model) -> NodeObservation {
    let node = &model.nodes[&release.meta.node];
    let held = node
        .addresses
        .keys()
        .filter_map(|network| model::held_address(node, network));
    NodeObservation::State(Box::new(NodeState {
        boot_id: "boot".to_owned(),
        cluster: Some(release.meta.cluster.clone()),
        fence: 1,
        holder: "worker".to_owned(),
        current: Some(release.meta.clone()),
        addresses: HeldAddresses {
            all: held.collect(),
            ..HeldAddresses::default()
        },
        ..NodeState::default()
    }))
}
