//! A cluster of three nodes on an old release, a plan to a new one, and a worker that can be
//! killed.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tempfile::TempDir;
use tokio::sync::SetOnce;
use tokio_util::sync::CancellationToken;
use windlass_adapters::store::{Store, StoreError};
use windlass_engine::observed::{NodeState, TurnRecordPhase};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{KnownGates, Plan, PostponedSoaks, Timing, Turn};
use windlass_engine::roll::JournalEntry;
use windlass_model::finding::Findings;
use windlass_model::gate::{Gate, GateScope, HttpLeeway, HttpProbe, Probe, WatchOptions};
use windlass_model::ids::{ClusterName, ComponentName, Digest, NodeName};
use windlass_model::model::{OnFailure, OnNewerCommit};
use windlass_model::release::{
    Bundle, Command, FormatVersion, Release, ReleaseComponent, ReleaseMeta,
};

use super::fleet::Fleet;
use super::probes::Probes;
use crate::roll::error::RollError;
use crate::roll::journal::JournalError;
use crate::roll::journal::OpenRoll;
use crate::roll::journal::RollId;
use crate::roll::observer::NoObserver;
use crate::roll::turns::MessageJournal;
use crate::roll::{Driver, Journal, RollPermit, RollSignals, StoreJournal};

const NODES: [&str; 3] = ["a", "b", "c"];

pub(super) fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

pub(super) fn cluster() -> ClusterName {
    "example".parse().unwrap()
}

fn component() -> ComponentName {
    "haproxy".parse().unwrap()
}

fn command(label: &str) -> Command {
    Command {
        component: component(),
        label: label.to_owned(),
        run: "true".into(),
        timeout: 10,
    }
}

fn release(name: &str, content: &str) -> Release {
    let part = ReleaseComponent {
        name: component(),
        packages: Vec::new(),
        checks: Vec::new(),
        apply: Vec::new(),
        drain: Vec::new(),
        undrain: Vec::new(),
        remove: Vec::new(),
        units: vec!["haproxy.service".to_owned()],
        takeover: Vec::new(),
        members: None,
        needs: Vec::new(),
        watch: Vec::new(),
    };
    Release {
        meta: ReleaseMeta {
            digest: Digest::of(format!("{name} {content}").as_bytes()),
            commit: content.to_owned(),
            components: vec![part],
            ..ReleaseMeta::empty(cluster(), node(name))
        },
        contents: BTreeMap::new(),
    }
}

fn gate(name: &str) -> Gate {
    Gate {
        label: format!("site answers on {name}"),
        component: component(),
        probe: Probe::Http(HttpProbe {
            leeway: HttpLeeway::default(),
            url: format!("https://{name}/"),
            connect: "127.0.0.1:1".parse().unwrap(),
            status: vec![200],
            body: None,
            verify: false,
        }),
        hold: 1,
        deadline: Some(10),
        scope: GateScope::Node,
        needs: Vec::new(),
        before: false,
        watch: WatchOptions::default(),
    }
}

fn turn(name: &str) -> Turn {
    Turn {
        node: node(name),
        base: Some(release(name, "old").meta.digest),
        target: release(name, "new").meta.digest,
        combination: None,
        changes: Vec::new(),
        packages: Vec::new(),
        drain: vec![command("drain")],
        undrain: vec![command("undrain")],
        forward: vec![command("reload")],
        backward: vec![command("reload")],
        gates: vec![gate(name)],
        units: BTreeMap::from([(component(), vec!["haproxy.service".to_owned()])]),
        adopt: Vec::new(),
        serials: BTreeMap::new(),
        company: Vec::new(),
    }
}

/// Journals to disk until the worker "dies": after the given number of writes all others fail, as
/// if the process were killed.
pub(super) struct Mortal {
    inner: StoreJournal,
    left: Arc<AtomicUsize>,
    /// A newer commit arrives after this many writes.
    push: Arc<AtomicUsize>,
    newer: Arc<SetOnce<String>>,
}

impl Mortal {
    fn live(&self) -> Result<(), JournalError> {
        if self.push.fetch_sub(1, Ordering::SeqCst) == 0 {
            self.newer.set("newer".to_owned()).unwrap();
        }
        let lived = self
            .left
            .try_update(Ordering::SeqCst, Ordering::SeqCst, |n| n.checked_sub(1));
        lived
            .map(drop)
            .map_err(|_| JournalError::Store(StoreError::Closed))
    }
}

