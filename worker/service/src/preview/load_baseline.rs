//! Renders the watched branch, keeps the result until the branch moves, and queries its nodes. The
//! queries begin while a pull request is still being fetched and rendered, which saves time; if the
//! branch has moved by then, their answers are dropped.

use std::sync::Arc;

use tokio::task::JoinSet;
use windlass_engine::observed::Observed;
use windlass_model::ids::is_full_commit;

use super::baseline::{Baseline, PendingObservations, first};
use super::read_only_fleet::ReadOnlyFleet;
use super::sandbox_protocol::RenderResponse;
use super::setup::{Failed, PreviewRunner, error_text, load};
use super::stand_ins::StandIns;
use crate::deploy::moved_nodes::newest_held;
use crate::roll::observe;

impl<R: ReadOnlyFleet> PreviewRunner<R> {
    /// Begins to query the nodes of the last preview's base: most pull requests have the same one.
    pub(super) fn ask_early(&self) -> Option<PendingObservations<R::Nodes>> {
        let last = self.baseline.lock();
        let last = last.clone()?;
        self.query_nodes(last).ok()
    }

    /// The nodes of the base itself.
    pub(super) async fn observe_baseline(
        &self,
        early: Option<PendingObservations<R::Nodes>>,
        commit: &str,
        stand_ins: &StandIns,
    ) -> Result<PendingObservations<R::Nodes>, Failed> {
        match early {
            Some(early) if early.baseline.is_of(commit, stand_ins) => Ok(early),
            _ => self.query_nodes(self.base(commit, stand_ins).await?),
        }
    }

    fn query_nodes(&self, base: Arc<Baseline>) -> Result<PendingObservations<R::Nodes>, Failed> {
        let Some(model) = &base.model else {
            return Ok(PendingObservations {
                baseline: base,
                nodes: None,
                observations: JoinSet::new(),
            });
        };
        let nodes = self.fleet.readers(model).map_err(error_text)?;
        let names = model.nodes.keys().cloned();
        let queries = names.map(|name| observe::one(Arc::clone(&nodes), name));
        let observations = queries.collect();
        let nodes = Some(nodes);
        Ok(PendingObservations {
            baseline: base,
            nodes,
            observations,
        })
    }

    async fn base(&self, commit: &str, stand_ins: &StandIns) -> Result<Arc<Baseline>, Failed> {
        let known = || self.baseline.lock();
        let kept = known().clone();
        if let Some(base) = kept.filter(|base| base.is_of(commit, stand_ins)) {
            return Ok(base);
        }
        let (mut read, is_lasting) = self.read(commit, stand_ins).await?;
        if let Some(why) = &read.broken {
            tracing::warn!(cluster = %self.cluster, commit, error = why, "cannot render the watched branch; previews compare with the commit rolled out last");
            if let Some(rolled) = self.rolled().await.filter(|rolled| rolled != commit)
                && let Ok((last, _)) = self.read(&rolled, stand_ins).await
            {
                // The branch's own model has the nodes' latest addresses, so it is used if it
                // loads.
                read.model = read.model.or(last.model);
                read.bundle = last.bundle;
            }
        }
        let base = Arc::new(read);
        if is_lasting {
            *known() = Some(Arc::clone(&base));
        }
        Ok(base)
    }

    /// The commit that was rolled out last; the base if that is unknown or does not render.
    pub(super) async fn live(&self, base: &Arc<Baseline>, observed: &Observed) -> Arc<Baseline> {
        let commit = match self.rolled().await {
            Some(commit) => Some(commit),
            None => newest_held(&self.history, observed).await,
        };
        let Some(commit) = commit.filter(|commit| *commit != base.snapshot.commit) else {
            return Arc::clone(base);
        };
        let kept = self.rolled_out.lock().clone();
        if let Some(live) = kept.filter(|live| live.is_of(&commit, &base.stand_ins)) {
            return live;
        }
        match self.read(&commit, &base.stand_ins).await {
            Ok((live, _)) if live.bundle.is_some() => {
                Arc::clone(self.rolled_out.lock().insert(Arc::new(live)))
            }
            _ => Arc::clone(base),
        }
    }

    /// Renders a commit of the branch. Also returns whether the result may be cached, which a
    /// failure of the sandbox may not.
    async fn read(&self, commit: &str, stand_ins: &StandIns) -> Result<(Baseline, bool), Failed> {
        let snapshot = match self.source.snapshot(commit).await {
            Ok(snapshot) => snapshot,
            Err(_) => self.history.snapshot(commit).await.map_err(error_text)?,
        };
        let left_out = self.history.cached_files(commit);
        let snapshot = self
            .history
            .with_earlier(snapshot, left_out)
            .await
            .map_err(error_text)?;
        let rendered = match self.renderer.start().await {
            Ok(begun) => self.renderer.render(begun, &snapshot, stand_ins).await,
            Err(error) => Err(error),
        };
        let (answer, failed) = match rendered {
            Ok(answer) => (answer, None),
            Err(error) => (RenderResponse::default(), Some(error.to_string())),
        };
        let is_lasting = failed.is_none();
        let broken = answer.bundle.is_none();
        let broken = broken.then(|| failed.unwrap_or_else(|| first(&answer.findings)));
        let baseline = Baseline {
            model: load(&snapshot).await?,
            bundle: answer.bundle,
            broken,
            findings: answer.findings,
            stand_ins: stand_ins.clone(),
            snapshot,
        };
        Ok((baseline, is_lasting))
    }

    /// The commit rolled out last, according to this worker's database.
    async fn rolled(&self) -> Option<String> {
        let store = self.store()?;
        let record = store.cluster(&self.cluster).await.ok()?;
        record.rolled.filter(|commit| is_full_commit(commit))
    }
}
