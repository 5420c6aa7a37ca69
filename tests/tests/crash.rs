//! kill -9 and Ctrl-C of the program at every point of a roll, on real machines: whatever it was
//! doing, the next roll finishes it or goes back, and every node holds one whole release. It is
//! killed after each entry of its journal, in four tests that take every fourth entry; the driver's
//! own tests kill it at every single write, on a fleet in memory.

use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use windlass_adapters::store::Store;
use windlass_service::roll::{Journal as _, StoreJournal};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec};

/// How many entries the journal of the roll under way has.
async fn entries(cluster: &Cluster) -> anyhow::Result<usize> {
    let journal = cluster.dir().join("cli-state/rolls.db");
    if !journal.exists() {
        return Ok(0);
    }
    let journal = StoreJournal::new(Store::open(&journal)?);
    let open = journal.unfinished(&"demo".parse()?).await?;
    Ok(open.map_or(0, |open| open.entries.len()))
}

/// Runs the roll and sends it a signal once its journal has so many entries. Returns how it ended,
/// and its progress.
fn signalled(
    cluster: &Cluster,
    count: usize,
    signal: &str,
) -> anyhow::Result<(ExitStatus, String)> {
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    let mut roll: Command = cluster.windlass(&["roll", "--yes"]);
    let mut child = roll.stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    while child.try_wait()?.is_none() {
        if runtime.block_on(entries(cluster))? >= count {
            let pid = child.id().to_string();
            Command::new("kill").args([signal, &pid]).status()?;
            break;
        }
        std::thread::sleep(Duration::from_millis(2));
    }
    let output = child.wait_with_output()?;
    let progress = String::from_utf8_lossy(&output.stderr).into_owned();
    Ok((output.status, progress))
}

/// Runs the roll and kills it after so many entries; `false` when it ended before that.
fn killed_after(cluster: &Cluster, count: usize) -> anyhow::Result<bool> {
    let (status, _) = signalled(cluster, count, "-KILL")?;
    // A program that had ended by itself before the signal came was not killed.
    Ok(status.code().is_none())
}

/// The digest of the release that each node holds.
fn held(lab: &Lab) -> anyhow::Result<Vec<String>> {
    let read = "basename \"$(readlink /var/lib/windlass/current)\"";
    lab.nodes().iter().map(|node| node.sh(read)).collect()
}

fn assert_whole(lab: &Lab, cluster: &Cluster, when: &str) {
    let whole = cluster.is_whole(lab);
    whole.unwrap_or_else(|error| panic!("{when}: {error:#}"));
}

#[test]
#[ignore = "lab: needs root"]
fn a_roll_killed_after_entries_1_5_9_is_finished_or_taken_back_by_the_next() -> anyhow::Result<()> {
    killed_from(1)
}

#[test]
#[ignore = "lab: needs root"]
fn a_roll_killed_after_entries_2_6_10_is_finished_or_taken_back_by_the_next() -> anyhow::Result<()>
{
    killed_from(2)
}

#[test]
#[ignore = "lab: needs root"]
fn a_roll_killed_after_entries_3_7_11_is_finished_or_taken_back_by_the_next() -> anyhow::Result<()>
{
    killed_from(3)
}

#[test]
#[ignore = "lab: needs root"]
fn a_roll_killed_after_entries_4_8_12_is_finished_or_taken_back_by_the_next() -> anyhow::Result<()>
{
    killed_from(4)
}

#[test]
#[ignore = "lab: needs root"]
fn ctrl_c_leaves_every_node_at_its_old_release_and_the_next_roll_goes_on() -> anyhow::Result<()> {
    let (lab, cluster) = rolled_out()?;
    let before = held(&lab)?;
    for (nth, count) in [1, 5, 9].into_iter().enumerate() {
        cluster.write_site(&format!("site{nth}"), u16::try_from(8100 + nth)?)?;
        cluster.commit(&format!("Add site {nth}"))?;
        let (status, said) = signalled(&cluster, count, "-INT")?;
        let when = format!("Ctrl-C after {count} entries");
        assert_eq!(status.code(), Some(1), "{when}: {said}");
        assert_eq!(held(&lab)?, before, "{when}: {said}");
        assert_whole(&lab, &cluster, &when);
    }
    cluster
        .says(&["roll", "--yes"])?
        .ended(0)
        .names(&["Rolled out"]);
    assert_ne!(held(&lab)?, before);
    Ok(())
}

/// Two machines that hold a release.
fn rolled_out() -> anyhow::Result<(Lab, Cluster)> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    // Each roll is ended early and rolled again, so whatever only takes time would be multiplied by
    // the steps.
    cluster.replace(
        "cluster.yaml",
        "min_healthy_time: 1s",
        "min_healthy_time: 0s",
    )?;
    cluster.commit("Hold nothing")?;
    cluster.says(&["roll", "--yes"])?.ended(0);
    Ok((lab, cluster))
}

/// Kills one roll after another, each four entries later than the one before, until one finishes.
fn killed_from(first: usize) -> anyhow::Result<()> {
    let (lab, cluster) = rolled_out()?;
    let mut killed = 0;
    for count in (first..).step_by(4) {
        assert!(count < 200, "the roll never ended");
        cluster.write_site(&format!("site{count}"), u16::try_from(8100 + count)?)?;
        cluster.commit(&format!("Add site {count}"))?;
        if !killed_after(&cluster, count)? {
            break;
        }
        killed += 1;
        let when = format!("killed after {count} entries");
        let next = cluster.windlass(&["roll", "--yes", "--retry"]).output()?;
        assert!(
            next.status.success(),
            "{when}: {}\n{}",
            String::from_utf8_lossy(&next.stdout),
            String::from_utf8_lossy(&next.stderr)
        );
        assert_whole(&lab, &cluster, &when);
        let head = cluster.windlass(&["plan"]).output()?;
        assert!(
            head.status.success(),
            "{when}: {}",
            String::from_utf8_lossy(&head.stdout)
        );
    }
    assert!(killed > 5, "only {killed} steps were seen");
    Ok(())
}