impl Journal for Mortal {
    async fn begin(&self, plan: &Plan) -> Result<RollId, JournalError> {
        self.live()?;
        self.inner.begin(plan).await
    }
    async fn append(&self, roll: RollId, entry: &JournalEntry) -> Result<(), JournalError> {
        self.live()?;
        self.inner.append(roll, entry).await
    }
    async fn close(&self, roll: RollId, outcome: &Outcome) -> Result<(), JournalError> {
        self.live()?;
        self.inner.close(roll, outcome).await
    }
    async fn unfinished(&self, cluster: &ClusterName) -> Result<Option<OpenRoll>, JournalError> {
        self.inner.unfinished(cluster).await
    }
    async fn forget(&self, roll: RollId) -> Result<(), JournalError> {
        self.live()?;
        self.inner.forget(roll).await
    }

    async fn update_plan(&self, roll: RollId, plan: &Plan) -> Result<(), JournalError> {
        self.live()?;
        self.inner.update_plan(roll, plan).await
    }
    fn is_full(&self) -> bool {
        self.inner.is_full()
    }
}

pub(super) struct RollFixture {
    pub(super) fleet: Arc<Fleet>,
    pub(super) probes: Arc<Probes>,
    pub(super) cancel: CancellationToken,
    pub(super) on_failure: OnFailure,
    pub(super) on_newer_commit: OnNewerCommit,
    pub(super) newer: Arc<SetOnce<String>>,
    /// How many writes are left until the worker dies.
    left: Arc<AtomicUsize>,
    push: Arc<AtomicUsize>,
    dir: TempDir,
}

const FOR_EVER: usize = usize::MAX / 2;

impl RollFixture {
    pub(super) fn new(broken: Option<&str>) -> Self {
        let state = |name: &&str| {
            let state = NodeState {
                cluster: Some(cluster()),
                fence: 6,
                current: Some(release(name, "old").meta),
                ..NodeState::default()
            };
            (node(name), state)
        };
        Self {
            fleet: Arc::new(Fleet::of(NODES.iter().map(state))),
            probes: Arc::new(Probes {
                broken: broken.map(node),
            }),
            cancel: CancellationToken::new(),
            on_failure: OnFailure::RollbackAll,
            on_newer_commit: OnNewerCommit::Wait,
            newer: Arc::default(),
            left: Arc::new(AtomicUsize::new(FOR_EVER)),
            push: Arc::new(AtomicUsize::new(FOR_EVER)),
            dir: tempfile::tempdir().unwrap(),
        }
    }

    pub(super) fn plan(&self) -> Plan {
        Plan {
            cluster: cluster(),
            commit: "new".into(),
            subject: "Add a site".into(),
            bundle: Digest::of(b"bundle"),
            reviewed: None,
            waves: NODES.map(|name| vec![node(name)]).to_vec(),
            turns: NODES.iter().map(|name| (node(name), turn(name))).collect(),
            unchanged: BTreeMap::new(),
            known: KnownGates::default(),
            renamed: Vec::new(),
            settles: false,
            sources: BTreeMap::new(),
            skipped: Vec::new(),
            findings: Findings::default(),
            timing: Timing {
                min_healthy_time: 2,
                healthy_deadline: 20,
                progress_deadline: 600,
                reconnect_deadline: 30,
            },
            on_failure: self.on_failure,
            on_newer_commit: self.on_newer_commit,
            fence: 1000,
            format: FormatVersion::default(),
            branch_head: None,
            application_roll: None,
            postponed_soaks: PostponedSoaks::default(),
            traffic_gate: None,
            trial_programs: BTreeMap::new(),
            baseline: None,
        }
    }

    pub(super) fn bundle() -> Arc<Bundle> {
        let releases = NODES.map(|name| (node(name), release(name, "new")));
        Arc::new(Bundle::new("new".into(), releases.into_iter().collect()))
    }

    fn path(&self) -> &Path {
        self.dir.path()
    }

    pub(super) fn permit(&self) -> RollPermit {
        RollPermit::try_acquire(self.path(), &cluster())
            .unwrap()
            .unwrap()
    }

    fn driver(&self) -> Driver<Fleet, Probes, Mortal> {
        let store = Store::open(&self.path().join("db")).unwrap();
        let journal = Mortal {
            inner: StoreJournal::new(store),
            left: Arc::clone(&self.left),
            push: Arc::clone(&self.push),
            newer: Arc::clone(&self.newer),
        };
        let (fleet, probes) = (Arc::clone(&self.fleet), Arc::clone(&self.probes));
        Driver {
            signals: RollSignals {
                call_off: self.cancel.clone(),
                newer: Arc::clone(&self.newer),
                ..RollSignals::default()
            },
            ..Driver::new(fleet, probes, journal, Arc::new(NoObserver))
        }
    }

