//! What each button would do now: in words for the person, and as the deed that follows a yes. Both
//! come from one reading of the state, so that they cannot disagree.

use serde::Deserialize;
use windlass_adapters::queue::{EventQueue as _, QueueEntry, RollbackRequest};
use windlass_adapters::store::latest_roll::LatestRoll;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_engine::releases::{AppChange, RollCause};
use windlass_model::ids::{ClusterName, NodeName};
use windlass_model::model::names::Label;
use windlass_report::report::message::Text;
use windlass_report::report::rollback::TakenCommit;

use super::deed::Deed;
use crate::deploy::releases::{UpcomingRoll, changed_applications};
use crate::overview::known::has_only_renewed;
use crate::web::ui::CommitSources;
use crate::worker_state::Api;

/// As many as the API lists.
const MOST_DEAD: u32 = 1000;
const MOST_NAMES: usize = 5;
const ONLY_RENEWED: &str = "The latest roll only renewed a certificate. To undo a release, run `windlass app rollback`, or push a revert.";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Button {
    Look,
    Retry,
    Renew,
    Replay,
    Forget,
    RollBack,
    Hold,
    Release,
}

/// The query of a button's address.
#[derive(Debug, Deserialize)]
pub(super) struct ButtonTarget {
    certificate: Option<Label>,
    event: Option<String>,
    node: Option<NodeName>,
}

#[derive(Debug)]
pub(super) struct Proposal {
    pub(super) question: Text,
    pub(super) effects: Vec<Text>,
    /// What the words leave out of the state that they rest on.
    pub(super) state: String,
    pub(super) deed: Deed,
}

/// A proposal, or why there is nothing to do.
pub(super) type ButtonOffer = Result<Proposal, Text>;

impl Button {
    pub(super) fn label(self) -> &'static str {
        match self {
            Self::Look => "Check now",
            Self::Retry => "Retry",
            Self::Renew => "Renew it",
            Self::Replay => "Replay it",
            Self::Forget => "Delete it",
            Self::RollBack => "Roll it back",
            Self::Hold => "Hold the branch",
            Self::Release => "Release the branch",
        }
    }

    /// The address of the view that shows what became of it.
    pub(super) fn view(self, cluster: &ClusterName) -> String {
        let view = match self {
            Self::Look | Self::Retry | Self::RollBack => "",
            Self::Renew => "/certificates",
            Self::Replay | Self::Forget | Self::Hold | Self::Release => "/waiting",
        };
        format!("/clusters/{cluster}{view}")
    }

    pub(super) async fn offer(
        self,
        (api, sources): (&Api, &CommitSources),
        cluster: &ClusterName,
        target: &ButtonTarget,
    ) -> anyhow::Result<ButtonOffer> {
        Ok(match self {
            Self::Look => Ok(look(cluster)),
            Self::Retry => retry(api, sources, cluster).await?,
            Self::Renew => renew(api, cluster, target.certificate.as_ref()),
            Self::Replay | Self::Forget => {
                let mut dead = api.queue.dead_letters(MOST_DEAD).await?.into_iter();
                let is_ours = |it: &QueueEntry| it.readable().is_none_or(|e| e.subject == *cluster);
                let found = dead.find(|it| Some(it.id()) == target.event.as_deref() && is_ours(it));
                let gone = "This event is not among the dead letters.";
                found.map_or_else(|| Err(gone.into()), |it| dead_event(self, &it))
            }
            Self::RollBack if api.live.get(cluster).is_some() => {
                Err("A roll is in progress. It can be rolled back when it has ended.".into())
            }
            Self::RollBack => match api.store.latest_roll(cluster).await? {
                Some(latest) if has_only_renewed(&latest) => Err(ONLY_RENEWED.into()),
                Some(latest) => {
                    let is_release = is_release(sources, &latest).await?;
                    let observation = api.live.observations().get(cluster).nodes;
                    let observed = observation.as_ref().map(|it| &it.facts.observed);
                    let node = target.node.as_ref();
                    let obstacle = observed.and_then(|it| overlaid(&latest, it, node));
                    obstacle.map_or_else(|| roll_back(latest, node, is_release), Err)
                }
                None => Err("This worker knows of no roll to roll back.".into()),
            },
            Self::Hold => hold(api, cluster).await?,
            Self::Release => release(api, sources, cluster).await?,
        })
    }
}

fn look(cluster: &ClusterName) -> Proposal {
    Proposal {
        question: Text::fill("Check {} now?", [cluster.as_str()]),
        effects: vec![
            "The worker fetches the branch and compares every node with its newest commit.".into(),
            "What differs is rolled, unless the policy, a hold or a quarantine forbids it.".into(),
        ],
        state: String::new(),
        deed: Deed::Look,
    }
}

