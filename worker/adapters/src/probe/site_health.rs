//! Asks every node for its sites, once each, as the gates of the release say that it holds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt as _, OptionFuture, join_all};
use futures_util::stream::{self, StreamExt as _};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use windlass_engine::members::Machines;
use windlass_engine::observed::{NodeObservation, Observed};
use windlass_model::gate::{Gate, Probe, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_report::report::site_health::{SiteAnswer, SiteHealth};

use crate::ports::{Prober, SiteProber};

/// For all sites together.
const TIME: Duration = Duration::from_secs(10);
/// Few for each node, so that one that never answers keeps no other from being asked.
const AT_ONCE_PER_NODE: usize = 8;
const AT_ONCE: usize = 64;

/// A gate that asks a node for a site, with the site's URL.
struct SiteGate<'a> {
    url: &'a str,
    gate: &'a Gate,
}

impl<'a> SiteGate<'a> {
    fn of(gate: &'a Gate) -> Option<Self> {
        match &gate.probe {
            Probe::Http(http) => Some(Self {
                url: &http.url,
                gate,
            }),
            _ => None,
        }
    }
}

type SiteGates<'a> = Vec<(&'a NodeName, Vec<SiteGate<'a>>)>;

/// Connects wherever the nodes' gates say.
pub async fn site_health<P: Prober>(prober: &P, observed: &Observed) -> SiteHealth {
    let probe = |_, gate| async move { Some(prober.probe(&gate).await) }.boxed();
    judged(ask(site_gates(observed), &probe).await, observed)
}

fn judged(answers: Vec<SiteAnswer>, observed: &Observed) -> SiteHealth {
    SiteHealth::of(answers, observed.states().count() == observed.nodes.len())
}

/// A node tells its own gates, and is not to choose which machine is connected to. `rendered` stands
/// in for nodes that do not tell theirs.
pub async fn own_site_health(
    prober: &impl SiteProber,
    observed: &Observed,
    machines: &Machines,
    rendered: &BTreeMap<NodeName, Vec<Gate>>,
) -> SiteHealth {
    judged(
        site_answers(prober, observed, machines, rendered).await,
        observed,
    )
}

/// What `own_site_health` judges.
pub async fn site_answers(
    prober: &impl SiteProber,
    observed: &Observed,
    machines: &Machines,
    rendered: &BTreeMap<NodeName, Vec<Gate>>,
) -> Vec<SiteAnswer> {
    let mut nodes = site_gates(observed);
    let told = nodes.iter().flat_map(|(_, gates)| gates);
    // A site may have got its first certificate since `rendered` was made.
    let without_scheme = |url| str::split_once(url, "://").map_or(url, |(_, rest)| rest);
    let told: BTreeSet<&str> = told.map(|site| without_scheme(site.url)).collect();
    let silent = rendered
        .iter()
        .filter(|(node, _)| observed.state(node).is_none());
    nodes.extend(silent.map(|(node, gates)| {
        // A dead machine takes the whole time for each, so there is room for one round.
        let alone = gates.iter().filter_map(SiteGate::of);
        let alone = alone.filter(|site| !told.contains(without_scheme(site.url)));
        (node, alone.take(AT_ONCE_PER_NODE).collect())
    }));
    let probe = |node, gate| {
        let is_own = machines.may_probe(node, &gate);
        let probing = async move { prober.probe_site(&gate).await };
        OptionFuture::from(is_own.then_some(probing)).boxed()
    };
    ask(nodes, &probe).await
}

