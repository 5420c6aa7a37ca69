//! Each aim beside what this run measured.

use std::fmt::Write as _;

use super::applications::IdleNode;
use super::checks::{CheckTime, RepositorySize};
use super::first_push::RUNNING;
use super::followed::{Occasion, highest_cost, served};
use super::report::Report;

/// The name, the highest value that meets it, and the measured value.
type Aim = (&'static str, f64, fn(&Report) -> Option<f64>);

const AIMS: &[Aim] = &[
    ("a followed push until served, polling, s", 13.0, |it| {
        served(&it.followed, Occasion::Polling, 1)
    }),
    ("with a webhook, s", 8.0, |it| {
        served(&it.followed, Occasion::Webhook, 1)
    }),
    ("that on three nodes, s", 30.0, |it| {
        served(&it.followed, Occasion::Webhook, 3)
    }),
    ("`app env` until served, s", 6.0, |it| {
        served(&it.followed, Occasion::Env, 1)
    }),
    ("`app rollback` until served, s", 6.0, |it| {
        served(&it.followed, Occasion::Rollback, 1)
    }),
    ("a new tag, × `docker service update`", 1.2, |report| {
        Some(report.new_tag.as_ref()?.ratio)
    }),
    ("the whole stack's first push, min", 5.0, |report| {
        let mut milestones = report.first_push.iter();
        let running = milestones.find(|step| step.reached == RUNNING)?;
        Some(f64::from(running.seconds) / 60.0)
    }),
    (
        "idle node with default settings, GB a month",
        50.0,
        |report| highest(report, |node| node.gb_per_month),
    ),
    ("its checks and timers, % of a core", 1.0, |report| {
        highest(report, |node| node.windlass_cpu_percent)
    }),
    (
        "orders that a bad release fails, at 4 a second",
        20.0,
        |it| highest_cost(&it.fault_costs, 4),
    ),
    ("the same at 200 a second", 40.0, |it| {
        highest_cost(&it.fault_costs, 200)
    }),
    ("a release that answers 500, s to its error", 15.0, |it| {
        it.failing_tag_seconds
    }),
    (
        "the edge, % fewer requests than plain HAProxy",
        10.0,
        |it| Some(100.0 - 100.0 * it.edge.as_ref()?.ratio?),
    ),
    ("the default policy, further soaks", 2.0, |report| {
        Some(report.default_policy.as_ref()?.soaks)
    }),
    ("push to the first node, s", 1.5, |it| {
        Some(it.pushes.as_ref()?.embedded.median / 1000.0)
    }),
    ("through RabbitMQ, × that", 1.2, |it| {
        let pushes = it.pushes.as_ref()?;
        Some(pushes.amqp.median / pushes.embedded.median)
    }),
    (
        "one line among 1000 sites, × the first render",
        0.25,
        |it| {
            let scale = it.core.iter().find(|scale| scale.sites == 1000)?;
            Some(scale.change.median / scale.first.median)
        },
    ),
    ("a preview, × the checkers", 1.5, |it| {
        Some(it.previews.as_ref()?.ratio)
    }),
    ("check of the example `stack`, s", 2.0, |it| {
        Some(checked(it, RepositorySize::FULL_STACK)?.time.median / 1000.0)
    }),
    ("check of 100 nodes, s", 10.0, |it| {
        Some(checked(it, RepositorySize::HUNDRED_NODES)?.time.median / 1000.0)
    }),
    (
        "its time per rendered byte, × that of 10 nodes",
        1.0,
        |it| {
            let cost =
                |size| checked(it, size).map(|row| row.time.median / row.rendered_bytes as f64);
            Some(cost(RepositorySize::HUNDRED_NODES)? / cost(RepositorySize::TEN_NODES)?)
        },
    ),
    ("idle worker, MiB", 25.0, |it| {
        Some(it.idle.as_ref()?.resident_mib)
    }),
    ("idle worker, % of a core", 1.0, |it| {
        Some(it.idle.as_ref()?.worker_cpu_percent)
    }),
    ("its load on a node, % of a core", 1.0, |it| {
        Some(it.idle.as_ref()?.node_cpu_percent)
    }),
];

fn highest(report: &Report, figure: fn(&IdleNode) -> f64) -> Option<f64> {
    let nodes = report.idle_cluster.iter();
    let with_defaults = nodes.filter(|node| node.health_path.is_none());
    with_defaults.map(figure).reduce(f64::max)
}

fn checked(report: &Report, size: RepositorySize) -> Option<&CheckTime> {
    report.checks.iter().find(|row| row.size == size)
}

pub fn aims(report: &Report) -> String {
    let mut text = String::from("| aim | at most | measured | result |\n|---|--:|--:|---|\n");
    for (name, limit, measure) in AIMS {
        let cells = match measure(report) {
            Some(value) if value <= *limit => format!("{value:.2} | met"),
            Some(value) => format!("{value:.2} | missed, × {:.2}", value / limit),
            None => "| not measured".to_owned(),
        };
        _ = writeln!(text, "| {name} | {limit} | {cells} |");
    }
    text
}
