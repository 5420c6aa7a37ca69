//! `windlass revoke`: locks a person's keys out, removes them everywhere, and then renews the secrets
//! that they could read. A repeated command continues.

mod access;
mod definitions;
mod facts;
mod history;
mod machines;
mod outcome;
mod plan;
mod renewer;
mod text;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use windlass_model::encrypted_secrets;
use windlass_model::model::revocations::{self, RevokedKey};
use windlass_model::snapshot::Snapshot;

use crate::checkout::Checkout;
use crate::remote_worker::{self, WorkerRolls};
use crate::setup::change::RepoChange;
use crate::setup::{git, owner_keys};
use crate::{Exit, backup};
use access::{AccessKind, KeyKeeper, KeyRing};
use facts::{SecretFacts, SecretReader};
use history::RevocationHistory;
use machines::ClusterMachines;
use outcome::{RenewalFailure, RevocationOutcome};
use plan::RenewalPlan;
use renewer::SecretRenewer;
use text::listed;

pub struct RevokeOptions {
    /// Names of people, and comments, fingerprints or public keys. Without any, the keys are listed.
    pub who: Vec<String>,
    pub no_age_key: bool,
    /// Secrets that are not renewed.
    pub keep: Vec<String>,
    pub yes: bool,
}

struct Revocation<'a> {
    session: &'a Checkout,
    args: &'a RevokeOptions,
    rolls: &'a dyn WorkerRolls,
    machines: ClusterMachines,
    ring: KeyRing,
    reader: SecretReader,
    /// The age key of this computer, if it is no recipient yet.
    new_recipient: Option<String>,
    has_backups: bool,
}

/// The keys that the owner has named, and all that sshd must refuse.
struct KeySelection {
    ids: BTreeSet<String>,
    revoked: Vec<RevokedKey>,
}

/// The first commit, and the renewals after it.
struct PreparedRevocation {
    change: RepoChange,
    message: String,
    facts: SecretFacts,
    plan: RenewalPlan,
}

pub fn run(session: &Checkout, args: &RevokeOptions, rolls: &dyn WorkerRolls) -> Result<Exit> {
    let (change, console) = (readable_definitions(session)?, session.console());
    let (model, mut ring) = (change.model()?, KeyRing::default());
    for word in &args.keep {
        let mut secrets = encrypted_secrets::all(change.snapshot());
        let exists = secrets.any(|secret| plan::is_named(secret.name, word));
        ensure!(exists, "--keep: there is no secret {word:?}");
    }
    definitions::add_keys(&mut ring, &change, &model)?;
    let machines = ClusterMachines::inspect(session, &model, &mut ring)?;
    let mut identities = session.age_identities().to_vec();
    if identities.is_empty() && !args.who.is_empty() {
        identities.push(owner_keys::age_key(&[])?);
    }
    let mut revocation = Revocation {
        session,
        args,
        rolls,
        machines,
        ring,
        reader: SecretReader::new(identities),
        new_recipient: None,
        has_backups: (model.nodes.values()).any(|node| node.has_role(backup::layout::STORE)),
    };
    if let Some(id) = revocation.own_recipient()? {
        let key = revocation.ring.entry(AccessKind::Age, &id);
        key.keeper.get_or_insert(KeyKeeper::Reader);
        revocation.new_recipient = (!key.is_defined).then_some(id);
    }
    let (layout, machines) = (console.layout(), &revocation.machines);
    if args.who.is_empty() {
        let keys = text::keys(&layout, &revocation.ring, &BTreeSet::new(), None);
        console.text(&(keys + &text::gaps(&layout, machines)));
        return Ok(exit(machines.unreachable.is_empty()));
    }
    revocation.revoke(&change)
}

/// An error in the definitions must not keep a key valid, so an earlier commit then names the machines.
fn readable_definitions(session: &Checkout) -> Result<RepoChange> {
    let change = RepoChange::open(session)?;
    let Err(error) = change.model() else {
        return Ok(change);
    };
    let (_, earlier) = session.last_sound().ok_or(error)?;
    Ok(change.showing(Snapshot::clone(&earlier)))
}

fn exit(is_complete: bool) -> Exit {
    match is_complete {
        true => Exit::Done,
        false => Exit::Findings,
    }
}

