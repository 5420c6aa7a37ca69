//! Takes the original's keys and outside servers out of a copy, and tells the owner what to set.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use windlass_adapters::secrets::generate;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::compose_syntax::is_password;
use windlass_model::model::stack::Stack;
use windlass_model::secrets::SecretText;
use windlass_report::report::message::Text;

use super::original::has_same_sources;
use super::own_servers::{self, JudgedVariables};
use super::secret_names;
use super::settings::{self, OpenedSetting};
use super::sites;
use super::verdict::{CopySurroundings, SettingVerdict, prefix, scheme};
use crate::app::derive::{StackDraft, stack_values};
use crate::app::description::AppDescription;
use crate::app::options::AddOptions;
use crate::app::words::is_match;
use crate::shell_word::quoted;

/// What a new stack has from the stacks of the same application.
#[derive(Default)]
pub(super) struct Inheritance {
    /// The names of those stacks.
    pub(super) originals: Vec<String>,
    pub(super) settings: Vec<OpenedSetting>,
    /// The new secrets that have, or may have, a value of an original.
    pub(super) secrets: BTreeSet<String>,
    /// The new secrets whose original could not be decrypted. They have random values.
    pub(super) unread: BTreeSet<String>,
    /// Whether the owner's keys cannot decrypt one of the originals' values.
    pub(super) is_uncertain: bool,
    /// The variables that the options set afterwards.
    pub(super) given: BTreeSet<String>,
}

/// The draft as the loader reads it.
pub(super) fn loaded(draft: &mut StackDraft<'_>) -> Result<Stack> {
    let model = draft.load()?;
    let stack = model.as_ref().and_then(|it| it.stack(draft.name()));
    stack
        .cloned()
        .context("the definitions have errors: run `windlass check`")
}

/// A secret that is generated for the copy counts as empty, because no original knows it.
pub(super) fn own_settings(draft: &StackDraft<'_>, stack: &Stack) -> Vec<OpenedSetting> {
    settings::of_stack(stack, |secret| {
        let value = draft.secrets.values.get(secret);
        Some(value.map(|it| it.reveal().to_owned()).unwrap_or_default())
    })
}

/// Protects an application that is added from the same sources as another. Returns whether it may
/// still have the other's keys.
pub(crate) fn from_same_sources(
    draft: &mut StackDraft<'_>,
    app: &mut AppDescription,
    options: &AddOptions,
) -> Result<bool> {
    let (before, model) = (draft.before.clone(), draft.load()?);
    let Some(ours) = model.as_ref().and_then(|it| it.stack(draft.name())) else {
        return Ok(false);
    };
    let mut originals = Vec::from_iter(before.stacks());
    originals.retain(|theirs| has_same_sources(&draft.change, ours, theirs));
    if originals.is_empty() {
        return Ok(false);
    }
    let open = |secret: &str| settings::decrypted(draft, secret);
    let theirs = Vec::from_iter(originals.iter().flat_map(|it| settings::of_stack(it, open)));
    let plain = options.variables.plain.iter().map(|(name, _)| name);
    let typed = plain.chain(options.variables.secrets.iter().map(|(name, _)| name));
    let typed = BTreeSet::from_iter(typed.cloned());
    for original in &originals {
        let moved = sites::host_change(&before, &original.name, None, &app.site.hosts);
        sites::follow_hosts(draft, &moved, &typed)?;
    }
    let (stack, mut unsure) = (loaded(draft)?, BTreeSet::new());
    let (mut inherited, own) = (Vec::new(), own_settings(draft, &stack));
    for setting in &own {
        let is_unknown = |it: &OpenedSetting| it.name == setting.name && it.value.is_none();
        let is_unknown = theirs.iter().any(is_unknown);
        if is_same(setting, &own, &theirs) || is_unknown && !typed.contains(&setting.name) {
            inherited.push(setting.clone());
        } else if is_unknown && judge(&surroundings(&stack, app), setting) != SettingVerdict::Kept {
            unsure.insert(setting.name.clone());
        }
    }
    let secrets = inherited.iter().flat_map(|it| &it.secrets);
    let secrets = secrets.filter(|it| draft.secrets.values.contains_key(*it));
    let inheritance = Inheritance {
        originals: originals.iter().map(|it| it.name.clone()).collect(),
        secrets: secrets.cloned().collect(),
        settings: inherited,
        is_uncertain: theirs.iter().any(|it| it.value.is_none()),
        ..Inheritance::default()
    };
    apply(draft, &stack, app, &inheritance)?;
    if !unsure.is_empty() {
        let start = Text::from(
            "Your keys cannot decrypt the other stack's values, so these may be the same: ",
        );
        draft
            .warnings
            .push(start.join(Text::list(&unsure, 20)).ended());
    }
    Ok(!unsure.is_empty())
}

