//! Reads, blocks and removes keys on the nodes and the worker's machine, over SSH and outside any roll.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::resume_unwind;

use anyhow::{Context as _, Result};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use windlass_adapters::node::SshTarget;
use windlass_adapters::secrets::generate;
use windlass_model::collect::CollectMap as _;
use windlass_model::model::Model;
use windlass_model::model::revocations::RevokedKey;

use super::access::{AccessKind, KeyKeeper, KeyRing};
use crate::checkout::Checkout;
use crate::console::Console;
use crate::examples;
use crate::remote_worker::worker_targets;
use crate::setup::login::Login;
use crate::shell_word::quoted;

/// The component runs the same scripts in rolls.
const KEYS_SCRIPT: &str = "components/sshd/authorized-keys.sh";
const BLOCK_SCRIPT: &str = "components/sshd/block-keys.sh";
/// In the format of the first script.
const WORKER_FACTS: &str = r"cd /etc/windlass/worker 2>/dev/null || exit 0
age-keygen -y age.key | sed 's/^/recipient\t/'
ls secrets | sed 's/^/given\t/'";
/// The answer is the last line, because a login may print something first.
const DECRYPT: &str = r#"set -e; plain=$(age --decrypt --identity /etc/windlass/worker/age.key)
echo; printf %s "$plain" | base64 -w 0"#;
/// The worker reads the file for each request.
const REPLACE_TOKEN: &str = r#"set -e; file=/etc/windlass/worker/api.token
cp -p "$file" "$file.new"; cat >"$file.new"; sync "$file.new"; mv "$file.new" "$file""#;

pub(super) struct ClusterMachines {
    keys_script: String,
    block_script: String,
    logins: BTreeMap<String, Login>,
    /// Those of `logins` that have a worker's age key.
    workers: Vec<String>,
    /// With the reasons.
    pub(super) unreachable: BTreeMap<String, String>,
    /// The secrets that a worker takes from its own files instead of the repository.
    pub(super) given: BTreeSet<String>,
    /// Machines, each with a setting of sshd that admits people without a key file.
    pub(super) other_logins: Vec<(String, String)>,
}

impl ClusterMachines {
    /// Adds the machines' keys to `ring`.
    pub(super) fn inspect(session: &Checkout, model: &Model, ring: &mut KeyRing) -> Result<Self> {
        let script = |path| session.built_in().starter_text(path).map(str::to_owned);
        let (nodes, workers) = (SshTarget::all(model), worker_targets(model)?);
        let examples = examples::example_nodes(model, &nodes).into_iter();
        let mut machines = Self {
            keys_script: script(KEYS_SCRIPT)?,
            block_script: script(BLOCK_SCRIPT)?,
            logins: BTreeMap::new(),
            workers: Vec::new(),
            unreachable: examples
                .map(|(it, why)| (it.to_string(), why))
                .collect_map(),
            given: BTreeSet::new(),
            other_logins: Vec::new(),
        };
        let mut targets = workers.clone();
        targets.extend(nodes.into_iter().map(|(it, to)| (it.to_string(), to)));
        ring.shared_accounts.insert("root".to_owned());
        for (name, target) in targets {
            ring.shared_accounts.insert(target.user.clone());
            if machines.unreachable.contains_key(&name) {
                continue;
            }
            session.console().note(&format!("{name}: reading the keys"));
            let login = Login::of_node(session, &target)?;
            match machines.read(&name, &login, workers.contains_key(&name), ring) {
                Ok(()) => drop(machines.logins.insert(name, login)),
                Err(error) => drop(machines.unreachable.insert(name, format!("{error:#}"))),
            }
        }
        Ok(machines)
    }

    fn read(
        &mut self,
        name: &str,
        login: &Login,
        is_worker: bool,
        ring: &mut KeyRing,
    ) -> Result<()> {
        let mut facts = self.run(login, "list")?;
        if is_worker {
            facts += &login.as_root(WORKER_FACTS, b"")?;
        }
        let own = ring.entry(AccessKind::Ssh, &login.accepted_key()?);
        own.keeper.get_or_insert(KeyKeeper::Login);
        for line in facts.lines() {
            match Vec::from_iter(line.split('\t'))[..] {
                ["key", account, _, _, id, comment, ..] => {
                    let key = ring.entry(AccessKind::Ssh, id).label(comment);
                    key.accounts.insert(account.to_owned());
                    key.machines.insert(name.to_owned());
                }
                ["other", setting] => self.other_logins.push((name.into(), setting.into())),
                ["recipient", id] => {
                    let key = ring.entry(AccessKind::Age, id).label("worker");
                    key.keeper = Some(KeyKeeper::Windlass);
                    self.workers.push(name.to_owned());
                }
                ["given", secret] => drop(self.given.insert(secret.to_owned())),
                _ => {}
            }
        }
        Ok(())
    }

    fn run(&self, login: &Login, arguments: &str) -> Result<String> {
        login.as_root(&format!("set -- {arguments}\n{}", self.keys_script), b"")
    }

