//! An archived cluster, restored to a lab's machines. Its addresses exist only in the lab's network
//! namespace, so the program and everything that asks it run inside.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::Value;
use tempfile::TempDir;
use windlass_tests::cluster::{Said, program};
use windlass_tests::lab::{Lab, Node, NodeSpec, wait_until};

use super::archive::{Archive, run};

/// Only a request with it gets the whole reports.
const API_TOKEN: &str = "a-token-that-nobody-guesses";

/// Where the archive is unpacked.
const FOLDER: &str = "archive";
/// The commit that the machines hold at rest.
pub(super) const ARCHIVED: &str = "d20d3e6b46729111811e1fc8547abee7ccacadc9";
/// The machines' names with the last byte of the address that each had.
pub(super) const MACHINES: [(&str, u8); 4] =
    [("vps1", 11), ("vps2", 12), ("vps3", 13), ("homelab", 50)];
/// Four turns, with ten seconds each in which every gate must hold.
const ROLL: Duration = Duration::from_secs(300);

pub(super) struct StoredClusterFixture {
    worker: Option<Child>,
    dir: TempDir,
    lab: Lab,
    /// The first three bytes of the archived addresses.
    network: String,
}

impl StoredClusterFixture {
    /// Of the first release: `at-rest` or `killed-in-a-roll`.
    pub(super) fn restore(snapshot: &str) -> Result<Self> {
        let place = Self::restore_from(&Archive::first(), snapshot)?;
        fs::rename(place.archived("cli-state"), place.path("cli-state"))?;
        place.configure("example")?;
        Ok(place)
    }

    /// The worker's configuration is still to be written.
    pub(super) fn restore_from(archive: &Archive, snapshot: &str) -> Result<Self> {
        let dir = tempfile::Builder::new()
            .prefix("windlass-kept-")
            .tempdir()?;
        let folder = dir.path().join(FOLDER);
        archive.unpack(&folder)?;
        let place = Self {
            worker: None,
            lab: Lab::boot(&archive.lab)?,
            network: Archive::network(&folder),
            dir,
        };
        let address = format!("{}.1/24", place.network);
        let add = ["address", "replace", &address, "dev", "br-lab"];
        run(place.lab.run_in_net("ip").args(add))?;
        for NodeSpec { name, host } in &archive.lab.nodes {
            let restored = place.machine(snapshot, place.lab.node(name), *host, archive.services);
            restored.with_context(|| format!("{name} of {snapshot}"))?;
        }
        place.of_worker(snapshot)?;
        Ok(place)
    }

    fn machine(&self, snapshot: &str, node: &Node, host: u8, services: &str) -> Result<()> {
        let archive = self.path(FOLDER);
        let name = node.name();
        let files = [
            format!("{snapshot}/node-{name}.tar"),
            format!("hostkey-{name}.tar"),
        ];
        node.sh("rm -f /etc/ssh/ssh_host_*")?;
        for file in files {
            fs::copy(archive.join(file), node.root().join("var/kept.tar"))?;
            node.sh("tar x --same-owner -C / -f /var/kept.tar && rm /var/kept.tar")?;
        }
        let key = fs::read_to_string(archive.join("ssh.key.pub"))?;
        node.sh(&format!(
            "ip address replace {}.{host}/24 dev host0
             echo '{}' >>/root/.ssh/authorized_keys
             {services}
             systemctl restart ssh",
            self.network,
            key.trim()
        ))?;
        Ok(())
    }

    /// Restores the worker's state, its keys and the repository, with a checkout.
    fn of_worker(&self, snapshot: &str) -> Result<()> {
        let archive = self.path(FOLDER);
        let state = archive.join(snapshot).join("worker.tar");
        run(Command::new("tar")
            .args(["x", "--no-same-owner", "-C"])
            .args([self.dir.path(), "-f".as_ref(), &state]))?;
        fs::rename(self.path("var/lib/windlass-worker"), self.path("state"))?;
        for key in ["ssh.key", "age.key", "ca.pem"] {
            fs::copy(archive.join(key), self.path(key))?;
            fs::set_permissions(self.path(key), PermissionsExt::from_mode(0o600))?;
        }
        let (bare, checkout) = (self.path("srv/git/cluster.git"), self.path("cluster"));
        run(Command::new("git")
            .args(["clone", "--quiet"])
            .args([&bare, &checkout]))?;
        Ok(())
    }

    /// Writes worker.yaml as 0.1.0 read it.
    pub(super) fn configure(&self, cluster: &str) -> Result<()> {
        self.configure_with(cluster, "")
    }

