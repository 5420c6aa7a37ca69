//! Takes any clustered component through its life on three nodes, under write load. After each
//! phase all three are members, accept writes, and have every write that was acknowledged.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, Node, wait_until};

use super::fixture::{PATIENCE, THREE, logs, roll, runs, status_says};

/// For a system whose members are up to date when they report that they are in.
pub const PROMPTLY: Duration = Duration::from_secs(20);
const ACKNOWLEDGED: &str = "var/lib/lifecycle-acknowledged";

/// Each value is the time in nanoseconds, so none is repeated after a reboot.
const LOAD: &str = r#"while :; do
    value=$(date +%s%N)
    if timeout 20 sh /run/lifecycle-write "$value"; then echo "$value" >>"$1"; fi
    sleep 0.3
done"#;

/// Fails the second member's turn, when the first already runs the change.
const VETO: &str = "name: veto
on: { nodes: [vps1, vps2, vps3] }
files: [{ path: /etc/veto, content: vps2 }]
gates: [{ label: the veto, command: 'test {{ node.name }} != vps2', deadline: 2s }]
";

/// Scripts run as root on a member.
pub struct System {
    pub component: &'static str,
    /// The systemd unit that a rolling change restarts.
    pub unit: &'static str,
    /// Runs once, after the bootstrap.
    pub prepare: &'static str,
    /// Stores the 19-digit number `$1`, and succeeds only if the system acknowledged it.
    pub write: &'static str,
    /// Prints every number that this member has, one a line.
    pub read: &'static str,
    /// How long a member that lacks acknowledged writes may go without getting one.
    pub catches_up: Duration,
    pub setting: Setting,
}

/// A setting that needs a restart.
pub struct Setting {
    pub file: &'static str,
    /// Its text in the file, with `{}` for the value.
    pub line: &'static str,
    /// The initial value, the one that is rolled out, and the one that is rolled back.
    pub values: [&'static str; 3],
    /// Prints the value that the running service uses.
    pub in_effect: &'static str,
}

/// `cluster` gives the component to vps1, vps2 and vps3, and was not rolled out yet.
pub fn run<'a>(lab: &'a mut Lab, cluster: &'a Cluster, system: &'a System) -> Result<()> {
    run_provisioned(lab, cluster, system, |_| Ok(()))
}

/// `provision` gives each empty machine what its image lacks.
pub fn run_provisioned<'a>(
    lab: &'a mut Lab,
    cluster: &'a Cluster,
    system: &'a System,
    provision: fn(&Node) -> Result<()>,
) -> Result<()> {
    lab.nodes().iter().try_for_each(provision)?;
    let mut life = Lifecycle {
        lab,
        cluster,
        system,
        provision,
        acknowledged: BTreeSet::new(),
    };
    life.phase("bootstrap", Lifecycle::bootstrap)?;
    life.phase("rolling change", Lifecycle::rolling_change)?;
    life.phase("rollback", Lifecycle::rollback)?;
    life.phase("node loss", Lifecycle::node_loss)?;
    life.phase("power cut", Lifecycle::power_cut)?;
    life.phase("replacement", Lifecycle::replacement)
}

struct Lifecycle<'a> {
    lab: &'a mut Lab,
    cluster: &'a Cluster,
    system: &'a System,
    provision: fn(&Node) -> Result<()>,
    /// Kept here too, because a replaced machine loses its own list.
    acknowledged: BTreeSet<String>,
}

