//! A checkout as the command line opens it, with the checks' progress and results in every format.

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use windlass_adapters::check::{Checker, Sandbox, SandboxLimits};
use windlass_adapters::node::Nodes;
use windlass_engine::outcome::Outcome;
use windlass_model::finding::Findings;
use windlass_model::model::Model;
use windlass_operations::checkout::{Checkout, CheckoutPaths, bundle_of};
use windlass_operations::console::Console as _;
use windlass_render::check::by_hand;
use windlass_report::report::check;
use windlass_report::report::message::Message;
use windlass_service::overview::pushed_keys;
use windlass_service::pipeline::prepare::{self, PreparedCommit};

use super::options::Global;
use super::output::Output;
use super::owner_line::led_to_owner;
use super::worker_checkout::WorkerCheckout;
use super::{BuiltInFiles, Exit};

pub(super) struct Session<'a> {
    checkout: Checkout,
    global: &'a Global,
    pub(super) output: &'a Output,
    /// The mirror that replaces a checkout on the worker's machine.
    pub(super) worker: Option<&'a WorkerCheckout>,
}

impl Deref for Session<'_> {
    type Target = Checkout;

    fn deref(&self) -> &Checkout {
        &self.checkout
    }
}

impl<'a> Session<'a> {
    pub(super) fn new(global: &'a Global, output: &'a Output, files: &BuiltInFiles) -> Self {
        Self::with_paths(global, output, paths(global), files.clone())
    }

    pub(super) fn of_worker(
        worker: &'a WorkerCheckout,
        output: &'a Output,
        files: &BuiltInFiles,
    ) -> Self {
        let paths = CheckoutPaths {
            directories: worker.directories.clone(),
            worker_state: Some(worker.state.clone()),
            ..paths(&worker.global)
        };
        let files = files.for_worker(&worker.state);
        Self {
            worker: Some(worker),
            ..Self::with_paths(&worker.global, output, paths, files)
        }
    }

    /// Connections for a health check, which changes nothing.
    pub(super) fn nodes_to_check(&self, model: &Model) -> anyhow::Result<Arc<Nodes>> {
        let pushed = self
            .worker
            .and_then(|worker| self.defined(worker.pushed.as_deref()?));
        self.nodes(&pushed_keys::added(model, pushed.as_deref()))
    }

    /// Renders as a worker does: certificates that the folder lacks are pending, not missing.
    pub(super) fn with_ordered(&self, folder: &Path) -> Self {
        let mut paths = paths(self.global);
        paths.directories.ordered = Some(folder.to_owned());
        Self::with_paths(self.global, self.output, paths, self.built_in().clone())
    }

    fn with_paths(
        global: &'a Global,
        output: &'a Output,
        paths: CheckoutPaths,
        files: BuiltInFiles,
    ) -> Self {
        Self {
            checkout: Checkout::new(paths, files, Arc::new(output.clone())),
            global,
            output,
            worker: None,
        }
    }

    /// The model alone, for commands that only need the nodes. `None` if it has errors, which are
    /// printed.
    pub(super) fn model(&self) -> anyhow::Result<Option<Arc<Model>>> {
        let loaded = self.load()?;
        if loaded.model.is_none() {
            self.refuse(&loaded.findings)?;
        }
        Ok(loaded.model)
    }

    /// People get the nodes despite errors in the working tree; programs get the errors alone.
    pub(super) fn known_nodes(&self) -> anyhow::Result<Option<(Arc<Model>, Exit)>> {
        if self.output.is_json() {
            return Ok(self.model()?.map(|model| (model, Exit::Done)));
        }
        self.nodes_despite_errors()
    }

    /// Ends a command that a commit's errors refuse: first the sentence, then the errors. Programs
    /// get them as an outcome.
    pub(super) fn refused(
        &self,
        prepared: &PreparedCommit,
        message: &Message,
    ) -> anyhow::Result<Exit> {
        let findings = prepared.findings.clone();
        self.output.result(&Outcome::Refused { findings }, || {
            let layout = self.output.layout();
            layout.with_details(message, &self.listed(prepared))
        })?;
        Ok(Exit::Findings)
    }

    /// The same where the commit itself is what is wrong.
    pub(super) fn broken(&self, prepared: &PreparedCommit) -> anyhow::Result<Exit> {
        let message = check::message(bundle_of(prepared), &prepared.findings);
        self.refused(prepared, &message)
    }

    /// Ends a command whose findings are printed already. Programs get them as an outcome.
    pub(super) fn refuse(&self, findings: &Findings) -> anyhow::Result<Exit> {
        let findings = findings.clone();
        self.output
            .result(&Outcome::Refused { findings }, String::new)?;
        Ok(Exit::Findings)
    }

    /// Renders, and runs the checks.
    pub(super) async fn check(&self, rev: Option<&str>) -> anyhow::Result<PreparedCommit> {
        let mut prepared = self.render(rev)?;
        self.examine(&mut prepared, None).await?;
        Ok(prepared)
    }

    /// Runs the checks, which ask the real programs. `base`: the revision that the commit is compared
    /// with to find the owner's line behind a refused one; `None`: the one before it.
    pub(super) async fn examine(
        &self,
        prepared: &mut PreparedCommit,
        base: Option<&str>,
    ) -> anyhow::Result<()> {
        let checker = Checker::new(Sandbox::new(SandboxLimits::default()));
        let bar = self.output.progress("checks");
        let progress = |step: windlass_adapters::check::Progress| {
            bar.set_length(step.total as u64);
            bar.set_position(step.done as u64);
        };
        let checked =
            prepare::check(prepared, &checker, &self.cache, &progress, &self.cancel).await;
        let led = led_to_owner(prepared, &self.checkout, base).await;
        bar.finish_and_clear();
        prepared.findings = by_hand(led);
        checked.context("stopped")
    }

    /// The directory with the certificates that are given as files.
    pub(super) fn given(&self) -> Option<&Path> {
        self.global.access.certificates.as_deref()
    }
}

fn paths(global: &Global) -> CheckoutPaths {
    let access = &global.access;
    CheckoutPaths {
        repo: global.repo.clone(),
        identity: access.identity.clone(),
        age_identities: access.age_identities.clone(),
        directories: access.directories(),
        ca_file: access.ca_file.clone(),
        state: access.state.clone(),
        worker_state: None,
    }
}
