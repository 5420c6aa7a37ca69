//! Checks a component without rendering it: every value has the form that it needs, every file that
//! it names exists, and every choice is made exactly once. Such mistakes would otherwise fail on a
//! node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use globset::GlobBuilder;
use regex::Regex;
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::model::clauses::Clause;
use windlass_model::yaml::{At, nearest};

use super::actions::{Action, CheckEntry};
use super::folder::Folder;
use super::format::{Carried, FileEntry};
use super::offers::{CAUTIONS, OfferEntry, Offers, PORTS, SHOWS, port_range};
use super::placed_value::PlacedValue;
use super::secret_entry::SecretEntry;
use super::secret_sources::is_source;
use crate::gates::GateEntry;

/// A pattern that is part of this program: it cannot fail for any input.
fn pattern(text: &str) -> Option<Regex> {
    Regex::new(text).ok()
}

static UNIT: LazyLock<Option<Regex>> =
    LazyLock::new(|| pattern(r"\A[A-Za-z0-9_][A-Za-z0-9_.@:\\-]{0,200}\z"));
static PACKAGE: LazyLock<Option<Regex>> =
    LazyLock::new(|| pattern(r"\A[a-z0-9][a-z0-9+.-]{1,100}( *\| *[a-z0-9][a-z0-9+.-]{1,100})*\z"));
static SECRET: LazyLock<Option<Regex>> =
    LazyLock::new(|| pattern(r"\A[A-Za-z_][A-Za-z0-9_]{0,60}\z"));
static MODE: LazyLock<Option<Regex>> = LazyLock::new(|| pattern(r"\A0[0-7]{3}\z"));
static OWNER: LazyLock<Option<Regex>> =
    LazyLock::new(|| pattern(r"\A[A-Za-z_][A-Za-z0-9_.-]{0,31}:[A-Za-z_][A-Za-z0-9_.-]{0,31}\z"));

pub(crate) fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%")
}

/// The name goes into shell commands as it is.
pub(crate) fn bad_unit(name: &str) -> Option<Finding> {
    UNIT.as_ref().filter(|regex| !regex.is_match(name))?;
    let shown: String = name.chars().take(80).collect();
    let message = format!("{shown:?} is not the name of a systemd unit");
    Some(Finding::error(codes::BAD_COMPONENT_VALUE, message).hint("correct the value"))
}

pub(crate) fn bad_glob(glob: &str) -> Option<Finding> {
    let (message, hint) = match GlobBuilder::new(glob).literal_separator(true).build() {
        Err(error) => (
            format!("{glob:?} is not a glob: {}", error.kind()),
            "correct the pattern: `*` stays within a folder, `**` crosses slashes",
        ),
        Ok(_) if glob.starts_with('/') => return None,
        Ok(_) => (
            format!("{glob:?} can match no path on a node"),
            "begin it with `/`",
        ),
    };
    Some(Finding::error(codes::BAD_COMPONENT_VALUE, message).hint(hint))
}

pub(super) fn folder(folder: &Folder) -> Findings {
    let mut view = View {
        folder,
        findings: Findings::default(),
    };
    let own = &folder.definition;
    for unit in &own.units {
        view.unit(&unit.name);
        view.each(unit.each.as_ref());
    }
    view.fallback();
    for package in &own.packages {
        view.matches(package, &PACKAGE, "the name of a Debian package");
    }
    for rule in own.definition_vars.rules() {
        if let Err(error) = Regex::new(&rule.pattern) {
            let message = format!(
                "this is not a regular expression: {}",
                one_line(&error.to_string())
            );
            view.bad(&rule.pattern, message, "correct the pattern");
        }
    }
    let named = own.secrets.iter();
    for secret in named.filter(|own| !own.is_plain() || !is_source(own)) {
        view.matches(
            secret,
            &SECRET,
            "a name for a secret: letters, digits and `_`",
        );
    }
    own.files.iter().for_each(|file| view.file(file));
    own.checks.iter().for_each(|check| view.check(check));
    let patterns = own.takeover.iter().filter_map(|it| it.when.as_ref());
    patterns.for_each(|when| view.globs(when, when.iter()));
    for (list, actions) in own.action_lists() {
        for action in actions {
            view.patterns(None, action.finding.as_ref());
            view.action(action);
            view.repeated(action);
            view.always(list, action);
            if list != "apply" {
                view.outside_apply(action);
            }
        }
    }
    let lists = folder.gate_templates.lists();
    let gates = lists.into_iter().flat_map(|(_, gates)| gates);
    gates.for_each(|gate| view.gate(gate));
    if let Some(members) = own.members.as_ref().filter(|_| own.units.is_empty()) {
        let message = "a component with `members` needs `units`".to_owned();
        let hint = "name its service there: a member that fails to join is stopped";
        view.bad(&members.state, message, hint);
    }
    view.renewal_tasks();
    view.offers(&own.offers);
    view.findings
}