/// `probe` gives `None` for a gate that it does not ask.
async fn ask<'a>(
    nodes: SiteGates<'a>,
    probe: &(impl Fn(&'a NodeName, Gate) -> BoxFuture<'a, Option<ProbeResult>> + Sync),
) -> Vec<SiteAnswer> {
    let permits = Semaphore::new(AT_ONCE);
    let results: Mutex<BTreeMap<(&NodeName, &str), ProbeResult>> = Mutex::default();
    let asking = nodes.iter().map(|(node, gates)| {
        let (permits, results) = (&permits, &results);
        stream::iter(gates)
            .for_each_concurrent(AT_ONCE_PER_NODE, move |site| async move {
                if let Ok(_permit) = permits.acquire().await
                    && let Some(result) = probe(node, strict(site.gate)).await
                {
                    let key = (*node, site.gate.label.as_str());
                    results.lock().insert(key, result);
                }
            })
            // Else the compiler cannot prove that the caller's future may be spawned.
            .boxed()
    });
    // Whoever has not answered by then counts as not asked.
    drop(timeout(TIME, join_all(asking)).await);
    let mut results = results.into_inner();
    let asked = nodes
        .iter()
        .flat_map(|(node, gates)| gates.iter().map(move |site| (*node, site)));
    let answers = asked.map(|(node, site)| SiteAnswer {
        node: node.clone(),
        url: site.url.to_owned(),
        result: results.remove(&(node, site.gate.label.as_str())),
    });
    answers.collect()
}

/// A site on a machine that is no node stops no roll, but is down all the same.
fn strict(gate: &Gate) -> Gate {
    let mut gate = gate.clone();
    if let Probe::Http(http) = &mut gate.probe {
        http.leeway.may_be_down = false;
    }
    gate
}