    /// Runs a step on all reachable machines at once, so that a slow one holds up no other.
    fn on_all<T: Send>(&self, step: impl Fn(&str, &Login) -> T + Sync) -> Vec<(String, T)> {
        let step = &step;
        let logins = self.logins.iter();
        std::thread::scope(|scope| {
            let reachable = logins.filter(|(name, _)| !self.unreachable.contains_key(*name));
            let threads = reachable
                .map(|(name, login)| scope.spawn(move || (name.clone(), step(name, login))));
            let threads = Vec::from_iter(threads).into_iter();
            threads
                .map(|it| it.join().unwrap_or_else(|panic| resume_unwind(panic)))
                .collect()
        })
    }

    /// Makes sshd refuse the keys, and ends their sessions. Returns the machines where that has
    /// failed, with the reasons.
    pub(super) fn block(
        &self,
        console: &dyn Console,
        keys: &[RevokedKey],
    ) -> BTreeMap<String, String> {
        let keys = Vec::from_iter(keys.iter().filter(|key| key.is_ssh()));
        if keys.is_empty() {
            return BTreeMap::new();
        }
        let lines = keys
            .iter()
            .map(|it| format!("{} {} blocked\n", it.time.as_second(), it.id));
        let lines = String::from_iter(lines);
        let script = format!(
            "keys_script={}\nset -- -\n{}",
            quoted(&self.keys_script),
            self.block_script
        );
        let disconnect = format!("disconnect {}", words(keys.iter().map(|key| &key.id)));
        console.wait_for("locking the keys out");
        let results = self.on_all(|name, login| {
            let blocked = login.as_root(&script, lines.as_bytes());
            let disconnected = self.run(login, &disconnect);
            blocked.and(disconnected)?;
            console.note(&format!("{name}: sshd refuses the keys"));
            anyhow::Ok(())
        });
        console.settle();
        let failures = results.into_iter();
        failures
            .filter_map(|(name, it)| Some((name, format!("{:#}", it.err()?))))
            .collect_map()
    }

    /// Deletes the keys from the files that no release manages. `open_files` tells the result.
    pub(super) fn remove(&self, ids: &BTreeSet<String>) {
        let remove =
            |login: &Login| format!("remove {} {}", quoted(&login.target.user), words(ids));
        self.on_all(|_, login| drop(self.run(login, &remove(login))));
    }

    /// The files through which sshd still admits one of the keys, as `MACHINE:FILE`.
    pub(super) fn open_files(&mut self, ids: &BTreeSet<String>) -> BTreeSet<String> {
        let mut open = BTreeSet::new();
        for (name, facts) in self.on_all(|_, login| self.run(login, "list")) {
            let facts = facts.unwrap_or_else(|error| {
                self.unreachable.insert(name.clone(), format!("{error:#}"));
                String::new()
            });
            for line in facts.lines() {
                if let ["key", _, file, _, id, _, state, ..] = Vec::from_iter(line.split('\t'))[..]
                    && ids.contains(id)
                    && state != "blocked"
                {
                    open.insert(format!("{name}:{file}"));
                }
            }
        }
        open
    }

    pub(super) fn reachable(&self) -> impl Iterator<Item = &String> {
        (self.logins.keys()).filter(|name| !self.unreachable.contains_key(*name))
    }

    fn workers(&self) -> impl Iterator<Item = &Login> {
        let reachable = self.reachable().filter(|name| self.workers.contains(name));
        reachable.filter_map(|name| self.logins.get(name))
    }

    pub(super) fn has_worker(&self) -> bool {
        !self.workers.is_empty()
    }

    /// With the worker's age key, which stays on its machine.
    pub(super) fn decrypt(&self, armored: &[u8]) -> Result<String> {
        let worker = self.workers().next();
        let worker = worker.context("no worker responds that could decrypt it")?;
        let printed = worker.as_root(DECRYPT, armored)?;
        let plain = STANDARD
            .decode(printed.lines().last().unwrap_or_default())
            .ok();
        let plain = plain.and_then(|bytes| String::from_utf8(bytes).ok());
        plain.context("the worker's answer cannot be read")
    }

    /// Gives all workers a new token for the web UI and the API, if one has had its token since this Unix time.
    pub(super) fn renew_api_token(&self, since: u64) -> Result<bool> {
        let find = format!("find /etc/windlass/worker -name api.token ! -newermt @{since}");
        let mut is_due = false;
        for worker in self.workers() {
            is_due |= worker.as_root(&find, b"")?.contains("/api.token");
        }
        let token = generate::hexadecimal(64)?;
        for worker in self.workers().filter(|_| is_due) {
            worker.as_root(REPLACE_TOKEN, token.reveal().as_bytes())?;
        }
        Ok(is_due)
    }
}

fn words<'a>(ids: impl IntoIterator<Item = &'a String>) -> String {
    Vec::from_iter(ids.into_iter().map(|id| quoted(id))).join(" ")
}
