//! Reverts an application's failed release, so that a command changes the version that runs.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::Value;
use windlass_engine::releases::{application_of, stack_of};
use windlass_model::encrypted_secrets::FOLDER as SECRETS;
use windlass_model::pin::CLUSTER;
use windlass_model::release::area_of;
use windlass_model::snapshot::Snapshot;
use windlass_report::report::escape::clean_lines;
use windlass_report::report::message::Text;

use super::records::live_snapshot;
use super::setback::Setback;
use crate::app::compose::stack_files::ReleasedStack;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;

/// A commit of its own, so that `git revert` brings the release back.
pub(crate) struct ReleaseRevert {
    pub(crate) change: RepoChange,
    pub(crate) subject: String,
    pub(crate) sentences: Vec<Text>,
}

/// The definitions in the checkout, in the roll that was rolled back, and on the nodes.
struct Sides<'a> {
    committed: &'a Snapshot,
    tried: &'a Snapshot,
    live: &'a Snapshot,
}

impl ReleaseRevert {
    pub(crate) fn of(session: &Checkout, setback: &Setback) -> Result<Self> {
        let (name, mut change) = (&setback.name, RepoChange::open(session)?);
        let live = live_snapshot(session, &setback.live)?;
        let sides = Sides {
            committed: &*session.snapshot(Some("HEAD"))?,
            tried: &*session.snapshot(Some(&setback.tried))?,
            live: &live,
        };
        let paths = sides.reverted(name, &setback.areas);
        for path in &paths {
            match live.file(path) {
                Some(content) => change.put(path, content),
                None => change.delete(path),
            }
        }
        // The nodes have the running version's image, so missing sources must not stop the command.
        if let Err(error) = ReleasedStack::open(&change, name)?.restore_dropped(session, name) {
            let warning = clean_lines(&format!("warning: {error:#}"));
            session.console().error(&warning);
        }
        let mut sentences = vec![
            Text::fill(
                "A failed release has left {} on the version {}, so an extra commit reverts what is not live: ",
                [name, &setback.running.version.name],
            )
            .join(setback.listed_changes())
            .ended(),
        ];
        let others = sides.other_applications(name, &paths);
        let mut kept = setback.areas.clone();
        kept.retain(|area| sides.application(area).is_none());
        for (words, list) in [
            (
                "It also reverts what has failed with it in ",
                Text::list(others, 5),
            ),
            (
                "These were rolled back with it, and are deployed again: ",
                Text::list(kept, 5),
            ),
        ] {
            sentences.extend((!list.is_empty()).then(|| Text::from(words).join(list).ended()));
        }
        Ok(Self {
            change,
            subject: format!("Revert the failed release of {name}"),
            sentences,
        })
    }
}

impl Sides<'_> {
    /// The paths that get their live content. `areas` have failed together.
    fn reverted(&self, name: &str, areas: &BTreeSet<String>) -> Vec<String> {
        let (committed, live) = (self.committed, self.live);
        let edited = BTreeSet::from_iter(differing(committed, self.tried).map(|it| area_of(it)));
        let (stacks, has_same_keys) = (self.stacks(), recipients(committed) == recipients(live));
        let paths = differing(committed, live).filter(|path| {
            let (area, owner) = (area_of(path), application_of(path, &stacks));
            let is_as_tried = !edited.contains(area);
            let has_failed =
                owner == Some(name) || owner.is_some() && areas.contains(area) && is_as_tried;
            // A new secret harms nothing, and an old file must not undo a change of the recipients.
            let is_spared = path.starts_with(SECRETS)
                && !(live.file(path).is_some() && is_as_tried && has_same_keys);
            has_failed && !is_spared
        });
        paths.cloned().collect()
    }

    fn other_applications(&self, name: &str, paths: &[String]) -> BTreeSet<String> {
        let stacks = self.stacks();
        let owners = paths
            .iter()
            .filter_map(|path| application_of(path, &stacks));
        owners.filter(|it| *it != name).map(str::to_owned).collect()
    }

    fn stacks(&self) -> BTreeSet<String> {
        let paths = self
            .committed
            .entries
            .keys()
            .chain(self.live.entries.keys());
        paths
            .filter_map(|path| stack_of(path))
            .map(str::to_owned)
            .collect()
    }

    fn application(&self, area: &str) -> Option<String> {
        application_of(area, &self.stacks()).map(str::to_owned)
    }
}

