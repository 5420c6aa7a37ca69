//! A cluster's repository with one application, `shop`, and the commands that plan changes to it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use anyhow::Result;
use serde_json::{Value, json};
use tempfile::TempDir;
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::stack::Stack;
use windlass_model::model::{self, Model};
use windlass_report::report::message::Text;

use crate::app::commands::env::VariableChanges;
use crate::app::commands::{add, env, set};
use crate::app::compose::secrets::sole_secret;
use crate::app::derive::StackDraft;
use crate::app::{AddOptions, AppEdit, AppSettings, SourceOptions};
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::{git, yaml_edit};
use crate::test_checkout;

/// Paths in the application's repository, with their contents. Without any, it is an image.
pub(super) type Sources = [(&'static str, &'static str)];

pub(super) const COMPOSE: &str = "stacks/shop/compose.yaml";

pub(super) const IMAGE: &Sources = &[];
pub(super) const LARAVEL: &Sources = &[
    (
        "Dockerfile",
        "FROM php:8.4-apache\nWORKDIR /var/www/html\nCOPY . .\nEXPOSE 80\n",
    ),
    ("artisan", "<?php\n"),
    (
        "config/database.php",
        "<?php return ['default' => env('DB_CONNECTION', 'sqlite')];\n",
    ),
    ("database/migrations/1_orders.php", "<?php\n"),
];

