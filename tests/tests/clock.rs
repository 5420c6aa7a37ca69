//! A wall clock that jumps: in the middle of a roll, and between a worker's death and its next
//! start. Deadlines count elapsed time; a roll neither ends early nor waits for a future date.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use windlass_tests::cluster::{Cluster, Said, UnderWay, two_machines};
use windlass_tests::lab::{Lab, Node};

/// Debian's faketime, for any processor: the dynamic linker replaces `$LIB`.
const LIBRARY: &str = "/usr/$LIB/faketime/libfaketimeMT.so.1";

/// A wall clock that can be set, for the programs that start with it. They still measure durations
/// correctly.
struct Clock {
    file: PathBuf,
}

impl Clock {
    fn new(cluster: &Cluster) -> anyhow::Result<Self> {
        let clock = Self {
            file: cluster.dir().join("clock"),
        };
        let mut date = Command::new("date");
        date.arg("+%Y");
        clock.set("-20y")?;
        let past = Said::of(&mut clock.on(date))?;
        let now = jiff::ZonedDateTime::now().year().to_string();
        anyhow::ensure!(
            past.out.trim() < now.as_str(),
            "scripts/setup.sh installs faketime: {past}"
        );
        Ok(clock)
    }

    fn set(&self, offset: &str) -> anyhow::Result<()> {
        Ok(fs::write(&self.file, format!("{offset}\n"))?)
    }

    fn on(&self, mut command: Command) -> Command {
        command
            .env("LD_PRELOAD", LIBRARY)
            .env("FAKETIME_TIMESTAMP_FILE", &self.file)
            .env("FAKETIME_NO_CACHE", "1")
            .env("DONT_FAKE_MONOTONIC", "1");
        command
    }

    fn roll(&self, cluster: &Cluster) -> anyhow::Result<Said> {
        Said::of(&mut self.on(cluster.windlass(&["roll", "--yes"])))
    }

    fn roll_until_turn(&self, cluster: &Cluster, node: &Node) -> anyhow::Result<UnderWay> {
        UnderWay::in_turn(&mut self.on(cluster.windlass(&["roll", "--yes"])), node)
    }
}

fn ends_well(lab: &Lab, cluster: &Cluster, text: &str) -> anyhow::Result<()> {
    cluster.notes(lab, text)?;
    cluster.is_whole(lab)
}

#[test]
#[ignore = "lab: needs root"]
fn a_clock_that_jumps_neither_ends_nor_delays_a_roll() -> anyhow::Result<()> {
    let lab = two_machines()?;
    let cluster = Cluster::with_note(&lab)?;
    let clock = Clock::new(&cluster)?;
    in_mid_roll(&lab, &cluster, &clock)?;
    between_two_workers(&lab, &cluster, &clock)
}

fn in_mid_roll(lab: &Lab, cluster: &Cluster, clock: &Clock) -> anyhow::Result<()> {
    for (text, offset) in [("tomorrow", "+1d"), ("yesterday", "-1d")] {
        clock.set("+0")?;
        cluster.note(text, 1)?;
        let roll = clock.roll_until_turn(cluster, lab.node("homelab"))?;
        clock.set(offset)?;
        roll.finish()?.ended(0).names(&["Rolled out"]);
        ends_well(lab, cluster, text)?;
    }
    Ok(())
}

fn between_two_workers(lab: &Lab, cluster: &Cluster, clock: &Clock) -> anyhow::Result<()> {
    let mut held = "yesterday";
    for (text, offset) in [("later", "+1d"), ("earlier", "-1d")] {
        clock.set("+0")?;
        cluster.note(text, 1)?;
        clock.roll_until_turn(cluster, lab.node("vps1"))?.kill()?;
        clock.set(offset)?;
        // The next roll ends the one that it finds. That the node went back by itself does not keep
        // it from trying again.
        let said = clock.roll(cluster)?;
        match said.code {
            Some(0) => held = text,
            _ => drop(said.ended(1).names(&["Rolled back"])),
        }
        ends_well(lab, cluster, held)?;
    }
    Ok(())
}
