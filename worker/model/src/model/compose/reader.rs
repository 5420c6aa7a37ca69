//! The state of reading one stack: its files, variables and findings. A method that returns `None`
//! has reported why, so that reading goes on and all mistakes are found at once.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::keys::{self, Keys};
use super::stack::Build;
use super::text::{Interpolated, PRIVATE, Piece, is_confidential_line, is_password};
use super::units::{Unit, addresses_in, normalized};
use super::unset::{QUOTE, Usage};
use super::variables::{LONGEST_VALUE, Unresolved, interpolate};
use crate::codes::{Code, definitions as codes};
use crate::finding::{Finding, Location, Severity};
use crate::snapshot::{Snapshot, as_text};
use crate::yaml::{At, Written, YamlContent, nearest};

const MOST_FINDINGS: usize = 200;
/// Of a map whose keys are searched for misspelt names.
const MOST_KEYS: usize = 500;
/// Of all values and files, each counted as often as it is used.
const LARGEST_STACK: usize = 8 * 1024 * 1024;
/// What a value counts at least, so that many short ones are limited too.
const SHORTEST_CHARGE: usize = 64;

pub(super) struct StackReader<'a> {
    pub(super) snapshot: &'a Snapshot,
    pub(super) stack: &'a str,
    pub(super) folder: &'a str,
    /// The Compose file.
    pub(super) file: &'a str,
    /// The secrets that exist, or that other definitions name.
    pub(super) known_secrets: &'a BTreeSet<String>,
    /// Whether the component can run a job after the published services.
    pub(super) runs_late_jobs: bool,
    pub(super) can_build: bool,
    pub(super) has_stored_sources: bool,
    pub(super) can_stop: bool,
    pub(super) state: Collected,
}

#[derive(Default)]
pub(super) struct Collected {
    pub(super) findings: Vec<Finding>,
    /// Those of `.env`.
    pub(super) variables: BTreeMap<String, Interpolated>,
    pub(super) private: BTreeMap<String, String>,
    /// The secrets of `x-secrets`.
    pub(super) declared: BTreeMap<String, Location>,
    /// Where each secret is first used.
    pub(super) used: BTreeMap<String, Location>,
    pub(super) inputs: BTreeSet<String>,
    pub(super) builds: BTreeMap<String, Build>,
    /// The bytes in the contexts of this stack and of all before it.
    pub(super) packed: usize,
    pub(super) ports: usize,
    pub(super) told_of_address: bool,
    /// `COMPOSE_PROJECT_NAME` of `.env`.
    pub(super) project: Option<(String, Location)>,
    /// The IP addresses in all values.
    pub(super) addresses: BTreeSet<(Location, IpAddr)>,
    /// The variables that lack a value and have a finding already.
    pub(super) unset: BTreeSet<String>,
    /// For each line of a file with an unresolved variable, whether it may have a password.
    confidential: BTreeMap<String, Vec<bool>>,
    size: usize,
}

impl<'a> StackReader<'a> {
    pub(super) fn at<T>(&self, value: &At<T>) -> Location {
        value.location(self.file)
    }

    pub(super) fn report(&mut self, finding: Finding) {
        let findings = &mut self.state.findings;
        // Warnings must not crowd out the error that stops the roll.
        let room = MOST_FINDINGS
            / if finding.severity == Severity::Error {
                1
            } else {
                2
            };
        if findings.len() < room && !findings.contains(&finding) {
            findings.push(finding);
        }
    }

    pub(super) fn error<T>(&mut self, code: Code, at: &At<T>, message: &str, hint: &str) {
        self.report(Finding::error(code, message).at(self.at(at)).hint(hint));
    }

    pub(super) fn warn<T>(&mut self, code: Code, at: &At<T>, message: &str, hint: &str) {
        self.report(Finding::warning(code, message).at(self.at(at)).hint(hint));
    }