/// Each node begins with other sites, so that soon every site has been asked for somewhere.
fn site_gates(observed: &Observed) -> SiteGates<'_> {
    let nodes = observed.nodes.iter().filter_map(|(node, seen)| match seen {
        NodeObservation::State(state) => Some((node, state.current.as_ref()?)),
        NodeObservation::Unreachable(_) | NodeObservation::Refused(_) => None,
    });
    let sites = nodes.map(|(node, release)| {
        let gates = release.gates.iter().filter_map(SiteGate::of);
        (node, gates.collect::<Vec<_>>())
    });
    let mut sites: Vec<_> = sites.filter(|(_, gates)| !gates.is_empty()).collect();
    let count = sites.len();
    for (index, (_, gates)) in sites.iter_mut().enumerate() {
        let first = index * gates.len() / count;
        gates.rotate_left(first);
    }
    sites
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use serde_json::{Value, json};
    use tokio::time::{Instant, sleep};
    use windlass_engine::regression::{ProbeAnswer, ProbeQuery};

    use super::*;

    /// Answers after some milliseconds; the node `dead` never does.
    #[derive(Default)]
    struct FakeProber {
        now: AtomicUsize,
        most: AtomicUsize,
    }

    impl Prober for FakeProber {
        async fn probe(&self, gate: &Gate) -> ProbeResult {
            let now = self.now.fetch_add(1, Ordering::SeqCst) + 1;
            self.most.fetch_max(now, Ordering::SeqCst);
            let is_dead = gate.label.ends_with(" on dead");
            sleep(Duration::from_millis(if is_dead { 5000 } else { 5 })).await;
            self.now.fetch_sub(1, Ordering::SeqCst);
            ProbeResult {
                ok: !is_dead,
                seen: if is_dead { "no answer" } else { "200 OK" }.to_owned(),
            }
        }

        fn vantage(&self) -> Option<String> {
            None
        }

        async fn observe(&self, _: &ProbeQuery, _: Duration) -> ProbeAnswer {
            ProbeAnswer::NoRoute
        }

        async fn serial(&self, _: SocketAddr, _: &str) -> Option<u32> {
            None
        }
    }

    impl SiteProber for FakeProber {
        async fn probe_site(&self, gate: &Gate) -> ProbeResult {
            self.probe(gate).await
        }
    }

    fn node(name: &str, sites: usize) -> Value {
        let gate = |site: usize| {
            let url = format!("http://site{site}.example.org/");
            let http = json!({
                "url": url, "connect": "192.0.2.1:80", "status": [200], "body": null, "verify": false,
            });
            json!({
                "label": format!("haproxy: {url} on {name}"), "component": "haproxy", "probe": { "http": http },
                "hold": 5, "deadline": null, "scope": "node", "needs": [], "before": false,
            })
        };
        let gates: Vec<Value> = (0..sites).map(gate).collect();
        let current = json!({
            "cluster": "c", "node": name, "digest": "0".repeat(64), "commit": "c", "files": {}, "components": [],
            "gates": gates, "sources": {},
        });
        json!({ "state": {
            "boot_id": "b", "clock": 0, "cluster": "c", "fence": 1, "holder": "h", "current": current,
            "previous": null, "attempt": null, "drift": {}, "rolled_back": [],
        }})
    }

    async fn asked(nodes: Value) -> (SiteHealth, usize) {
        let observed = serde_json::from_value(json!({ "nodes": nodes })).unwrap();
        let prober = FakeProber::default();
        let health = site_health(&prober, &observed).await;
        (health, prober.most.into_inner())
    }

    #[tokio::test(start_paused = true)]
    async fn many_sites_are_asked_in_short_time_and_few_at_once() {
        let names: Vec<String> = (0..10).map(|number| format!("vps{number}")).collect();
        let nodes = names.iter().map(|name| (name.clone(), node(name, 1000)));
        let mut nodes: serde_json::Map<String, Value> = nodes.collect();
        nodes.insert("dead".to_owned(), node("dead", 1000));
        let began = Instant::now();
        let (health, most) = asked(nodes.into()).await;
        assert!(began.elapsed() <= TIME, "{:?}", began.elapsed());
        assert!(most <= AT_ONCE, "{most} at once");
        assert_eq!((health.answered, health.unasked), (1000, 0));
        assert!(health.down.is_empty() && health.failing.len() == 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_is_asked_only_at_an_address_that_the_repository_gives_it() {
        let nodes = json!({ "a": node("a", 2), "dead": node("dead", 3) });
        let observed = serde_json::from_value(json!({ "nodes": nodes })).unwrap();
        let own = [("a", "192.0.2.1"), ("dead", "192.0.2.2")];
        let own = own.map(|(node, at)| (node.parse().unwrap(), [at.parse().unwrap()].into()));
        let machines = Machines {
            addresses_by_node: own.into(),
            ..Machines::default()
        };
        let (prober, rendered) = (FakeProber::default(), BTreeMap::new());
        let health = own_site_health(&prober, &observed, &machines, &rendered).await;
        assert_eq!((health.answered, health.unasked), (2, 1));
        assert!(health.failing.is_empty() && health.down.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn sites_that_only_a_dead_node_has_are_down() {
        let nodes = json!({ "a": node("a", 2), "dead": { "unreachable": "no route" } });
        let observed = serde_json::from_value(json!({ "nodes": nodes })).unwrap();
        let own = ["a", "dead"]
            .map(|node| (node.parse().unwrap(), ["192.0.2.1".parse().unwrap()].into()));
        let machines = Machines {
            addresses_by_node: own.into(),
            ..Machines::default()
        };
        for (sites, down) in [(2, 0), (3, 1), (1000, AT_ONCE_PER_NODE)] {
            let gates = node("dead", sites)["state"]["current"]["gates"].take();
            let rendered = serde_json::from_value(json!({ "dead": gates })).unwrap();
            let prober = FakeProber::default();
            let health = own_site_health(&prober, &observed, &machines, &rendered).await;
            assert_eq!((health.answered, health.down.len()), (2, down));
            assert!(health.incomplete && health.failing.is_empty());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_is_away_leaves_the_others_word() {
        let away = json!({ "unreachable": "no route" });
        let (health, _) = asked(json!({ "a": node("a", 2), "b": away })).await;
        let sentence = health.sentence().unwrap().plain();
        assert_eq!(sentence, "All sites are up on the remaining nodes.");
        let (nothing, _) = asked(json!({ "a": node("a", 0) })).await;
        assert_eq!(nothing.sentence(), None);
    }
}