/// Another database on the original's server is the owner's choice.
fn is_same(setting: &OpenedSetting, own: &[OpenedSetting], theirs: &[OpenedSetting]) -> bool {
    let is_known = |setting: &OpenedSetting| {
        let mut others = theirs.iter();
        others.any(|it| it.value == setting.value || it.written == setting.written)
    };
    let is_host = setting.value.as_deref().and_then(scheme).is_none();
    let start = prefix(&setting.name).filter(|_| is_host);
    let names_database = |other: &&OpenedSetting| {
        let ending = start.as_deref().and_then(|it| other.name.strip_prefix(it));
        ending.is_some_and(|it| ["NAME", "DATABASE", "DB"].contains(&it))
    };
    is_known(setting) && own.iter().filter(names_database).all(is_known)
}

fn surroundings(stack: &Stack, app: &AppDescription) -> CopySurroundings {
    let networks = stack.services.values().flat_map(|it| &it.networks);
    let aliases = networks.flat_map(|network| &network.aliases);
    let hosts = stack.services.keys().chain(aliases).chain(&app.site.hosts);
    let mut images = stack.services.values().map(|it| it.image.as_str());
    CopySurroundings {
        stack: stack.name.clone(),
        own_hosts: hosts.cloned().collect(),
        has_cluster_database: stack.database.is_some(),
        has_object_store: images.any(|image| is_match("minio|garage|seaweedfs", image)),
    }
}

fn judge(surroundings: &CopySurroundings, setting: &OpenedSetting) -> SettingVerdict {
    let value = setting.value.as_deref().unwrap_or_default();
    let is_encrypted = !setting.secrets.is_empty();
    match surroundings.judge(&setting.name, value, is_encrypted) {
        // Nothing tells what a secret in a command or a file is for.
        SettingVerdict::Kept
            if is_encrypted
                && !setting.is_variable
                && !value.is_empty()
                && !surroundings.is_inside(value) =>
        {
            SettingVerdict::Outside
        }
        verdict => verdict,
    }
}

pub(super) fn apply(
    draft: &mut StackDraft<'_>,
    stack: &Stack,
    app: &mut AppDescription,
    inheritance: &Inheritance,
) -> Result<()> {
    let (passwords, surroundings) = (
        renew_passwords(draft, inheritance)?,
        surroundings(stack, app),
    );
    let mut safe = passwords.clone();
    let (mut variables, mut in_secrets) = (JudgedVariables::new(), BTreeSet::new());
    let mut renewed = BTreeMap::new();
    for setting in &inheritance.settings {
        let value = setting.value.clone().unwrap_or_default();
        let stored = &setting.secrets & &inheritance.secrets;
        let is_unread = !stored.is_disjoint(&inheritance.unread);
        let verdict = match judge(&surroundings, setting) {
            it @ (SettingVerdict::Database | SettingVerdict::Redis) => it,
            _ if !stored.is_empty() && stored.is_subset(&passwords) => SettingVerdict::Kept,
            // It is written openly, or in a mounted file too, and opens nothing outside the copy.
            _ if is_of_server(inheritance, &value) => SettingVerdict::Kept,
            SettingVerdict::Kept if is_unread => SettingVerdict::Outside,
            verdict => verdict,
        };
        match verdict {
            SettingVerdict::Kept => safe.extend(stored),
            SettingVerdict::OwnKey => {
                let new = renew_key(draft, setting, &stored, &mut renewed)?;
                stack_values::rewrite(draft, |it| new.clone().filter(|_| it.name == setting.name))?;
                safe.extend(stored);
            }
            _ if setting.is_variable => {}
            _ => in_secrets.extend(stored),
        }
        let is_kept = matches!(verdict, SettingVerdict::Kept | SettingVerdict::OwnKey);
        if setting.is_variable && !(is_kept && variables.contains_key(&setting.name)) {
            let is_given = inheritance.given.contains(&setting.name);
            let verdict = match verdict {
                _ if is_kept => SettingVerdict::Kept,
                _ if is_given => SettingVerdict::Outside,
                verdict => verdict,
            };
            variables.insert(setting.name.clone(), (value, verdict));
        }
    }
    let replaced = own_servers::add(draft, stack, app, &variables)?;
    variables.retain(|name, (_, it)| *it != SettingVerdict::Kept && !replaced.contains_key(name));
    stack_values::rewrite(draft, |it| {
        variables.contains_key(it.name).then(String::new)
    })?;
    for secret in inheritance.secrets.difference(&safe) {
        set_secret(draft, secret, generate::password()?);
    }
    secret_names::drop_unused(draft, &inheritance.secrets);
    require_emptied(&loaded(draft)?, &variables)?;
    variables.retain(|name, _| !inheritance.given.contains(name));
    tell(draft, inheritance, &variables, &(&in_secrets - &safe));
    Ok(())
}

fn is_of_server(inheritance: &Inheritance, value: &str) -> bool {
    let mut all = inheritance.settings.iter();
    all.any(|it| it.is_server_password && it.value.as_deref() == Some(value))
}