    /// Reports a name that is none of the `known` ones. `otherwise` is the hint if none is like it.
    pub(super) fn unknown(
        &mut self,
        what: &str,
        name: &At<String>,
        known: &[&str],
        otherwise: &str,
    ) {
        if self.is_full() {
            return;
        }
        let hint = match nearest(name, known.iter().copied()) {
            Some(word) => format!("did you mean `{word}`? If not, {otherwise}"),
            None => otherwise.to_owned(),
        };
        let message = format!("there is no {what} `{}`", short(name));
        self.error(codes::STACK_REFERENCE, name, &message, &hint);
    }

    fn is_full(&self) -> bool {
        self.state.findings.len() >= MOST_FINDINGS
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.state.size > LARGEST_STACK
    }

    /// Counts bytes towards the stack's limit.
    pub(super) fn charge(&mut self, bytes: usize) -> Option<()> {
        self.state.size += bytes.max(SHORTEST_CHARGE);
        if !self.is_exhausted() {
            return Some(());
        }
        let message = "the stack's values and files exceed 8 MiB";
        let finding = Finding::error(codes::STACK_LIMIT, message).at(Location::file(self.file));
        self.report(finding.hint("build large files into the image"));
        None
    }

    pub(super) fn is_secret(&self, name: &str) -> bool {
        self.known_secrets.contains(name) || self.state.declared.contains_key(name)
    }

    pub(super) fn variable(&self, name: &str) -> Option<Interpolated> {
        self.state.variables.get(name).cloned().or_else(|| {
            if name == "COMPOSE_PROJECT_NAME" {
                return Some(Interpolated::literal(self.stack));
            }
            let lower = name.to_ascii_lowercase();
            let secret = [&lower, name].into_iter().find(|it| self.is_secret(it));
            secret.map(Interpolated::reference)
        })
    }

    /// Interpolates within the stack's size limit.
    fn substitute(
        &mut self,
        text: &str,
        earlier: &BTreeMap<String, Interpolated>,
    ) -> Option<Result<Interpolated, Vec<Unresolved>>> {
        self.charge(text.len())?;
        // `${A:+b}` reads all of A and yields little, so the result's size alone limits nothing.
        let read = Cell::new(0);
        let lookup = |name: &str| {
            if self.state.size + read.get() > LARGEST_STACK {
                return None;
            }
            let value = self.variable(name).or_else(|| earlier.get(name).cloned())?;
            read.set(read.get() + value.0.len());
            Some(value)
        };
        let expanded = interpolate(text, &lookup);
        let kept = expanded.as_ref().map_or(0, |value| value.0.len());
        if read.get() > kept {
            self.charge(read.get() - kept)?;
        }
        if self.state.size + kept > LARGEST_STACK {
            self.charge(kept)?;
        }
        Some(expanded)
    }

    /// The text of a key without effect, whose mistakes are therefore not reported.
    pub(super) fn ignored(&mut self, map: &Written, key: &str) -> Option<At<String>> {
        let node = map.get(key)?;
        let value = self.substitute(node.text()?, &BTreeMap::new())?.ok()?;
        self.charge(value.0.len())?;
        Some(node.with(value.0))
    }

    /// `earlier`: the lines above in the same `env_file`.
    pub(super) fn expand(
        &mut self,
        text: &str,
        at: &Location,
        earlier: &BTreeMap<String, Interpolated>,
    ) -> Option<Interpolated> {
        let problems = match self.substitute(text, earlier)? {
            Ok(value) if value.0.contains('\0') => vec![Unresolved::Malformed],
            Ok(value) => {
                let addresses = addresses_in(&value.0).map(|address| (at.clone(), address));
                self.state.addresses.extend(addresses);
                return self.accept(value, at);
            }
            Err(problems) => problems,
        };
        let usage = Usage {
            text,
            in_env_file: at.file != self.file,
            is_confidential: is_confidential_line(text) || self.is_confidential(at),
        };
        for problem in problems.into_iter().take(MOST_FINDINGS) {
            self.unresolved(problem, at, &usage);
        }
        None
    }

