//! A commit that is to be planned or rolled: rendered, checked, and compared with the nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use windlass_adapters::git::checkout;
use windlass_adapters::node::Nodes;
use windlass_adapters::probe::NetProber;
use windlass_adapters::store::Store;
use windlass_adapters::store::accepted::Acceptance;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{Inventory, Plan, base_commit};
use windlass_engine::roll::history::narrow_reasons;
use windlass_engine::traffic::order_trials;
use windlass_model::finding::Findings;
use windlass_model::ids::NodeName;
use windlass_model::model::regressions::RegressionId;
use windlass_model::model::{self, Loaded, Model};
use windlass_report::health::{HealthTopology, site_health};
use windlass_report::report::site_health::SiteHealth;
use windlass_service::deploy::{moved_nodes, renamed_cluster};
use windlass_service::health::probe_visitors;
use windlass_service::members::Wanted;
use windlass_service::pipeline::plan::{self, PlanOptions};
use windlass_service::pipeline::prepare::{PreparedCommit, RenderedCommit};
use windlass_service::roll::{Probes, observe, traffic_gate};
use windlass_service::traffic::SiteVersions;

use super::members::{self, Kept};
use super::outlook::Outlook;
use super::session::Session;
use super::{history, silent_ports, stack_warnings};

/// What is rolled unless another revision is named.
pub(super) const HEAD: &str = "HEAD";

/// A commit that renders without errors. After its checks it can be planned, as often as needed.
pub(super) struct Candidate {
    pub(super) prepared: PreparedCommit,
    pub(super) rendered: RenderedCommit,
    pub(super) nodes: Arc<Nodes>,
    /// Machines that still serve, although no file defines them.
    left: BTreeSet<NodeName>,
    release_fences: BTreeMap<NodeName, u64>,
    /// The commit that most nodes run.
    base: Option<Arc<Model>>,
    /// The newest commit on the nodes.
    rolled: Option<Arc<Model>>,
    /// The same with its warnings, if it is another commit than this one.
    before: Option<Loaded>,
    accepted: Vec<RegressionId>,
    /// From the comparison with `rolled`.
    warnings: Findings,
    /// Whether it is the newest commit, and not an older one that was named.
    is_head: bool,
    /// A plan that is made so must not be rolled if it has a turn.
    pub(super) skips_checks: bool,
}

/// A revision after rendering.
pub(super) enum Looked {
    Sound(Candidate),
    /// It has errors.
    Broken(PreparedCommit),
}

pub(super) fn candidate(session: &Session<'_>, rev: &str) -> anyhow::Result<Looked> {
    let mut prepared = session.render(Some(rev))?;
    if rev == HEAD {
        prepared
            .findings
            .extend(stack_warnings::ignored(session, &prepared.snapshot));
    }
    let sound = prepared.rendered.clone();
    let Some(rendered) = sound.filter(|_| !prepared.findings.has_errors()) else {
        return Ok(Looked::Broken(prepared));
    };
    let nodes = session.nodes(&rendered.model)?;
    Ok(Looked::Sound(Candidate {
        prepared,
        rendered,
        nodes,
        left: BTreeSet::new(),
        release_fences: BTreeMap::new(),
        base: None,
        rolled: None,
        before: None,
        accepted: Vec::new(),
        skips_checks: false,
        warnings: Findings::default(),
        is_head: rev == HEAD,
    }))
}

impl Candidate {
    /// Reads what earlier manual rolls stored about this commit.
    pub(super) async fn recall(&mut self, store: &Store) -> anyhow::Result<()> {
        self.skips_checks = history::was_rolled_last(store, &self.rendered).await;
        let cluster = &self.rendered.model.cluster.name;
        self.accepted = Acceptance::load(store, cluster, &self.prepared.snapshot.commit).await?;
        Ok(())
    }