fn differing<'a>(one: &'a Snapshot, other: &'a Snapshot) -> impl Iterator<Item = &'a String> {
    let paths = BTreeSet::from_iter(one.entries.keys().chain(other.entries.keys()));
    paths
        .into_iter()
        .filter(move |path| one.entries.get(*path) != other.entries.get(*path))
}

fn recipients(snapshot: &Snapshot) -> Option<Value> {
    yaml_edit::get(str::from_utf8(snapshot.file(CLUSTER)?).ok()?, &["secrets"])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The live files, with those of `changes`, each as PATH=CONTENT.
    fn snapshot(changes: &str) -> Snapshot {
        let live = "cluster.yaml=secrets:\t[a] stacks/shop/c=1 stacks/wiki/c=1 sites/shop.yaml=1 secrets/shop_key.age=1";
        let words = live.split(' ').chain(changes.split(' '));
        let mut snapshot = Snapshot::default();
        for (path, text) in words.filter_map(|word| word.split_once('=')) {
            let text = text.replace('\t', " ");
            let file = Snapshot::of_texts("", [(path, text.as_str())]);
            snapshot.entries.extend(file.entries);
        }
        snapshot
    }

    #[test]
    fn another_application_is_named_for_any_of_its_files() {
        let live = &snapshot("");
        let sides = Sides {
            committed: live,
            tried: live,
            live,
        };
        for other in ["stacks/wiki/c", "sites/wiki.yaml", "secrets/wiki_key.age"] {
            let paths = ["sites/shop.yaml", other].map(str::to_owned);
            let found = sides.other_applications("shop", &paths);
            assert_eq!(Vec::from_iter(found), ["wiki"], "{other}");
        }
    }

    #[test]
    fn only_what_has_failed_is_reverted() {
        let (shop, wiki, key) = ("stacks/shop/c", "stacks/wiki/c", "secrets/shop_key.age");
        for (tried, later, areas, expected) in [
            ("stacks/shop/c=2", "", "", vec![shop]),
            (
                "stacks/shop/new=2",
                "sites/shop.yaml=2",
                "",
                vec!["sites/shop.yaml", "stacks/shop/new"],
            ),
            ("stacks/shop/c=2 stacks/wiki/c=2", "", "", vec![shop]),
            (
                "stacks/shop/c=2 stacks/wiki/c=2",
                "",
                "stacks/wiki/",
                vec![shop, wiki],
            ),
            (
                "stacks/shop/c=2 stacks/wiki/c=2",
                "stacks/wiki/c=3",
                "stacks/wiki/",
                vec![shop],
            ),
            (
                "stacks/shop/c=2 nodes/vps2.yaml=2",
                "",
                "nodes/vps2.yaml",
                vec![shop],
            ),
            (
                "secrets/shop_key.age=2 secrets/shop_new.age=2",
                "",
                "",
                vec![key],
            ),
            (
                "secrets/shop_key.age=2",
                "secrets/shop_key.age=3",
                "",
                vec![],
            ),
            (
                "secrets/shop_key.age=2 cluster.yaml=secrets:\t[b]",
                "",
                "",
                vec![],
            ),
        ] {
            let sides = Sides {
                committed: &snapshot(&format!("{tried} {later}")),
                tried: &snapshot(tried),
                live: &snapshot(""),
            };
            let reverted = sides.reverted("shop", &[areas.to_owned()].into());
            assert_eq!(reverted, expected, "{tried}, then {later}");
        }
    }
}