/// A name stands for one secret, so all entries that say more than the name must agree. An entry
/// with the name alone may share one that another component makes for all nodes.
pub(super) fn secrets_agree(folders: &[Arc<Folder>]) -> Findings {
    let mut findings = Findings::default();
    let mut first: BTreeMap<&str, (&Folder, &SecretEntry)> = BTreeMap::new();
    for folder in folders {
        for entry in &folder.definition.secrets {
            let known = first.entry(entry.as_str()).or_insert((folder, entry));
            let (other_folder, other) = *known;
            let makes = entry.make.zip(other.make);
            if entry.each != other.each || makes.is_some_and(|(one, two)| one != two) {
                let message = format!("the secret `{}` is declared in two ways", entry.name);
                let finding = Finding::error(codes::BAD_COMPONENT_VALUE, message)
                    .at(folder.place(entry))
                    .related(other_folder.place(other), "the other")
                    .in_component(folder.name());
                findings.push(finding.hint("give both the same `make` and `each`, or rename one"));
            } else if other.make.is_none() {
                *known = (folder, entry);
            }
        }
    }
    findings
}

/// A name in `after` that does not exist has its own finding.
pub(super) fn electors(folders: &[Arc<Folder>]) -> Findings {
    let findings = folders.iter().filter_map(|folder| {
        let name = folder.elector()?;
        let elector = folders.iter().find(|other| *other.name() == name.value);
        let problem = if !folder.definition.after.contains(name) {
            "is not in `after`"
        } else if elector?.definition.members.is_none() || elector?.elector().is_some() {
            "has no majority of its own"
        } else {
            return None;
        };
        let finding = Finding::error(codes::BAD_COMPONENT_VALUE, format!("`{name}` {problem}"))
            .at(folder.place(name))
            .in_component(folder.name());
        Some(finding.hint("name a component of `after` that has `members` without `elected_by`"))
    });
    findings.collect()
}

struct View<'a> {
    folder: &'a Folder,
    findings: Findings,
}

