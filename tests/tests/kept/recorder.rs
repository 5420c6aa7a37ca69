//! Makes the archive of a release: it runs a cluster until every store has content, and takes four
//! snapshots. `RELEASE=NAME` writes it to `tests/compat/NAME`; `WINDLASS_BIN` names the program.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use windlass_tests::broker::Broker;
use windlass_tests::cluster::{Authority, Cluster, Worker, button};
use windlass_tests::forge::{Fake, ForgeKind};
use windlass_tests::lab::{Lab, LabSpec, wait_until};

use super::archive::Archive;
use super::queues::{VHOST, Vhost, send_garbage};
use super::{baselines, packing, recorded};

const PATIENCE: Duration = Duration::from_secs(240);
const TWENTY_YEARS: u32 = 20 * 365 * 24 * 3600;
const APP: &str = "components/app/component.yaml";
const WAITING: &str = "components/waiting/component.yaml";

/// Nothing listens at the target, so notifications stay in the outbox.
const WEB_AND_NOTIFY: &str = "public_url: http://127.0.0.1:8320
page: { user_header: Remote-User, proxies: [127.0.0.1] }
notify: { targets: [{ webhook: { url: 'http://127.0.0.1:9/' } }] }
";

/// What the components write outside the usual folders.
const DATA: &str = "var/lib/club var/lib/bind var/cache/bind";

/// Each version has a gate of its own: one that failed before the roll would not count.
fn app(version: &str) -> String {
    format!(
        "name: app\non: all\nfiles:\n  - {{ path: /etc/app.conf, content: {version} }}\n\
         \x20 - {{ path: /etc/app.token, content: '{{{{ secrets.token }}}}', secret: true }}\n\
         secrets: [{{ name: token, make: random }}]\n\
         gates:\n  - {{ command: 'test ! -e /run/hold # {version}', deadline: 90s }}\n\
         \x20 - {{ command: 'test {version} != broken', deadline: 1s }}\n"
    )
}

/// A node's turn waits before it changes anything, for as long as the node has `/run/wait`.
fn waiting(version: &str) -> String {
    format!(
        "name: waiting\non: all\nfiles: [{{ path: /etc/waiting.conf, content: {version} }}]\n\
         before: [{{ command: 'touch /run/probed; test ! -e /run/wait', deadline: 90s }}]\n"
    )
}

/// Fields are dropped in order: the machines last.
struct Recorder {
    out: PathBuf,
    forge: Fake,
    _authority: Authority,
    cluster: Cluster,
    lab: Lab,
}

impl Recorder {
    fn start(out: &Path) -> Result<Self> {
        let lab = Lab::boot(&LabSpec::default())?;
        let authority = Authority::short_lived(&lab, "vps1", TWENTY_YEARS)?;
        let mut cluster = Cluster::make(&lab)?;
        cluster.order_from(&authority, &lab)?;
        cluster.write_ordered_site("shop", 8082)?;
        cluster.encrypt_secrets()?;
        cluster.write(APP, &app("one"))?;
        cluster.write(WAITING, &waiting("first"))?;
        cluster.write_examples("clustered-components")?;
        cluster.replace("components/club/component.yaml", "role: club", "role: web")?;
        cluster.says(&["secret", "make"])?.ended(0);
        cluster.commit("Define everything")?;
        let forge = Fake::start(ForgeKind::Gitea);
        cluster.move_to(&forge)?;

        packing::begin(&lab, &cluster, out)?;
        Ok(Self {
            out: out.to_owned(),
            forge,
            _authority: authority,
            cluster,
            lab,
        })
    }

    /// Of two workers, one is stopped and the other is killed in vps2's turn.
    fn queued(&self) -> Result<()> {
        let broker = Broker::start()?;
        let mut worker = self.cluster.one_of_several(&broker, VHOST, 0)?;
        until(&worker, "the members", || {
            Ok(worker.log()?.contains(recorded::ALL_IN))
        })?;
        until(&worker, "the certificate", || {
            let is_served = |name| {
                self.lab
                    .node(name)
                    .sh("test -s /etc/haproxy/certs/shop.pem")
                    .is_ok()
            };
            Ok(["vps1", "vps2", "vps3"].into_iter().all(is_served) && worker.is_idle()?)
        })?;
        let mut second = self.cluster.one_of_several(&broker, VHOST, 1)?;
        until(&second, "replication", || Ok(rolls(&second)? != json!([])))?;
        second.terminate()?;
        self.preview(&worker, 12)?;
        send_garbage(&broker, "cluster.demo.moved", "not an event")?;
        until(&worker, "the dead letter", || {
            Ok(dead_letters(&worker)? != json!([]))
        })?;

        let vps2 = self.lab.node("vps2");
        vps2.sh("touch /run/hold")?;
        let commit = self.forge.push_main(&[(APP, &app("two"))]);
        until(&worker, "the turn of vps2", || {
            Ok(vps2.sh("cat /etc/app.conf")? == "two")
        })?;
        let facts =
            json!({ "commit": commit, "rolls": rolls(&worker)?, "dead": dead_letters(&worker)? });
        worker.kill()?;
        worker.says(&["retry", "demo"])?.ended(0);
        let folder = self.snapshot("queued", &facts)?;
        export(&broker, &folder)?;

        vps2.sh("rm /run/hold")?;
        worker.restart()?;
        until(&worker, "the end of the roll", || {
            let reports = worker.reports(&commit)?;
            let has_retried = reports
                .iter()
                .any(|report| report.value["trigger"] == "asked");
            Ok(has_retried && self.lab.node("vps3").sh("cat /etc/app.conf")? == "two")
        })?;
        self.between_turns(&mut worker, baselines::IN_MESSAGE, Some(&broker))?;
        worker.terminate().map(drop)
    }

