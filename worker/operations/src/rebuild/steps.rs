//! The steps of a rebuild that roll, bootstrap and probe. Each can be repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use futures_util::future::LocalBoxFuture;
use jiff::Timestamp;
use windlass_adapters::probe;
use windlass_engine::members::{AnswerWord, Machines, MembershipCheck};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_service::members::write_records;
use windlass_service::roll::{Probes, observe};

use crate::Exit;
use crate::checkout::Checkout;
use crate::remote_worker::StepsLeft;

/// For a certificate order and its roll. It starts again whenever a site comes up.
const SITE_PATIENCE: Duration = Duration::from_mins(10);

/// Does what `windlass roll --retry --yes` does.
pub(crate) type RollHead<'a> = &'a dyn Fn(StepsLeft) -> LocalBoxFuture<'a, Result<Exit>>;

/// Services may still be down afterwards, because they wait for a bootstrap or for data.
#[tokio::main]
pub(super) async fn roll(roll_head: RollHead<'_>, left: StepsLeft) -> Result<Exit> {
    roll_head(left).await
}

#[tokio::main]
pub(super) async fn require_set_up(
    session: &Checkout,
    model: &Model,
    lost: &[NodeName],
) -> Result<()> {
    let observed = observe::releases(&*session.nodes(model)?, lost).await;
    for node in lost {
        let state = observed.state(node);
        ensure!(
            state.is_some_and(|state| state.current.is_some()),
            "the roll has not set up {node}"
        );
    }
    Ok(())
}

/// Records what `windlass bootstrap` would, but only for services whose members are all empty.
/// The next roll starts them.
#[tokio::main]
pub(super) async fn allow_bootstraps(
    session: &Checkout,
    model: &Model,
    lost: &[NodeName],
) -> Result<()> {
    let Some(wanted) = session.defined_members(model)? else {
        return Ok(());
    };
    let (nodes, machines) = (session.nodes(model)?, Machines::from_model(model));
    let observed = observe::glance(&*nodes, &machines.order).await;
    for component in MembershipCheck::components(&observed) {
        let (members, rolled_out) = wanted.of(component);
        let (seen, now) = ((&machines, &observed), Timestamp::now());
        let mut check = MembershipCheck::new(component, seen, Some((members, rolled_out)), now);
        let are_empty = members.iter().all(|node| {
            let answer = check.answers().get(node).and_then(Option::as_ref);
            lost.contains(node) && answer.is_some_and(|answer| answer.word == AnswerWord::None)
        });
        let Some(first) = members.first().filter(|_| are_empty) else {
            continue;
        };
        check
            .choose(first)
            .with_context(|| format!("{component} cannot be bootstrapped now"))?;
        if let Some((node, error)) = write_records(&*nodes, &mut check).await.first() {
            bail!("cannot record the bootstrap of {component} on {node}: {error}");
        }
    }
    Ok(())
}

/// Waits until every edge serves every site, and the hosts in `ordered` over TLS.
#[tokio::main]
pub(super) async fn await_sites(
    session: &Checkout,
    model: &Model,
    lost: &[NodeName],
    ordered: &BTreeSet<String>,
) -> Result<String> {
    let (nodes, machines) = (session.nodes(model)?, Machines::from_model(model));
    let probes = Probes {
        nodes: &*nodes,
        prober: &session.prober()?,
    };
    let (mut fewest, mut progressed) = (usize::MAX, Instant::now());
    loop {
        let observed = observe::releases(&*nodes, &machines.order).await;
        let no_gates = BTreeMap::new();
        let health = probe::own_site_health(&probes, &observed, &machines, &no_gates).await;
        let sentence = health.sentence().map(|text| text.plain());
        let sentence = sentence.unwrap_or_else(|| "No site was checked.".to_owned());
        let served: BTreeSet<_> = observed.states().flat_map(|node| node.over_tls()).collect();
        let unserved = ordered.iter().filter(|host| !served.contains(host));
        let mut problems = Vec::from_iter(
            unserved
                .map(|host| format!("{host} has no certificate yet; see `windlass cert list`.")),
        );
        problems.extend(vec![
            sentence.clone();
            health.down.len() + health.failing.len()
        ]);
        for node in lost {
            if observed.state(node).is_none_or(|state| state.is_changing()) {
                problems.push(format!("{node} is in a roll, or unreachable."));
            }
        }
        let Some(problem) = problems.first() else {
            session.console().settle();
            return Ok(sentence);
        };
        if problems.len() < fewest {
            (fewest, progressed) = (problems.len(), Instant::now());
        }
        ensure!(progressed.elapsed() < SITE_PATIENCE, "{problem}");
        session.console().wait_for(problem);
        tokio::time::sleep(Duration::from_secs(3)).await;
    }
}
