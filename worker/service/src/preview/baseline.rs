//! What pull requests are compared with: the watched branch, and the state of its nodes.

use std::collections::BTreeSet;
use std::sync::Arc;

use tokio::task::JoinSet;
use windlass_engine::effects::{PublicChange, shown_between};
use windlass_engine::observed::{NodeObservation, Observed};
use windlass_model::encrypted_secrets::path_of;
use windlass_model::finding::{Findings, Severity};
use windlass_model::ids::NodeName;
use windlass_model::model::{Model, stack_changes};
use windlass_model::release::{Bundle, Remarks};
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::counted;

use super::stand_ins::StandIns;

pub(super) struct Baseline {
    pub(super) snapshot: Snapshot,
    pub(super) stand_ins: StandIns,
    /// Absent if neither the branch nor the commit rolled out last defines a cluster.
    pub(super) model: Option<Arc<Model>>,
    /// Absent if neither of them renders.
    pub(super) bundle: Option<Bundle>,
    /// Why the branch does not render. The commit rolled out last then takes its place, so that a
    /// pull request which repairs the branch gets a preview too.
    pub(super) broken: Option<String>,
    /// The branch's own findings.
    pub(super) findings: Findings,
}

impl Baseline {
    /// Nothing is decrypted: a pull request could test guesses of a secret that way.
    pub(super) fn data_warnings(&self, result: &Model, snapshot: &Snapshot) -> Findings {
        let is_replaced = |name: &str| {
            let both = self
                .snapshot
                .file(&path_of(name))
                .zip(snapshot.file(&path_of(name)));
            both.is_some_and(|(old, new)| old != new)
        };
        let before = self.model.as_ref();
        before.map_or_else(Findings::default, |before| {
            stack_changes(before, result, snapshot, &is_replaced)
        })
    }

    /// What a base that does not render shows is unknown, so nothing is called new then.
    pub(super) fn shown_in(&self, result: &Remarks) -> Vec<PublicChange> {
        match &self.bundle {
            Some(bundle) => shown_between(&bundle.remarks, result),
            None => Vec::new(),
        }
    }

    pub(super) fn is_of(&self, commit: &str, stand_ins: &StandIns) -> bool {
        self.snapshot.commit == commit && self.stand_ins == *stand_ins
    }
}

/// The nodes that a base defines, and their pending answers.
pub(super) struct PendingObservations<N> {
    pub(super) baseline: Arc<Baseline>,
    /// Absent if the base defines none.
    pub(super) nodes: Option<Arc<N>>,
    /// Dropping them cancels the queries.
    pub(super) observations: JoinSet<(NodeName, NodeObservation)>,
}

impl<N> PendingObservations<N> {
    /// Waits for the nodes that are in this bundle, and not for those that the pull request
    /// removes.
    pub(super) async fn for_bundle(&mut self, head: &Bundle) -> Result<Observed, &'static str> {
        let models = self.baseline.model.iter();
        let mut wanted: BTreeSet<&NodeName> = models.flat_map(|it| it.nodes.keys()).collect();
        wanted.retain(|name| head.releases.contains_key(*name));
        let mut observed = Observed::default();
        while !wanted.is_empty() {
            let answered = self.observations.join_next().await.and_then(Result::ok);
            let (name, seen) = answered.ok_or("the nodes could not be queried")?;
            if wanted.remove(&name) {
                observed.nodes.insert(name, seen);
            }
        }
        Ok(observed)
    }
}

/// "sites/blog.yaml:3: port 8080 is taken", and how many more there are.
pub(super) fn first(findings: &Findings) -> String {
    let errors = findings.iter();
    let mut errors = errors.filter(|found| found.severity == Severity::Error);
    let Some(first) = errors.next() else {
        return "it cannot be rendered".to_owned();
    };
    let place = first.at.as_ref().map(|at| match at.line {
        0 => format!("{}: ", at.file),
        line => format!("{}:{line}: ", at.file),
    });
    let text = format!("{}{}", place.unwrap_or_default(), first.message);
    match errors.count() {
        0 => text,
        more => format!("{text} (and {})", counted(more, "more error")),
    }
}