    /// The worker is killed after vps1's turn and before vps2 is changed, so the roll can go on.
    fn between_turns(
        &self,
        worker: &mut Worker,
        name: &str,
        broker: Option<&Broker>,
    ) -> Result<()> {
        let (vps1, vps2) = (self.lab.node("vps1"), self.lab.node("vps2"));
        vps2.sh("touch /run/wait")?;
        let commit = self.forge.push_main(&[(WAITING, &waiting(name))]);
        let is_confirmed =
            format!("grep -q {name} /var/lib/windlass/current/files/etc/waiting.conf");
        until(worker, "the turn of vps1", || {
            Ok(vps1.sh(&is_confirmed).is_ok())
        })?;
        vps2.sh("rm -f /run/probed")?;
        until(worker, "the turn of vps2", || {
            Ok(vps2.sh("test -e /run/probed").is_ok())
        })?;
        worker.kill()?;
        let folder = self.snapshot(name, &json!({ "commit": commit }))?;
        if let Some(broker) = broker {
            export(broker, &folder)?;
        }

        vps2.sh("rm /run/wait")?;
        worker.respawn()?;
        until(worker, "the resumed roll", || {
            let reports = worker.reports(&commit)?;
            Ok(reports.iter().any(|report| report.outcome == "rolled-out"))
        })
    }

    /// With the embedded queue: a commit is in quarantine, the branch is held, and an event waits.
    fn at_rest(&self) -> Result<()> {
        let mut worker = self
            .cluster
            .worker_with_token(&"0".repeat(32), WEB_AND_NOTIFY)?;
        self.between_turns(&mut worker, baselines::IN_JOURNAL, None)?;
        let comment = self.preview(&worker, 13)?;
        let (_, link) = comment
            .split_once("/previews/")
            .context("no link to the preview")?;
        let preview = link.split(['>', ')']).next();
        let commit = self.forge.push_main(&[(APP, &app("broken"))]);
        until(&worker, "the rollback", || {
            Ok(worker
                .reports(&commit)?
                .iter()
                .any(|report| report.outcome == "rolled-back"))
        })?;
        button::press(
            &format!("{}/clusters/demo/confirm/hold", worker.url()),
            recorded::HOLD,
        )?;
        until(&worker, "the hold", || {
            let release = format!("{}/clusters/demo/confirm/release", worker.url());
            Ok(button::read(&release)?.contains(recorded::HOLD) && worker.is_idle()?)
        })?;
        let metrics = worker.get("/metrics")?;
        let counters: Vec<&str> = metrics
            .lines()
            .filter(|line| line.starts_with("windlass_rolls_total"))
            .collect();
        let rolls = rolls(&worker)?;
        let cluster: Value = serde_json::from_str(&worker.get("/api/v1/clusters/demo")?)?;
        worker.terminate()?;
        let event = worker.says(&["event", "send", "demo"])?.ended(0).out;
        let facts = json!({
            "rolls": rolls, "preview": preview, "counters": counters, "event": event.trim(),
            "quarantine": cluster["quarantine"],
        });
        self.snapshot("at-rest", &facts).map(drop)
    }

    /// Opens a pull request; returns the worker's comment.
    fn preview(&self, worker: &Worker, request: u64) -> Result<String> {
        let site = "hosts: [wiki.example.org]\non: { role: web }\nport: 8083\n";
        let head = self
            .forge
            .open(request, "alice", &[("sites/wiki.yaml", site)]);
        until(worker, "the preview", || {
            Ok(self
                .forge
                .state()
                .status(&head)
                .is_some_and(|status| status.state == "success"))
        })?;
        let state = self.forge.state();
        Ok(state
            .previews(request, "demo")
            .first()
            .context("no comment")?
            .body
            .clone())
    }

    /// `facts` is what this release reported of the state.
    fn snapshot(&self, name: &str, facts: &Value) -> Result<PathBuf> {
        let folder = self.out.join(name);
        fs::create_dir(&folder)?;
        fs::write(folder.join("facts.json"), serde_json::to_vec_pretty(facts)?)?;
        packing::nodes(&self.lab, DATA, &folder)?;
        packing::worker(&self.cluster, "state", self.forge.work(), &folder)?;
        Ok(folder)
    }
}

fn export(broker: &Broker, folder: &Path) -> Result<()> {
    let vhost = serde_json::to_vec_pretty(&Vhost::export(broker)?)?;
    Ok(fs::write(folder.join("broker.json"), vhost)?)
}

fn until(worker: &Worker, what: &str, mut is_there: impl FnMut() -> Result<bool>) -> Result<()> {
    wait_until(PATIENCE, || is_there().unwrap_or(false))
        .with_context(|| format!("waiting for {what}:\n{}", worker.log_tail(40)))
}

fn rolls(worker: &Worker) -> Result<Value> {
    Ok(serde_json::from_str(&worker.get(recorded::ROLLS)?)?)
}

fn dead_letters(worker: &Worker) -> Result<Value> {
    worker
        .says(&["event", "dead", "list", "--format", "json"])?
        .json()
}

/// Without `RELEASE` it only proves that the next release can be recorded.
#[test]
#[ignore = "lab: needs root"]
fn a_release_is_recorded() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let archive = Archive::record(Archive::of, dir.path(), |out| {
        let recorder = Recorder::start(out)?;
        recorder.queued()?;
        recorder.at_rest()
    })?;
    recorded::at_rest(&archive)?;
    recorded::queued(&archive)?;
    baselines::in_journal(&archive)?;
    baselines::in_message(&archive)
}
