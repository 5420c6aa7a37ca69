//! What all previews of a cluster share. Deploys share nothing with them, so that a pull request
//! cannot influence a roll.

use std::sync::Arc;

use parking_lot::Mutex;
use windlass_adapters::check::{CheckCache, Checker};
use windlass_adapters::git::source::GitSource;
use windlass_adapters::secrets::Directories;
use windlass_adapters::store::Store;
use windlass_model::finding::Findings;
use windlass_model::ids::ClusterName;
use windlass_model::model::{self, Model};
use windlass_model::snapshot::Snapshot;

use super::baseline::Baseline;
use super::sandbox_parent::SandboxedRenderer;
use super::slots::PreviewSlots;

/// The limit of previews at once is never lower, also on a small machine, so that one whose checks
/// only wait does not delay the others.
const SIDE_BY_SIDE: usize = 4;

/// Everything that one cluster's previews need. Mirror, check results and rendered files are
/// separate from those of deploys.
pub struct PreviewRunner<R> {
    pub cluster: ClusterName,
    pub(super) source: GitSource,
    /// Read for commits that were rolled: after a force push only the mirror of deploys has them.
    pub(super) history: GitSource,
    pub(super) directories: Directories,
    pub(super) renderer: SandboxedRenderer,
    pub(super) checker: Checker,
    pub(super) fleet: R,
    pub(super) check_cache: CheckCache,
    /// The findings about the worker's own files that were logged last.
    pub(super) machine: Mutex<Findings>,
    pub(super) baseline: Mutex<Option<Arc<Baseline>>>,
    /// The commit rolled out last, while that is not the branch's newest.
    pub(super) rolled_out: Mutex<Option<Arc<Baseline>>>,
    /// The key for fingerprints of secret files.
    pub(super) key: [u8; 16],
    pub(super) slots: PreviewSlots,
    pub(super) pages: Option<Pages>,
}

/// Where previews are stored for their pages.
pub(super) struct Pages {
    pub(super) store: Store,
    /// The address at which people reach this worker.
    pub(super) address: Option<String>,
}

/// Why a preview failed.
pub(super) type Failed = String;

impl<R> PreviewRunner<R> {
    /// `source` is a mirror that nothing else uses.
    pub fn new(
        cluster: ClusterName,
        source: GitSource,
        directories: Directories,
        (renderer, checker): (SandboxedRenderer, Checker),
        fleet: R,
    ) -> Self {
        let side_by_side = std::thread::available_parallelism().map_or(SIDE_BY_SIDE, usize::from);
        Self {
            cluster,
            history: source.clone(),
            source,
            directories,
            renderer,
            checker,
            fleet,
            check_cache: CheckCache::default(),
            machine: Mutex::default(),
            baseline: Mutex::default(),
            rolled_out: Mutex::default(),
            key: uuid::Uuid::new_v4().into_bytes(),
            slots: PreviewSlots::new(side_by_side.max(SIDE_BY_SIDE)),
            pages: None,
        }
    }

    /// Stores each preview. With an address, its comment links to its page.
    #[must_use]
    pub fn with_pages(mut self, store: Store, address: Option<String>) -> Self {
        self.pages = Some(Pages { store, address });
        self
    }

    #[must_use]
    pub(crate) fn with_history(mut self, history: GitSource) -> Self {
        self.history = history;
        self
    }

    pub(super) fn store(&self) -> Option<&Store> {
        self.pages.as_ref().map(|pages| &pages.store)
    }
}

/// `None` where the definitions cannot be read.
pub(super) async fn load(snapshot: &Snapshot) -> Result<Option<Arc<Model>>, Failed> {
    let snapshot = snapshot.clone();
    let loading = tokio::task::spawn_blocking(move || model::load(&snapshot));
    Ok(loading.await.map_err(error_text)?.model)
}

pub(super) fn error_text(error: impl std::fmt::Display) -> Failed {
    format!("{error:#}")
}