    fn is_confidential(&mut self, at: &Location) -> bool {
        let bytes = self.snapshot.file(&at.file).unwrap_or_default();
        let lines = self
            .state
            .confidential
            .entry(at.file.clone())
            .or_insert_with(|| {
                String::from_utf8_lossy(&as_text(bytes))
                    .lines()
                    .map(is_confidential_line)
                    .collect()
            });
        lines.get(at.line.saturating_sub(1) as usize) == Some(&true)
    }

    /// Notes the secrets and the size of a value that the stack uses.
    pub(super) fn accept(&mut self, value: Interpolated, at: &Location) -> Option<Interpolated> {
        self.charge(value.0.len())?;
        for name in value.references() {
            if let Some(hidden) = self.state.private.get(name) {
                self.charge(hidden.len())?;
            }
            let first = self.state.used.entry(name.to_owned());
            first.or_insert_with(|| at.clone());
        }
        Some(value)
    }

    pub(super) fn unresolved(&mut self, problem: Unresolved, at: &Location, usage: &Usage<'_>) {
        let finding = match problem {
            Unresolved::Unset(name, _) if usage.may_be_literal(&name) => usage.literal_dollar(),
            Unresolved::Unset(name, _) if !self.state.unset.insert(name.clone()) => return,
            Unresolved::Unset(name, why) => {
                let is_empty = self.state.variables.contains_key(&name);
                usage.unset(&short(&name), &short(&why), self.folder, is_empty)
            }
            Unresolved::Malformed if usage.in_env_file => {
                Finding::error(codes::STACK_VARIABLE, "this value is malformed")
                    .hint(format!("{QUOTE}; write a variable as `${{NAME}}`"))
            }
            Unresolved::Malformed => Finding::error(
                codes::STACK_VARIABLE,
                "this value is malformed",
            )
            .hint("write a variable as `${NAME}` or `${NAME:-default}`, and a dollar sign as `$$`"),
            Unresolved::TooLarge => {
                self.state.size += LONGEST_VALUE;
                let message = "with its variables this value exceeds 128 KiB or 16 levels";
                Finding::error(codes::STACK_LIMIT, message).hint("mount it as a file")
            }
        };
        self.report(finding.at(at.clone()));
    }

    /// Moves a literal out of the texts that previews show.
    pub(super) fn hide(
        &mut self,
        key: &str,
        literal: String,
        at: &Location,
        hint: &str,
    ) -> Interpolated {
        let name = key.rsplit('/').next().unwrap_or(key);
        let message = format!("`{name}` looks like a password, and is in Git unencrypted");
        let finding = Finding::warning(codes::STACK_EXPOSURE, message);
        self.report(finding.at(at.clone()).hint(hint));
        let key = format!("{PRIVATE}{key}");
        let reference = Interpolated::reference(&key);
        self.state.private.insert(key, literal);
        reference
    }

    /// The value of a variable, hidden if it is a literal password.
    pub(super) fn guarded(
        &mut self,
        scope: &str,
        name: &str,
        value: Interpolated,
        at: &Location,
    ) -> Interpolated {
        let is_literal = value.references().next().is_none();
        let literal = is_literal.then(|| value.0.replace("$$", "$"));
        match literal.filter(|literal| is_password(name, literal)) {
            Some(literal) => {
                let mut key = format!("{scope}/{}", name.replace(['$', '{', '}', '/'], "_"));
                // A later assignment must not change what an earlier one was used for.
                if self.state.private.contains_key(&format!("{PRIVATE}{key}")) {
                    key = format!("{}/{key}", self.state.private.len());
                }
                let hint =
                    "store it with `windlass secret set NAME`, and write `${NAME}` in its place";
                self.hide(&key, literal, at, hint)
            }
            None => value,
        }
    }

