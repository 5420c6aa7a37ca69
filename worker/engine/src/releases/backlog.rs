//! Divides what the branch has beyond the nodes into changes that stand or fall alone.

use std::collections::BTreeSet;

use windlass_model::encrypted_secrets::FOLDER as SECRETS;
use windlass_model::release::RolledFiles;

use super::files::{application_of, is_definition, stack_of};
use super::state::AppChange;

/// Of one change. The nodes send their record with every health check.
const MOST_COMMITS: usize = 50;

/// Marks the commits of `windlass revoke` that give a secret a new value, or its old one back.
pub const RENEWAL_TRAILER: &str = "Renewal";

/// The cluster's repository.
pub trait BranchHistory {
    /// The areas that differ. `None` if a commit cannot be read.
    fn changed(&self, one: &str, other: &str) -> Option<BTreeSet<String>>;
    /// The commits after `from` without merges, the oldest first, each with the areas it changed.
    fn commits(&self, from: &str, to: &str) -> Vec<(String, BTreeSet<String>)>;
    /// Also if they are the same commit.
    fn contains(&self, newer: &str, older: &str) -> bool;
    fn stacks(&self, commit: &str) -> BTreeSet<String>;
    /// Whether it has the signature that the cluster may require.
    fn is_trusted(&self, commit: &str) -> bool;
    /// Whether it has the `RENEWAL_TRAILER`.
    fn is_renewal(&self, commit: &str) -> bool;
}

pub struct ReleaseBacklog<'a> {
    pub(super) live: &'a RolledFiles,
    head: &'a str,
    /// The changes that were left out, and that no commit has touched since.
    pub kept: Vec<AppChange>,
    touched: Vec<&'a AppChange>,
    /// The other areas that differ from the nodes.
    pub(super) fresh: BTreeSet<String>,
    stacks: BTreeSet<String>,
}

impl<'a> ReleaseBacklog<'a> {
    /// `None` if Git does not have what the nodes run.
    pub fn of(
        live: &'a RolledFiles,
        left_out: &'a [AppChange],
        history: &dyn BranchHistory,
        head: &'a str,
    ) -> Option<Self> {
        let mut fresh = differing(live, history, head)?;
        let mut stacks = history.stacks(head);
        let removed = fresh.iter().filter_map(|area| stack_of(area));
        stacks.extend(removed.map(str::to_owned));
        let (kept, touched): (Vec<_>, Vec<_>) = left_out.iter().partition(|change| {
            let since = changed_since(change, history, head);
            since.is_some_and(|areas| !may_correct(change, &areas, &stacks))
        });
        fresh.retain(|area| !kept.iter().any(|change| change.areas.contains(area)));
        Some(Self {
            live,
            head,
            kept: kept.into_iter().cloned().collect(),
            touched,
            fresh,
            stacks,
        })
    }

    /// The newest commit without the kept changes.
    pub fn without_kept(&self) -> RolledFiles {
        self.without(self.head, self.kept.iter().flat_map(|change| &change.areas))
    }

    fn without<'s>(&self, commit: &str, areas: impl Iterator<Item = &'s String>) -> RolledFiles {
        let mut files = RolledFiles::whole(commit);
        let origins = areas.map(|area| (area.clone(), self.live.origin(area).to_owned()));
        files.earlier.extend(origins);
        files
    }

    /// What runs, with this one change. It is named after the change's own commit where that is
    /// newer than the nodes, so that its report names no other application's push.
    pub(super) fn with_only(
        &self,
        change: &AppChange,
        history: &dyn BranchHistory,
    ) -> Option<RolledFiles> {
        let fits = |commit: &&str| {
            let since = history.changed(commit, self.head);
            since.is_some_and(|areas| areas.is_disjoint(&change.areas))
                && history.contains(commit, &self.live.commit)
                && history.contains(self.head, commit)
                && history.is_trusted(commit)
        };
        let commit = [change.commit(), &self.live.commit].into_iter().find(fits);
        let commit = commit.unwrap_or(self.head);
        let areas = differing(self.live, history, commit)?;
        Some(self.without(commit, areas.difference(&change.areas)))
    }

    pub(super) fn has_only_applications(&self) -> bool {
        let mut areas = self.fresh.iter();
        areas.all(|area| application_of(area, &self.stacks).is_some())
    }

    /// A commit is never divided, and neither are the commits to one application. Without an
    /// application's file there is no release to leave out.
    pub(super) fn fresh_changes(&self, history: &dyn BranchHistory) -> Vec<AppChange> {
        if self.applications(&self.fresh).is_empty() {
            return Vec::new();
        }
        let earlier = self.touched.iter();
        let earlier = earlier.map(|change| (change.commits.clone(), change.areas.clone()));
        let commits = history.commits(&self.live.commit, self.head).into_iter();
        let mut parts = Vec::from_iter(earlier.chain(commits.map(|(id, areas)| (vec![id], areas))));
        // A merge can change a file that none of its commits has changed.
        let mut rest = self.fresh.clone();
        rest.retain(|area| parts.iter().all(|(_, areas)| !areas.contains(area)));
        parts.push((vec![self.head.to_owned()], rest));

        let mut changes: Vec<AppChange> = Vec::new();
        for (commits, mut areas) in parts {
            areas.retain(|area| self.fresh.contains(area));
            if areas.is_empty() {
                continue;
            }
            let own = self.applications(&areas);
            let is_related = |it: &mut AppChange| !self.applications(&it.areas).is_disjoint(&own);
            let mut related = Vec::from_iter(changes.extract_if(.., is_related));
            related.push(AppChange {
                areas,
                commits,
                ..AppChange::default()
            });
            changes.push(self.joined(related));
        }
        match changes.len() > 1 && self.has_only_applications() {
            true => changes,
            false => vec![self.as_one(changes)],
        }
    }

    fn applications<'s>(&'s self, areas: &'s BTreeSet<String>) -> BTreeSet<&'s str> {
        let areas = areas.iter();
        areas
            .filter_map(|area| application_of(area, &self.stacks))
            .collect()
    }

    /// One change that has the newest commit as its name.
    pub(super) fn as_one(&self, mut changes: Vec<AppChange>) -> AppChange {
        changes.push(AppChange {
            areas: self.fresh.clone(),
            commits: vec![self.head.to_owned()],
            ..AppChange::default()
        });
        self.joined(changes)
    }

    fn joined(&self, changes: Vec<AppChange>) -> AppChange {
        let mut all = AppChange {
            head: self.head.to_owned(),
            ..AppChange::default()
        };
        for change in changes {
            all.areas.extend(change.areas);
            all.commits.retain(|id| !change.commits.contains(id));
            all.commits.extend(change.commits);
        }
        let too_old = all.commits.len().saturating_sub(MOST_COMMITS);
        all.commits.drain(..too_old);
        all
    }
}