impl Lifecycle<'_> {
    fn phase(&mut self, name: &str, play: fn(&mut Self) -> Result<()>) -> Result<()> {
        println!("{name} begins");
        let began = Instant::now();
        let played = play(self).and_then(|()| self.verify());
        if played.is_err() {
            let journal = format!("journalctl -n 80 -u {}", self.system.unit);
            for node in self.lab.nodes() {
                println!("{}", node.sh(&journal).unwrap_or_default());
            }
        }
        played.with_context(|| format!("{}, {name}", self.system.component))?;
        println!("{name} passed in {:.0?}", began.elapsed());
        Ok(())
    }

    fn bootstrap(&mut self) -> Result<()> {
        let first = roll(self.cluster, "Add the system")?.ended(0);
        first.names(&[
            "bootstrapped on vps1; vps2 joined; vps3 joined",
            &self.all_in(),
        ]);
        let before = runs(self.lab, self.system.unit)?;
        let second = self
            .cluster
            .says(&["roll", "--yes", "--format", "json"])?
            .ended(0);
        ensure!(second.json()?["outcome"] == "unchanged", "{second}");
        ensure!(
            runs(self.lab, self.system.unit)? == before,
            "an empty roll restarted a member"
        );
        self.lab.node("vps2").sh(self.system.prepare)?;
        self.expect_setting(0)
    }

    fn rolling_change(&mut self) -> Result<()> {
        let before = runs(self.lab, self.system.unit)?;
        self.change_setting(0, 1)?;
        roll(self.cluster, "Change a setting")?.ended(0);
        let after = runs(self.lab, self.system.unit)?;
        ensure!(
            before.iter().zip(&after).all(|(old, new)| old != new),
            "a member was not restarted"
        );
        self.expect_separate_restarts(&THREE)?;
        self.expect_setting(1)
    }

    fn rollback(&mut self) -> Result<()> {
        let before = runs(self.lab, self.system.unit)?;
        self.change_setting(1, 2)?;
        self.cluster.write("components/veto/component.yaml", VETO)?;
        let failed = roll(self.cluster, "Change it again")?.ended(1);
        failed.names(&["Rolled back", "the veto"]);
        let after = runs(self.lab, self.system.unit)?;
        let restarted: Vec<bool> = before
            .iter()
            .zip(&after)
            .map(|(old, new)| old != new)
            .collect();
        ensure!(restarted == [true, true, false], "restarted: {restarted:?}");
        self.expect_separate_restarts(&["vps1", "vps2"])?;
        self.cluster.git(&["revert", "--no-edit", "HEAD"])?;
        self.expect_setting(1)
    }

    /// The node that bootstrapped is the likeliest to be special.
    fn node_loss(&mut self) -> Result<()> {
        self.with_worker(|| {
            self.lab.node("vps1").kill()?;
            self.expect_new_writes(&["vps2", "vps3"])?;
            self.lab.node("vps1").start()
        })
    }

    fn power_cut(&mut self) -> Result<()> {
        self.with_worker(|| {
            THREE
                .iter()
                .try_for_each(|name| self.lab.node(name).kill())?;
            THREE
                .iter()
                .rev()
                .try_for_each(|name| self.lab.node(name).start())
        })
    }

    fn replacement(&mut self) -> Result<()> {
        let old_key = self.lab.node("vps1").host_key().to_owned();
        self.lab.node("vps1").kill()?;
        self.collect_acknowledged();
        self.lab.reinstall("vps1")?;
        (self.provision)(self.lab.node("vps1"))?;
        self.cluster.replace(
            "nodes/vps1.yaml",
            &old_key,
            self.lab.node("vps1").host_key(),
        )?;
        let filled = roll(self.cluster, "Replace vps1")?.ended(0);
        filled.names(&["vps1 joined", &self.all_in()]);
        self.expect_setting(1)
    }

    /// Nobody but a worker helps the system to recover.
    fn with_worker(&self, fault: impl FnOnce() -> Result<()>) -> Result<()> {
        self.cluster.push()?;
        let log = self.cluster.dir().join("worker.log");
        let seen = fs::read_to_string(log).map_or(0, |text| text.len());
        let mut worker = self.cluster.worker()?;
        logs(&worker, seen, &self.all_in())?;
        fault()?;
        status_says(self.cluster, &self.all_in()).with_context(|| worker.log_tail(30))?;
        worker.terminate().map(drop)
    }

    fn verify(&mut self) -> Result<()> {
        status_says(self.cluster, &self.all_in())?;
        THREE
            .iter()
            .try_for_each(|name| self.start_load(self.lab.node(name)))?;
        self.expect_new_writes(&THREE)?;
        self.collect_acknowledged();
        THREE.iter().try_for_each(|name| self.await_writes(name))
    }

    /// Fails when copying stalls. How long all of it takes depends on the number of writes so far.
    fn await_writes(&self, name: &str) -> Result<()> {
        let mut missing: Vec<_> = self.acknowledged.iter().cloned().collect();
        while !missing.is_empty() {
            let before = missing.len();
            let progress = wait_until(self.system.catches_up, || {
                let stored = self.lab.node(name).sh(self.system.read).unwrap_or_default();
                let stored: BTreeSet<String> = stored.lines().map(str::to_owned).collect();
                missing = self.acknowledged.difference(&stored).cloned().collect();
                missing.len() < before
            });
            ensure!(
                progress.is_ok(),
                "{name} lacks acknowledged writes: {missing:?}"
            );
        }
        Ok(())
    }

    fn start_load(&self, node: &Node) -> Result<()> {
        let write = self.system.write;
        node.sh(&format!(
            "systemctl is-active --quiet lifecycle-load && exit\n\
             cat >/run/lifecycle-write <<'END'\n{write}\nEND\n\
             cat >/run/lifecycle-load <<'END'\n{LOAD}\nEND\n\
             systemd-run --quiet --unit=lifecycle-load sh /run/lifecycle-load /{ACKNOWLEDGED}"
        ))
        .map(drop)
    }

    fn collect_acknowledged(&mut self) {
        for name in THREE {
            self.acknowledged
                .extend(acknowledged_by(self.lab.node(name)));
        }
    }

    fn expect_new_writes(&self, names: &[&str]) -> Result<()> {
        let count = |name: &&str| acknowledged_by(self.lab.node(name)).len();
        let before: Vec<usize> = names.iter().map(count).collect();
        for (name, before) in names.iter().zip(before) {
            wait_until(PATIENCE, || count(name) >= before + 3)
                .with_context(|| format!("{name} acknowledges no writes"))?;
        }
        Ok(())
    }

    /// The machines share the host's monotonic clock.
    fn expect_separate_restarts(&self, names: &[&str]) -> Result<()> {
        let time = |name: &str, event: &str| -> Result<u64> {
            let unit = self.system.unit;
            let show =
                format!("systemctl show --value --property={event}TimestampMonotonic {unit}");
            Ok(self.lab.node(name).sh(&show)?.trim().parse()?)
        };
        let mut outages = Vec::new();
        for name in names {
            outages.push((time(name, "ActiveExit")?, time(name, "ActiveEnter")?, name));
        }
        outages.sort();
        let are_separate = outages.windows(2).all(|pair| pair[0].1 < pair[1].0);
        ensure!(
            are_separate,
            "members were down at the same time: {outages:?}"
        );
        Ok(())
    }

    fn change_setting(&self, from: usize, to: usize) -> Result<()> {
        let setting = &self.system.setting;
        let line = |index: usize| setting.line.replace("{}", setting.values[index]);
        self.cluster.replace(setting.file, &line(from), &line(to))
    }

    fn expect_setting(&self, index: usize) -> Result<()> {
        let setting = &self.system.setting;
        for name in THREE {
            let (found, wanted) = (
                self.lab.node(name).sh(setting.in_effect)?,
                setting.values[index],
            );
            ensure!(
                found.trim() == wanted,
                "{name} runs with {found:?}, not {wanted:?}"
            );
        }
        Ok(())
    }

    fn all_in(&self) -> String {
        format!("{} is up on vps1, vps2 and vps3.", self.system.component)
    }
}

/// Read from its disk, so that it also works for a machine without power.
fn acknowledged_by(node: &Node) -> Vec<String> {
    let text = fs::read_to_string(node.root().join(ACKNOWLEDGED)).unwrap_or_default();
    let lines = text
        .split_inclusive('\n')
        .filter_map(|line| line.strip_suffix('\n'));
    lines.map(str::to_owned).collect()
}

#[test]
fn every_clustered_component_of_the_starter_has_a_lifecycle_test() -> Result<()> {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut clustered = 0;
    for entry in fs::read_dir(tests.join("../repo-template/components"))? {
        let entry = entry?;
        let definition = fs::read_to_string(entry.path().join("component.yaml"))?;
        if definition.lines().any(|line| line.starts_with("members:")) {
            let name = entry.file_name().to_string_lossy().replace('-', "_");
            let file = format!("tests/members/{name}.rs");
            let source = fs::read_to_string(tests.join(&file)).unwrap_or_default();
            ensure!(
                source.contains("lifecycle::run"),
                "tests/{file} must call lifecycle::run"
            );
            clustered += 1;
        }
    }
    ensure!(clustered >= 2, "the clustered components were not found");
    Ok(())
}
