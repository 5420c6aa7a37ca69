//! Reviews the values in a project's files: replaces placeholders and local addresses, and finds
//! the variables that lack a value.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use windlass_model::model::compose_syntax::{is_password, variables_in};

use super::addresses::{StackHosts, host_in};
use super::doubts::VariableDoubt;
use super::frameworks::Topic;
use super::missing::MissingAnswer;
use super::project::unset;
use super::project_service::ProjectService;
use super::values::VariableRole;
use super::{AppProject, AppProposal, values};
use crate::app::compose::file::{EnvironmentEntry, flow, literal};
use crate::app::compose::ports;
use crate::app::words::{find, has_token, has_word, is_match};

/// A host with a dot, or a pattern for any.
const REAL_NAME: &str = r"\w\.\w|\*";

/// Who else can know a value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueOrigin {
    Private,
    Tracked,
    /// A sample or a default.
    Published,
}

pub(super) struct ValueReview<'a> {
    application: &'a ProjectService,
    pub(super) proposal: &'a mut AppProposal,
    /// The passwords that both a backend and a client get from variables, and that can so be replaced.
    shared: BTreeSet<String>,
    /// The shared passwords that are also the name of a user or database.
    guessable: BTreeSet<String>,
    /// The passwords that backends get.
    of_servers: BTreeSet<String>,
    /// The variables that services with different images get, and so probably show each other.
    exchanged: BTreeSet<String>,
    hosts: StackHosts,
    /// The variables that backends use.
    of_backends: BTreeSet<String>,
    /// The application's ports on a developer's computer.
    local_ports: Vec<u16>,
    /// References to generated secrets. Passwords that were equal stay equal.
    replaced: BTreeMap<(VariableRole, String), String>,
}

pub(super) fn complete(
    project: &mut AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) -> Result<()> {
    if !proposal.app.guesses {
        return Ok(());
    }
    let mut review = ValueReview::new(project, application, proposal);
    let origin = |is_tracked| {
        if is_tracked {
            ValueOrigin::Tracked
        } else {
            ValueOrigin::Private
        }
    };
    let is_open = |name: &str, value: &str| {
        !project.given.contains_key(name) && variables_in(value).next().is_none()
    };
    let unused = overridden_urls(project);
    for env in project.env_files.values_mut() {
        let origin = if env.is_sample {
            ValueOrigin::Published
        } else {
            origin(env.is_tracked)
        };
        for entry in &mut env.file.entries {
            if let Some((name, value)) = entry.assignment.clone().filter(|(name, value)| {
                is_open(name, value) && !unused.contains(&(name.clone(), value.clone()))
            }) && let Some(new) = review.better(&name, &value, origin, &env.shown)
            {
                entry.set(&name, &new);
            }
        }
    }
    let mut changes = Vec::new();
    for (_, service) in project.compose.services() {
        changes.extend(EnvironmentEntry::all(&service).iter().filter_map(|entry| {
            let value = entry.value.filter(|value| is_open(entry.name, value))?;
            entry.changed_to(&review.better(
                entry.name,
                value,
                origin(project.is_tracked),
                &project.shown,
            )?)
        }));
    }
    project.compose.replace(changes)?;
    project.update_variables();
    fill_unset(project, &mut review);
    project.update_variables();
    Ok(())
}

/// The URLs of env files that no application gets, because its `environment` has another value.
fn overridden_urls(project: &AppProject) -> BTreeSet<(String, String)> {
    let all = project
        .env_files
        .values()
        .flat_map(|env| env.file.assignments());
    let mut urls = BTreeSet::from_iter(all.filter(|(_, value)| value.contains("://")).cloned());
    urls.retain(|(name, _)| variables_in(&project.compose.text).all(|used| used != name));
    let mut replaced = BTreeSet::new();
    for (service, keys) in project.compose.services() {
        if !project.backends.contains_key(&service) {
            let received = project.written_environment(&keys);
            urls.retain(|(name, value)| received.get(name) != Some(value));
            let entries = EnvironmentEntry::all(&keys);
            let written = entries.iter().filter(|entry| entry.value.is_some());
            replaced.extend(written.map(|entry| entry.name.to_owned()));
        }
    }
    urls.retain(|(name, _)| replaced.contains(name));
    urls
}