fn set_secret(draft: &mut StackDraft<'_>, name: &str, value: SecretText) {
    draft.change.delete(&path_of(name));
    draft.secrets.values.insert(name.to_owned(), value);
}

/// Gives the copy's own servers new passwords, also in their clients' URLs. Returns the secrets that
/// are now the copy's own. A password that a file has openly stays, because both must match.
fn renew_passwords(
    draft: &mut StackDraft<'_>,
    inheritance: &Inheritance,
) -> Result<BTreeSet<String>> {
    let of_servers = inheritance
        .settings
        .iter()
        .filter(|it| it.is_server_password);
    let mut renewed =
        &BTreeSet::from_iter(of_servers.flat_map(|it| it.secrets.clone())) & &inheritance.secrets;
    let old = renewed.iter().filter_map(|it| draft.secrets.values.get(it));
    let old = BTreeSet::from_iter(old.map(|it| it.reveal().to_owned()));
    let texts = secret_names::texts(draft);
    for old in old {
        if texts.iter().any(|(_, text)| text.contains(&old)) {
            continue;
        }
        let new = generate::password()?;
        for name in &inheritance.secrets {
            let value = draft
                .secrets
                .values
                .get(name)
                .map_or("", SecretText::reveal);
            let in_url = value.replace(&format!(":{old}@"), &format!(":{}@", new.reveal()));
            let changed = if value == old { new.reveal() } else { &in_url };
            if changed != value {
                let changed = SecretText::new(changed);
                set_secret(draft, name, changed);
                renewed.insert(name.clone());
            }
        }
    }
    Ok(renewed)
}

/// Keys that were equal stay equal. Returns the variable's new value, if that was written openly.
fn renew_key(
    draft: &mut StackDraft<'_>,
    setting: &OpenedSetting,
    stored: &BTreeSet<String>,
    renewed: &mut BTreeMap<Option<String>, SecretText>,
) -> Result<Option<String>> {
    // Laravel's key and those of AES must have 32 characters, unless they are hexadecimal.
    let is_hexadecimal = is_match(
        r"\A[0-9a-f]{64}\z",
        setting.value.as_deref().unwrap_or_default(),
    );
    let new = match is_match("APP_KEY|ENCRYPTION|PASS", &setting.name) && !is_hexadecimal {
        true => generate::password()?,
        false => generate::hexadecimal(64)?,
    };
    let new = renewed.entry(setting.value.clone()).or_insert(new).clone();
    let note = Text::fill("{} has a new random value.", [&setting.name]);
    if !draft.notes.contains(&note) {
        draft.notes.push(note);
    }
    for secret in stored {
        set_secret(draft, secret, new.clone());
    }
    Ok(stored
        .is_empty()
        .then(|| draft.secrets.reference(&setting.name, new.reveal())))
}

/// A raw env file and a file of `extends` are not edited.
fn require_emptied(stack: &Stack, variables: &JudgedVariables) -> Result<()> {
    for (name, value) in stack.services.values().flat_map(|it| &it.environment) {
        ensure!(
            !variables.contains_key(name) || value.as_str().is_empty(),
            "the copy must not get the original's {name}, which cannot be edited where it is written: move it to `environment`, or to an env file that is not raw"
        );
    }
    Ok(())
}

fn tell(
    draft: &mut StackDraft<'_>,
    inheritance: &Inheritance,
    variables: &JudgedVariables,
    secrets: &BTreeSet<String>,
) {
    let (name, originals) = (draft.name().to_owned(), inheritance.originals.join(" or "));
    if !variables.is_empty() {
        let options = variables.iter().map(|(variable, (value, _))| {
            match is_password(variable, "text") || is_password("", value) {
                false if is_match("(?i)(HOST|SERVER|BUCKET|BUCKET_NAME)$", variable) => {
                    format!("{}=VALUE", quoted(variable))
                }
                _ => format!("--secret {}", quoted(variable)),
            }
        });
        let options = Vec::from_iter(options).join(" ");
        let start = Text::fill(
            "{} gets no keys or outside servers of {}, so these are empty: ",
            [&name, &originals],
        );
        let end = Text::fill(
            ". Set those that it needs: `windlass app env {} {}`.",
            [&name, &options],
        );
        draft
            .warnings
            .push(start.join(Text::list(variables.keys(), 100)).join(end));
    }
    for secret in secrets {
        let words = "The secret {} has a random placeholder instead of the value in {}. Set it with `windlass secret edit {}`.";
        draft
            .warnings
            .push(Text::fill(words, [secret, &originals, secret]));
    }
    if inheritance.is_uncertain && !variables.is_empty() {
        let words = "Your keys cannot decrypt the secrets of {}, so harmless values may be among these. To keep those, add the copy again with --age-identity FILE.";
        draft.warnings.push(Text::fill(words, [&originals]));
    }
}
