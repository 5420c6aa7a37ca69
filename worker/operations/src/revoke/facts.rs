//! Gathers what the plan decides from: the secrets' uses from the definitions, and their progress
//! from the nodes and Git.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use windlass_adapters::secrets::{self, age};
use windlass_model::collect::CollectMap as _;
use windlass_model::encrypted_secrets::{self, path_of};
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::model::{self, Model};
use windlass_model::pin::CLUSTER;
use windlass_model::release::RolledFiles;
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;
use windlass_render::component::secret_entry::SecretRenewal;
use windlass_render::component::{self, Components};
use windlass_render::render::{Inputs, secret_holders};
use windlass_service::roll::observe;

use super::history::{RevocationHistory, contains};
use super::machines::ClusterMachines;
use super::plan::{RenewalPlan, SecretProgress, SecretUse};
use crate::checkout::Checkout;
use crate::pull;
use crate::runtime::runtime;
use crate::setup::change::RepoChange;
use crate::setup::wanted_secrets::wanted;

/// The entry through which a component gets the secrets of the stacks, whose uses `model` judges.
const OF_STACKS: &str = "stacks.*";

/// The files that each reachable node runs. `None` stands for one without a release.
pub(super) type RunningFiles = BTreeMap<NodeName, Option<RolledFiles>>;

/// Decrypts each file once.
pub(super) struct SecretReader {
    /// The first is the key of this computer.
    pub(super) identities: Vec<PathBuf>,
    values: RefCell<BTreeMap<Digest, SecretText>>,
}

/// What stays the same while the command runs.
pub(super) struct SecretFacts {
    uses: BTreeMap<String, SecretUse>,
    holders: BTreeMap<String, BTreeSet<NodeName>>,
}

impl SecretReader {
    pub(super) fn new(identities: Vec<PathBuf>) -> Self {
        let values = RefCell::default();
        Self { identities, values }
    }

    /// A new computer has no key that is a recipient yet, so the worker decrypts for it.
    pub(super) fn decrypt(&self, machines: &ClusterMachines, armored: &[u8]) -> Result<SecretText> {
        let digest = Digest::of(armored);
        if let Some(value) = self.values.borrow().get(&digest) {
            return Ok(value.clone());
        }
        let value = match age::open(armored, &self.identities) {
            Err(age::AgeError::NotForUs) => age::usable(&machines.decrypt(armored)?)?,
            opened => opened?,
        };
        self.values.borrow_mut().insert(digest, value.clone());
        Ok(value)
    }
}

impl SecretFacts {
    pub(super) fn read(
        session: &Checkout,
        change: &RepoChange,
        machines: &ClusterMachines,
    ) -> Result<Self> {
        let (snapshot, model) = (change.snapshot(), &*change.model()?);
        let (components, _) = component::load(snapshot);
        let (files, _) = secrets::load(&session.directories())?;
        let mut uses = uses(snapshot, model, &components)?;
        for (name, used) in &mut uses {
            used.is_given = machines.given.contains(name) || files.secrets.contains_key(name);
        }
        // A renewal rolls onto the running version of an application, not onto its failed release.
        let running =
            without_failed_releases(session, snapshot, &running_files(session, model, machines)?)?;
        let running_model = model::load(&running).model;
        let (snapshot, model) = running_model
            .as_deref()
            .map_or((snapshot, model), |it| (&running, it));
        for (name, place) in model::uses_beyond_logins(model) {
            if let Some(used) = uses.get_mut(&name) {
                used.other_use.get_or_insert(place);
            }
        }
        let mut holders = secret_holders(Inputs {
            snapshot,
            model,
            components: &component::load(snapshot).0,
            materials: &RenderSecrets::none(files.stand_in_certificate),
        });
        for name in uses.keys() {
            holders.entry(name.clone()).or_default();
        }
        Ok(Self { uses, holders })
    }

    pub(super) fn plan(
        &self,
        running: &RunningFiles,
        keep: &[String],
        count: impl Fn(&str, &str) -> Result<usize>,
    ) -> Result<RenewalPlan> {
        let mut all = BTreeMap::new();
        for (name, holders) in &self.holders {
            let path = path_of(name);
            let count = |commit| count(name, commit).with_context(|| path.clone());
            let mut progress = SecretProgress {
                in_git: count("HEAD")?,
                ..SecretProgress::default()
            };
            for node in holders {
                let level = match running.get(node) {
                    Some(Some(files)) => Some(count(files.origin(&path))?),
                    Some(None) => continue,
                    None => None,
                };
                progress.on_nodes.insert(node.clone(), level);
            }
            all.insert(name.clone(), progress);
        }
        Ok(RenewalPlan::new(&self.uses, &all, keep))
    }
}

/// An entry of a component's `secrets`, with the secrets that it stands for.
struct ComponentEntry {
    component: ComponentName,
    name: String,
    renewal: Option<SecretRenewal>,
    secrets: BTreeSet<String>,
}

impl ComponentEntry {
    fn is_of_stacks(&self) -> bool {
        self.name == OF_STACKS
    }

    /// Whether its declaration speaks for another entry that names the same secret.
    fn covers(&self, other: &Self) -> bool {
        self.name == other.name || self.component == other.component && !self.is_of_stacks()
    }
}