    /// Runs the checks and queries the nodes at the same time, because both mostly wait. `None` if
    /// a check has found errors.
    pub(super) async fn examine(
        &mut self,
        session: &Session<'_>,
    ) -> anyhow::Result<Option<Observed>> {
        let Some(mut observed) = self.check_and_observe(session).await? else {
            return Ok(None);
        };
        let has = |commit: &str| checkout::has(session.repo(), commit);
        renamed_cluster::examine_with(&self.rendered.model, &mut observed, has);
        self.base = base_commit(&observed).and_then(|commit| self.defined(session, commit));
        if let Some(before) = &self.base {
            let nodes = |old: &Model| session.nodes(old).ok();
            self.left =
                moved_nodes::query_old_addresses(before, &self.rendered, &mut observed, nodes)
                    .await;
        }
        observe::inspect(&self.nodes, &self.rendered.bundle, &mut observed).await;
        self.release_fences = observe::release_fences(&*self.nodes, &observed).await;
        self.rolled = match session.rolled_before(&observed) {
            commit if commit == base_commit(&observed) => self.base.clone(),
            commit => commit.and_then(|commit| self.defined(session, commit)),
        };
        if let Some(rolled) = &self.rolled {
            self.warnings =
                silent_ports::find(&self.nodes, rolled, &self.rendered, &observed).await;
        }
        if let Some(commit) = session
            .rolled_before(&observed)
            .filter(|commit| *commit != self.prepared.snapshot.commit)
        {
            // No node names a commit that was rolled without a turn.
            let unchanged =
                history::last_unchanged(session, &self.rendered.model.cluster.name).await;
            let both = BTreeSet::from([commit, unchanged.as_deref().unwrap_or(commit)]);
            let newest = checkout::newest(session.repo(), &both).unwrap_or(commit);
            let snapshot = session.snapshot(Some(newest)).ok();
            self.before = snapshot.map(|snapshot| model::load(&snapshot));
            self.warnings.extend(stack_warnings::changed_since(
                session,
                commit,
                &self.prepared,
            ));
        }
        Ok(Some(observed))
    }

    fn defined(&self, session: &Session<'_>, commit: &str) -> Option<Arc<Model>> {
        if commit == self.prepared.snapshot.commit {
            return Some(Arc::clone(&self.rendered.model));
        }
        session.defined(commit)
    }

    async fn check_and_observe(
        &mut self,
        session: &Session<'_>,
    ) -> anyhow::Result<Option<Observed>> {
        let Self {
            prepared,
            rendered,
            nodes,
            skips_checks,
            ..
        } = self;
        let mut observing = std::pin::pin!(session.observe(nodes, &rendered.model));
        let checking = async {
            if !*skips_checks {
                session.examine(prepared, None).await?;
            }
            let sound = !prepared.findings.has_errors();
            if sound && !*skips_checks {
                session.show(prepared);
            }
            anyhow::Ok(sound)
        };
        let mut checking = std::pin::pin!(checking);
        let (sound, seen) = tokio::select! {
            sound = &mut checking => (sound?, None),
            seen = &mut observing => (checking.await?, Some(seen)),
        };
        if !sound {
            return Ok(None);
        }
        let bar = session.output.progress("querying the nodes");
        let observed = match seen {
            Some(observed) => observed,
            None => observing.await,
        };
        bar.finish_and_clear();
        Ok(Some(observed))
    }

    pub(super) fn plan(&self, observed: &Observed, options: &PlanOptions) -> Plan {
        let base = |_: &str| {
            let mut inventory =
                moved_nodes::inventory_with_removed(self.base.as_deref()?, self.left.clone());
            if let Some(rolled) = &self.rolled {
                inventory.dns_records = Inventory::from_model(rolled).dns_records;
            }
            Some(inventory)
        };
        let mut plan = plan::make(
            observed,
            &self.prepared,
            &self.rendered,
            options,
            &self.release_fences,
            self.base.as_deref(),
            base,
        );
        plan.findings.extend(self.warnings.clone());
        if let Some(before) = &self.before {
            plan::object_to_harm(&mut plan, before, &self.prepared, &self.accepted);
        }
        plan
    }

    /// Adds what only a plan that is rolled needs.
    pub(super) async fn completed(
        &self,
        session: &Session<'_>,
        mut plan: Plan,
        observed: &Observed,
        prober: &NetProber,
        store: &Store,
    ) -> Plan {
        self.add_baseline(&mut plan, prober).await;
        self.narrow_reasons(session, &mut plan, observed);
        self.add_traffic_gate(session, store, &mut plan).await;
        order_trials(&self.rendered.bundle, &mut plan);
        plan
    }

