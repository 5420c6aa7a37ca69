//! The sentences of `windlass component add` and `update`.

use std::collections::BTreeSet;

use windlass_model::model::selector::Selector;
use windlass_model::pin::THIS_RELEASE;
use windlass_operations::copies::catalog::{ComponentCatalog, FixKind};
use windlass_operations::copies::installed::{InstalledCopy, Lineage};
use windlass_operations::copies::merge::FileConflict;
use windlass_operations::copies::update::{CopyUpdater, FolderChange, UpdateObstacle};
use windlass_operations::shell_word::quoted;
use windlass_report::report::message::{Level, Message, Step, Text};

/// Further components are counted.
pub(super) const MOST_NAMES: usize = 20;

pub(super) fn refused(obstacles: &[UpdateObstacle], arguments: &[String]) -> Message {
    let mut message = Message::new(Level::Attention, "Nothing was changed.");
    let mut proposed = Vec::new();
    for obstacle in obstacles {
        let (words, subject) = match obstacle {
            UpdateObstacle::NoBase { name, nearest } => {
                proposed.push((name, format!("--base {name}={nearest}")));
                continue;
            }
            UpdateObstacle::Uncommitted { name } => (
                "components/{} has uncommitted changes. Commit them first.",
                name,
            ),
            UpdateObstacle::Unresolved { path } => {
                ("{} has conflict markers. Resolve them and commit.", path)
            }
            UpdateObstacle::Unread { path } => (
                "{} is a symbolic link, a submodule or too large. Replace or remove it.",
                path,
            ),
            UpdateObstacle::InTheWay { path } => ("{} is in the way. Move it elsewhere.", path),
            UpdateObstacle::Newer { name } => (
                "components/{} comes from a newer Windlass. Upgrade this program.",
                name,
            ),
            UpdateObstacle::NewerPin { release } => (
                "cluster.yaml pins a newer Windlass ({}). Upgrade this program.",
                release,
            ),
            UpdateObstacle::Unrelated { name } => (
                "components/{} does not resemble Windlass' component. If it began as a copy, give --base.",
                name,
            ),
        };
        message = message.step(Text::fill(words, [subject]));
    }
    if proposed.is_empty() {
        return message;
    }
    let names = Text::list(proposed.iter().map(|(name, _)| name), MOST_NAMES);
    let text = Text::from("Git has no unchanged release of ")
        .join(names)
        .words(", so the base is unknown. Merge from the most similar release, or give a commit without your changes in its place:");
    let options = proposed.into_iter().map(|(_, option)| option);
    let arguments = arguments.iter().map(|argument| quoted(argument));
    let arguments: Vec<String> = arguments.chain(options).collect();
    let command = format!("windlass component update {}", arguments.join(" "));
    message.step(Step::new(text).command(command))
}

/// The steps that the fixes need, each once, although a fix or a step may belong to several components.
fn actions(changes: &[FolderChange<'_>], copies: &[InstalledCopy<'_>]) -> Vec<Step> {
    let fixes = || changes.iter().flat_map(|change| &change.fixes);
    let updates = (copies.iter().filter(|copy| copy.is_outdated))
        .map(|copy| &copy.name)
        .filter(|name| fixes().any(|fix| fix.also_update.as_ref() == Some(*name)))
        .map(|name| {
            Step::new(Text::fill("Update {} too:", [name]))
                .command(format!("windlass component update {name}"))
        });
    let mut seen = BTreeSet::new();
    let actions = fixes()
        .filter_map(|fix| fix.action.as_deref())
        .filter(|action| seen.insert(*action));
    updates.chain(actions.map(Step::new)).collect()
}

