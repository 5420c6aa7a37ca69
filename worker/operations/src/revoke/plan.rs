//! Decides which secrets are renewed in which order, which must wait, and which are left to the
//! owner. A secret counts as renewed only where the nodes have its new value.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::ids::{ComponentName, NodeName};
use windlass_render::component::secret_entry::SecretRenewal;

/// What the definitions say about a secret.
#[derive(Debug, Clone, Default)]
pub(super) struct SecretUse {
    pub(super) is_generated: bool,
    /// A worker takes it from a file of its own instead of the repository.
    pub(super) is_given: bool,
    /// The component that declares how to renew it.
    pub(super) renewer: Option<(ComponentName, SecretRenewal)>,
    /// A place that uses it in a way that this declaration does not cover.
    pub(super) other_use: Option<String>,
}

/// How many new values a secret has had since the revocation.
#[derive(Debug, Clone, Default)]
pub(super) struct SecretProgress {
    pub(super) in_git: usize,
    /// The nodes whose release depends on it. `None` stands for an unreachable one.
    pub(super) on_nodes: BTreeMap<NodeName, Option<usize>>,
}

/// One secret, or the secrets that each node has under one name.
#[derive(Debug)]
pub(super) struct Renewal {
    pub(super) component: ComponentName,
    pub(super) how: SecretRenewal,
    pub(super) secrets: Vec<String>,
    /// The secrets that each roll renews. Empty once the reachable nodes have them all.
    pub(super) rolls: Vec<Vec<String>>,
    /// The reachable nodes that lack a new value.
    pub(super) behind: BTreeSet<NodeName>,
    pub(super) unreachable: BTreeSet<NodeName>,
    /// It cannot be proven without the unreachable nodes.
    pub(super) is_postponed: bool,
    /// The secrets whose newest value has reached no node.
    pub(super) undeployed: Vec<String>,
}

/// Why only the owner can renew a secret.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum OwnerReason {
    NotGenerated,
    /// No component declares that a new value is harmless.
    MayEncryptData,
    /// With the place.
    OtherUse(String),
    /// With the component's note.
    Manual(String),
    WorkerFile,
    Kept,
    /// The owner has committed a new value, which the nodes lack.
    NotRolledOut,
}

#[derive(Debug, Default)]
pub(super) struct RenewalPlan {
    pub(super) renewals: Vec<Renewal>,
    pub(super) left: BTreeMap<String, OwnerReason>,
}

/// `wireguard` stands for `wireguard.vps1` too.
pub(super) fn is_named(secret: &str, word: &str) -> bool {
    secret == word || family(secret) == word
}

pub(super) fn family(secret: &str) -> &str {
    secret.split('.').next().unwrap_or(secret)
}

impl SecretProgress {
    fn answers(&self) -> impl Iterator<Item = usize> {
        self.on_nodes.values().flatten().copied()
    }

    /// Where no node answers, another value would prove no more than the one in Git.
    fn level(&self) -> usize {
        self.answers().min().unwrap_or(self.in_git)
    }
}

impl SecretUse {
    fn renewer(&self, is_kept: bool) -> Result<&(ComponentName, SecretRenewal), OwnerReason> {
        match (&self.renewer, &self.other_use) {
            _ if self.is_given => Err(OwnerReason::WorkerFile),
            _ if is_kept => Err(OwnerReason::Kept),
            _ if !self.is_generated => Err(OwnerReason::NotGenerated),
            (None, _) => Err(OwnerReason::MayEncryptData),
            (Some((_, how)), _) if how.manual => Err(OwnerReason::Manual(how.note.clone())),
            (Some(_), Some(place)) => Err(OwnerReason::OtherUse(place.clone())),
            (Some(renewer), None) => Ok(renewer),
        }
    }
}

impl RenewalPlan {
    /// `keep` has the names after `--keep`.
    pub(super) fn new(
        uses: &BTreeMap<String, SecretUse>,
        progress: &BTreeMap<String, SecretProgress>,
        keep: &[String],
    ) -> Self {
        let (mut plan, mut families) = (Self::default(), BTreeMap::new());
        for (name, progress) in progress {
            let Some(used) = uses.get(name) else { continue };
            match used.renewer(keep.iter().any(|word| is_named(name, word))) {
                Ok((component, how)) => {
                    let key = (how.order, component, family(name));
                    let (_, secrets) = families.entry(key).or_insert((how, Vec::new()));
                    secrets.push((name, progress));
                }
                Err(_) if progress.level() > 0 => {}
                Err(_) if progress.in_git > 0 => {
                    plan.left.insert(name.clone(), OwnerReason::NotRolledOut);
                }
                Err(reason) => drop(plan.left.insert(name.clone(), reason)),
            }
        }
        for ((_, component, _), (how, secrets)) in families {
            plan.renewals.push(Renewal::new(component, how, &secrets));
        }
        plan
    }