    async fn add_baseline(&self, plan: &mut Plan, prober: &NetProber) {
        let probes = Probes {
            nodes: &*self.nodes,
            prober,
        };
        probes
            .add_baseline(plan, |plan| {
                self.rendered.comparison(plan).accepting(&self.accepted)
            })
            .await;
    }

    /// Has a failure blame only what changed since the last rollout, if that can be read.
    fn narrow_reasons(&self, session: &Session<'_>, plan: &mut Plan, observed: &Observed) {
        if !plan.turns.is_empty()
            && let Some(rolled) = session.rolled_before(observed)
            && let Ok(before) = session.snapshot(Some(rolled))
        {
            narrow_reasons(plan, &before, &self.prepared.snapshot);
        }
    }

    /// Lets visitors' failures fail the roll, except at sites that return to an earlier version.
    async fn add_traffic_gate(&self, session: &Session<'_>, store: &Store, plan: &mut Plan) {
        /// So many rolls are searched for such a version.
        const RECENT: u32 = 10;
        let mut gate = traffic_gate(
            &self.rendered.model,
            &self.rendered.bundle,
            plan,
            &self.accepted,
        );
        if gate.sites.is_empty() {
            return;
        }
        let mut reports = store
            .reports(Some(&plan.cluster), RECENT)
            .await
            .unwrap_or_default();
        reports.retain(|report| {
            matches!(
                report.outcome,
                Outcome::RolledOut { .. } | Outcome::Unchanged { .. }
            )
        });
        let snapshots = reports
            .iter()
            .rev()
            .filter_map(|it| session.snapshot(Some(&it.commit)).ok());
        let models = Vec::from_iter(snapshots.filter_map(|it| model::load(&it).model));
        gate.sites.retain(|name, _| {
            let earlier = Vec::from_iter(models.iter().map(|it| SiteVersions::of(it, name)));
            !SiteVersions::of(&self.rendered.model, name).is_return(&earlier)
        });
        gate.store_in(plan);
    }

    pub(super) fn outlook(
        &self,
        session: &Session<'_>,
        plan: &Plan,
        observed: &Observed,
    ) -> Outlook {
        let head = self.is_head.then_some(&*self.prepared.snapshot);
        Outlook::new(session, plan, &self.rendered, observed, head)
    }

    /// `None` if no node has a component that needs looks.
    pub(super) fn wanted(&self) -> Option<Wanted> {
        let RenderedCommit {
            model, components, ..
        } = &self.rendered;
        Wanted::new(model, components, Timestamp::now())
    }

    /// After a roll that ended well, does what is due for the members.
    pub(super) async fn keep(
        &self,
        session: &Session<'_>,
        outcome: &Outcome,
    ) -> anyhow::Result<Kept> {
        let is_out = matches!(
            outcome,
            Outcome::RolledOut { .. } | Outcome::Unchanged { .. }
        );
        match self.wanted().filter(|_| is_out) {
            Some(wanted) => {
                members::keep(session, (&self.nodes, &self.rendered.model), Some(&wanted)).await
            }
            None => Ok(Kept::default()),
        }
    }

    /// Whether a site is down after a roll. `None` where nobody asks or nothing was changed.
    pub(super) async fn sites(
        &self,
        session: &Session<'_>,
        prober: &NetProber,
        outcome: &Outcome,
    ) -> Option<SiteHealth> {
        let is_unchanged = matches!(outcome, Outcome::Refused { .. } | Outcome::Unchanged { .. });
        if is_unchanged || session.output.is_json() {
            return None;
        }
        let _shown = session.output.progress("checking the sites");
        let asking = Box::pin(async {
            let names = Vec::from_iter(self.rendered.model.nodes.keys().cloned());
            let observed = observe::releases(&*self.nodes, &names).await;
            let is_out = matches!(outcome, Outcome::RolledOut { .. });
            let model = self.rolled.as_ref().filter(|_| !is_out);
            let model = Arc::clone(model.unwrap_or(&self.rendered.model));
            let topology = HealthTopology::new(model, &self.rendered.components, BTreeMap::new());
            let nodes = &*self.nodes;
            let probes = Probes { nodes, prober };
            let (_, sites) = probe_visitors(&probes, &topology, &observed, None, None).await;
            site_health(&sites, &observed)
        });
        session.cancel.run_until_cancelled(asking).await
    }
}
