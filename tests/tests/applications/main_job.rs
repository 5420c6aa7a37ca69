//! What Windlass is for, on one node. CI runs this for every change.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use windlass_tests::applications::{Platform, Writers};

use super::everyday;

pub(super) const NODE: &str = "vps1";
const PATIENCE: Duration = Duration::from_mins(4);

const IS_READY: &str = "docker node ls && mariadb -NBe 'SHOW STATUS' | grep 'wsrep_ready.ON'";
const CHECKS: &str = "cd /var/lib/windlass && grep ^check attempts/$(cat confirmed)/turn | cut -f4";
/// A new tag also changes the list of images that the registry keeps.
const APPLICATION_CHECKS: [&str; 3] = [
    "docker-registry reads its configuration",
    "`at` of the task gc",
    "the program and the stacks can be read",
];
const JOB_STEPS: &str = "journalctl --sync && journalctl -o cat -t windlass-stacks | grep -E 'notes: (running|skipping) migrate'";
const LOGS: &str = "for id in $(docker ps --all --quiet); do
    docker ps --all --filter id=$id --format '--- {{.Names}}: {{.Status}}'; docker logs --tail 15 $id 2>&1
done";

#[test]
#[ignore = "lab: needs root"]
fn a_push_deploys_an_application_and_a_bad_release_is_rolled_back() -> Result<()> {
    let mut platform = Platform::new(&[NODE], &["galera"], &["databases", "db-proxy"])?;
    platform.patience = PATIENCE;
    let steps: [(&str, Step); 10] = [
        ("the node is set up", set_up),
        ("the images are pushed", push_images),
        ("release 1 is deployed", deploy),
        ("release 2 migrates", migrate),
        ("a file of nginx changes", change_file),
        ("a crashing release is rolled back", roll_back),
        ("release 1 returns without its migration", go_back),
        ("the logs have the earlier releases", everyday::search_logs),
        ("the database is one command away", everyday::use_database),
        ("only the owner passes maintenance", everyday::maintain),
    ];
    for (name, step) in steps {
        let start = Instant::now();
        step(&platform).with_context(|| {
            let logs = platform.home().sh(LOGS).unwrap_or_default();
            format!("not true: {name}\n{logs}")
        })?;
        println!("{name}: {} s", start.elapsed().as_secs());
    }
    Ok(())
}

type Step = fn(&Platform) -> Result<()>;

/// The registry is the cluster's own, so it comes before the application.
fn set_up(platform: &Platform) -> Result<()> {
    platform.rolled_out("Set up the node")?;
    platform.until("Swarm and Galera are up", || {
        platform.home().sh(IS_READY).is_ok() && is_idle(platform)
    })
}

fn push_images(platform: &Platform) -> Result<()> {
    platform.push_redis()?;
    platform.push_nginx()?;
    platform.push_django(&["1", "2", "crash"])
}

fn deploy(platform: &Platform) -> Result<()> {
    platform.write_notes()?;
    platform.rolled_out("Deploy the notes")?;
    serves(platform, "1")?;
    a_note_is_processed(platform, "the first note", "1")?;
    ensure!(migrations(platform)? == "0001_initial");
    ensure!(platform.fetch(NODE, "notes", "/new-year", &[])? == "1");
    nothing_runs_as_root(platform)
}

fn migrate(platform: &Platform) -> Result<()> {
    let writers = Writers::at(platform, "notes", "?visit")?;
    let report = platform.outcome(&platform.retag_image("notes", "django", "2")?)?;
    ensure!(report.outcome == "rolled-out", "{}", report.text);
    serves(platform, "2")?;
    writers.unharmed(platform, "a new tag")?;
    let checks = platform.home().sh(CHECKS)?;
    ensure!(checks.lines().eq(APPLICATION_CHECKS), "{checks}");
    let applied = migrations(platform)?;
    ensure!(applied == "0001_initial,0002_stars", "{applied}");
    let logs = platform
        .cluster
        .says(&["run", "stacks", "logs", "notes", "migrate"])?;
    logs.names(&["Applying notes.0002_stars"]);
    a_note_is_processed(platform, "a note after the migration", "2")
}

fn change_file(platform: &Platform) -> Result<()> {
    let writers = Writers::at(platform, "notes", "?visit")?;
    let added = "listen 8080; location /added { return 200 added; }";
    platform
        .cluster
        .replace("stacks/notes/nginx.conf", "listen 8080;", added)?;
    platform.rolled_out("Add a page")?;
    ensure!(platform.fetch(NODE, "notes", "/added", &[])? == "added");
    writers.unharmed(platform, "a changed file")
}

