//! The whole stack recovers from each fault within five minutes, under write load, with every
//! acknowledged row and file, and with the right alerts. `lab/stack/healing.sh` has the checks.
//!
//! A fault is named by words, such as `node vps1` or `service vps2 mariadb`. `WINDLASS_FAULTS`
//! replaces a test's faults with a list, separated by commas.

use std::env;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use sha2::{Digest as _, Sha256};
use windlass_tests::lab::Node;
use windlass_tests::whole_stack::{NODES, VPSS, WholeStack};

const RECOVERY_LIMIT: Duration = Duration::from_mins(5);
/// See `push_change`.
const CHANGES: [&str; 3] = ["image", "firewall", "record"];

pub struct Trial<'a> {
    stack: &'a mut WholeStack,
    failed: Vec<String>,
}

impl<'a> Trial<'a> {
    pub fn start(stack: &'a mut WholeStack) -> Result<Self> {
        stack.show("start_writers")?;
        let failed = Vec::new();
        Ok(Self { stack, failed })
    }

    /// A failed check does not end the test, because a new lab takes long.
    fn check(&mut self, step: &str, fault: &str) {
        if let Err(error) = self.stack.show(&format!("{step} {fault}")) {
            println!("FAILED: {error}");
            self.failed.push(error.to_string());
        }
    }

    /// With a `change`, the fault strikes while that is being rolled out.
    fn play(&mut self, fault: &str, change: Option<&str>) -> Result<()> {
        println!("\n== {fault}");
        let words: Vec<&str> = fault.split(' ').collect();
        self.stack.show("before_fault")?;
        self.stack.show(&match change {
            Some(change) => format!("push_change {change}"),
            None => format!("settle_alerts {fault}"),
        })?;
        self.cause(&words)?;
        self.check("keeps_serving", fault);
        if fault == "node control" && change.is_none() {
            self.check("icinga_reports_control", fault);
        }
        // The worker's machine returns first, and reports what is still missing.
        if matches!(fault, "node control" | "power") {
            self.stack.lab.node("control").start()?;
        }
        // The worker runs no health checks during a roll.
        if change.is_none() {
            self.check("is_reported", fault);
        } else if fault == "offline" {
            self.check("eventually 400 roll_has_noticed", fault);
        }
        let began = Instant::now();
        self.stack.show("release_broker")?;
        self.end(&words)?;
        let recovered = self.stack.show("recovers");
        recovered.with_context(|| format!("after {fault}; failed earlier: {:?}", self.failed))?;
        let time = began.elapsed();
        let result = format!("{fault}: back after {} s", time.as_secs());
        println!("{result}");
        if time > RECOVERY_LIMIT {
            self.failed.push(result);
        }
        if change.is_some() {
            self.check("change_arrives", fault);
        }
        self.check("nothing_is_lost", fault);
        self.check("alerts_end", fault);
        if change.is_none() {
            self.check("alerts_were_right", fault);
        }
        Ok(())
    }

    fn cause(&self, fault: &[&str]) -> Result<()> {
        let lab = &self.stack.lab;
        match fault {
            ["service", node, name] => self.stack.show(&format!("kill_service {node} {name}")),
            ["node" | "replace", node] => lab.node(node).kill(),
            ["partition", vps] => {
                let others: Vec<&str> = VPSS.into_iter().filter(|other| other != vps).collect();
                lab.partition(&[*vps], &others)
            }
            ["offline"] => self.stack.show("line down"),
            ["power"] => lab.nodes().iter().try_for_each(Node::kill),
            _ => bail!("unknown fault: {fault:?}"),
        }
    }

    /// What the provider does. Only a replacement involves the owner.
    fn end(&mut self, fault: &[&str]) -> Result<()> {
        match fault {
            ["node", node] if *node != "control" => self.stack.lab.node(node).start(),
            ["replace", vps] => {
                self.stack.reinstall(vps)?;
                self.stack.show("push_host_key")
            }
            ["partition", _] => self.stack.lab.heal(),
            ["offline"] => self.stack.show("line up"),
            // Each machine starts before those that it needs.
            ["power"] => (NODES.iter().rev())
                .filter(|node| **node != "control")
                .try_for_each(|node| self.stack.lab.node(node).start()),
            _ => Ok(()),
        }
    }

    fn services(&self) -> Result<Vec<String>> {
        let listed = self.stack.sh("service_faults")?;
        ensure!(listed.contains("mariadb"), "{listed}");
        Ok(listed.lines().map(str::to_owned).collect())
    }

    pub fn play_all(mut self, faults: &[String]) -> Result<()> {
        for fault in chosen(faults) {
            self.play(&fault, None)?;
        }
        self.finish()
    }

    fn finish(self) -> Result<()> {
        ensure!(self.failed.is_empty(), "{:#?}", self.failed);
        Ok(())
    }
}

impl Drop for Trial<'_> {
    fn drop(&mut self) {
        drop(self.stack.show("stop_writers"));
    }
}

fn chosen(faults: &[String]) -> Vec<String> {
    match env::var("WINDLASS_FAULTS") {
        Ok(list) => list.split(',').map(str::to_owned).collect(),
        Err(_) => faults.to_vec(),
    }
}

#[test]
#[ignore = "lab: needs root"]
fn each_service_is_killed() -> Result<()> {
    let mut stack = WholeStack::up()?;
    let trial = Trial::start(&mut stack)?;
    let faults = trial.services()?;
    trial.play_all(&faults)
}

#[test]
#[ignore = "lab: needs root"]
fn machines_and_networks_fail() -> Result<()> {
    // The test of the whole stack loses vps1, and vps3 is like vps2.
    let faults = [
        "node gateway",
        "node homelab",
        "node vps2",
        "node control",
        "partition vps1",
        "offline",
        "replace vps1",
        "power",
    ];
    Trial::start(&mut WholeStack::up()?)?.play_all(&faults.map(str::to_owned))
}

#[test]
#[ignore = "lab: needs root"]
fn faults_strike_during_pushes() -> Result<()> {
    let seed = env::var("WINDLASS_SEED").unwrap_or_else(|_| "1".to_owned());
    println!("WINDLASS_SEED={seed}");
    let mut digest = Sha256::digest(seed);
    let mut below = |count: usize| {
        digest = Sha256::digest(digest);
        usize::from(digest[0]) % count
    };
    let mut stack = WholeStack::up()?;
    let mut trial = Trial::start(&mut stack)?;
    let services = trial.services()?;
    let mut faults = [
        services[below(services.len())].clone(),
        format!("node {}", NODES[below(NODES.len())]),
        format!("partition {}", VPSS[below(VPSS.len())]),
        "offline".to_owned(),
        "power".to_owned(),
    ];
    for last in 1..faults.len() {
        faults.swap(last, below(last + 1));
    }
    for fault in chosen(&faults) {
        let (change, turn) = (CHANGES[below(CHANGES.len())], VPSS[below(VPSS.len())]);
        trial.play(&fault, Some(&format!("{change} {turn}")))?;
    }
    trial.finish()
}

#[test]
#[ignore = "lab: needs root"]
fn the_demo_does_what_it_says() -> Result<()> {
    windlass_tests::demo::play_stack(false)
}
