//! The starter repository with many sites, rolled out to three machines by a worker with a forge.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::workspace::succeed;
use crate::cluster::{Cluster, DOMAIN};
use crate::forge::{Fake, ForgeKind, SECRET};
use crate::lab::{Lab, LabSpec, wait_until};
use crate::port;

pub(super) const NODES: [&str; 3] = ["vps1", "vps2", "vps3"];
pub(super) const FIRST_PORT: u16 = 10_000;
/// For the first roll, whose gates probe every site at every node.
pub(super) const PATIENCE: Duration = Duration::from_secs(600);

/// The fields are dropped in this order: the worker first, the machines last.
pub(super) struct ManySites {
    pub(super) worker: Worker,
    pub(super) forge: Fake,
    pub(super) cluster: Cluster,
    _lab: Lab,
}

impl ManySites {
    pub(super) fn roll(windlass: &Path, sites: u16, log: &Path) -> Result<Self> {
        let lab = Lab::boot(&LabSpec::only(&NODES))?;
        let cluster = repository(&lab, sites)?;
        let forge = Fake::start(ForgeKind::GitHub);
        succeed(
            Command::new("cp")
                .args(["--recursive", "--no-target-directory"])
                .arg(cluster.checkout())
                .arg(forge.work().join("new")),
        )?;
        succeed(
            Command::new("bash")
                .args(["-ec", TAKE, "take"])
                .arg(forge.work()),
        )?;
        forge.push_main(&[]);
        let worker = Worker::start(windlass, &cluster, &forge, log)?;
        Ok(Self {
            worker,
            forge,
            cluster,
            _lab: lab,
        })
    }
}

/// Replaces the files in the forge's clone with the cluster's.
const TAKE: &str = r#"
cd "$1"
rm -rf new/.git
cp --recursive new/. .
rm -rf new
"#;

/// The starter repository with many sites, served on each node by one small server for all of them.
fn repository(lab: &Lab, sites: u16) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    cluster.replace("nodes/vps1.yaml", "dns-secondary", "dns-primary")?;
    // The tests' deadlines are too short to probe a thousand gates on a busy machine.
    for (key, short, long) in [
        ("healthy", "12s", "2m"),
        ("progress", "2m", "10m"),
        ("reconnect", "8s", "30s"),
    ] {
        let [from, to] = [short, long].map(|time| format!("{key}_deadline: {time}"));
        cluster.replace("cluster.yaml", &from, &to)?;
    }
    // Three nodes that ask hundreds of applications every two seconds would be the load of three machines
    // on this one.
    cluster.append(
        "cluster.yaml",
        "components: { haproxy: { vars: { check_interval: 10m, standby_interval: 10m } } } # accept: WL272\n",
    )?;
    for folder in ["sites", "components/hello"] {
        fs::remove_dir_all(cluster.checkout().join(folder))?;
    }
    for index in 0..sites {
        let (path, text) = site(index, FIRST_PORT + index);
        cluster.write(&path, &text)?;
    }
    cluster.write("components/hello/component.yaml", &application(sites))?;
    Ok(cluster)
}

fn application(sites: u16) -> String {
    let last = FIRST_PORT + 2 * sites;
    format!(
        "name: hello\ndescription: Answers for every site.\non: {{ role: web }}\nafter: [base, firewall]\n\
         packages: [haproxy]\nunits: [hello]\nfiles:\n  - path: /etc/hello.cfg\n    content: |\n      \
         defaults\n          mode http\n          timeout connect 5s\n          timeout client 30s\n          timeout server 30s\n      \
         frontend hello\n          bind :{FIRST_PORT}-{last}\n          http-request return status 200 content-type text/plain string hello\n  \
         - path: /etc/systemd/system/hello.service\n    content: |\n      [Service]\n      ExecStart=/usr/sbin/haproxy -db -f /etc/hello.cfg\n      \
         LimitNOFILE=65536\n\napply:\n  - {{ when: [/etc/hello.cfg, /etc/systemd/system/hello.service], run: \"systemctl daemon-reload && systemctl restart hello\" }}\n"
    )
}

/// Every second one with TLS.
pub(super) fn site(index: u16, port: u16) -> (String, String) {
    let tls = if index.is_multiple_of(2) {
        "tls: { certificate: wildcard }\n"
    } else {
        ""
    };
    let text = format!(
        "hosts: [site-{index:04}.{DOMAIN}]\non: {{ role: web }}\nport: {port}\nhealth: {{ path: /health }}\n{tls}"
    );
    (format!("sites/site-{index:04}.yaml"), text)
}

pub(super) struct Worker {
    process: Child,
    pub(super) port: u16,
    log: PathBuf,
}

impl Worker {
    /// Starts it on the forge's repository and waits until everything is rolled out.
    fn start(windlass: &Path, cluster: &Cluster, forge: &Fake, log: &Path) -> Result<Self> {
        let port = port::free()?;
        fs::write(cluster.dir().join("hook"), SECRET)?;
        let (address, token, ca) = (forge.address(), forge.token_file(), forge.ca_file());
        let (token, ca) = (token.display(), ca.display());
        let text = format!(
            "state: state\nlisten: 127.0.0.1:{port}\npublic_url: http://127.0.0.1:{port}\nhook: {{ secret_files: [hook] }}\n\
             ssh: {{ identity_file: {key} }}\ncertificates: {certificates}\nsecrets: {secrets}\nca_file: {roots}\nsweep: 1h\nclusters:\n  \
             - name: demo\n    poll: 1h\n    repository: {{ url: {address}/ops/cluster.git, token_file: {token}, ca_file: {ca} }}\n    \
             forge: {{ kind: github, url: '{address}', project: ops/cluster, token_file: {token}, ca_file: {ca}, poll: 1h }}\n",
            key = cluster.ssh_key().display(),
            certificates = cluster.certificates().display(),
            secrets = cluster.secrets().display(),
            roots = cluster.ca().display(),
        );
        let config = cluster.dir().join("worker.yaml");
        fs::write(&config, text)?;
        let output = File::create(log)?;
        let process = Command::new(windlass)
            .args(["worker", "--config"])
            .arg(&config)
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output)
            .spawn()
            .context("cannot start the worker")?;
        let worker = Self {
            process,
            port,
            log: log.to_owned(),
        };
        wait_until(PATIENCE, || worker.rolls().contains("\"outcome\""))
            .with_context(|| format!("nothing was rolled\n{}", worker.log()))?;
        ensure!(
            worker.rolls().contains("\"rolled-out\""),
            "{}",
            worker.rolls()
        );
        Ok(worker)
    }

    fn rolls(&self) -> String {
        self.get("/api/v1/rolls")
    }

    pub(super) fn get(&self, path: &str) -> String {
        get(self.port, path)
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }
}

/// Empty if the worker at this port does not answer.
pub(super) fn get(port: u16, path: &str) -> String {
    let url = format!("http://127.0.0.1:{port}{path}");
    let answer = Command::new("curl").args(["--silent", &url]).output();
    answer.map_or_else(
        |_| String::new(),
        |it| String::from_utf8_lossy(&it.stdout).into_owned(),
    )
}

impl Drop for Worker {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}
