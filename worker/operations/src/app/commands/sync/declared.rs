//! Applies the changes of a Procfile, fly.toml or app.json to a stack. What the owner has edited in
//! the stack stays. No I/O.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::Value;
use windlass_report::report::message::Text;

use crate::app::compose::file::{ComposeFile, literal};
use crate::app::compose::secrets::StackSecrets;
use crate::app::compose::variables::{self, Assignments};
use crate::app::compose::{commands, document};
use crate::app::derive::{migration, sibling};
use crate::app::platform::{Declaration, Declared, DeclaredValue, ServerKind, command};
use crate::setup::yaml_edit;
use crate::shell_word::quoted;

pub(super) struct DeclaredChange<'a> {
    pub(super) old: &'a Declaration,
    pub(super) new: &'a Declaration,
    /// The web process's former and new command, as the image needs it.
    pub(super) web: [Option<String>; 2],
    pub(super) compose: &'a mut ComposeFile,
    pub(super) secrets: &'a mut StackSecrets,
    /// The keys that keep the stack's value.
    pub(super) conflicts: Vec<String>,
    pub(super) warnings: Vec<Text>,
}

fn value_of<T>(declared: Option<&Declared<T>>) -> Option<&T> {
    declared.map(|it| &it.value)
}

impl DeclaredChange<'_> {
    pub(super) fn apply(&mut self) -> Result<()> {
        let main = self.services()?.into_iter().next().unwrap_or_default();
        let web = self
            .web
            .clone()
            .map(|line| line.map(|it| command::of_process(&it)));
        self.change_key(&main, "command", web)?;
        self.change_release()?;
        self.change_processes(&main)?;
        self.change_variables(&main)?;
        self.advise();
        Ok(())
    }

    fn services(&self) -> Result<Vec<String>> {
        let services = self.compose.application(None)?.into_iter();
        Ok(services.map(|(name, _)| name).collect())
    }

    /// The values are in YAML.
    fn change_key(
        &mut self,
        service: &str,
        key: &str,
        [old, new]: [Option<String>; 2],
    ) -> Result<()> {
        let parsed =
            |text: &Option<String>| yaml_edit::get(&format!("it: {}", text.as_ref()?), &["it"]);
        let present = yaml_edit::get(&self.compose.text, &["services", service, key]);
        if old == new || present == parsed(&new) {
            return Ok(());
        }
        if !commands::is_same(present.as_ref(), parsed(&old).as_ref())
            || self.compose.service(service).is_err()
        {
            self.conflicts.push(format!("services.{service}.{key}"));
            return Ok(());
        }
        match new {
            Some(value) => self.compose.set(service, key, &value),
            None => {
                (self.compose).edit(|text| yaml_edit::remove_key(text, &["services", service], key))
            }
        }
    }

    /// Removes a service, unless the owner has changed its `command`, which is in YAML.
    fn remove(&mut self, service: &str, command: &str) -> Result<()> {
        let present = yaml_edit::get(&self.compose.text, &["services", service, "command"]);
        let original = yaml_edit::get(&format!("it: {command}"), &["it"]);
        if commands::is_same(present.as_ref(), original.as_ref()) {
            return self.compose.remove_service(service);
        }
        self.conflicts.push(format!("services.{service}.command"));
        Ok(())
    }

    fn change_release(&mut self) -> Result<()> {
        let [old, new] = [self.old, self.new].map(|it| value_of(it.release.as_ref()));
        let has_job = self.compose.service("migrate").is_ok();
        match (old, new) {
            _ if old == new => Ok(()),
            (None, Some(line)) if !has_job => {
                let services = self.services()?;
                migration::add(self.compose, &services, line)
            }
            // The declaration replaces a guess.
            (None, Some(line)) => self
                .compose
                .set("migrate", "command", &migration::command(line)),
            (Some(line), None) if has_job => self.remove("migrate", &migration::command(line)),
            _ => self.change_key(
                "migrate",
                "command",
                [old, new].map(|it| it.map(|line| migration::command(line))),
            ),
        }
    }

    fn change_processes(&mut self, main: &str) -> Result<()> {
        let (old, new) = (&self.old.processes, &self.new.processes);
        let own = self.services()?;
        // During a move, a new worker must not repeat production's work either.
        let mut present = old
            .keys()
            .filter_map(|it| self.compose.service(it).ok())
            .peekable();
        let are_stopped = present.peek().is_some()
            && present.all(|keys| keys.get("x-stopped").and_then(|it| it.text()) == Some("true"));
        for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
            let both = [old, new].map(|all| value_of(all.get(name)));
            match (both, self.compose.service(name).is_ok()) {
                ([None, Some(process)], false) => {
                    let template = self.compose.service(main)?;
                    let mut lines = command::lines(process);
                    lines.extend(are_stopped.then(|| "x-stopped: true".to_owned()));
                    sibling::add(self.compose, Some(&template), name, lines)?;
                }
                // The application must not command a service that the owner has added.
                ([old, new], true) if !own.contains(name) => {
                    if old != new {
                        self.conflicts.push(format!("services.{name}"));
                    }
                }
                ([Some(old), None], true) => {
                    self.remove(name, &command::of_process(&old.command))?
                }
                ([Some(_), None], false) => {}
                _ => {
                    let commands = both.map(|it| Some(command::of_process(&it?.command)));
                    self.change_key(name, "command", commands)?;
                    let schedules = both.map(|it| it?.schedule.as_deref().map(yaml_edit::scalar));
                    self.change_key(name, "x-schedule", schedules)?;
                }
            }
        }
        Ok(())
    }

    fn change_variables(&mut self, main: &str) -> Result<()> {
        let (old, new) = (&self.old.variables, &self.new.variables);
        let present = document::pairs(&document::data(&self.compose.service(main)?)["environment"]);
        let mut changes = Vec::new();
        for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
            let [old, new] = [old, new].map(|all| value_of(all.get(name)));
            let present = present.get(name).and_then(Value::as_str);
            let is_unedited = match old {
                Some(DeclaredValue::Text(text)) => present == Some(&literal(text)),
                _ => present.is_none(),
            };
            match new {
                _ if old == new => {}
                Some(DeclaredValue::Text(text)) if is_unedited => {
                    let sealed = self.secrets.if_password(name, &literal(text));
                    changes.push((name, Some(sealed.unwrap_or_else(|| literal(text)))));
                }
                Some(DeclaredValue::Text(text)) if present == Some(&literal(text)) => {}
                None if is_unedited => changes.push((name, None)),
                Some(DeclaredValue::Generated | DeclaredValue::Required) if present.is_none() => {
                    self.advise_to("env", &format!("--secret {name}"))
                }
                Some(DeclaredValue::Generated | DeclaredValue::Required) => {}
                _ => self.conflicts.push(name.clone()),
            }
        }
        let values = changes
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_deref()));
        let services = self.services()?;
        variables::assign(self.compose, &services, &Assignments::from_iter(values))
    }

    /// These changes concern the site or data, which `app set` checks.
    fn advise(&mut self) {
        let (old, new, mut options) = (self.old, self.new, BTreeSet::new());
        let port = new.port.iter().filter(|_| old.port != new.port);
        options.extend(port.map(|it| format!("--port {}", it.value)));
        let health = new.health.iter().filter(|_| old.health != new.health);
        options.extend(health.map(|it| format!("--health {}", quoted(&it.value))));
        let mounts = new.mounts.iter().filter(|it| !old.mounts.contains(it));
        options.extend(mounts.map(|it| format!("--volume {}:{}", it.source, it.path)));
        let servers = new
            .servers
            .iter()
            .filter(|(name, _)| !old.servers.contains_key(*name));
        options.extend(servers.map(|(_, it)| match it.value {
            ServerKind::Postgres => "--database postgres-cluster".to_owned(),
            ServerKind::MySql => "--database mariadb".to_owned(),
            ServerKind::Redis => "--redis".to_owned(),
        }));
        if !options.is_empty() {
            self.advise_to("set", &Vec::from_iter(options).join(" "));
        }
        let build = |it: &Declaration| {
            (
                it.dockerfile.clone(),
                it.target.clone(),
                it.image.clone(),
                it.build_arguments.clone(),
            )
        };
        if build(old) != build(new) {
            let words =
                "`[build]` in fly.toml has changed, and is not taken over: edit `build` in {}.";
            self.warnings.push(Text::fill(words, [&self.compose.path]));
        }
        for (key @ (reason, file), names) in &new.omitted {
            let added = names - old.omitted.get(key).unwrap_or(&BTreeSet::new());
            self.warnings
                .extend(reason.explained(file, &added).filter(|_| !added.is_empty()));
        }
    }

    fn advise_to(&mut self, verb: &str, options: &str) {
        let words = "A new declaration needs a further step: run `windlass app {} {} {}`.";
        self.warnings
            .push(Text::fill(words, [verb, &self.secrets.stack, options]));
    }
}