fn fill_unset(project: &mut AppProject, review: &mut ValueReview<'_>) {
    for (name, default) in unset(project, review.proposal) {
        let is_required = [":?", "?"]
            .iter()
            .any(|sign| project.compose.text.contains(&format!("${{{name}{sign}")));
        let role = review.role(&name);
        let value = match &default {
            None if role == VariableRole::Login
                || role == VariableRole::OtherKey
                    && has_word("ENCRYPTION JWT SALT SESSION", &name) =>
            {
                Some(review.generate(&name, "", &project.shown))
            }
            Some(empty) if empty.is_empty() && role == VariableRole::Password => None,
            _ => review.better(
                &name,
                default.as_deref().unwrap_or_default(),
                ValueOrigin::Published,
                &project.shown,
            ),
        };
        let is_database_name = default.is_none()
            && review.of_backends.contains(&name)
            && has_word(
                "DB DATABASE NAME USER USERNAME",
                name.rsplit('_').next().unwrap_or_default(),
            );
        match value.or_else(|| is_database_name.then(|| review.proposal.app.name.replace('-', "_")))
        {
            Some(value) => project.dotenv().set(&name, &value),
            None if default.is_none() => review
                .proposal
                .missing
                .push(MissingAnswer::Variable { name, is_required }),
            None => {}
        }
    }
}

impl<'a> ValueReview<'a> {
    pub(super) fn new(
        project: &AppProject,
        application: &'a ProjectService,
        proposal: &'a mut AppProposal,
    ) -> Self {
        let [
            mut of_servers,
            mut of_clients,
            mut names,
            mut of_backends,
            mut fixed,
        ] = [const { BTreeSet::new() }; 5];
        let mut commands = String::new();
        for (service, keys) in project.compose.services() {
            let is_backend = project.backends.contains_key(&service);
            let passwords = if is_backend {
                &mut of_servers
            } else {
                &mut of_clients
            };
            for (name, value) in project.environment(&keys) {
                // A server may get its clients' URLs through a common env file.
                if !is_password(&name, &value) || is_backend && value.contains("://") {
                    names.insert(value);
                } else if project.given.contains_key(&name) {
                    fixed.insert(values::url_password(&value).unwrap_or(value));
                } else {
                    passwords.insert(values::url_password(&value).unwrap_or(value));
                }
            }
            commands.extend(
                ["command", "entrypoint", "healthcheck"]
                    .iter()
                    .filter_map(|key| keys.get(key))
                    .map(flow),
            );
            of_backends.extend(
                variables_in(&flow(&keys))
                    .filter(|_| is_backend)
                    .map(str::to_owned),
            );
        }
        let mut shared = &(&of_servers & &of_clients) - &fixed;
        shared.retain(|password| {
            !is_match(
                &format!(
                    r#"(-p|-a|(?i:pass\w*)|:)[=", ]*{}\b"#,
                    regex::escape(password)
                ),
                &commands,
            )
        });
        let local_ports = local_ports(project, proposal);
        Self {
            application,
            hosts: StackHosts::of(project, proposal),
            proposal,
            guessable: &of_servers & &names,
            of_servers,
            exchanged: exchanged(project),
            shared,
            of_backends,
            local_ports,
            replaced: BTreeMap::new(),
        }
    }

    pub(super) fn role(&self, name: &str) -> VariableRole {
        match self
            .application
            .code
            .all(Topic::Key)
            .any(|fact| fact.value == name)
        {
            true => VariableRole::OwnKey,
            false => values::role(name, &self.proposal.app.name),
        }
    }

