//! Loads, renders and checks a snapshot, for `check`, `diff`, `plan`, `roll` and the worker alike.
//! Nothing here can reach a node.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use jiff::Timestamp;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use windlass_adapters::check::{Cancelled, CheckCache, Checker, Progress};
use windlass_adapters::secrets::repository::{self, DecryptedCache};
use windlass_adapters::secrets::{self, Directories};
use windlass_engine::members;
use windlass_engine::plan::Plan;
use windlass_engine::regression::Comparison;
use windlass_model::finding::Findings;
use windlass_model::ids::Digest;
use windlass_model::model::{self, Model};
use windlass_model::pin;
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;
use windlass_render::check::located;
use windlass_render::component::{self, Components};
use windlass_render::render::{self, component_test_runner};

use crate::notify::committed;

/// Kept from one commit to the next, so that a small change repeats little work.
#[derive(Debug, Default)]
pub struct PipelineCache {
    model: model::ModelCache,
    render: Mutex<render::RenderCache>,
    checks: CheckCache,
    decrypted: DecryptedCache,
    /// The inputs with which all component tests last passed.
    tested: Mutex<BTreeMap<String, Digest>>,
}

/// A snapshot with its findings, and what it renders to unless there are errors.
#[derive(Debug, Clone)]
pub struct PreparedCommit {
    pub snapshot: Arc<Snapshot>,
    pub findings: Findings,
    pub rendered: Option<RenderedCommit>,
}

/// If stand-ins replace missing secrets, the bundle is marked incomplete: it may be shown, but not
/// rolled.
#[derive(Debug, Clone)]
pub struct RenderedCommit {
    pub model: Arc<Model>,
    pub components: Arc<Components>,
    pub bundle: Arc<Bundle>,
}

impl RenderedCommit {
    pub fn comparison(&self, plan: &Plan) -> Comparison {
        Comparison::new(&self.model, &self.components, &self.bundle, plan)
    }
}

impl PreparedCommit {
    /// What it renders to, if no finding is an error.
    pub fn sound(&self) -> Option<&RenderedCommit> {
        let rendered = self.rendered.as_ref();
        rendered.filter(|_| !self.findings.has_errors())
    }
}

/// The model; or, where this program lacks the pinned components, the nodes, sites and zones alone.
/// Those still locate the worker, and show what a later commit removes. Never render the result.
pub fn model_despite_pin(snapshot: &Snapshot) -> Option<Arc<Model>> {
    if pin::is_unresolved(snapshot) {
        return model::load_partly(snapshot).map(Arc::new);
    }
    model::load(snapshot).model
}

/// The mistakes in files that configure the workers, and so are not in the model.
pub(crate) fn worker_findings(snapshot: &Snapshot) -> Findings {
    committed::check(snapshot)
}

/// Loads, cross-checks and renders. Blocks for as long as that takes.
pub fn render(
    snapshot: Arc<Snapshot>,
    directories: &Directories,
    cache: &PipelineCache,
) -> anyhow::Result<PreparedCommit> {
    // After a panic the cache is stale at worst, because its entries are found by digest.
    render_with(snapshot, directories, cache, |inputs| {
        Ok(render::render(inputs, &mut cache.render.lock()))
    })
}

/// Loads and cross-checks, and calls `renderer` unless that finds errors.
pub(super) fn render_with(
    snapshot: Arc<Snapshot>,
    directories: &Directories,
    cache: &PipelineCache,
    renderer: impl FnOnce(render::Inputs<'_>) -> anyhow::Result<render::RenderResult>,
) -> anyhow::Result<PreparedCommit> {
    let (mut materials, mut findings) = secrets::load(directories)?;
    let (loaded, (components, wrong)) = rayon::join(
        || model::load_cached(&snapshot, &cache.model),
        || component::load(&snapshot),
    );
    findings.extend(loaded.findings);
    findings.extend(wrong);
    findings.extend(worker_findings(&snapshot));
    let mut rendered = None;
    if let Some(model) = loaded.model.filter(|_| !findings.has_errors()) {
        findings.extend(repository::add(
            &snapshot,
            &directories.age_identities,
            &cache.decrypted,
            &mut materials,
        ));
        secrets::registry::register(materials.secrets.values());
        findings.extend(secrets::by_secret(&model, &mut materials));
        findings.extend(secrets::ordered(directories, &model, &mut materials));
        findings.extend(secrets::examine(&model, &materials, Timestamp::now()));
        let inputs = render::Inputs {
            snapshot: &snapshot,
            model: &model,
            components: &components,
            materials: &materials,
        };
        let result = renderer(inputs)?;
        findings.extend(result.findings);
        rendered = result.bundle.map(|bundle| RenderedCommit {
            model,
            components: Arc::new(components),
            bundle: Arc::new(bundle),
        });
    }
    Ok(PreparedCommit {
        snapshot,
        findings: findings.sorted(),
        rendered,
    })
}

/// Runs the component tests and the programs' own checks, and adds their findings.
pub async fn check(
    prepared: &mut PreparedCommit,
    checker: &Checker,
    cache: &PipelineCache,
    progress: &(dyn Fn(Progress) + Sync),
    cancel: &CancellationToken,
) -> Result<(), Cancelled> {
    let Some(rendered) = &prepared.rendered else {
        return Ok(());
    };
    let snapshot = Arc::clone(&prepared.snapshot);
    let components = Arc::clone(&rendered.components);
    let model = Arc::clone(&rendered.model);
    let test_inputs = component_test_runner::component_inputs(&snapshot, &components);
    let mut passed = cache.tested.lock().clone();
    passed.retain(|name, inputs| test_inputs.get(name) == Some(&*inputs));
    let has_passed = move |name: &str| passed.contains_key(name);
    let tested = tokio::task::spawn_blocking(move || {
        rayon::join(
            || component_test_runner::run_pending(&snapshot, &components, &has_passed),
            || members::test_runner::run(&snapshot, &model, &components),
        )
    });
    let found = checker
        .run(&rendered.bundle, &cache.checks, progress, cancel)
        .await?;
    prepared.findings.extend(located(found, &prepared.snapshot));
    let (of_files, (of_steps, trials)) = match tested.await {
        Ok(tested) => tested,
        Err(gone) if gone.is_panic() => std::panic::resume_unwind(gone.into_panic()),
        Err(_) => return Err(Cancelled),
    };
    if of_files.is_empty() {
        *cache.tested.lock() = test_inputs;
    }
    prepared.findings.extend(of_files);
    prepared.findings.extend(of_steps);
    let (mut trials, mut running) = (trials.into_iter(), FuturesUnordered::new());
    loop {
        for trial in trials.by_ref().take(checker.parallel() - running.len()) {
            running.push(async move {
                let found = checker
                    .run(&trial.bundle, &cache.checks, &|_| {}, cancel)
                    .await?;
                Ok::<_, Cancelled>(trial.judge(&found))
            });
        }
        let Some(failure) = running.next().await else {
            break;
        };
        prepared.findings.extend(failure?);
    }
    prepared.findings = std::mem::take(&mut prepared.findings).sorted();
    Ok(())
}
