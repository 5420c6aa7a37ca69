//! Empty machines, a repository that gives them a swarm and a registry, and a worker that watches it.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::images::RECIPES;
use crate::cluster::{Authority, Cluster, DOMAIN, Report, Worker};
use crate::lab::{Base, Disk, Lab, LabSpec, Node, wait_until};

pub const VPSS: [&str; 3] = ["vps1", "vps2", "vps3"];
/// For a first push, or a recovery, beside other tests.
pub const PATIENCE: Duration = Duration::from_mins(15);

const POLICY: [(&str, &str); 3] = [
    ("healthy_deadline: 12s", "healthy_deadline: 40s"),
    ("progress_deadline: 2m", "progress_deadline: 5m"),
    ("reconnect_deadline: 8s", "reconnect_deadline: 30s"),
];

/// Fields are dropped in order: the worker first, the machines last.
pub struct Platform {
    pub worker: Worker,
    authority: Authority,
    pub cluster: Cluster,
    pub lab: Lab,
    /// The longest wait for one condition.
    pub patience: Duration,
}

impl Platform {
    /// The last of `names` has the registry. The VPSs have a swarm and `roles`. Nothing is pushed yet.
    pub fn new(names: &[&str], roles: &[&str], components: &[&str]) -> Result<Self> {
        let lab = Lab::boot(&LabSpec {
            base: Base::Stack,
            disk: Disk::Host,
            ..LabSpec::only(names)
        })?;
        let authority = Authority::start(&lab, "vps1")?;
        let mut cluster = Cluster::make(&lab)?;
        cluster.order_from(&authority, &lab)?;
        cluster.encrypt_secrets()?;
        for folder in ["sites", "certificates", "components/hello"] {
            fs::remove_dir_all(cluster.checkout().join(folder))?;
        }
        let mesh = "networks: { mesh: 10.8.0.0/24, ";
        cluster.replace("cluster.yaml", "networks: { ", mesh)?;
        for (from, to) in POLICY {
            cluster.replace("cluster.yaml", from, to)?;
        }
        let variables = "internal: mesh\ncomponents:\n  stacks: { vars: { deadline: 25s } }\n";
        cluster.append("cluster.yaml", variables)?;
        for node in lab.nodes() {
            describe(&cluster, node, names, roles)?;
        }
        if names.len() == 1 {
            let zone = format!("zones/{DOMAIN}.yaml");
            cluster.replace(&zone, "secondaries: { role: dns-secondary }\n", "")?;
        }
        for component in ["stacks", "registry"].iter().chain(components) {
            let added = cluster.says(&["component", "add", component])?;
            ensure!(added.code == Some(0), "{added}");
        }
        Ok(Self {
            worker: cluster.worker()?,
            authority,
            cluster,
            lab,
            patience: PATIENCE,
        })
    }

    /// The node that has the registry.
    pub fn home(&self) -> &Node {
        &self.lab.nodes()[self.lab.nodes().len() - 1]
    }

    pub fn registry(&self) -> String {
        format!("{}:5000", mesh_address(self.home()))
    }

    /// Writes a stack, in which `REGISTRY` stands for its address, and a site of the same name.
    pub fn write_stack(&self, name: &str, compose: &str, health: &str) -> Result<()> {
        let compose = compose.replace("REGISTRY", &self.registry());
        self.cluster
            .write(&format!("stacks/{name}/compose.yaml"), &compose)?;
        let site = format!(
            "hosts: [{name}.{DOMAIN}]\non: {{ stack: {name} }}\nhealth: {health}\ntls: true\n"
        );
        self.cluster.write(&format!("sites/{name}.yaml"), &site)
    }

    /// Writes the stack, site and database `notes`: nginx before `django:1`, with Redis and a worker.
    pub fn write_notes(&self) -> Result<()> {
        let read = |file: &str| fs::read_to_string(format!("{RECIPES}/django-stack/{file}"));
        self.write_stack("notes", &read("compose.yaml")?, "{ path: /health }")?;
        self.cluster
            .write("stacks/notes/nginx.conf", &read("nginx.conf")?)?;
        self.cluster
            .write("databases/notes.yaml", "password: notes_db\n")
    }

    /// Commits another tag for the image `shop`, without pushing.
    pub fn retag(&self, tag: &str) -> Result<String> {
        self.retag_image("shop", "shop", tag)
    }