const CLUSTER: &str = "name: example
domain: example.org
networks: { public: 192.0.2.0/24, lan: 10.0.0.0/24 }
internal: lan
order: [vps1, vps2]
edge: { role: edge, network: public }
acme: { authorities: [{ name: local, directory: \"https://localhost/directory\" }] }
";

const SSH: &str = "ssh:
  network: public
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
";

pub(super) struct Cluster {
    dir: TempDir,
    session: Checkout,
    location: String,
}

/// What a command has changed, and what it tells the owner.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) files: Vec<String>,
    pub(super) remarks: String,
}

impl Cluster {
    pub(super) fn new(sources: &Sources) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let (repo, shop) = (dir.path().join("cluster"), dir.path().join("shop"));
        let key = Command::new("age-keygen").output().unwrap().stdout;
        let key = String::from_utf8(key).unwrap();
        let recipient = key
            .split_whitespace()
            .find(|word| word.starts_with("age1"))
            .unwrap();
        fs::write(dir.path().join("key"), &key).unwrap();
        let secrets = format!("secrets: {{ recipients: [{recipient}] }}\n");
        let nodes = [1, 2].map(|number| {
            format!(
                "roles: [edge]\naddresses: {{ public: 192.0.2.{number}, lan: 10.0.0.{number} }}\n{SSH}"
            )
        });
        let definitions = [
            ("cluster.yaml", &*format!("{CLUSTER}{secrets}")),
            ("nodes/vps1.yaml", &nodes[0]),
            ("nodes/vps2.yaml", &nodes[1]),
        ];
        commit(&repo, &definitions);
        let mut location = "acme/shop:1".to_owned();
        if !sources.is_empty() {
            commit(&shop, sources);
            location = shop.display().to_string();
        }
        let session = test_checkout::open(&repo, Arc::default());
        Self {
            dir,
            session,
            location,
        }
    }

    /// A cluster to which the application has been added without options.
    pub(super) fn with(sources: &Sources) -> Self {
        let cluster = Self::new(sources);
        cluster.add(AppSettings::default()).unwrap();
        cluster
    }

    pub(super) fn add(&self, mut settings: AppSettings) -> Result<Outcome> {
        if settings.hosts.is_empty() {
            settings.hosts = vec!["shop.example.org".parse().unwrap()];
        }
        if !Path::new(&self.location).exists() {
            settings.port.get_or_insert(80);
        }
        let location = self.location.clone();
        let options = AddOptions {
            source: SourceOptions {
                location,
                ..SourceOptions::default()
            },
            settings,
            guesses: true,
            ..AddOptions::default()
        };
        let scratch = tempfile::tempdir()?;
        let mut addition = add::plan(&self.session, options, scratch.path())?;
        addition.draft.warnings.extend(addition.proposal.warnings);
        finish(addition.draft)
    }

    pub(super) fn set(&self, settings: &AppSettings) -> Result<Outcome> {
        let draft = self.edit().draft()?;
        let known = model::load(draft.change.snapshot()).findings;
        finish(set::plan(draft, settings, &known)?)
    }

    pub(super) fn env(&self, changes: &VariableChanges) -> Result<Outcome> {
        let mut draft = self.edit().draft()?;
        env::plan(&mut draft, changes)?;
        finish(draft)
    }

    pub(super) fn change(
        &self,
        plan: impl FnOnce(&mut StackDraft<'_>) -> Result<()>,
    ) -> Result<Outcome> {
        let mut draft = self.edit().draft()?;
        plan(&mut draft)?;
        finish(draft)
    }

    pub(super) fn assign(&self, values: &[(&str, &str)]) -> Outcome {
        let mut changes = VariableChanges::default();
        let values = values
            .iter()
            .map(|&(name, value)| (name.into(), value.into()));
        changes.set.plain.extend(values);
        self.env(&changes).unwrap()
    }

    fn edit(&self) -> AppEdit<'_> {
        AppEdit {
            session: &self.session,
            name: "shop",
            push: false,
        }
    }

    fn path(&self, file: &str) -> PathBuf {
        self.session.repo().join(file)
    }

    pub(super) fn text(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    pub(super) fn write(&self, file: &str, text: &str) {
        commit(self.session.repo(), &[(file, text)]);
    }

    pub(super) fn data(&self, file: &str) -> Value {
        yaml_edit::get(&self.text(file), &[]).unwrap()
    }

    pub(super) fn opened(&self) -> RepoChange {
        RepoChange::open(&self.session).unwrap()
    }

    pub(super) fn model(&self) -> Arc<Model> {
        self.opened().model().unwrap()
    }

    pub(super) fn stack(&self) -> Stack {
        self.model().stack("shop").unwrap().clone()
    }

    /// The value that a container gets, with its secrets decrypted.
    pub(super) fn variable(&self, service: &str, name: &str) -> Option<String> {
        let stack = self.stack();
        let value = stack.services[service].environment.get(name)?;
        let mut text = value.as_str().to_owned();
        for secret in value.references() {
            let plain = stack.private.get(secret).cloned().unwrap_or_else(|| {
                let armored = fs::read(self.path(&path_of(secret))).unwrap();
                let opened = age::open(&armored, &[self.dir.path().join("key")]);
                opened.unwrap().reveal().to_owned()
            });
            text = text.replace(&format!("${{{secret}}}"), &plain);
        }
        Some(text)
    }

    pub(super) fn secret_of(&self, service: &str, name: &str) -> String {
        sole_secret(self.stack().services[service].environment[name].as_str()).unwrap()
    }

    /// All that decides what the nodes run, without the secrets' values or the files' layout.
    pub(super) fn meaning(&self) -> Value {
        let change = RepoChange::open(&self.session).unwrap();
        let mut stack = serde_json::to_value(self.stack()).unwrap();
        // Their order follows that of the options, and means nothing.
        for service in stack["services"].as_object_mut().unwrap().values_mut() {
            service["mounts"]
                .as_array_mut()
                .unwrap()
                .sort_by_key(Value::to_string);
        }
        stack["order"]
            .as_array_mut()
            .unwrap()
            .sort_by_key(Value::to_string);
        let mut all = json!({ "stack": stack, "secrets": change.below("secrets") });
        for file in ["sites", "databases", "nodes"]
            .into_iter()
            .flat_map(|it| change.below(it))
        {
            all[&file] = self.data(&file);
        }
        let mut components = change.below("components");
        components.retain(|file| file.ends_with("/component.yaml"));
        all["components"] = components.into();
        all
    }
}

fn finish(draft: StackDraft<'_>) -> Result<Outcome> {
    draft.change.model()?;
    let remarks = draft.all_notes().into_iter().chain(draft.warnings);
    let remarks = Vec::from_iter(remarks.map(|text| Text::plain(&text))).join("\n");
    let files = draft.change.apply(Some("Change the shop"))?;
    Ok(Outcome { files, remarks })
}

/// The commit's id depends only on its files and its parent.
fn commit(dir: &Path, files: &[(&str, &str)]) {
    for (file, text) in files {
        fs::create_dir_all(dir.join(file).parent().unwrap()).unwrap();
        fs::write(dir.join(file), text).unwrap();
    }
    git::run(dir, &["init", "--initial-branch=main"]).unwrap();
    git::run(dir, &["add", "--all"]).unwrap();
    let repository = git2::Repository::open(dir).unwrap();
    let tree = repository.index().unwrap().write_tree().unwrap();
    let tree = repository.find_tree(tree).unwrap();
    let author = git2::Signature::new("You", "you@example.org", &git2::Time::new(0, 0)).unwrap();
    let parent = repository
        .head()
        .and_then(|head| head.peel_to_commit())
        .ok();
    let parents = Vec::from_iter(&parent);
    repository
        .commit(Some("HEAD"), &author, &author, "Edit", &tree, &parents)
        .unwrap();
}
