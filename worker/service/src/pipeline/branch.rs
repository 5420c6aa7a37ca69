//! Loads, renders and checks commits of the watched branch, within limits, for the worker. A commit
//! that belongs to another cluster is refused here.

use std::sync::Arc;

use anyhow::Context as _;
use tokio_util::sync::CancellationToken;
use windlass_adapters::check::Checker;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::secrets::Directories;
use windlass_model::codes::git as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::ids::ClusterName;
use windlass_model::model::{self, Model};
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;

use super::error::EventError;
use super::prepare::{self, PipelineCache, PreparedCommit, RenderedCommit};
use super::render_guard::{self, RenderGuard};

pub(crate) struct Pipeline {
    pub source: GitSource,
    pub materials: Directories,
    pub checker: Checker,
    pub cache: Arc<PipelineCache>,
    /// Renders a pushed commit within limits first; absent only in tests.
    pub render_guard: Option<RenderGuard>,
}

impl Pipeline {
    /// Loads, renders and checks a commit that is to be rolled to this cluster. `before_checks` may
    /// start what can run beside the checks.
    pub(crate) async fn prepare(
        &self,
        snapshot: Snapshot,
        cluster: &ClusterName,
        stop: &CancellationToken,
        before_checks: impl FnOnce(&Model),
    ) -> Result<PreparedCommit, EventError> {
        let mut prepared = self.render(snapshot, Arc::clone(&self.cache)).await?;
        if let Some(rendered) = &prepared.rendered
            && rendered.model.cluster.name != *cluster
        {
            let finding = wrong_cluster(&rendered.model.cluster.name, cluster);
            prepared.findings.extend([finding]);
        }
        if let Some(rendered) = prepared.sound() {
            before_checks(&rendered.model);
            let (checker, cache) = (&self.checker, &self.cache);
            prepare::check(&mut prepared, checker, cache, &|_| {}, stop).await?;
        }
        Ok(prepared)
    }

    async fn render(
        &self,
        snapshot: Snapshot,
        cache: Arc<PipelineCache>,
    ) -> Result<PreparedCommit, EventError> {
        let (directories, guard) = (self.materials.clone(), self.render_guard.clone());
        let rendering = tokio::task::spawn_blocking(move || {
            render_guard::render_tried(Arc::new(snapshot), &directories, &cache, guard.as_ref())
        });
        Ok(rendering.await??)
    }

    /// The bundle of a commit, unchecked; `None` if it does not render.
    pub(crate) async fn bundle_of(&self, commit: &str) -> Option<Arc<Bundle>> {
        let snapshot = self.source.rolled_snapshot(commit).await.ok()?;
        self.rendered(snapshot).await
    }

    /// The same with model and components.
    pub(crate) async fn rendered_commit(&self, commit: &str) -> Option<RenderedCommit> {
        let snapshot = self.source.rolled_snapshot(commit).await.ok()?;
        self.render(snapshot, Arc::default()).await.ok()?.rendered
    }

    pub(crate) async fn rendered(&self, snapshot: Snapshot) -> Option<Arc<Bundle>> {
        // With a cache of its own, so that the shared one keeps the newest commit.
        let prepared = self.render(snapshot, Arc::default()).await.ok()?;
        Some(prepared.rendered?.bundle)
    }

    /// Another commit's model; `None` if it cannot be read.
    pub(crate) async fn defined(&self, commit: &str) -> Option<Arc<Model>> {
        let snapshot = self.source.rolled_snapshot(commit).await.ok()?;
        let loading = tokio::task::spawn_blocking(move || prepare::model_despite_pin(&snapshot));
        loading.await.ok()?
    }

    /// The model that says where the nodes are: of the roll's own commit, or of the newest if that
    /// cannot be read.
    pub(crate) async fn model_of(&self, commit: &str) -> Result<Arc<Model>, EventError> {
        let snapshot = match self.source.rolled_snapshot(commit).await {
            Ok(snapshot) => snapshot,
            Err(_) => {
                let head = self.source.fetch().await?;
                self.source.rolled_snapshot(&head).await?
            }
        };
        let loaded = tokio::task::spawn_blocking(move || model::load(&snapshot)).await?;
        let model = loaded.model;
        Ok(model.context("cannot read the definitions of the unfinished roll's commit")?)
    }
}

fn wrong_cluster(found: &ClusterName, expected: &ClusterName) -> Finding {
    let message =
        format!("this repository defines the cluster {found}, and the worker expects {expected}");
    Finding::error(codes::ANOTHER_CLUSTER, message)
        .at(Location::file("cluster.yaml"))
        .hint("correct `clusters[].name` or `repository.url` in worker.yaml")
}