async fn retry(
    api: &Api,
    sources: &CommitSources,
    cluster: &ClusterName,
) -> anyhow::Result<ButtonOffer> {
    let Some(roll) = upcoming(sources, cluster, RollCause::Retry).await? else {
        return Ok(Err("The worker has not seen a commit yet.".into()));
    };
    let quarantined = api.store.quarantined(cluster).await?;
    let lifted = quarantined.iter().map(|it| &it.reason);
    let lifted = lifted.map(|why| {
        Text::fill(
            "This lifts the quarantine of what was rolled back: {}.",
            [why],
        )
    });
    let mut effects: Vec<Text> = lifted.collect();
    effects.push(named(&roll, &roll.commit).words(" is rolled, with all checks and gates."));
    effects.extend(releases(&roll));
    if let Some(hold) = api.store.hold(cluster).await? {
        // The nodes' own memory of a rollback is lifted for one attempt, which the hold uses up.
        let words = "A new commit still waits, because {} holds the branch. A commit that was rolled back must be retried again after the release.";
        effects.push(Text::fill(words, [hold.by]));
    }
    let times = quarantined.iter().map(|it| (it.bundle, it.times));
    Ok(Ok(Proposal {
        question: Text::from("Retry ")
            .join(named(&roll, &roll.commit))
            .words("?"),
        effects,
        state: format!("{:?}", times.collect::<Vec<_>>()),
        deed: Deed::Retry,
    }))
}

fn renew(api: &Api, cluster: &ClusterName, name: Option<&Label>) -> ButtonOffer {
    let known = api.status_cache.get(cluster).into_iter();
    let mut known = known.flat_map(|status| status.certificates);
    let found = known.find(|it| Some(&it.name) == name);
    let certificate = found.ok_or("The worker knows no such certificate.")?;
    let name = certificate.name.as_str();
    if certificate.due.is_none() {
        let words = "The worker does not order {}. Replace its file or its secret.";
        return Err(Text::fill(words, [name]));
    }
    let names = [certificate.names.join(", ")];
    let mut effects = vec![
        Text::fill("The worker orders a new certificate for {}.", names),
        "It rolls it to the nodes, which serve the present one until then.".into(),
        "The order counts towards the CA's limits.".into(),
    ];
    let force = certificate.failure.is_some();
    if force {
        let words =
            "The last order failed. This one does not wait for that, unless the CA set a limit.";
        effects.push(words.into());
    }
    Ok(Proposal {
        question: Text::fill("Renew {}?", [name]),
        effects,
        state: certificate.in_use.map(|it| it.serial).unwrap_or_default(),
        deed: Deed::Renew(certificate.name, force),
    })
}

fn dead_event(button: Button, entry: &QueueEntry) -> ButtonOffer {
    let (id, kind) = (entry.id(), entry.readable().map(|event| event.kind.word()));
    let (verb, effect, deed) = match (button, kind) {
        (Button::Replay, None) => {
            return Err("This version of Windlass cannot read the event. Replay it at a worker that can, or delete it.".into());
        }
        (Button::Replay, Some(_)) => (
            "Replay",
            "A worker handles it again, with its attempts counted from zero.",
            Deed::Replay(id.to_owned()),
        ),
        _ => (
            "Delete",
            "It is deleted permanently, and no worker handles it.",
            Deed::Forget(id.to_owned()),
        ),
    };
    let question = format!("{verb} the {} event {{}}?", kind.unwrap_or("unreadable"));
    let why = Text::fill("It failed with: {}", [&entry.why]);
    Ok(Proposal {
        question: Text::fill(&question, [id]),
        effects: vec![effect.into(), why],
        state: entry.attempts.to_string(),
        deed,
    })
}

/// A turn of a roll by hand has no report here, so the worker cannot say what it would take back.
fn overlaid(latest: &LatestRoll, observed: &Observed, only: Option<&NodeName>) -> Option<Text> {
    let nodes = observed.nodes.keys();
    let mut nodes = nodes.filter(|node| only.is_none_or(|only| only == *node));
    let node = nodes.find(|node| {
        observed
            .state(node)
            .is_some_and(|it| latest.is_overlaid(it))
    })?;
    let words = format!(
        "{node} is in a roll that this worker did not begin. Roll that back in a checkout: {{}}"
    );
    Some(Text::fill(&words, [format!("windlass rollback {node}")]))
}

