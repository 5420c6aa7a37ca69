//! Compares the owner's SSH access to a worker's own node. The worker's connection proves nothing
//! there, because it uses loopback and another key, and without SSH no fix can be pushed.
//!
//! The node keeps this baseline itself, so it also serves the first roll and any other worker.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::ids::NodeName;
use windlass_model::model::regressions::RegressionKind;
use windlass_model::shell::shell_quote;

use super::difference::Regression;

/// The steps that access.sh reports, causes before effects, and what it means to lose each.
const STEPS: [(&str, &str); 8] = [
    (
        CONNECTION,
        "SSH does not answer the address of their last login",
    ),
    ("restart", "sshd would not answer after its next restart"),
    ("boot", "sshd would not start at boot"),
    (
        LOGIN,
        "sshd refuses this user from the address of their last login",
    ),
    (
        "key",
        "sshd refuses or restricts the key of their last login",
    ),
    (
        "password",
        "their last login used a password, which sshd now refuses",
    ),
    ("command", "their session cannot run commands such as Git's"),
    ("sudo", "sudo refuses their session"),
];
const CONNECTION: &str = "connection";
const LOGIN: &str = "login";
/// The user is one of `base`, and not the node's SSH user.
const LISTED: &str = "listed";

/// Whether each step worked, by user and step.
type AccessSteps<'a> = BTreeMap<(&'a str, &'a str), bool>;

/// Empty for a node without a worker.
#[derive(Debug, Default)]
pub struct OwnerAccess<'a> {
    before: AccessSteps<'a>,
    after: AccessSteps<'a>,
}

impl<'a> OwnerAccess<'a> {
    /// `token` is that of the node's turn.
    pub fn baseline_script(token: &str) -> String {
        script("before", token)
    }

    pub fn comparison_script(token: &str) -> String {
        script("after", token)
    }

    /// `None` unless the output is complete.
    pub fn parse(output: &'a str) -> Option<Self> {
        let mut access = Self::default();
        for line in output.lines() {
            let (steps, user, step, result) = match Vec::from_iter(line.split(' '))[..] {
                ["end"] => return Some(access),
                ["before", user, step, result] => (&mut access.before, user, step, result),
                ["after", user, step, result] => (&mut access.after, user, step, result),
                _ => continue,
            };
            // A step must work with the running sshd and with the configuration on disk.
            *steps.entry((user, step)).or_insert(true) &= result == "yes";
        }
        None
    }

    /// False if a login could not be repeated before the turn, nor after it.
    pub fn is_proven(&self) -> bool {
        self.before.iter().all(|(key, worked)| {
            *worked
                || ![CONNECTION, LOGIN, "key"].contains(&key.1)
                || self.after.get(key) == Some(&true)
        })
    }

    pub fn lockouts(&self, node: &NodeName) -> Vec<Regression> {
        let users = BTreeSet::from_iter(self.before.keys().map(|key| key.0));
        let mut found = Vec::new();
        // Taking a person off the list is meant to end their access.
        for user in users.into_iter().filter(|user| !self.is_lost(user, LISTED)) {
            for (step, why) in STEPS {
                if self.is_lost(user, step) {
                    let subject = format!("{user} {step}");
                    let sentence = format!("{user} would be locked out: {why}");
                    found.push(Regression::on(
                        node,
                        RegressionKind::Lockout,
                        &subject,
                        &sentence,
                    ));
                }
            }
        }
        found
    }

    fn is_lost(&self, user: &'a str, step: &'a str) -> bool {
        let key = (user, step);
        self.before.get(&key) == Some(&true) && self.after.get(&key) == Some(&false)
    }
}

fn script(phase: &str, token: &str) -> String {
    let token = shell_quote(token);
    format!("set -- {phase} {token}\n{}", include_str!("access.sh"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_step_that_worked_before_can_be_lost() {
        for (lines, lost, is_proven) in [
            ("", "", true),
            ("before mia key yes,after mia key yes", "", true),
            (
                "before mia key yes,after mia key no,after mia key yes",
                "mia key",
                true,
            ),
            (
                "before mia connection no,after mia connection no",
                "",
                false,
            ),
            (
                "before mia connection no,after mia connection yes",
                "",
                true,
            ),
            (
                "before mia key yes,before mia listed yes,after mia key no,after mia listed no",
                "",
                true,
            ),
            (
                "before mia key yes,before mia login yes,after mia key no,after mia login no",
                "mia login,mia key",
                true,
            ),
        ] {
            let output = lines.replace(',', "\n") + "\nend";
            let access = OwnerAccess::parse(&output).unwrap();
            let found = access.lockouts(&"vps1".parse().unwrap());
            let found = Vec::from_iter(found.into_iter().map(|lockout| lockout.id.subject));
            assert_eq!(found.join(","), lost, "{lines}");
            assert_eq!(access.is_proven(), is_proven, "{lines}");
        }
        assert!(OwnerAccess::parse("before mia key yes\n").is_none());
    }
}