impl Revocation<'_> {
    fn revoke(&mut self, definitions: &RepoChange) -> Result<Exit> {
        let history = RevocationHistory::read(self.session.repo())?;
        let keys = self.select(definitions, &history)?;
        // Locking out needs none of this, so a failure here stops only the later steps.
        let prepared = self.prepare(&keys, history);
        if !self.is_confirmed(&keys.ids, &prepared) {
            self.session.console().error("Nothing was changed.");
            return Ok(Exit::Findings);
        }
        let mut outcome = RevocationOutcome::default();
        let failures = self.machines.block(self.session.console(), &keys.revoked);
        let ssh_keys = keys.revoked.iter().filter(|key| key.is_ssh());
        let ssh_keys = BTreeSet::from_iter(ssh_keys.map(|key| key.id.clone()));
        let recorded = revocations::all(definitions.snapshot());
        let newest = keys
            .revoked
            .iter()
            .chain(&recorded)
            .map(|key| key.time)
            .max();
        // Whoever still has a login could read a new token.
        if failures.is_empty()
            && let Err(error) = self.renew_token(newest.unwrap_or_else(Timestamp::now))
        {
            outcome
                .errors
                .push(format!("the web UI keeps its token: {error:#}"));
        }
        let committed = prepared.and_then(|prepared| {
            prepared.change.apply(Some(&prepared.message))?;
            // Only now, so that a repeated command finds the keys whose commit has failed.
            self.machines.remove(&ssh_keys);
            Ok((prepared.facts, prepared.plan))
        });
        let open = match committed {
            Ok((facts, plan)) => self.deploy_and_renew(&facts, plan, &ssh_keys, &mut outcome),
            Err(error) => {
                outcome
                    .errors
                    .push(format!("nothing was committed or renewed: {error:#}"));
                self.new_recipient = None;
                self.machines.open_files(&ssh_keys)
            }
        };
        if !ssh_keys.is_empty() {
            self.judge_lock_out(&open, &failures, &mut outcome);
        }
        Ok(self.finish(outcome, &keys.ids))
    }

    fn select(
        &mut self,
        definitions: &RepoChange,
        history: &RevocationHistory,
    ) -> Result<KeySelection> {
        let recorded = revocations::all(definitions.snapshot()).into_iter();
        let ring = &mut self.ring;
        ring.revoked_recipients = history.removed_recipients(self.session.repo());
        (ring.revoked_recipients).extend(recorded.filter(|key| !key.is_ssh()).map(|key| key.id));
        let ids = ring.select(&self.args.who, &history.words, !self.args.no_age_key)?;
        ring.refuse_kept(&definitions::revoked_ssh_keys(definitions)?)?;
        let now = Timestamp::from_second(Timestamp::now().as_second())?;
        let revoked = definitions::revoked_keys(definitions, ring, &ids, now)?;
        Ok(KeySelection { ids, revoked })
    }

    fn own_recipient(&self) -> Result<Option<String>> {
        let Some(file) = self.reader.identities.first() else {
            return Ok(None);
        };
        let known = Vec::from_iter(self.ring.keys.keys().cloned());
        owner_keys::recipient_among(file, &known).map(Some)
    }

    fn prepare(
        &self,
        keys: &KeySelection,
        mut history: RevocationHistory,
    ) -> Result<PreparedRevocation> {
        let (session, who) = (self.session, &self.args.who);
        git::require_clean(session.repo())?;
        let mut change = RepoChange::open(session)?;
        let before = change.model()?;
        definitions::require_current_sshd(&change)?;
        definitions::remove_keys(&mut change, &self.ring, &keys.ids, who)?;
        let message = if change.paths().is_empty() {
            "Update the records of keys".to_owned()
        } else {
            // The renewals after an earlier revocation were encrypted for these keys.
            history.last = None;
            history::commit_message(who)
        };
        definitions::add_to_record(&mut change, &self.ring, &keys.revoked);
        if let Some(own) = &self.new_recipient {
            let login = (self.ring.keys.values()).find(|key| key.keeper == Some(KeyKeeper::Login));
            let owner = login.and_then(|key| key.labels.last());
            definitions::add_recipient(&mut change, own, owner.map_or("", String::as_str))?;
        }
        if before.cluster.secrets != change.model()?.cluster.secrets {
            change.reencrypt_with(|old| {
                self.reader.decrypt(&self.machines, old.armored).with_context(|| {
                    format!("cannot decrypt {}: give your new key as --age-identity, and a copy of the old one as a second --age-identity", old.path)
                })
            })?;
        }
        change.verify(session)?;
        let facts = SecretFacts::read(session, &change, &self.machines)?;
        let plan = self.renewer(&facts).plan_since(&history)?;
        Ok(PreparedRevocation {
            change,
            message,
            facts,
            plan,
        })
    }

    fn renewer<'s>(&'s self, facts: &'s SecretFacts) -> SecretRenewer<'s> {
        SecretRenewer {
            session: self.session,
            rolls: self.rolls,
            machines: &self.machines,
            reader: &self.reader,
            facts,
            keep: &self.args.keep,
        }
    }

    fn is_confirmed(&self, ids: &BTreeSet<String>, prepared: &Result<PreparedRevocation>) -> bool {
        let (console, ring) = (self.session.console(), &self.ring);
        let (layout, has_worker) = (console.layout_of_errors(), self.machines.has_worker());
        let steps = match prepared {
            Ok(prepared) => text::steps(&layout, &prepared.plan, has_worker, self.has_backups),
            Err(obstacle) => text::first_steps(&layout, obstacle, has_worker),
        };
        console.error(&format!(
            "{}\n{steps}{}{}",
            text::keys(&layout, ring, ids, self.new_recipient.as_deref()),
            text::unowned(&layout, ring, ids),
            text::gaps(&layout, &self.machines),
        ));
        let may_stay = |id: &str| console.confirm(&format!("Is the age key {id} in safe hands?"));
        self.args.yes
            || ring.unowned_recipients(ids).all(|key| may_stay(&key.id))
                && console.confirm("Revoke the keys?")
    }

    /// `since` is the time of the newest revocation.
    fn renew_token(&self, since: Timestamp) -> Result<()> {
        if self
            .machines
            .renew_api_token(since.as_second().try_into()?)?
        {
            let note =
                "The web UI has a new token, which `windlass worker ui --show-token` prints.";
            self.session.console().error(note);
        }
        Ok(())
    }

    /// Returns the files through which the keys still work. No secret is renewed while there is one.
    fn deploy_and_renew(
        &mut self,
        facts: &SecretFacts,
        first_plan: RenewalPlan,
        ssh_keys: &BTreeSet<String>,
        outcome: &mut RevocationOutcome,
    ) -> BTreeSet<String> {
        let is_live = match self.renewer(facts).deploy_revocation() {
            Ok(true) => true,
            ended => {
                let cause =
                    ended.map_or_else(|it| format!("{it:#}"), |_| "see `windlass status`".into());
                outcome.errors.push(format!(
                    "the commit that removes the keys is not live: {cause}"
                ));
                false
            }
        };
        let open = self.machines.open_files(ssh_keys);
        let renewer = self.renewer(facts);
        let renewed = match (open.is_empty(), is_live) {
            (false, _) => Err(RenewalFailure::KeysStillWork),
            (_, false) => Err(RenewalFailure::RevocationNotLive),
            (true, true) => (renewer.renew_all())
                .and_then(|failures| Ok((renewer.plan()?, failures)))
                .map_err(RenewalFailure::from),
        };
        match renewed {
            Ok((plan, failures)) => {
                outcome.add_renewals(plan, &failures);
                outcome
                    .errors
                    .extend(self.back_up().err().map(|error| format!("{error:#}")));
            }
            Err(failure) => {
                // A task may be outstanding even where the nodes have the new value.
                let open = (first_plan.renewals.iter())
                    .filter(|it| !it.is_on_all_nodes() || it.how.after.is_some());
                let names = open.filter_map(|it| it.secrets.first().cloned());
                let failures = BTreeMap::from_iter(names.map(|name| (name, failure.clone())));
                if let (true, RenewalFailure::Error(error)) = (failures.is_empty(), failure) {
                    outcome.errors.push(error);
                }
                outcome.add_renewals(first_plan, &failures);
            }
        }
        open
    }

    fn back_up(&self) -> Result<()> {
        let failed = "`windlass backup now` has failed";
        let is_done = !self.has_backups
            || renewer::succeeds(|| backup::commands::now(self.session)).context(failed)?;
        ensure!(is_done, failed);
        Ok(())
    }

    /// `failures` has the machines on which sshd's list could not be written.
    fn judge_lock_out(
        &self,
        open: &BTreeSet<String>,
        failures: &BTreeMap<String, String>,
        outcome: &mut RevocationOutcome,
    ) {
        for name in self.machines.reachable() {
            let is_open = open
                .iter()
                .any(|file| file.starts_with(&format!("{name}:")));
            match failures.get(name) {
                Some(why) => outcome.errors.push(format!(
                    "sshd on {name} did not take the list of revoked keys: {why}"
                )),
                None if is_open => {}
                None => outcome.locked.push(name.clone()),
            }
        }
        if !open.is_empty() {
            outcome.errors.push(format!(
                "the revoked SSH keys STILL WORK in {}: delete them there, or from the component that writes the file",
                listed(open)
            ));
        }
    }

    fn finish(&self, mut outcome: RevocationOutcome, ids: &BTreeSet<String>) -> Exit {
        let console = self.session.console();
        let layout = console.layout();
        if !self.machines.unreachable.is_empty() {
            let names = listed(self.machines.unreachable.keys());
            outcome
                .errors
                .push(format!("the keys may still open {names}"));
        }
        let mut remarks =
            text::unowned(&layout, &self.ring, ids) + &text::gaps(&layout, &self.machines);
        remarks += "\nAlso close the person's access to your forge, providers and registrar: see `windlass help stolen-laptop`.\n";
        if let (Some(_), [file, ..]) = (&self.new_recipient, &self.reader.identities[..]) {
            remarks += &format!(
                "The secrets are now encrypted for {}. REPLACE THE COPY OF YOUR AGE KEY that you keep elsewhere.\n",
                file.display()
            );
        }
        if !remote_worker::has_worker(self.session) {
            remarks += "Push the new commits, if the repository has a remote.\n";
        }
        console.text(&(remarks + &text::result(&layout, &outcome, &self.args.who)));
        exit(outcome.is_complete())
    }
}