    /// A single value that may contain secrets.
    pub(super) fn interpolated(&mut self, node: &Written) -> Option<Interpolated> {
        let Some(text) = node.text() else {
            let hint = "write one value here; put it in quotes if it contains `: ` or begins with a bracket";
            self.error(codes::WRONG_VALUE, node, "expected a single value", hint);
            return None;
        };
        self.expand(text, &self.at(node), &BTreeMap::new())
    }

    pub(super) fn without_secrets<T>(
        &mut self,
        value: &Interpolated,
        at: &At<T>,
    ) -> Option<String> {
        let mut text = String::new();
        for piece in value.pieces() {
            match piece {
                Piece::Literal(literal) => text.push_str(literal),
                Piece::Reference(name) if name.starts_with(PRIVATE) => {
                    self.charge(self.state.private.get(name)?.len())?;
                    text.push_str(self.state.private.get(name)?);
                }
                Piece::Reference(name) => {
                    let message = format!("the secret `{name}` cannot be used here");
                    let hint = "set the variable in `.env`; secrets can go into `environment`, `labels`, commands, `configs` and `secrets`";
                    self.error(codes::STACK_VARIABLE, at, &message, hint);
                    return None;
                }
            }
        }
        Some(text)
    }

    pub(super) fn text(&mut self, node: &Written) -> Option<At<String>> {
        let value = self.interpolated(node)?;
        Some(node.with(self.without_secrets(&value, node)?))
    }

    pub(super) fn parse<T>(&mut self, text: &At<String>, unit: &Unit<T>) -> Option<T> {
        let value = (unit.parse)(text.trim());
        if value.is_none() {
            let message = format!("`{}` cannot be used here", short(text));
            self.error(codes::WRONG_VALUE, text, &message, unit.hint);
        }
        value
    }

    pub(super) fn value<T>(&mut self, map: &Written, key: &str, unit: &Unit<T>) -> Option<T> {
        let text = self.text(map.get(key)?)?;
        self.parse(&text, unit)
    }

    /// The text of a key; an empty one counts as absent.
    pub(super) fn field(&mut self, map: &Written, key: &str) -> Option<At<String>> {
        self.text(map.get(key)?).filter(|text| !text.is_empty())
    }

    pub(super) fn required(&mut self, map: &Written, key: &str) -> Option<At<String>> {
        if map.get(key).is_none() {
            let message = format!("the key `{key}` is missing");
            self.error(codes::MISSING_KEY, map, &message, &format!("add `{key}:`"));
        }
        self.text(map.get(key)?)
    }

    pub(super) fn list(&mut self, map: &Written, key: &str) -> Vec<At<String>> {
        let items = items(map, key).iter();
        items.filter_map(|item| self.text(item)).collect()
    }