/// `copies`: as they are after the changes. `ignored`: written files that Git would not commit.
/// `moved_pin`: the release that the pin had, if it has moved.
pub(super) fn done(
    catalog: &ComponentCatalog,
    changes: &[FolderChange<'_>],
    copies: &[InstalledCopy<'_>],
    ignored: &[String],
    moved_pin: Option<&str>,
) -> Message {
    if changes.is_empty() && moved_pin.is_none() {
        return Message::new(Level::Fine, "Nothing to do.");
    }
    let conflicts: Vec<Step> = changes.iter().flat_map(conflicts).collect();
    let (level, end) = match conflicts.len() {
        0 => (Level::Fine, ".".to_owned()),
        1 => (Level::Attention, "; 1 file has conflicts.".to_owned()),
        count => (Level::Attention, format!("; {count} files have conflicts.")),
    };
    let mut message = Message::new(level, headline(changes, moved_pin).words(end))
        .about("Nothing is committed, and no node has changed.");
    message.steps = conflicts;
    message.steps.extend(actions(changes, copies));
    // A new dependency with the role of an updated component has its nodes already.
    let updated = changes.iter().filter(|change| !change.before.is_empty());
    let placed =
        Vec::from_iter(updated.filter_map(|change| Some(catalog.definition(&change.name)?.on)));
    let added = changes.iter().filter(|change| change.before.is_empty());
    let selectors = added
        .filter_map(|change| Some((change.name.as_str(), catalog.definition(&change.name)?.on)))
        .filter(|(_, on)| *on == Selector::All || !placed.contains(on));
    message.steps.extend(placement(&Vec::from_iter(selectors)));
    message.steps.extend(add_ignored(ignored));
    let needs_secrets = changes
        .iter()
        .filter(|change| change.before.is_empty())
        .filter_map(|change| catalog.definition(&change.name))
        .any(|added| added.has_generated_secrets());
    let commit = if needs_secrets {
        message = message.step(Step::new("Generate the secrets:").command("windlass secret make"));
        "git add . && git commit"
    } else if moved_pin.is_some() || changes.iter().any(|change| change.is_pinned) {
        "git add . && git commit"
    } else {
        "git add components && git commit"
    };
    message = message
        .step(Step::new("See what changes on the nodes:").command("windlass diff"))
        .step(Step::new("Commit, with the new files:").command(commit));
    message.steps.extend(moved_pin.map(|_| worker_step(copies)));
    message
}

pub(super) fn add_ignored(ignored: &[String]) -> Option<Step> {
    let paths: Vec<String> = ignored.iter().map(|path| quoted(path)).collect();
    let command = format!("git add --force {}", paths.join(" "));
    (!paths.is_empty()).then(|| Step::new("Add the files that Git ignores:").command(command))
}

/// An older worker refuses a new pin.
pub(super) fn worker_step(copies: &[InstalledCopy<'_>]) -> Step {
    let text = "Upgrade any older worker before you push";
    if copies.iter().any(|copy| copy.name == "windlass-worker") {
        return Step::new(format!("{text}:")).command("windlass worker install");
    }
    Step::new(format!("{text}."))
}

/// Offered to a repository that has unmodified copies and no pin.
pub(super) fn pin_option(updater: &CopyUpdater<'_, '_>) -> Option<Step> {
    let is_unmodified = |copy: &InstalledCopy<'_>| {
        matches!(copy.lineage, Lineage::Known(_) | Lineage::Unreleased(_)) && !copy.is_modified
    };
    let step = Step::new("Replace unmodified copies with a pin:").command("windlass component pin");
    (updater.pin.is_none() && updater.copies.iter().any(is_unmodified)).then_some(step)
}

/// A sentence for each problem that the update corrects. That of types would repeat for every copy.
pub(super) fn fixes(changes: &[FolderChange<'_>]) -> Vec<Text> {
    let mut sentences = Vec::new();
    for change in changes {
        for fix in &change.fixes {
            let words = match fix.kind {
                FixKind::Security => "Fixed in {} (security): ",
                FixKind::Data => "Fixed in {} (data): ",
                FixKind::Other => "Fixed in {}: ",
                FixKind::Types => continue,
            };
            let text = Text::fill(words, [&change.name]).join(Text::told(&fix.problem));
            sentences.push(text.ended());
        }
    }
    sentences
}

pub(super) fn newer(copies: &[InstalledCopy<'_>]) -> Option<Text> {
    let names: Vec<&String> = copies
        .iter()
        .filter(|copy| matches!(copy.lineage, Lineage::Newer))
        .map(|copy| &copy.name)
        .collect();
    let text = Text::from("A newer Windlass wrote ").join(Text::list(&names, MOST_NAMES));
    (!names.is_empty()).then(|| text.words("; this one does not downgrade."))
}

/// "Updated firewall and sshd; added netfilter"
fn headline(changes: &[FolderChange<'_>], moved_pin: Option<&str>) -> Text {
    let [mut updated, mut added, mut recorded] = [const { BTreeSet::new() }; 3];
    for change in changes {
        let group = if change.before.is_empty() {
            &mut added
        } else if change.before == change.after.files {
            &mut recorded
        } else {
            &mut updated
        };
        group.insert(change.name.as_str());
    }
    let mut text = match moved_pin {
        Some(THIS_RELEASE) => Text::fill("Moved the pin to this build of {}", [THIS_RELEASE]),
        Some(old) => Text::fill("Moved the pin from {} to {}", [old, THIS_RELEASE]),
        None => Text::default(),
    };
    for (first, later, names) in [
        ("Updated ", "; updated ", updated),
        ("Added ", "; added ", added),
        ("Recorded the base of ", "; recorded the base of ", recorded),
    ] {
        if !names.is_empty() {
            let verb = if text.is_empty() { first } else { later };
            text = text.words(verb).join(Text::list(names, MOST_NAMES));
        }
    }
    text
}

fn conflicts<'a>(change: &'a FolderChange<'_>) -> impl Iterator<Item = Step> + 'a {
    change.after.conflicts.iter().map(|(file, conflict)| {
        let words = match conflict {
            FileConflict::SameLines => "Resolve {}: you and the update changed the same lines.",
            FileConflict::BothAdded => "Resolve {}: you and the update both added this file.",
            FileConflict::NoBase => {
                "Resolve {}: its base was never committed, so every difference is marked."
            }
            FileConflict::DeletedByOwner => {
                "Resolve {}: you deleted it, and the update changes it."
            }
            FileConflict::DeletedByUpdate => {
                "Resolve {}: the update deletes it. Move your changes elsewhere, then delete it."
            }
            FileConflict::Binary => {
                "Keep one of the binary files named in {}, then delete that note."
            }
        };
        Step::new(Text::fill(words, [change.path_of(file)]))
    })
}

/// Which nodes get the added components. A role that several of them share is named once.
fn placement(added: &[(&str, Selector)]) -> Vec<Step> {
    let (mut needed, mut everywhere, mut choices) = (BTreeSet::new(), Vec::new(), Vec::new());
    for (name, selector) in added {
        match selector {
            Selector::Role(role) => needed.extend([role.as_str()]),
            Selector::Roles(roles) => choices.push((
                *name,
                Vec::from_iter(roles.iter().map(|role| role.as_str())),
            )),
            Selector::All => everywhere.push(*name),
            Selector::Nodes(_) => {}
        }
    }
    let mut steps = Vec::new();
    if !needed.is_empty() {
        let text = Text::from("Add ").join(Text::list(&needed, MOST_NAMES));
        steps.push(text.words(" to the roles of the nodes that you choose, in nodes/."));
    }
    for (name, roles) in choices {
        if !roles.iter().any(|role| needed.contains(role)) {
            let words = "Give the role {} to the nodes that should run {}.";
            steps.push(Text::fill(words, [&roles.join(" or "), name]));
        } else {
            let further = Vec::from_iter(roles.into_iter().filter(|role| !needed.contains(role)));
            let text = Text::fill(
                "Nodes with the role {} also get {}.",
                [&further.join(" or "), name],
            );
            steps.extend((!further.is_empty()).then_some(text));
        }
    }
    if !everywhere.is_empty() {
        steps.push(
            Text::from("Review what every node gets: ")
                .join(Text::list(everywhere, MOST_NAMES))
                .ended(),
        );
    }
    steps.into_iter().map(Step::new).collect()
}