fn roll_back(platform: &Platform) -> Result<()> {
    let before = platform.fetch(NODE, "notes", "/notes", &[])?;
    for expected in ["the first note", "after the migration", "stars"] {
        ensure!(before.contains(expected), "{before}");
    }
    let writers = Writers::at(platform, "notes", "?visit")?;
    let report = platform.outcome(&platform.retag_image("notes", "django", "crash")?)?;
    println!("{}", report.text);
    ensure!(report.outcome == "rolled-back", "{}", report.text);
    let text = report.text.split_whitespace().collect::<Vec<_>>().join(" ");
    for expected in [
        "Rolled back: notes crash crashed at start on vps1.",
        "status 3: ModuleNotFoundError: No module named 'payments'",
    ] {
        ensure!(text.contains(expected), "{}", report.text);
    }
    serves(platform, "2")?;
    writers.unharmed(platform, "a crashing image")?;
    let after = platform.fetch(NODE, "notes", "/notes", &[])?;
    ensure!(after == before, "{before} became {after}");
    a_note_is_processed(platform, "a note after the rollback", "2")
}

/// The new variable makes it a job that no node has finished.
fn go_back(platform: &Platform) -> Result<()> {
    let runs = platform.home().sh(JOB_STEPS)?;
    ensure!(runs.contains("notes: running migrate"), "{runs}");
    let variables = "CURRENCY: EUR\n    REDIS_URL:";
    platform
        .cluster
        .replace("stacks/notes/compose.yaml", "REDIS_URL:", variables)?;
    let report = platform.outcome(&platform.retag_image("notes", "django", "1")?)?;
    ensure!(report.outcome == "rolled-out", "{}", report.text);
    serves(platform, "1")?;
    let steps = platform.home().sh(JOB_STEPS)?;
    let added = steps.strip_prefix(&runs).map(str::trim);
    let skipped = "notes: skipping migrate, because it has run for a newer release";
    ensure!(added == Some(skipped), "{steps}");
    // As after a restore, the owner runs it. Release 2 then has to migrate again.
    let task = ["run", "stacks", "migrate", "notes", "--yes"];
    let forced = platform.cluster.says(&task)?;
    ensure!(forced.code == Some(0), "{forced}");
    platform
        .cluster
        .replace("stacks/notes/compose.yaml", variables, "REDIS_URL:")?;
    let report = platform.outcome(&platform.retag_image("notes", "django", "2")?)?;
    ensure!(report.outcome == "rolled-out", "{}", report.text);
    let all = platform.home().sh(JOB_STEPS)?;
    let added = all.strip_prefix(&steps).unwrap_or_default().trim();
    ensure!(added.lines().eq(["notes: running migrate"; 2]), "{all}");
    Ok(())
}

fn is_idle(platform: &Platform) -> bool {
    platform.worker.live().is_ok_and(|live| live.is_empty())
}

/// Over HTTPS, with a certificate that the worker has ordered.
pub(super) fn serves(platform: &Platform, release: &str) -> Result<()> {
    let expected = format!("notes {release}");
    let mut answer = String::new();
    let served = platform.until(&format!("the site answers {expected:?}"), || {
        let fetched = platform.fetch(NODE, "notes", "/", &[]);
        answer = fetched.unwrap_or_else(|error| error.to_string());
        answer == expected && is_idle(platform)
    });
    served.with_context(|| format!("the last answer: {answer}"))
}

/// The note passes through HAProxy, nginx, gunicorn, MariaDB, Redis, the worker and the media volume.
fn a_note_is_processed(platform: &Platform, text: &str, release: &str) -> Result<()> {
    let form = ["--data-urlencode", &format!("text={text}")];
    let id: u64 = platform.fetch(NODE, "notes", "/notes", &form)?.parse()?;
    let query = format!(
        "SELECT text, words, processed_by FROM notes.notes_note WHERE id = {id} AND words IS NOT NULL"
    );
    let mut row = String::new();
    platform.until("the background worker has processed the note", || {
        row = platform.sql(NODE, &query).unwrap_or_default();
        !row.trim().is_empty()
    })?;
    let words = text.split(' ').count();
    ensure!(row.trim() == format!("{text}\t{words}\t{release}"), "{row}");
    let exported = platform.fetch(NODE, "notes", &format!("/media/{id}.txt"), &[])?;
    ensure!(exported == text, "{exported}");
    Ok(())
}

fn migrations(platform: &Platform) -> Result<String> {
    let query =
        "SELECT GROUP_CONCAT(name ORDER BY id) FROM notes.django_migrations WHERE app = 'notes'";
    Ok(platform.sql(NODE, query)?.trim().to_owned())
}

fn nothing_runs_as_root(platform: &Platform) -> Result<()> {
    // Only the containers' first processes and their children: a health check begins as runc, which is root.
    let script =
        "first=$(docker inspect --format '{{.State.Pid}}' $(docker ps --quiet) | paste -sd,)
                  ps --no-headers -ww -o uid,args --pid $first --ppid $first";
    let processes = platform.home().sh(script)?;
    for program in ["nginx", "gunicorn", "redis-server", "manage.py worker"] {
        ensure!(processes.contains(program), "no {program}:\n{processes}");
    }
    let is_root = |line: &str| line.split_whitespace().next() == Some("0");
    ensure!(!processes.lines().any(is_root), "{processes}");
    Ok(())
}