fn roll_back(latest: LatestRoll, node: Option<&NodeName>, is_release: bool) -> ButtonOffer {
    let (report, name) = (latest.report, |it: &str| Text::commit(it, ""));
    let nodes = latest.standing.iter().rev();
    let nodes: Vec<&NodeName> = nodes.filter(|it| node.is_none_or(|n| n == *it)).collect();
    let Some(roll) = report.roll.filter(|_| !nodes.is_empty()) else {
        let place = node.map_or("any node", NodeName::as_str);
        let words = Text::from("Nothing to roll back: the latest roll, of ");
        let words = words.join(name(&report.commit));
        return Err(words.words(format!(", is not in place on {place}.")));
    };
    let before = latest.before.filter(|it| it.commit != report.commit);
    let taken = TakenCommit {
        commit: Some((report.commit.clone(), report.subject.clone())),
        before: before.map(|it| (it.commit, it.subject)),
        ..TakenCommit::default()
    };
    let others = match (&report.outcome, node) {
        (Outcome::Stuck { .. }, None) => {
            "So does every other node that still has its turn of this roll in place."
        }
        _ => "No other node is touched.",
    };
    let again = match is_release {
        true => {
            " stays on the branch. Later rolls leave it out, until you retry or release that application again."
        }
        false => {
            " stays on the branch. It is not rolled again until you retry, or until a commit, a secret or a renewed certificate changes something. To be sure, revert it or hold the branch."
        }
    };
    let request = RollbackRequest {
        roll: roll.clone(),
        commit: report.commit.clone(),
        subject: report.subject,
        node: node.cloned(),
        by: String::new(),
    };
    Ok(Proposal {
        question: taken.question(),
        effects: vec![
            taken.effect(&nodes),
            others.into(),
            name(&report.commit).words(again),
        ],
        state: roll,
        deed: Deed::RollBack(request),
    })
}

async fn hold(api: &Api, cluster: &ClusterName) -> anyhow::Result<ButtonOffer> {
    if let Some(hold) = api.store.hold(cluster).await? {
        let words = "{} holds the branch already: {}";
        return Ok(Err(Text::fill(words, [hold.by, hold.reason])));
    }
    Ok(Ok(Proposal {
        question: Text::fill("Hold the branch of {}?", [cluster.as_str()]),
        effects: vec![
            "No new commit is rolled until the branch is released here. A roll in progress continues.".into(),
            "Renewed certificates and repairs reach the nodes only until a new commit waits. From then on they wait with it.".into(),
        ],
        state: String::new(),
        deed: Deed::Hold,
    }))
}

async fn release(
    api: &Api,
    sources: &CommitSources,
    cluster: &ClusterName,
) -> anyhow::Result<ButtonOffer> {
    let Some(hold) = api.store.hold(cluster).await? else {
        let words = "The branch is not held here. A pull request that is held at the forge is released there, by a comment.";
        return Ok(Err(words.into()));
    };
    let rolled = api.store.cluster(cluster).await?.rolled;
    let mut effects = vec![Text::fill(
        "The hold by {} ends: {}",
        [&hold.by, &hold.reason],
    )];
    match upcoming(sources, cluster, RollCause::Push).await? {
        Some(roll) if !roll.is_upkeep && Some(&roll.commit) != rolled.as_ref() => {
            let words = " is rolled, unless something else forbids it.";
            effects.push(named(&roll, &roll.commit).words(words));
            effects.extend(releases(&roll));
        }
        _ => effects.push("No commit waits. The next one is rolled as usual.".into()),
    }
    Ok(Ok(Proposal {
        question: Text::fill("Release the branch of {}?", [cluster.as_str()]),
        effects,
        state: hold.since.to_string(),
        deed: Deed::Release,
    }))
}

async fn upcoming(
    sources: &CommitSources,
    cluster: &ClusterName,
    cause: RollCause,
) -> anyhow::Result<Option<UpcomingRoll>> {
    let (source, materials) = sources.of(cluster)?;
    UpcomingRoll::of(&source, materials.age_identities, cause).await
}

fn named(roll: &UpcomingRoll, commit: &str) -> Text {
    Text::commit(commit, roll.subject(commit))
}

/// A sentence for each change of an application that the roll brings or leaves out.
fn releases(roll: &UpcomingRoll) -> Vec<Text> {
    let sentence = |change: &AppChange, words: &str| {
        let subjects = Text::list(change.subjects(), MOST_NAMES).words(": ");
        subjects.join(named(roll, change.commit())).words(words)
    };
    let tried = roll.tried.iter().map(|it| sentence(it, " is released."));
    let left_out = roll
        .left_out
        .iter()
        .map(|it| sentence(it, " stays left out."));
    tried.chain(left_out).collect()
}

/// Whether the roll has changed an application, so that later rolls leave it out after a rollback.
async fn is_release(sources: &CommitSources, latest: &LatestRoll) -> anyhow::Result<bool> {
    let (report, Some(before)) = (&latest.report, &latest.before) else {
        return Ok(false);
    };
    let (source, _) = sources.of(&report.cluster)?;
    let changed = changed_applications(&source, &before.commit, &report.commit).await?;
    Ok(!changed.is_empty())
}