    /// What should stand in the place of this value, in Compose's syntax.
    pub(super) fn better(
        &mut self,
        name: &str,
        value: &str,
        origin: ValueOrigin,
        file: &str,
    ) -> Option<String> {
        let pointed = self.hosts.pointed_at_backend(name, value);
        let pointed = pointed.map(|(new, server)| {
            self.proposal.row(name, format!("leads to {server}"), file);
            new
        });
        let value = pointed.as_deref().unwrap_or(value);
        if let Some(password) = values::url_password(value) {
            let new = self.better_password(name, &password, origin, file);
            let new =
                new.map(|new| value.replacen(&format!(":{password}@"), &format!(":{new}@"), 1));
            return new.or(pointed);
        }
        if pointed.is_some() {
            return pointed;
        }
        if is_password(name, "text") || self.role(name) == VariableRole::OwnKey {
            return self.better_secret(name, value, origin, file);
        }
        let new = self.better_setting(name, value, origin)?;
        self.proposal.row(name, &new, file);
        Some(new)
    }

    fn better_secret(
        &mut self,
        name: &str,
        value: &str,
        origin: ValueOrigin,
        file: &str,
    ) -> Option<String> {
        let is_set = is_password("PASSWORD", value) && value != "null";
        // A path names the file that has the secret.
        let is_known = is_set
            && !is_match(r"\A\.?/[\w.-]+/", value)
            && (origin != ValueOrigin::Private || values::is_placeholder(value));
        // A key in Base64, such as Fernet's, needs a length that is not generated.
        let has_format = value.ends_with('=');
        let generates = match self.role(name) {
            VariableRole::OwnKey if has_format && name.contains("ENCRYPTION") => false,
            VariableRole::OwnKey => value.is_empty() || is_known,
            VariableRole::OtherKey => is_known && !has_format,
            VariableRole::Login => is_known,
            // No service issues a token without a random part.
            VariableRole::ForeignSecret => {
                is_known
                    && self.exchanged.contains(name)
                    && !has_token(value)
                    && !values::is_foreign(name)
            }
            _ if is_set => return self.better_password(name, value, origin, file),
            _ => {
                value.is_empty()
                    && origin == ValueOrigin::Published
                    && self.of_backends.contains(name)
            }
        };
        if generates {
            return Some(self.generate(name, value, file));
        }
        let is_own = matches!(self.role(name), VariableRole::OwnKey | VariableRole::Login);
        if is_known && !has_word("PUBLIC PUBLISHABLE", name) {
            self.proposal.doubt(VariableDoubt::Published, name);
        } else if is_own && is_set && is_match(values::WEAK, value) && !value.starts_with('/') {
            let words = "{} in {} is easy to guess. For a new value, run `windlass app env {} --secret {}`.";
            let target = self.proposal.target_for(name);
            self.proposal.warn(words, [name, file, &target, name]);
        } else if value.is_empty() && name.contains("SUPERUSER") {
            let words = "{} in {} is empty, so nobody may be able to log in. Run `windlass app env {} --secret {}`, and set the user's name too.";
            let target = self.proposal.target_for(name);
            self.proposal.warn(words, [name, file, &target, name]);
        }
        None
    }

    fn better_password(
        &mut self,
        name: &str,
        value: &str,
        origin: ValueOrigin,
        file: &str,
    ) -> Option<String> {
        let is_shared = self.shared.contains(value);
        // Its other uses are in other files, so only the value itself may decide.
        let is_weak = values::is_placeholder(value)
            || is_match(values::WEAK, value)
            || self.guessable.contains(value);
        if is_weak && (is_shared || name.contains("ROOT") && self.of_backends.contains(name)) {
            return Some(self.generate(name, value, file));
        }
        if !self.of_servers.contains(value) && !self.of_backends.contains(name) {
            let doubt = match is_password(name, "text") {
                true => VariableDoubt::Published,
                false => VariableDoubt::PublishedInUrl,
            };
            if is_weak || origin != ValueOrigin::Private {
                self.proposal.doubt(doubt, name);
            }
        } else if is_weak || origin == ValueOrigin::Published {
            self.proposal.warn("{} in {} has a placeholder as its password. It stays, because server and client must change together.", [name, file]);
        } else if origin == ValueOrigin::Tracked {
            self.proposal.row(name, "stays as Git has it", file);
        }
        None
    }

