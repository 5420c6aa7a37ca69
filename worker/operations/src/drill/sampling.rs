//! Probes the cluster during a drill. Sites have a loop of their own, because a health check over
//! SSH takes longer than many failovers.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use windlass_adapters::ports::SiteProber;
use windlass_engine::members::Machines;
use windlass_engine::observed::NodeObservation;
use windlass_engine::probe::{DnsAnswer, OpenPort, ProbeError, verdict};
use windlass_model::gate::{Gate, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_report::health::drill::{DrillSample, DrillTimeline};
use windlass_report::health::{HealthFacts, HealthReport};
use windlass_service::health::{HealthCheck, VisitorProber, probe_visitors};
use windlass_service::roll::observe;

const INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct DrillSampler<'a> {
    check: &'a HealthCheck<'a>,
    before: &'a HealthFacts,
    node: &'a NodeName,
    began: Instant,
    /// Shortened if it ends early.
    pub(super) isolation: Mutex<Duration>,
    pub(super) timeline: Mutex<DrillTimeline>,
    /// The headlines of the latest health check.
    pub(super) alerts: Mutex<Vec<String>>,
}

impl<'a> DrillSampler<'a> {
    pub(super) fn new(
        check: &'a HealthCheck<'a>,
        before: &'a HealthFacts,
        node: &'a NodeName,
        began: Instant,
        isolation: Duration,
    ) -> Self {
        let timeline = DrillTimeline::new([
            DrillSample::of_visitors(&before.zones, &before.sites),
            DrillSample::of_services(before, before, node),
        ]);
        Self {
            check,
            before,
            node,
            began,
            isolation: Mutex::new(isolation),
            timeline: Mutex::new(timeline),
            alerts: Mutex::default(),
        }
    }

    pub(super) fn end_isolation(&self) {
        let mut isolation = self.isolation.lock();
        *isolation = self.began.elapsed().min(*isolation);
    }

    pub(super) async fn until_recovered(&self) {
        tokio::select! {
            () = Box::pin(self.visitors()) => {}
            () = Box::pin(self.services()) => {}
        }
    }

    fn is_isolated(&self) -> bool {
        self.began.elapsed() < *self.isolation.lock()
    }

    async fn visitors(&self) {
        let (topology, observed) = (self.check.topology, &self.before.observed);
        let (machines, no_gates) = (Machines::from_model(&topology.model), BTreeMap::new());
        loop {
            let start = self.began.elapsed();
            let prober = RoundProber {
                sampler: self,
                machines: &machines,
                has_timed_out: AtomicBool::new(false),
            };
            let probing = probe_visitors(&prober, topology, observed, Some(&no_gates), None);
            let (zones, sites) = Box::pin(probing).await;
            self.record(start, DrillSample::of_visitors(&zones, &sites));
            sleep_until(self.began + start + INTERVAL).await;
        }
    }

    async fn services(&self) {
        loop {
            let (start, is_isolated) = (self.began.elapsed(), self.is_isolated());
            let mut names = self.check.topology.order.clone();
            names.retain(|name| !is_isolated || name != self.node);
            let mut observed = observe::releases(self.check.probes.nodes, &names).await;
            if is_isolated {
                let absent = NodeObservation::Unreachable("it is isolated".to_owned());
                observed.nodes.insert(self.node.clone(), absent);
            }
            let facts = Box::pin(self.check.run(observed)).await;
            self.record(
                start,
                DrillSample::of_services(self.before, &facts, self.node),
            );
            let alerts = HealthReport::of(&facts).into_alerts();
            *self.alerts.lock() = alerts
                .iter()
                .map(|it| it.message.headline.plain())
                .collect();
            if !is_isolated && alerts.is_empty() && self.timeline.lock().all_are_up() {
                return;
            }
            sleep(INTERVAL).await;
        }
    }

    fn record(&self, start: Duration, sample: DrillSample) {
        self.timeline
            .lock()
            .record(start..self.began.elapsed(), sample);
    }
}

/// Waits for the isolated node only briefly, and once in a round. Its timeouts would otherwise set
/// the pace for all probes.
struct RoundProber<'a> {
    sampler: &'a DrillSampler<'a>,
    machines: &'a Machines,
    has_timed_out: AtomicBool,
}

impl RoundProber<'_> {
    fn is_drilled(&self, address: SocketAddr) -> bool {
        let addresses = self.machines.addresses_by_node.get(self.sampler.node);
        addresses.is_some_and(|addresses| addresses.contains(&address.ip()))
    }

    async fn briefly<F: Future>(
        &self,
        is_drilled: bool,
        probing: F,
    ) -> Result<F::Output, ProbeError> {
        if !is_drilled || !self.sampler.is_isolated() {
            return Ok(probing.await);
        }
        if !self.has_timed_out.load(Ordering::Relaxed)
            && let Ok(result) = timeout(INTERVAL, probing).await
        {
            return Ok(result);
        }
        self.has_timed_out.store(true, Ordering::Relaxed);
        Err(ProbeError::Abandoned)
    }
}

impl SiteProber for RoundProber<'_> {
    async fn probe_site(&self, gate: &Gate) -> ProbeResult {
        let probing = Box::pin(self.sampler.check.probes.probe_site(gate));
        let is_drilled = self.machines.may_probe(self.sampler.node, gate);
        let result = self.briefly(is_drilled, probing).await;
        result.unwrap_or_else(verdict::failed)
    }
}

impl VisitorProber for RoundProber<'_> {
    async fn open_port(&self, to: SocketAddr) -> Result<OpenPort, ProbeError> {
        let probing = self.sampler.check.probes.open_port(to);
        self.briefly(self.is_drilled(to), probing).await?
    }

    async fn lookup(
        &self,
        server: SocketAddr,
        name: &str,
        rtype: &str,
    ) -> Result<DnsAnswer, ProbeError> {
        let probing = self.sampler.check.probes.lookup(server, name, rtype);
        self.briefly(self.is_drilled(server), probing).await?
    }
}