    pub(super) fn configure_with(&self, cluster: &str, more: &str) -> Result<()> {
        fs::write(self.path("api.token"), API_TOKEN)?;
        let text = format!(
            "{more}api: {{ token_file: api.token }}\nstate: state\nlisten: 0.0.0.0:8320\nssh: {{ identity_file: ssh.key }}\nage_identities: [age.key]\n\
             ca_file: ca.pem\nacme: {{ listen: \"127.0.0.1:8402\", resolvers: [\"{}.1:5300\"] }}\n\
             clusters:\n  - name: {cluster}\n    poll: 5s\n    repository: {{ url: {} }}\n",
            self.network,
            self.path("srv/git/cluster.git").display()
        );
        fs::write(self.path("worker.yaml"), text).context("worker.yaml")
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// A file of the unpacked archive.
    pub(super) fn archived(&self, name: &str) -> PathBuf {
        self.path(FOLDER).join(name)
    }

    pub(super) fn lab(&self) -> &Lab {
        &self.lab
    }

    pub(super) fn get(&self, path: &str) -> Result<Value> {
        get(&self.lab, path)
    }

    pub(super) fn node(&self, name: &str) -> &Node {
        self.lab.node(name)
    }

    /// The program on the checkout, with the worker's keys, to its end.
    pub(super) fn says(&self, state: &str, arguments: &[&str]) -> Result<Said> {
        let mut command = self.windlass()?;
        command.env("WINDLASS_STATE", self.path(state));
        Said::of(command.args(arguments))
    }

    fn windlass(&self) -> Result<Command> {
        let mut command = self.lab.run_in_net(program()?);
        command
            .current_dir(self.path("cluster"))
            .env("WINDLASS_IDENTITY", self.path("ssh.key"))
            .env("WINDLASS_AGE_IDENTITY", self.path("age.key"))
            // Not this user's saved builds, which could stand in for a pinned release.
            .env("XDG_DATA_HOME", self.path("data"))
            .env("WINDLASS_CA_FILE", self.path("ca.pem"))
            .env("WINDLASS_CONFIG", self.path("worker.yaml"));
        Ok(command)
    }

    /// Starts the worker and waits until it is ready: it ends an unfinished roll first.
    pub(super) fn start_worker(&mut self) -> Result<()> {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.path("log"))?;
        let mut command = self.windlass()?;
        let command = command.arg("worker").stdin(Stdio::null());
        let child = command.stdout(log.try_clone()?).stderr(log).spawn()?;
        let child = self.worker.insert(child);
        let mut ended = None;
        let lab = &self.lab;
        let ready = wait_until(ROLL, || {
            ended = child.try_wait().ok().flatten();
            ended.is_some() || get(lab, "/readyz").is_ok()
        });
        if ended.is_some() || ready.is_err() {
            bail!("the worker does not come up: {ended:?}\n{}", self.log());
        }
        Ok(())
    }

    pub(super) fn stop_worker(&mut self) -> Result<()> {
        if let Some(mut worker) = self.worker.take() {
            run(Command::new("kill").arg(worker.id().to_string()))?;
            worker.wait()?;
        }
        Ok(())
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    /// Replaces a text of a definition.
    pub(super) fn replace(&self, path: &str, from: &str, to: &str) -> Result<()> {
        let path = self.path("cluster").join(path);
        let text = fs::read_to_string(&path)?;
        ensure!(text.contains(from), "{} lacks {from:?}", path.display());
        fs::write(path, text.replace(from, to)).context("it can be written")
    }

    /// Changes something on the primary alone.
    pub(super) fn add_record(&self) -> Result<()> {
        let more = "records:\n  - { name: kept, type: A, value: 192.0.2.1 }\n";
        self.replace("zones/example.org.yaml", "records:\n", more)
    }

    /// Commits and pushes; returns the commit's id.
    pub(super) fn push(&self, subject: &str) -> Result<String> {
        let git = |arguments: &[&str]| {
            let checkout = self.path("cluster");
            let who = ["-c", "user.name=You", "-c", "user.email=you@example.org"];
            run(Command::new("git")
                .current_dir(checkout)
                .args(who)
                .args(arguments))
        };
        git(&["add", "--all"])?;
        git(&["commit", "--quiet", "--message", subject])?;
        git(&["push", "--quiet", "origin", "HEAD:main"])?;
        Ok(git(&["rev-parse", "HEAD"])?.trim().to_owned())
    }

    /// How the roll of a commit ended, once the worker reports it.
    pub(super) fn outcome(&self, cluster: &str, commit: &str) -> Result<Value> {
        self.report(cluster, commit, |roll| roll["commit"] == commit)
    }

    /// Waits for a report of this kind.
    pub(super) fn report(
        &self,
        cluster: &str,
        what: &str,
        is_wanted: impl Fn(&Value) -> bool,
    ) -> Result<Value> {
        let path = format!("/api/v1/rolls?cluster={cluster}&limit=5");
        let mut found = None;
        let waited = wait_until(ROLL, || {
            let rolls: Value = get(&self.lab, &path).unwrap_or_default();
            let mut rolls = rolls.as_array().into_iter().flatten();
            found = rolls.find(|roll| is_wanted(roll)).cloned();
            found.is_some()
        });
        waited.with_context(|| format!("nothing is told of {what}:\n{}", self.log()))?;
        found.context("it was found")
    }
}

/// Requests the worker's API.
fn get(lab: &Lab, path: &str) -> Result<Value> {
    let url = format!("http://127.0.0.1:8320{path}");
    let answer = run(lab
        .run_in_net("curl")
        .args(["--oauth2-bearer", API_TOKEN])
        .args(["--silent", "--fail", "--max-time", "5", &url]))?;
    Ok(serde_json::from_str(&answer).unwrap_or(Value::String(answer)))
}

/// Whether `status` lists every node with this commit's release.
pub(super) fn all_hold(said: &Said, commit: &str) -> bool {
    let short = &commit[..7];
    let holds = |(name, _): &(&str, u8)| {
        let mut lines = said.out.lines();
        lines.any(|line| line.contains(name) && line.contains(short))
    };
    MACHINES.iter().all(holds)
}

impl Drop for StoredClusterFixture {
    fn drop(&mut self) {
        if let Some(worker) = &mut self.worker {
            drop(worker.kill());
            drop(worker.wait());
        }
    }
}