fn component_entries(
    snapshot: &Snapshot,
    model: &Model,
    components: &Components,
) -> Result<Vec<ComponentEntry>> {
    let mut entries = Vec::new();
    for folder in components.iter().filter(|it| !it.nodes(model).is_empty()) {
        for entry in &folder.definition.secrets {
            let named = model.named_secrets(&entry.name, &folder.file).into_iter();
            let stored = encrypted_secrets::all(snapshot).map(|secret| secret.name);
            let secrets =
                (named.map(|(name, _)| name)).chain(stored.filter(|it| entry.is_stored_as(it)));
            entries.push(ComponentEntry {
                component: folder.name().clone(),
                name: entry.name.value.clone(),
                renewal: entry.renew.clone(),
                secrets: secrets.map(str::to_owned).collect(),
            });
        }
    }
    entries.push(ComponentEntry {
        component: "stacks".parse()?,
        name: OF_STACKS.to_owned(),
        renewal: Some(SecretRenewal {
            note: "A stack's own database can refuse new connections during that roll.".into(),
            ..SecretRenewal::default()
        }),
        secrets: model::server_passwords(model),
    });
    Ok(entries)
}

fn uses(
    snapshot: &Snapshot,
    model: &Model,
    components: &Components,
) -> Result<BTreeMap<String, SecretUse>> {
    let (generated, mut of_stacks) = (wanted(snapshot)?, model::uses_beyond_logins(model));
    let entries = component_entries(snapshot, model, components)?;
    let mut uses = BTreeMap::new();
    for name in encrypted_secrets::all(snapshot).map(|secret| secret.name.to_owned()) {
        let naming = Vec::from_iter(entries.iter().filter(|it| it.secrets.contains(&name)));
        let declaring = naming
            .iter()
            .filter_map(|it| Some((*it, it.renewal.as_ref()?)));
        let other = naming.iter().find(|entry| {
            !entry.is_of_stacks() && !declaring.clone().any(|(it, _)| it.covers(entry))
        });
        let other = other.map(|entry| format!("the component `{}`", entry.component));
        // Where two entries declare a renewal, the more careful one decides.
        let renewer = declaring.min_by_key(|(_, how)| (!how.manual, how.order));
        let used = SecretUse {
            is_generated: generated.contains_key(&name),
            is_given: false,
            renewer: renewer.map(|(entry, how)| (entry.component.clone(), how.clone())),
            other_use: of_stacks.remove(&name).or(other),
        };
        uses.insert(name, used);
    }
    Ok(uses)
}

/// Takes from earlier commits what the node with the newest release has from there.
fn without_failed_releases(
    session: &Checkout,
    snapshot: &Snapshot,
    running: &RunningFiles,
) -> Result<Snapshot> {
    let all = || running.values().flatten();
    let is_newest =
        |files: &&RolledFiles| all().all(|it| contains(session.repo(), &files.commit, &it.commit));
    let is_known = |files: &&RolledFiles| {
        files
            .earlier
            .values()
            .all(|it| contains(session.repo(), it, it))
    };
    let files = all()
        .find(is_newest)
        .filter(is_known)
        .cloned()
        .unwrap_or_default();
    files.compose(snapshot.clone(), |commit| {
        Ok(Snapshot::clone(&*session.snapshot(Some(commit))?))
    })
}

/// Asks the nodes that have answered so far, and fetches the commits that they name.
pub(super) fn running_files(
    session: &Checkout,
    model: &Model,
    machines: &ClusterMachines,
) -> Result<RunningFiles> {
    let mut names = Vec::from_iter(model.nodes.keys().cloned());
    names.retain(|name| !machines.unreachable.contains_key(name.as_str()));
    let observed = runtime()?.block_on(Box::pin(async {
        anyhow::Ok(observe::releases(&*session.nodes(model)?, &names).await)
    }))?;
    let running: RunningFiles = (names.into_iter())
        .filter_map(|name| {
            let release = observed.state(&name)?.current.as_ref();
            Some((name, release.map(RolledFiles::of_release)))
        })
        .collect_map();
    let repo = session.repo();
    let is_known = |it: &RolledFiles| contains(repo, &it.commit, &it.commit);
    if !running.values().flatten().all(is_known) {
        // A commit that stays unknown counts as one with the old secrets.
        drop(pull::fetch(repo));
    }
    Ok(running)
}

/// Whether the newest revocation is on the nodes. One that changes no node's files leaves no trace
/// there, so then `was_deployed` decides.
pub(super) fn is_revocation_live(
    session: &Checkout,
    running: &RunningFiles,
    was_deployed: bool,
) -> Result<bool> {
    let Some(commit) = RevocationHistory::read(session.repo())?.last else {
        return Ok(was_deployed);
    };
    let has_it = |other: &str| contains(session.repo(), other, &commit);
    let later = Vec::from_iter(running.values().flatten().filter(|it| has_it(&it.commit)));
    Ok(match later.is_empty() {
        true => was_deployed,
        false => later.iter().any(|files| has_it(files.origin(CLUSTER))),
    })
}