    fn better_setting(&mut self, name: &str, value: &str, origin: ValueOrigin) -> Option<String> {
        let (role, url, host) = (
            self.role(name),
            self.proposal.url.clone(),
            self.proposal.host().to_owned(),
        );
        let is_stand_in = !value.contains(&host)
            && (origin == ValueOrigin::Published || !self.proposal.is_in_domain(value));
        if let Some(authority) = values::local_authority(value).filter(|_| is_stand_in) {
            let port = authority
                .rsplit_once(':')
                .and_then(|(_, port)| port.parse().ok());
            let is_own = port.is_some_and(|port| self.local_ports.contains(&port))
                && !has_word("INTERNAL HEALTH HEALTHCHECK LISTEN URLS", name);
            if (role == VariableRole::PublicUrl || is_own)
                && !value.contains(['?', '@'])
                && !value.contains("0.0.0.0")
            {
                return Some(format!("{url}{}", value.split_once(&authority)?.1));
            }
        }
        let is_path_or_service = value.starts_with('/')
            || host_in(name, value).is_some_and(|host| self.hosts.has(&host));
        match role {
            VariableRole::PublicUrl if value.is_empty() => return Some(url),
            VariableRole::PublicUrl if is_stand_in && values::is_local(value) => return Some(host),
            // Such a text only describes the address.
            VariableRole::PublicUrl
                if is_stand_in && !is_path_or_service && !is_match(REAL_NAME, value) =>
            {
                return Some(url);
            }
            VariableRole::PublicHost
                if is_stand_in
                    && !is_path_or_service
                    && (values::is_local(value) || !is_match(REAL_NAME, value)) =>
            {
                return Some(host);
            }
            VariableRole::OtherHost
                if is_stand_in && !value.is_empty() && values::is_local(value) =>
            {
                return Some(host);
            }
            VariableRole::AllowedHosts if values::is_local(value) && !value.contains(&host) => {
                return Some(self.allowed_hosts(value));
            }
            _ => {}
        }
        let better = values::for_production(name, value)?;
        if origin != ValueOrigin::Published {
            self.proposal
                .doubt(VariableDoubt::Development(better), name);
            return None;
        }
        Some(better.to_owned())
    }

    /// Lists the site's hosts, with the separator that the code or the former value has.
    fn allowed_hosts(&self, value: &str) -> String {
        let split = find(
            r#"(?i)ALLOWED_HOSTS.*\.split\((?:["']([,; ])["'])?\)"#,
            &self.application.code.settings,
        );
        let separator = split
            .or_else(|| find("([,; ])", value))
            .unwrap_or_else(|| ",".to_owned());
        // The container's own health check uses the last two.
        let hosts = self
            .proposal
            .app
            .site
            .hosts
            .iter()
            .map(|host| host.trim_start_matches('*'))
            .chain(["localhost", "127.0.0.1"]);
        literal(&Vec::from_iter(hosts).join(if separator.is_empty() {
            " "
        } else {
            &separator
        }))
    }