    pub(super) fn renewal_of(self, secret: &str) -> Option<Renewal> {
        let mut renewals = self.renewals.into_iter();
        renewals.find(|renewal| renewal.secrets.iter().any(|name| name == secret))
    }
}

impl Renewal {
    fn new(
        component: &ComponentName,
        how: &SecretRenewal,
        secrets: &[(&String, &SecretProgress)],
    ) -> Self {
        let needed = 1 + usize::from(how.twice);
        let names = |is_wanted: &dyn Fn(&SecretProgress) -> bool| {
            let wanted = secrets.iter().filter(|(_, progress)| is_wanted(progress));
            Vec::from_iter(wanted.map(|(name, _)| (*name).clone()))
        };
        let nodes = |is_wanted: &dyn Fn(Option<usize>) -> bool| {
            let all = secrets.iter().flat_map(|(_, progress)| &progress.on_nodes);
            let wanted = all.filter(|(_, level)| is_wanted(**level));
            BTreeSet::from_iter(wanted.map(|(node, _)| node.clone()))
        };
        let rolls = (0..needed).map(|roll| names(&|it| it.level() <= roll));
        let rolls = Vec::from_iter(rolls.filter(|names| !names.is_empty()));
        let unreachable = nodes(&|level| level.is_none());
        let has_tasks = how.before.is_some() || how.after.is_some();
        let is_unseen = nodes(&|level| level.is_some()).is_empty();
        Self {
            component: component.clone(),
            how: how.clone(),
            secrets: names(&|_| true),
            behind: nodes(&|level| level.is_some_and(|it| it < needed)),
            is_postponed: !rolls.is_empty() && !unreachable.is_empty() && (has_tasks || is_unseen),
            undeployed: names(&|it| it.answers().max().is_some_and(|newest| newest < it.in_git)),
            unreachable,
            rolls,
        }
    }

