//! A primary, a secondary, and a machine that plays the rest of the DNS: a signed root zone that
//! delegates the cluster's domain, and a validating resolver.

use std::io::{Seek as _, Write as _};
use std::net::SocketAddr;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Base, Lab, LabSpec, Node, NodeSpec, wait_until};

pub const ZONE_FILE: &str = "zones/example.org.yaml";
pub const PATIENCE: Duration = Duration::from_secs(120);
/// Keys that open nothing else.
pub const KEYS: [(&str, &str); 2] = [
    ("first", "Zmlyc3Qga2V5IG9mIHRoZSBsYWIncyB6b25lIDAwMDE="),
    ("second", "c2Vjb25kIGtleSBvZiB0aGUgbGFiJ3Mgem9uZSAwMDI="),
];

/// What a validating resolver makes of an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Validation {
    Secure,
    Insecure,
    Failed,
}

/// Fields are dropped in order: the machines last.
pub struct DnssecFixture {
    pub cluster: Cluster,
    pub lab: Lab,
}

impl DnssecFixture {
    /// Nothing is rolled or committed yet. All TTLs are seconds, so that caches expire in a test.
    pub fn boot() -> Result<Self> {
        let mut spec = LabSpec::only(&["vps1", "homelab"]);
        spec.base = Base::Stack;
        spec.nodes.push(NodeSpec::new("world", 70));
        let lab = Lab::boot(&spec)?;
        let cluster = Cluster::make(&lab)?;
        std::fs::remove_file(cluster.checkout().join("nodes/world.yaml"))?;
        cluster.replace("cluster.yaml", ", world]", "]")?;
        cluster.says(&["component", "add", "dnssec"])?.ended(0);
        let place = Self { cluster, lab };
        let (world, server) = (place.world(), place.lab.node("vps1").ip());
        let (root, resolver) = (world.secondary_ip(), world.ip());
        let script = include_str!("world.sh");
        world.sh(&format!(
            "root={root} resolver={resolver} server={server}\n{script}"
        ))?;
        let primary = place.lab.node("homelab");
        primary.sh(&format!(
            "rm -f /etc/resolv.conf; echo nameserver {resolver} >/etc/resolv.conf"
        ))?;
        place.write_zone(None)?;
        Ok(place)
    }

    pub fn world(&self) -> &Node {
        self.lab.node("world")
    }

    pub fn resolver(&self) -> SocketAddr {
        SocketAddr::from((self.world().ip(), 53))
    }

    pub fn set_secret(&self, name: &str, value: &str) -> Result<()> {
        let mut input = tempfile::tempfile()?;
        writeln!(input, "{value}")?;
        input.rewind()?;
        let mut command = self.cluster.windlass(&["secret", "set", name]);
        Said::of(command.stdin(Stdio::from(input)))?.ended(0);
        Ok(())
    }

    pub fn write_zone(&self, keys: Option<&str>) -> Result<()> {
        let vars = keys.map(|keys| format!("vars: {{ dnssec: {{ keys: [{keys}] }} }}\n"));
        let zone = format!(
            "ttl: 4\nminimum: 4\ncontact: hostmaster@example.org\nprimary: {{ role: dns-primary }}\n\
             secondaries: {{ role: dns-secondary }}\nnameservers: [vps1.example.org]\n{}",
            vars.unwrap_or_default()
        );
        self.cluster.write(ZONE_FILE, &zone)
    }

    pub fn roll(&self, message: &str) -> Result<Said> {
        self.cluster.commit(message)?;
        self.cluster.says(&["roll", "--yes"])
    }

    /// The DS record that the owner is shown for this key.
    pub fn ds(&self, key: &str) -> Result<String> {
        let said = self.cluster.says(&["run", "dnssec", "ds"])?.ended(0);
        let heading = format!("key {key}:");
        let mut lines = said.out.lines().skip_while(|line| !line.contains(&heading));
        let record = lines.nth(1).filter(|line| line.contains(" IN DS "));
        Ok(record.with_context(|| said.to_string())?.to_owned())
    }

    /// Returns when the primary has recorded it. No roll may be running.
    pub fn publish(&self, record: &str) -> Result<()> {
        self.register(record)?;
        self.cluster.says(&["run", "dnssec", "ds"])?.ended(0);
        Ok(())
    }

    /// The registrar's part. Returns when the resolver has it.
    pub fn register(&self, record: &str) -> Result<()> {
        let world = self.world();
        world.sh(&format!("publish '{record}'"))?;
        let digest = record.rsplit(' ').next().unwrap_or_default();
        let ask = format!("dig +short +nosplit +cd @{} example.org DS", world.ip());
        wait_until(PATIENCE, || {
            world
                .sh(&ask)
                .is_ok_and(|ds| ds.trim().rsplit(' ').next() == Some(digest))
        })
        .context("the resolver has the new DS record")
    }

    /// With an empty cache.
    pub fn resolve(&self, question: &str) -> Result<(Validation, String)> {
        let world = self.world();
        let answer = world.sh(&format!(
            "unbound-control -q flush_zone example.org; unbound-control -q flush_infra all\n\
             dig +adflag +time=5 +tries=1 @{} {question} || true",
            world.ip()
        ))?;
        let is_answered = answer.contains("status: NOERROR") || answer.contains("status: NXDOMAIN");
        let validation = match (is_answered, answer.contains(" ad;")) {
            (true, true) => Validation::Secure,
            (true, false) => Validation::Insecure,
            (false, _) => Validation::Failed,
        };
        Ok((validation, answer))
    }

    pub fn expect(&self, question: &str, wanted: Validation) -> Result<String> {
        let (validation, answer) = self.resolve(question)?;
        ensure!(validation == wanted, "not {wanted:?}:\n{answer}");
        Ok(answer)
    }

    /// The zone's serial, once the secondary has the primary's.
    pub fn serial(&self) -> Result<u32> {
        let ask = "dig +norec +short @127.0.0.1 example.org SOA | cut -d ' ' -f 3";
        let serial = self.lab.node("homelab").sh(ask)?;
        let secondary = self.lab.node("vps1");
        wait_until(PATIENCE, || {
            secondary.sh(ask).is_ok_and(|own| own == serial)
        })
        .with_context(|| format!("the secondary has serial {serial}"))?;
        Ok(serial.trim().parse()?)
    }
}