    /// The entries of a map with any keys.
    pub(super) fn entries<'n>(&mut self, node: Option<&'n Written>) -> &'n [(At<String>, Written)] {
        let Some(node) = node else { return &[] };
        let is_empty = node.items().is_empty();
        if !node.is_map() && !is_empty {
            let hint = "write `key: value` lines below it, without dashes";
            self.error(codes::WRONG_VALUE, node, "expected a map", hint);
        }
        if let Some((key, _)) = node.entries().get(MOST_KEYS) {
            let message = format!("this map has more than {MOST_KEYS} keys");
            self.error(codes::STACK_LIMIT, key, &message, "split the stack");
            return &[];
        }
        node.entries()
    }

    /// Reports every key of a map that is not honoured.
    pub(super) fn check_keys(&mut self, map: &Written, known: &Keys) {
        for (key, value) in self.entries(Some(map)) {
            if keys::has(known.read, key) || keys::has(known.idle, key) {
                continue;
            }
            let explained = |list: &[(&str, &'static str)]| {
                let found = list.iter().find(|(names, _)| keys::has(names, key));
                found.map(|(_, why)| *why)
            };
            match (explained(known.lost), explained(known.refused)) {
                (None, None) => self.unknown_key(key, value, known),
                _ if is_off(value) => {}
                (Some(why), _) => {
                    let message = format!("`{key}` has no effect: {why}");
                    self.warn(
                        codes::STACK_IGNORED,
                        key,
                        &message,
                        &format!("remove `{key}`"),
                    );
                }
                (_, Some(how)) => {
                    let (message, hint) = (
                        format!("`{key}` is not supported"),
                        format!("remove `{key}`: {how}"),
                    );
                    self.error(codes::STACK_UNSUPPORTED, key, &message, &hint);
                }
            }
        }
    }

    /// The map below a key, with its keys checked.
    pub(super) fn section<'n>(
        &mut self,
        map: &'n Written,
        key: &str,
        known: &Keys,
    ) -> Option<&'n Written> {
        let section = map.get(key)?;
        self.check_keys(section, known);
        Some(section)
    }

    fn unknown_key(&mut self, key: &At<String>, value: &Written, known: &Keys) {
        if self.is_full() || self.charge(key.len()).is_none() {
            return;
        }
        let message = format!("there is no key `{}` here", short(key));
        let meant = nearest(key, known.names());
        let hint = meant.map_or_else(
            || {
                "remove it, or correct its indentation; `windlass help compose` lists the keys"
                    .to_owned()
            },
            |word| format!("did you mean `{word}`?"),
        );
        // Any other map may only hold an anchor.
        let is_setting = !value.is_map()
            || meant == Some("x-follow")
                && ["branch", "tag"].iter().any(|it| value.get(it).is_some());
        if !key.starts_with("x-") || keys::EXTENSIONS.contains(&key.as_str()) && !value.is_map() {
            self.error(codes::UNKNOWN_KEY, key, &message, &hint);
        } else if meant.is_some_and(|word| word.starts_with("x-")) && is_setting {
            self.warn(codes::STACK_IGNORED, key, &message, &hint);
        }
    }

    /// A path within the stack's folder.
    pub(super) fn relative(&mut self, path: &At<String>) -> Option<String> {
        let within = normalized(path).filter(|_| !path.starts_with(['/', '~']));
        if within.is_none() {
            let message = format!("`{}` is outside of the stack's folder", short(path));
            let name = short(
                path.rsplit('/')
                    .find(|it| !it.is_empty())
                    .unwrap_or_default(),
            );
            let hint = format!(
                "write `./{name}`, and move what belongs in Git to {}",
                self.folder
            );
            self.error(codes::STACK_FILE, path, &message, &hint);
        }
        within
    }

    /// A file of the stack's folder, which from now on counts as its input.
    pub(super) fn input(&mut self, within: &str) -> Option<&'a [u8]> {
        let path = format!("{}/{within}", self.folder);
        let bytes = self.snapshot.file(&path)?;
        self.state.inputs.insert(path);
        Some(bytes)
    }

    pub(super) fn missing_file<T>(&mut self, within: &str, at: &At<T>) {
        let path = format!("{}/{}", self.folder, short(within));
        let hint =
            format!("add the file `{path}`, which Git must not ignore, or remove this entry");
        self.error(
            codes::STACK_FILE,
            at,
            &format!("{path} is not in the repository"),
            &hint,
        );
    }
}

pub(super) fn items<'n>(map: &'n Written, key: &str) -> &'n [Written] {
    map.get(key).map_or(&[], Written::items)
}

/// `privileged: false` and `devices: []` ask for nothing.
fn is_off(value: &Written) -> bool {
    match &value.value {
        YamlContent::Text(text) => text == "false" || text.is_empty(),
        YamlContent::Map(entries) => entries.is_empty(),
        _ => value.items().is_empty(),
    }
}

/// A text of the owner's, fit for a message.
pub(super) fn short(text: &str) -> String {
    let line = text.chars().map(|c| if c.is_control() { ' ' } else { c });
    line.take(100).collect()
}
