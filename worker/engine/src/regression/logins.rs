//! Compares who can log in to a node, and who can use sudo there.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use windlass_model::ids::NodeName;
use windlass_model::model::Node;
use windlass_model::model::regressions::RegressionKind as Kind;

use super::commit::Commit;
use super::difference::Regression;
use super::machine::{KeyLogin, LocalAccount, MachineFacts};
use crate::plan::var_lists::{items, texts};

/// machine.sh reports no more, so beyond that an account that appears need not be new.
const MOST_ACCOUNTS: usize = 32;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct WantedLogins {
    worker: String,
    listed: BTreeSet<String>,
    with_key: BTreeSet<String>,
    with_sudo: BTreeSet<String>,
    /// Named in sshd's `allow_users`.
    allowed: Vec<String>,
}

impl WantedLogins {
    pub(super) fn new(commit: &Commit<'_>, name: &NodeName, node: &Node) -> Self {
        let allowed = texts(commit.var(name, "sshd", "allow_users"));
        let allowed = allowed.iter().filter_map(|entry| entry.split('@').next());
        let mut wanted = Self {
            worker: node.ssh.user.to_string(),
            allowed: allowed.map(str::to_owned).collect(),
            ..Self::default()
        };
        // A node's plain `users` drops those of the cluster, mostly by accident: `users=` means it.
        let written = commit.written.nodes.get(name);
        let inherited = written
            .and_then(|node| node.vars.get("base")?.get("users"))
            .and_then(|_| {
                commit
                    .model
                    .cluster
                    .components
                    .get("base")?
                    .vars
                    .get("users")
            });
        for user in items(commit.var(name, "base", "users"))
            .iter()
            .chain(items(inherited))
        {
            wanted.add(user);
        }
        wanted
    }

    fn add(&mut self, user: &Value) {
        let name = texts(user.get("name")).concat();
        if !self.listed.insert(name.clone()) {
            return;
        }
        let shell = texts(user.get("shell")).concat();
        let has_shell = !shell.ends_with("/nologin") && !shell.ends_with("/false");
        if has_shell
            && texts(user.get("ssh_keys"))
                .iter()
                .any(|key| !key.starts_with('#'))
        {
            self.with_key.insert(name.clone());
        }
        let is_in_group = texts(user.get("groups"))
            .iter()
            .any(|group| group == "sudo");
        if is_in_group || user.get("sudo") == Some(&Value::Bool(true)) {
            self.with_sudo.insert(name);
        }
    }

    pub(super) fn regressions(
        &self,
        node: &NodeName,
        before: &MachineFacts,
        after: &MachineFacts,
    ) -> Vec<Regression> {
        let absent = LocalAccount {
            sudo: (before.accounts.len() < MOST_ACCOUNTS).then_some(false),
            ..LocalAccount::default()
        };
        let mut found = Vec::new();
        for (user, now) in &after.accounts {
            let was = before.accounts.get(user).unwrap_or(&absent);
            let password = (was.password, now.password) == (Some(false), Some(true));
            let password =
                password.then_some((Kind::PasswordLogin, "may now log in with a password"));
            // The turn's new connection has proven the worker's own login.
            let rights = [self.login(user, was, now), self.sudo(user, was, now)];
            let rights = rights
                .into_iter()
                .flatten()
                .filter(|_| *user != self.worker);
            for (kind, what) in rights.chain(password) {
                found.push(Regression::on(node, kind, user, &format!("{user} {what}")));
            }
        }
        found
    }

    fn login(
        &self,
        user: &str,
        was: &LocalAccount,
        now: &LocalAccount,
    ) -> Option<(Kind, &'static str)> {
        let is_wanted = self.with_key.contains(user);
        // Root's login ends when the worker gets a user of its own.
        let is_unmanaged = !was.is_managed && !self.listed.contains(user) && user != "root";
        let is_allowed = self.listed.contains(user) || self.allowed.iter().any(|it| it == user);
        match (was.login?, now.login?) {
            (KeyLogin::Works, KeyLogin::NoKey) if is_wanted => {
                Some((Kind::LoginLost, "no longer has a valid SSH key"))
            }
            (KeyLogin::Works, KeyLogin::Denied) if is_wanted || is_unmanaged => {
                Some((Kind::LoginLost, "can no longer log in"))
            }
            (KeyLogin::Denied, KeyLogin::Works) if !is_allowed => {
                Some((Kind::LoginGained, "was locked out and can now log in"))
            }
            _ => None,
        }
    }

    fn sudo(
        &self,
        user: &str,
        was: &LocalAccount,
        now: &LocalAccount,
    ) -> Option<(Kind, &'static str)> {
        let is_wanted = self.with_sudo.contains(user);
        match (was.sudo?, now.sudo?) {
            (true, false) if is_wanted || !was.is_managed => {
                Some((Kind::SudoLost, "can no longer use sudo"))
            }
            (false, true) if !is_wanted => {
                Some((Kind::SudoGained, "can now run any command as root"))
            }
            _ => None,
        }
    }
}
