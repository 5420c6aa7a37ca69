//! The plan and the result, as the owner reads them.

use std::collections::BTreeSet;

use windlass_model::ids::NodeName;
use windlass_report::report::escape::clean_lines;
use windlass_report::report::message::{Step, Text};
use windlass_report::report::terminal::Layout;

use super::access::{AccessKey, AccessKind, KeyKeeper, KeyRing};
use super::machines::ClusterMachines;
use super::outcome::{RenewalFailure, RevocationOutcome};
use super::plan::{self, OwnerReason, Renewal, RenewalPlan};

pub(super) fn listed<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    Vec::from_iter(names.into_iter().map(|name| name.as_ref().to_owned())).join(", ")
}

/// `ids` are the keys to remove, and `added` is a new recipient. These come first.
pub(super) fn keys(
    layout: &Layout,
    ring: &KeyRing,
    ids: &BTreeSet<String>,
    added: Option<&str>,
) -> String {
    let row = |key: &AccessKey| {
        let state = match key.keeper {
            _ if ids.contains(&key.id) => "REMOVE",
            _ if added == Some(&key.id) => "ADD",
            Some(KeyKeeper::Login | KeyKeeper::Reader) => "yours",
            Some(KeyKeeper::Windlass) => "windlass",
            None => "valid",
        };
        let kind = match key.kind {
            AccessKind::Ssh => "SSH",
            AccessKind::Age => "age",
            AccessKind::Mesh => "mesh",
        };
        let machines = key.machines.iter().map(String::as_str);
        let places = listed(key.is_defined.then_some("Git").into_iter().chain(machines));
        [
            state.into(),
            kind.into(),
            listed(&key.labels),
            places,
            key.id.clone(),
        ]
    };
    let mut rows = Vec::from_iter(ring.keys.values().map(row));
    rows.sort();
    layout.table(["STATE", "KIND", "NAMES", "FOUND IN", "KEY"], &rows)
}

const LOCK_OUT: &str = "Make sshd refuse the keys on every machine, and end their sessions.";
const RENEW_TOKEN: &str = "Renew the token of the web UI and the API.";

fn nodes(names: &BTreeSet<NodeName>) -> String {
    listed(names.iter().map(NodeName::as_str))
}

pub(super) fn steps(
    layout: &Layout,
    plan: &RenewalPlan,
    has_worker: bool,
    has_backups: bool,
) -> String {
    let mut steps = vec![Step::new(LOCK_OUT)];
    steps.extend(has_worker.then(|| Step::new(RENEW_TOKEN)));
    steps.push(Step::new(
        "Remove the keys from the machines' files and the repository.",
    ));
    for renewal in &plan.renewals {
        let Renewal { component, how, .. } = renewal;
        let words = renewal.rolls.last().map(|names| {
            let times = if renewal.rolls.len() > 1 {
                ", twice"
            } else {
                ""
            };
            let remark = match renewal.is_postponed {
                true => format!(
                    "This must wait until {} is reachable.",
                    nodes(&renewal.unreachable)
                ),
                false => how.note.clone(),
            };
            format!("Renew {}{times}. {remark}", listed(names))
        });
        let task =
            (how.after.as_ref()).map(|task| format!("Finish with the task {task} of {component}."));
        steps.extend(words.or(task).map(|words| Step::new(words.trim_end())));
    }
    steps.extend(has_backups.then(|| Step::new("Take a backup with the new keys.")));
    let (steps, left) = (layout.steps(&steps, true), left_to_owner(layout, plan));
    format!("The command takes these steps, and rolls out each commit:\n{steps}{left}")
}

/// The plan where nothing can be committed.
pub(super) fn first_steps(layout: &Layout, obstacle: &anyhow::Error, has_worker: bool) -> String {
    let mut steps = vec![Step::new(LOCK_OUT)];
    steps.extend(has_worker.then(|| Step::new(RENEW_TOKEN)));
    let obstacle = clean_lines(&format!("{obstacle:#}"));
    format!(
        "Nothing can be committed or renewed yet: {obstacle}\n\nSo the command takes only these steps:\n{}",
        layout.steps(&steps, true)
    )
}

fn advice(name: &str, reason: &OwnerReason) -> String {
    let renew = format!("run `windlass secret renew {name}`");
    match reason {
        OwnerReason::NotGenerated => {
            format!("Get a new value, and run `windlass secret set {name}`.")
        }
        OwnerReason::MayEncryptData => format!("It may encrypt data. If not, {renew}."),
        OwnerReason::OtherUse(place) => {
            format!("It may encrypt data, because {place} uses it too. If not, {renew}.")
        }
        OwnerReason::Manual(note) => note.clone(),
        OwnerReason::WorkerFile => "A file replaces it: renew that file.".to_owned(),
        OwnerReason::Kept => "You gave --keep.".to_owned(),
        OwnerReason::NotRolledOut => {
            "The nodes lack its new value: `windlass status` says why.".to_owned()
        }
    }
}