    pub(super) async fn roll(&self) -> Result<Outcome, RollError> {
        self.roll_with(&self.permit()).await
    }

    pub(super) async fn roll_with(&self, permit: &RollPermit) -> Result<Outcome, RollError> {
        self.driver()
            .drive(permit, self.plan(), Self::bundle(), "worker")
            .await
    }

    pub(super) async fn roll_plan(&self, plan: Plan) -> Result<Outcome, RollError> {
        self.driver()
            .drive(&self.permit(), plan, Self::bundle(), "worker")
            .await
    }

    /// Without the disk, during whose work the paused clock advances.
    pub(super) async fn roll_unjournaled(&self, plan: Plan) -> Outcome {
        let (fleet, probes) = (Arc::clone(&self.fleet), Arc::clone(&self.probes));
        let journal = MessageJournal::new(usize::MAX);
        let driver = Driver::new(fleet, probes, journal, Arc::new(NoObserver));
        let permit = self.permit();
        let rolling = Box::pin(driver.drive(&permit, plan, Self::bundle(), "worker"));
        rolling.await.unwrap()
    }

    /// Kills the worker after this many writes to its journal.
    pub(super) fn die_after(&self, writes: usize) {
        self.left.store(writes, Ordering::SeqCst);
    }

    pub(super) fn writes(&self) -> usize {
        FOR_EVER - self.left.load(Ordering::SeqCst)
    }

    /// Another process resumes the roll that the dead one left.
    pub(super) async fn resume(&self) -> Option<Outcome> {
        self.left.store(FOR_EVER, Ordering::SeqCst);
        self.driver()
            .resume(&self.permit(), &cluster())
            .await
            .unwrap()
    }

    /// Whether the worker died again.
    pub(super) async fn resume_and_die(&self) -> bool {
        let resumed = self.driver().resume(&self.permit(), &cluster()).await;
        resumed.is_err()
    }

    /// A newer commit arrives after this many writes to the journal. A time would not do, because
    /// the paused clock advances while the disk is busy.
    pub(super) fn push_at(&self, writes: usize) {
        self.push.store(writes, Ordering::SeqCst);
    }

    /// A newer commit arrives after this many milliseconds; for rolls without a journal.
    pub(super) fn push_after(&self, milliseconds: u64) {
        let newer = Arc::clone(&self.newer);
        tokio::spawn(async move {
            tokio::time::sleep(tokio::time::Duration::from_millis(milliseconds)).await;
            newer.set("newer".to_owned()).unwrap();
        });
    }

    /// Checks that all nodes hold the old release, or all the new one, and are in rotation, except
    /// those that the outcome names.
    pub(super) fn check_end(&self, outcome: Option<&Outcome>, what: &str) {
        let holds = |name: &&str, content: &str| {
            self.fleet.look(|nodes| {
                let current = nodes[&node(name)].state.current.as_ref().unwrap();
                current.digest == release(name, content).meta.digest
            })
        };
        let named: Vec<NodeName> = match outcome {
            Some(Outcome::Stuck { nodes, .. }) => nodes.iter().map(|s| s.node.clone()).collect(),
            _ => Vec::new(),
        };
        for name in NODES.iter().filter(|name| !named.contains(&node(name))) {
            let between = self.fleet.look(|nodes| nodes[&node(name)].is_between());
            assert!(!between, "{what}: {name} was left in between: {outcome:?}");
            let wanted = match outcome {
                Some(Outcome::RolledOut { .. }) => "new",
                Some(Outcome::Overtaken { nodes, .. }) if nodes.contains(&node(name)) => "new",
                _ => "old",
            };
            assert!(
                holds(name, wanted),
                "{what}: {name} is not on {wanted}: {outcome:?}"
            );
        }
        assert!(
            self.fleet.widest() <= 1,
            "{what}: two nodes out of rotation"
        );
    }

    pub(super) fn phase(&self, name: &str) -> Option<TurnRecordPhase> {
        let phase = |nodes: &BTreeMap<NodeName, super::node::Node>| {
            let turn = nodes[&node(name)].state.latest_turn.as_ref();
            turn.map(|turn| turn.phase)
        };
        self.fleet.look(phase)
    }
}