/// The areas in which a commit differs from what runs.
fn differing(
    live: &RolledFiles,
    history: &dyn BranchHistory,
    commit: &str,
) -> Option<BTreeSet<String>> {
    let mut areas = history.changed(&live.commit, commit)?;
    areas.retain(|area| is_definition(area) && !live.earlier.contains_key(area));
    for (area, origin) in &live.earlier {
        areas.extend(history.changed(origin, commit)?.take(area));
    }
    Some(areas)
}

/// Leaves out the secrets that were only renewed, so that the running version gets them, and no
/// failed release holds them up.
fn changed_since(
    change: &AppChange,
    history: &dyn BranchHistory,
    head: &str,
) -> Option<BTreeSet<String>> {
    let mut areas = history.changed(&change.head, head)?;
    if areas.iter().any(|area| area.starts_with(SECRETS)) {
        let commits = history.commits(&change.head, head);
        areas.retain(|area| {
            let mut own = commits
                .iter()
                .filter(|(_, it)| it.contains(area))
                .peekable();
            let is_renewed = own.peek().is_some() && own.all(|(id, _)| history.is_renewal(id));
            change.areas.contains(area) || !(area.starts_with(SECRETS) && is_renewed)
        });
    }
    Some(areas)
}

/// Whether these areas include one of the change's own, one of its applications', or a registry.
fn may_correct(change: &AppChange, areas: &BTreeSet<String>, stacks: &BTreeSet<String>) -> bool {
    areas.iter().any(|area| {
        let mut own = change.areas.iter().map(|it| application_of(it, stacks));
        change.areas.contains(area)
            || area.starts_with("registries/")
            || application_of(area, stacks).is_some_and(|name| own.any(|it| it == Some(name)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The commit `new` follows `old`, and changes this area.
    struct OneCommit(&'static str);

    impl BranchHistory for OneCommit {
        fn changed(&self, one: &str, other: &str) -> Option<BTreeSet<String>> {
            Some(BTreeSet::from_iter((one != other).then(|| self.0.into())))
        }

        fn commits(&self, _: &str, to: &str) -> Vec<(String, BTreeSet<String>)> {
            vec![(to.to_owned(), [self.0.to_owned()].into())]
        }

        fn contains(&self, newer: &str, older: &str) -> bool {
            newer == "new" || older == "old"
        }

        fn stacks(&self, _: &str) -> BTreeSet<String> {
            ["shop".to_owned()].into()
        }

        fn is_trusted(&self, _: &str) -> bool {
            true
        }

        fn is_renewal(&self, _: &str) -> bool {
            self.0.ends_with("_db.age")
        }
    }

    #[test]
    fn a_renewed_password_rolls_without_the_failed_release_unless_it_is_part_of_it() {
        let live = RolledFiles::whole("old");
        for (failed, area, is_kept) in [
            ("stacks/shop/", "secrets/shop_db.age", true),
            ("stacks/shop/", "secrets/shop_token.age", false),
            ("secrets/shop_db.age", "secrets/shop_db.age", false),
        ] {
            let left_out = [AppChange {
                areas: [failed.to_owned()].into(),
                head: "old".to_owned(),
                ..AppChange::default()
            }];
            let backlog = ReleaseBacklog::of(&live, &left_out, &OneCommit(area), "new").unwrap();
            assert_eq!(backlog.kept.len(), usize::from(is_kept), "{failed} {area}");
            assert_eq!(Vec::from_iter(&backlog.fresh), [area]);
        }
    }

    #[test]
    fn an_application_s_secret_or_site_is_a_release_without_its_stack() {
        let live = RolledFiles::whole("old");
        for (area, subjects) in [
            ("stacks/shop/", &["shop"][..]),
            ("secrets/shop_key.age", &["secrets/shop_key.age"]),
            ("sites/shop.yaml", &["sites/shop.yaml"]),
            ("sites/www.yaml", &[]),
            ("cluster.yaml", &[]),
        ] {
            let history = OneCommit(area);
            let backlog = ReleaseBacklog::of(&live, &[], &history, "new").unwrap();
            let changes = backlog.fresh_changes(&history);
            let found = Vec::from_iter(changes.iter().flat_map(AppChange::subjects));
            assert_eq!(found, subjects, "{area}");
        }
    }
}