impl View<'_> {
    fn push<T>(&mut self, at: &At<T>, finding: Finding) {
        let finding = finding
            .at(self.folder.place(at))
            .in_component(self.folder.name());
        self.findings.push(finding);
    }

    fn renewal_tasks(&mut self) {
        let folder = self.folder;
        let secrets = folder.definition.secrets.iter();
        let renewals = secrets.filter_map(|secret| secret.renew.as_ref());
        for task in renewals.flat_map(|renew| renew.before.iter().chain(&renew.after)) {
            if !folder.definition.tasks.contains_key(task.as_str()) {
                let message = format!("this component has no task `{task}`");
                self.bad(task, message, "name one of its `tasks`");
            }
        }
    }

    fn bad<T>(&mut self, at: &At<T>, message: String, hint: &str) {
        let finding = Finding::error(codes::BAD_COMPONENT_VALUE, message).hint(hint);
        self.push(at, finding);
    }

    fn matches(&mut self, at: &At<String>, pattern: &LazyLock<Option<Regex>>, what: &str) {
        if pattern.as_ref().is_some_and(|regex| !regex.is_match(at)) {
            let shown: String = at.chars().take(80).collect();
            self.bad(at, format!("{shown:?} is not {what}"), "correct the value");
        }
    }

    fn file(&mut self, file: &FileEntry) {
        let choices = [&file.template, &file.content, &file.source, &file.url];
        self.one_of(
            self.folder.place(&file.path),
            choices.map(Option::is_some).as_slice(),
            "a file needs exactly one of `template`, `content`, `source` and `url`",
        );
        self.fetched(file);
        for name in [&file.template, &file.source].into_iter().flatten() {
            self.exists(name);
        }
        if let Some(mode) = &file.mode {
            self.matches(mode, &MODE, "a mode of four octal digits such as \"0640\"");
            if file.secret && !mode.ends_with('0') {
                let message = format!("a secret file with mode {mode} is readable by everyone");
                let hint = "write \"0600\", or \"0640\" with a group";
                let finding = Finding::error(codes::SECRET_SHOWN, message).hint(hint);
                self.push(mode, finding);
            }
        }
        self.matches(&file.owner, &OWNER, "an owner such as root:haproxy");
        self.each(file.each.as_ref());
    }

    fn fetched(&mut self, file: &FileEntry) {
        let Some(url) = &file.url else {
            for (key, text) in file.fetch() {
                let message = format!("`{key}` has a meaning only with `url`");
                self.bad(text, message, "remove it");
            }
            return;
        };
        if file.sha256.is_none() {
            let message = "`url` needs `sha256`: the same commit must give the same bytes";
            let hint = "add what `sha256sum` prints for the download";
            self.bad(url, message.to_owned(), hint);
        }
    }

    fn always(&mut self, list: &str, action: &Action) {
        if action.always.value && !["drain", "undrain"].contains(&list) {
            let message = "`always` has a meaning only in `drain` and `undrain`".to_owned();
            self.bad(&action.always, message, "remove it");
        }
    }

    fn outside_apply(&mut self, action: &Action) {
        let message = |key| format!("`{key}` has a meaning only in `apply`");
        if let Some(when) = &action.when {
            self.bad(when, message("when"), "remove it");
        }
        let once = action.once.with(action.is_once());
        for (key, switch) in [("alone", &action.alone), ("once", &once)] {
            if switch.value {
                self.bad(switch, message(key), "remove it");
            }
        }
    }

    fn each(&mut self, each: Option<&At<String>>) {
        let Some(each) = each else { return };
        let mut names = BTreeSet::new();
        for line in each.split('\n') {
            let shown: String = line.chars().take(80).collect();
            let message = match Clause::parse(line) {
                Some(clause) if names.insert(clause.item) => continue,
                Some(clause) => format!("two clauses name their item `{}`", clause.item),
                None => {
                    format!("{shown:?} is not of the form `zone in zones` or `user in vars.users`")
                }
            };
            self.bad(each, message, "correct the value");
        }
    }

    /// Ports that are templates are read when they are rendered.
    fn offers(&mut self, offers: &Offers) {
        for entry in &offers.ports {
            self.each(entry.each.as_ref());
            let written = entry.port.iter().filter(|text| !text.contains('{'));
            for text in written {
                if let Err(finding) = port_range(text) {
                    self.push(text, finding);
                }
            }
        }
        for (name, entries) in &offers.lists {
            for entry in entries {
                self.each(entry.each.as_ref());
                self.misspelt_ports(name.as_str(), entry);
                self.incomplete_remark(name.as_str(), entry);
            }
        }
    }

    /// Only a warning: a repository may have had a list of its own with this name.
    fn incomplete_remark(&mut self, list: &str, entry: &OfferEntry) {
        let required: &[&str] = match list {
            SHOWS => &["what"],
            CAUTIONS => &["path", "text"],
            _ => return,
        };
        if let Some(key) = required
            .iter()
            .find(|key| !entry.values.contains_key(**key))
        {
            let places = entry.values.values().filter_map(PlacedValue::place);
            let (line, column) = places.min().unwrap_or_default();
            let message = format!("plans ignore this entry of `{list}`: it has no `{key}`");
            let finding = Finding::warning(codes::BAD_COMPONENT_VALUE, message);
            let at = At {
                value: (),
                line,
                column,
            };
            self.push(&at, finding.hint(format!("add `{key}`")));
        }
    }

    /// An own list may have any name, so a misspelt `ports` would silently be one.
    fn misspelt_ports(&mut self, name: &str, entry: &OfferEntry) {
        let port = entry.values.get("port").and_then(PlacedValue::place);
        if let Some((line, column)) = port
            && nearest(name, [PORTS]).is_some()
        {
            let at = At {
                value: (),
                line,
                column,
            };
            self.bad(
                &at,
                format!("`{name}` is a list of your own, but it has ports"),
                "did you mean `ports`?",
            );
        }
    }

    fn check(&mut self, check: &CheckEntry) {
        self.patterns(check.fail_on.as_ref(), check.finding.as_ref());
    }

    fn patterns(&mut self, fail_on: Option<&At<String>>, finding: Option<&At<String>>) {
        for expression in fail_on.into_iter().chain(finding) {
            match Regex::new(expression) {
                Err(error) => self.bad(
                    expression,
                    format!(
                        "the pattern is not a valid regular expression: {}",
                        one_line(&error.to_string())
                    ),
                    "write it in the syntax of Rust's regex crate: no look-around, no back-references",
                ),
                Ok(regex) => {
                    let is_finding = finding == Some(expression);
                    if is_finding && !regex.capture_names().flatten().any(|n| n == "message") {
                        self.bad(
                            expression,
                            "`finding` has no group named `message`".to_owned(),
                            "write (?<message>.+) where the program says what is wrong",
                        );
                    }
                }
            }
        }
    }

    fn action(&mut self, action: &Action) {
        let units = [&action.reload, &action.restart, &action.start, &action.stop];
        for unit in units.into_iter().flatten() {
            self.unit(unit);
        }
        let choices = [
            action.reload.is_some(),
            action.restart.is_some(),
            action.start.is_some(),
            action.stop.is_some(),
            action.run.is_some(),
        ];
        let mut places = units.into_iter().chain([&action.run]).flatten();
        let place = self.first(places.next());
        self.one_of(
            place,
            &choices,
            "an action does exactly one of `reload`, `restart`, `start`, `stop` and `run`",
        );
        if action.alone.value && action.when.is_none() {
            self.bad(
                &action.alone,
                "`alone` needs `when`: without it, it would apply to every file".to_owned(),
                "name the files below `when`, or remove `alone`",
            );
        }
        if action.alone.value && action.is_once() {
            let message = "an action is `alone` or `once`, not both".to_owned();
            self.bad(&action.once, message, "remove one of them");
        }
        if let Some(when) = &action.when {
            let globs = when.iter().map(|glob| &glob.value);
            self.globs(when, globs.filter(|glob| !is_template(glob)));
        }
    }

    fn repeated(&mut self, action: &Action) {
        let Some(each) = &action.each else {
            return;
        };
        self.each(Some(each));
        if action.is_once() || action.alone.value {
            let message = "`each` does not go with `once` or `alone`".to_owned();
            self.bad(each, message, "write the loop into one `run`");
        }
    }

    /// Templates are checked when they are rendered.
    fn unit(&mut self, name: &At<String>) {
        if let Some(finding) = bad_unit(name).filter(|_| !is_template(name)) {
            self.push(name, finding);
        }
    }

    fn fallback(&mut self) {
        let (fallback, carries) = (
            &self.folder.definition.fallback,
            &self.folder.definition.carries,
        );
        if fallback.value && carries.iter().all(|it| *it == Carried::Http) {
            let message = "`fallback` has a meaning only for a carrier of forwards".to_owned();
            self.bad(
                fallback,
                message,
                "add `tcp` or `udp` to `carries`, or remove it",
            );
        }
    }

    fn globs<'g, T>(&mut self, when: &At<T>, globs: impl Iterator<Item = &'g String>) {
        for finding in globs.filter_map(|glob| bad_glob(glob)) {
            self.push(when, finding);
        }
    }

    fn gate(&mut self, gate: &GateEntry) {
        self.each(gate.each.as_ref());
        for (place, rule) in gate.broken_rules(&self.folder.file) {
            let place = place.unwrap_or_else(|| self.folder.place(&self.folder.definition.name));
            self.bad_choice(place, rule);
        }
    }

    /// The place of an entry: that of its first value, else of the component's name.
    fn first<T>(&self, at: Option<&At<T>>) -> Location {
        let own = || self.folder.place(&self.folder.definition.name);
        at.map_or_else(own, |at| self.folder.place(at))
    }

    fn one_of(&mut self, place: Location, choices: &[bool], message: &str) {
        if choices.iter().filter(|chosen| **chosen).count() != 1 {
            self.bad_choice(place, message);
        }
    }

    fn bad_choice(&mut self, place: Location, message: &str) {
        let finding = Finding::error(codes::ONE_OF, message).at(place);
        let finding = finding.hint("choose one; `windlass help keys-component` lists every key");
        self.findings.push(finding.in_component(self.folder.name()));
    }

    fn exists(&mut self, name: &At<String>) {
        if self.folder.files.contains_key(name.as_str()) {
            return;
        }
        let path = self.folder.path_of(name);
        let finding = Finding::error(codes::FILE_MISSING, format!("there is no file {path}"));
        let mut known = self.folder.files.keys().map(String::as_str);
        let folder = format!("{name}/");
        let hint = match nearest(name, known.clone()) {
            _ if known.any(|file| file.starts_with(&folder)) => {
                format!("to copy the whole folder, write `source: {folder}`")
            }
            Some(near) => format!("did you mean `{near}`?"),
            None => "add it, or correct its name".to_owned(),
        };
        self.push(name, finding.hint(hint));
    }
}

/// The last line of a regex error says what is wrong; the lines before it draw the pattern.
fn one_line(error: &str) -> &str {
    error
        .lines()
        .last()
        .unwrap_or(error)
        .trim_start_matches("error: ")
}