    pub(super) fn is_on_all_nodes(&self) -> bool {
        self.rolls.is_empty() && self.unreachable.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn declared(yaml: &str) -> SecretUse {
        let how = windlass_model::yaml::from_str(yaml).unwrap();
        SecretUse {
            is_generated: true,
            renewer: Some(("own".parse().unwrap(), how)),
            ..SecretUse::default()
        }
    }

    /// `1: 0 -` is one new value in Git, none on the node a, and an unreachable node b.
    fn progress(text: &str) -> SecretProgress {
        let (in_git, levels) = text.split_once(':').unwrap();
        let nodes = ["a", "b", "c"].map(|name| name.parse().unwrap());
        let levels = levels.split_whitespace().map(|level| level.parse().ok());
        SecretProgress {
            in_git: in_git.parse().unwrap(),
            on_nodes: nodes.into_iter().zip(levels).collect(),
        }
    }

    fn plan(secrets: &[(&str, SecretUse, &str)], keep: &[String]) -> RenewalPlan {
        let uses = secrets.iter().map(|it| (it.0.to_owned(), it.1.clone()));
        let all = secrets.iter().map(|it| (it.0.to_owned(), progress(it.2)));
        RenewalPlan::new(&uses.collect(), &all.collect(), keep)
    }

    fn summary(renewal: &Renewal) -> String {
        let words = [
            (renewal.is_on_all_nodes(), "done".to_owned()),
            (!renewal.undeployed.is_empty(), "undeployed".to_owned()),
            (renewal.is_postponed, "postponed".to_owned()),
            (
                !renewal.rolls.is_empty(),
                format!("rolls={}", renewal.rolls.len()),
            ),
        ];
        let words = words
            .into_iter()
            .filter_map(|(is, word)| is.then_some(word));
        let behind = renewal.behind.iter().map(|node| format!("behind={node}"));
        let down = renewal
            .unreachable
            .iter()
            .map(|node| format!("down={node}"));
        Vec::from_iter(words.chain(behind).chain(down)).join(" ")
    }

    #[test]
    fn only_the_nodes_make_a_renewal_done() {
        const OFFSITE: &str = "{ before: add-password, after: drop-passwords }";
        const TWICE: &str = "{ twice: true }";
        #[rustfmt::skip]
        let situations = [
            ("nothing has happened yet",        "{}",    "0: 0",   "rolls=1 behind=a"),
            ("all nodes have it",               "{}",    "1: 1 1", "done"),
            ("its roll was left out",           "{}",    "1: 0",   "undeployed rolls=1 behind=a"),
            ("it was taken back or reverted",   "{}",    "0: 0",   "rolls=1 behind=a"),
            ("a node was rolled back",          "{}",    "1: 1 0", "rolls=1 behind=b"),
            ("one of its nodes is down",        "{}",    "0: 0 -", "rolls=1 behind=a down=b"),
            ("only that node lacks it",         "{}",    "1: 1 -", "down=b"),
            ("its only node is down",           "{}",    "0: -",   "postponed rolls=1 down=a"),
            ("that node has yet to get it",     "{}",    "1: -",   "down=a"),
            ("the store is down",               OFFSITE, "0: -",   "postponed rolls=1 down=a"),
            ("one of two stores is down",       OFFSITE, "0: 0 -", "postponed rolls=1 behind=a down=b"),
            ("the previous key is trusted too", TWICE,   "0: 0",   "rolls=2 behind=a"),
            ("its second roll has failed",      TWICE,   "2: 1",   "undeployed rolls=1 behind=a"),
            ("both rolls are through",          TWICE,   "2: 2",   "done"),
            ("no node uses it",                 "{}",    "1:",     "done"),
        ];
        for (situation, how, levels, expected) in situations {
            let plan = plan(&[("s", declared(how), levels)], &[]);
            assert_eq!(summary(&plan.renewals[0]), expected, "{situation}");
        }
    }

    #[test]
    fn each_secret_stands_alone_in_its_declared_order() {
        let secrets = [
            ("backup_offsite", declared("{ order: 1 }"), "0: 0"),
            ("shop_db", declared("{}"), "0: -"),
            ("wiki_db", declared("{}"), "0: 0"),
            ("wireguard.a", declared("{ order: -1 }"), "1: 1 1"),
            ("wireguard.b", declared("{ order: -1 }"), "0: 0 0"),
        ];
        let renewals = plan(&secrets, &[]).renewals;
        let rolls = renewals
            .iter()
            .map(|it| (it.rolls.concat().join(" "), it.is_postponed));
        let expected = [
            ("wireguard.b", false),
            ("shop_db", true),
            ("wiki_db", false),
            ("backup_offsite", false),
        ];
        assert_eq!(
            Vec::from_iter(rolls),
            expected.map(|it| (it.0.to_owned(), it.1))
        );
    }

    #[test]
    fn what_we_do_not_know_is_left_to_the_owner() {
        use OwnerReason::{
            Kept, Manual, MayEncryptData, NotGenerated, NotRolledOut, OtherUse, WorkerFile,
        };
        let with = |change: fn(&mut SecretUse)| {
            let mut used = declared("{}");
            change(&mut used);
            used
        };
        let token = with(|it| it.is_generated = false);
        for (name, used, levels, expected) in [
            (
                "s",
                with(|it| it.other_use = Some("KEY".into())),
                "0: 0",
                Some(OtherUse("KEY".into())),
            ),
            (
                "s",
                with(|it| it.renewer = None),
                "0: 0",
                Some(MayEncryptData),
            ),
            ("s", with(|it| it.is_given = true), "0: 0", Some(WorkerFile)),
            (
                "s",
                declared("{ manual: true, note: Ask. }"),
                "0: 0",
                Some(Manual("Ask.".into())),
            ),
            ("kept.a", declared("{}"), "0: 0", Some(Kept)),
            ("s", token.clone(), "0: 0", Some(NotGenerated)),
            ("s", token.clone(), "1: 0", Some(NotRolledOut)),
            ("s", token, "1: 1", None),
        ] {
            let mut plan = plan(&[(name, used, levels)], &["kept".to_owned()]);
            assert!(plan.renewals.is_empty());
            assert_eq!(plan.left.remove(name), expected);
        }
    }
}