    /// Commits another tag for an image of a stack, without pushing.
    pub fn retag_image(&self, stack: &str, image: &str, tag: &str) -> Result<String> {
        let path = format!("stacks/{stack}/compose.yaml");
        let name = format!("/{image}:");
        let compose = fs::read_to_string(self.cluster.checkout().join(&path))?;
        let (_, rest) = compose.split_once(&name).context("no image")?;
        let old = rest.split(['"', ' ', '\n']).next().context("no tag")?;
        self.cluster
            .replace(&path, &format!("{name}{old}"), &format!("{name}{tag}"))?;
        self.cluster.commit(&format!("Deploy {stack} {tag}"))
    }

    /// Makes the missing secrets, commits, pushes, and waits for the first outcome.
    pub fn push(&self, subject: &str) -> Result<Report> {
        let made = self.cluster.says(&["secret", "make"])?;
        ensure!(made.code == Some(0), "{made}");
        self.outcome(&self.cluster.commit(subject)?)
    }

    pub fn outcome(&self, commit: &str) -> Result<Report> {
        self.cluster.push()?;
        let mut report = None;
        self.until("the commit has an outcome", || {
            report = self.worker.report(commit).ok().flatten();
            report.is_some()
        })?;
        report.context("no report")
    }

    pub fn rolled_out(&self, subject: &str) -> Result<Report> {
        let report = self.push(subject)?;
        ensure!(report.outcome == "rolled-out", "{subject}: {}", report.text);
        Ok(report)
    }

    pub fn until(&self, what: &str, mut condition: impl FnMut() -> bool) -> Result<()> {
        // Conditions start programs, and the machines need the processors.
        let slowly = || {
            condition() || {
                std::thread::sleep(Duration::from_millis(400));
                false
            }
        };
        wait_until(self.patience, slowly)
            .with_context(|| format!("never: {what}\n{}", self.worker.log_tail(40)))
    }

    /// A curl that reaches the site through this edge, and verifies its certificate.
    pub fn curl(&self, edge: &str, site: &str) -> std::process::Command {
        let mut curl = self.lab.run_in_net("curl");
        let address = format!("{site}.{DOMAIN}:443:{}", self.lab.node(edge).ip());
        curl.args(["--silent", "--max-time", "30", "--curves", "X25519"])
            .args(["--resolve", &address, "--cacert"])
            .arg(self.authority.root());
        curl
    }

    /// The body of a successful response.
    pub fn fetch(&self, edge: &str, site: &str, path: &str, options: &[&str]) -> Result<String> {
        let mut curl = self.curl(edge, site);
        curl.args(["--fail-with-body", "--show-error"])
            .args(options);
        let output = curl
            .arg(format!("https://{site}.{DOMAIN}{path}"))
            .output()?;
        let body = String::from_utf8_lossy(&output.stdout).into_owned();
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(
            output.status.success(),
            "{site}{path} at {edge}: {error}{body}"
        );
        Ok(body)
    }

    pub fn edges(&self) -> Vec<&str> {
        let names = self.lab.nodes().iter().map(Node::name);
        names.filter(|name| VPSS.contains(name)).collect()
    }

    /// Waits until each edge serves this version of the shop from its own node, and no roll is active.
    pub fn serves(&self, version: &str) -> Result<()> {
        let is_served = |edge: &&str| {
            let body = self.fetch(edge, "shop", "/", &[]);
            body.is_ok_and(|body| body == format!("{version} on {edge}"))
        };
        self.until(&format!("each node serves shop {version}"), || {
            self.edges().iter().all(is_served)
                && self.worker.live().is_ok_and(|live| live.is_empty())
        })
    }

    /// Runs SQL as root on a member of Galera.
    pub fn sql(&self, node: &str, statement: &str) -> Result<String> {
        let script = format!("mariadb -NB <<'SQL'\nSET wsrep_sync_wait = 1; {statement}\nSQL");
        self.lab.node(node).sh(&script)
    }
}

fn mesh_address(node: &Node) -> String {
    format!("10.8.0.{}", node.ip().octets()[3])
}

fn describe(cluster: &Cluster, node: &Node, names: &[&str], more: &[&str]) -> Result<()> {
    let mut roles = vec!["wireguard"];
    if names.last() == Some(&node.name()) {
        roles.extend(["registry", "dns-primary"]);
    } else {
        roles.push("dns-secondary");
    }
    if VPSS.contains(&node.name()) {
        roles.extend(["edge", "swarm"].iter().chain(more));
    }
    let text = format!(
        "roles: [{}]\naddresses: {{ public: {}, mesh: {} }}\n\
         ssh: {{ network: public, user: root, host_keys: [\"{}\"] }}\n",
        roles.join(", "),
        node.ip(),
        mesh_address(node),
        node.host_key()
    );
    cluster.write(&format!("nodes/{}.yaml", node.name()), &text)
}