    /// Returns a reference to the secret that replaces the value `old`.
    pub(super) fn generate(&mut self, name: &str, old: &str, file: &str) -> String {
        let role = match self.role(name) {
            VariableRole::OwnKey | VariableRole::OtherKey => VariableRole::OwnKey,
            VariableRole::Login => VariableRole::Login,
            _ => VariableRole::Password,
        };
        // `JWT_SECRET` and `API_JWT_SECRET` are one key, but `JWT_REFRESH_SECRET` is another.
        let identity = match role {
            _ if has_token(old) => old.to_owned(),
            VariableRole::Password if !old.is_empty() => old.to_owned(),
            VariableRole::OwnKey if !old.is_empty() => {
                name.rsplit('_').take(2).chain([old]).collect()
            }
            _ => name.to_owned(),
        };
        let subject = name
            .strip_suffix("_URL")
            .map_or_else(|| name.to_owned(), |start| format!("{start}_PASSWORD"));
        let former = self.former_secret(name, &subject);
        let is_new = former.is_none();
        let secrets = &mut self.proposal.secrets;
        // Laravel's key and those of AES must have 32 characters, unless they are hexadecimal.
        let is_long = is_match(r"\A[0-9a-f]{64}\z", old)
            || role == VariableRole::OwnKey && name != "APP_KEY" && !name.contains("ENCRYPTION");
        let value = match &former {
            Some(secret) => format!("the existing secret {secret}"),
            None if old.is_empty() => "generated".to_owned(),
            None if !is_password(name, "text") => "with a generated password".to_owned(),
            None => "generated instead of a known value".to_owned(),
        };
        let secret = self
            .replaced
            .entry((role, identity))
            .or_insert_with(|| former.unwrap_or_else(|| secrets.generate(&subject, is_long)))
            .clone();
        self.proposal.row(name, value, file);
        if is_new {
            self.explain_generated(name, old, &secret);
        }
        format!("${{{secret}}}")
    }

    /// An application that is added again may have data that depends on its former secret.
    /// `app env` stores a later value under a further name, so the last of them wins.
    fn former_secret(&mut self, name: &str, subject: &str) -> Option<String> {
        let secrets = &self.proposal.secrets;
        let first = secrets.name_for(subject);
        let numbered = (2..64).map(|number| format!("{first}_{number}"));
        let all = [format!("{first}_64"), first.clone()]
            .into_iter()
            .chain(numbered);
        let mut found = Vec::from_iter(
            all.filter(|it| secrets.existing.contains(it) && !secrets.generated.contains(it)),
        );
        let last = found.pop()?;
        if !found.is_empty() {
            let words = "{} gets the secret {}, but there is also {}. If your data needs that value, run `windlass app env {} --secret {}`.";
            let (others, target) = (found.join(", "), self.proposal.target_for(name));
            self.proposal
                .warn(words, [name, &last, &others, &target, name]);
        }
        Some(last)
    }

    fn explain_generated(&mut self, name: &str, old: &str, secret: &str) {
        let target = self.proposal.target_for(name);
        let words = match self.role(name) {
            VariableRole::Login => {
                let words = "To log in, read the new {} with `windlass secret edit {}`.";
                return self.proposal.warn(words, [name, secret]);
            }
            VariableRole::OtherKey if !has_word("COOKIE ENCRYPTION JWT SALT SESSION", name) => {
                "{} was generated. If another service issues it, run `windlass app env {} --secret {}`."
            }
            VariableRole::OwnKey | VariableRole::OtherKey
                if !old.is_empty() && !values::is_placeholder(old) =>
            {
                "{} was generated, because readers of the application's files know its value. If your data needs that value, run `windlass app env {} --secret {}`."
            }
            _ => return,
        };
        self.proposal.warn(words, [name, &target, name]);
    }
}

fn exchanged(project: &AppProject) -> BTreeSet<String> {
    let mut images = BTreeMap::<_, BTreeSet<_>>::new();
    for (_, keys) in project.compose.services() {
        let origin = project.compose.origin(&keys);
        // An env file gives each service all variables, whether it uses them or not.
        for entry in EnvironmentEntry::all(&keys) {
            let users = images.entry(entry.name.to_owned()).or_default();
            users.insert(origin.clone());
        }
    }
    images.retain(|_, users| users.len() > 1);
    images.into_keys().collect()
}

fn local_ports(project: &AppProject, proposal: &AppProposal) -> Vec<u16> {
    let entries = ports::entries(&project.compose)
        .into_iter()
        .filter(|entry| entry.service == proposal.app.site.service);
    entries
        .filter(|entry| entry.target == proposal.app.site.port)
        .filter_map(|entry| entry.host())
        .chain([proposal.app.site.port])
        .collect()
}