fn left_to_owner(layout: &Layout, plan: &RenewalPlan) -> String {
    if plan.left.is_empty() {
        return String::new();
    }
    let rows = (plan.left.iter()).map(|(name, reason)| [name.clone(), advice(name, reason)]);
    let table = layout.table(["SECRET", "WHAT TO DO"], &Vec::from_iter(rows));
    format!(
        "\nOnly you can renew these. The removed keys still read them in Git's history:\n{table}"
    )
}

pub(super) fn unowned(layout: &Layout, ring: &KeyRing, ids: &BTreeSet<String>) -> String {
    let sentences = ring.unowned_recipients(ids).map(|key| {
        let words = "The age key {} stays, and reads the renewed secrets. If it is a colleague's, write their name after it in cluster.yaml, as in `# mia`.";
        format!("\n{}", layout.paragraph(&Text::fill(words, [&key.id])))
    });
    sentences.collect()
}

fn reason(failure: &RenewalFailure) -> String {
    match failure {
        RenewalFailure::KeysStillWork => "The revoked keys could read a new value.".to_owned(),
        RenewalFailure::RevocationNotLive => {
            "The commit that removes the keys is not live.".to_owned()
        }
        RenewalFailure::Postponed(down) => {
            format!("It waits for {}, which is unreachable.", nodes(down))
        }
        RenewalFailure::TakenBack => {
            "Its roll has failed, so the old value is back in Git.".to_owned()
        }
        RenewalFailure::Behind(behind) => format!(
            "The old value is still on {}: see `windlass status`.",
            nodes(behind)
        ),
        RenewalFailure::Unreachable(down) => format!(
            "{} is unreachable, and may have the old value.",
            nodes(down)
        ),
        RenewalFailure::Task(command) => format!("`{command}` has failed."),
        RenewalFailure::Error(error) => error.clone(),
    }
}

/// The last lines: what is renewed, what is not, and why.
pub(super) fn result(layout: &Layout, outcome: &RevocationOutcome, who: &[String]) -> String {
    let mut notes = Vec::new();
    let mut rows = Vec::new();
    for (renewal, failure) in &outcome.renewals {
        let names = match &renewal.secrets[..] {
            [first, _, ..] => format!("{}.*", plan::family(first)),
            names => listed(names),
        };
        let note = format!("{}: {}\n", renewal.component, renewal.how.note);
        if failure.is_none() && !renewal.how.note.is_empty() && !notes.contains(&note) {
            notes.push(note);
        }
        rows.push(match failure {
            None => [names, "yes".to_owned(), String::new()],
            Some(failure) => [names, "NO".to_owned(), reason(failure)],
        });
    }
    let left = outcome.left.iter();
    rows.extend(
        left.map(|(name, reason)| [name.clone(), "by you".to_owned(), advice(name, reason)]),
    );
    let table = match rows.is_empty() {
        true => String::new(),
        false => layout.table(["SECRET", "RENEWED", "WHY NOT"], &rows) + "\n",
    };
    let mut lines = Vec::new();
    if !outcome.locked.is_empty() {
        lines.push(format!(
            "The revoked SSH keys no longer open {}.",
            listed(&outcome.locked)
        ));
    }
    lines.extend(outcome.errors.iter().map(|why| format!("error: {why}")));
    lines.push(match outcome.is_complete() {
        true => format!(
            "Revoked {}, and renewed the secrets that Windlass can renew.",
            listed(who)
        ),
        false => {
            "The revocation is NOT complete. Run the same command again to continue.".to_owned()
        }
    });
    format!(
        "{}\n{table}{}\n",
        clean_lines(&notes.concat()),
        clean_lines(&lines.join("\n"))
    )
}

/// What the command cannot see or change.
pub(super) fn gaps(layout: &Layout, machines: &ClusterMachines) -> String {
    let unreachable = machines.unreachable.iter().map(|(name, why)| {
        format!(
            "{name} is unreachable ({why}), so its keys are unknown. Until a roll reaches it, it accepts revoked SSH keys and old secrets. Run the command again when it is back."
        )
    });
    let others = machines.other_logins.iter().map(|(name, setting)| {
        format!("sshd on {name} also admits people through {setting}: revoke that access yourself.")
    });
    let sentences = unreachable.chain(others);
    String::from_iter(sentences.map(|words| format!("\n{}", layout.paragraph(&Text::told(&words)))))
}
