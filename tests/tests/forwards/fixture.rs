//! Edge nodes, a target whose services report the address that they see, and a client.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result};
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Base, Lab, LabSpec, Node, wait_until};

pub const SOON: Duration = Duration::from_secs(60);
/// The lab's own addresses are private, as the cluster's are.
pub const CLIENT: &str = "203.0.113.7";
pub const OTHER_CLIENT: &str = "203.0.113.8";

/// Ports 7001 and 7002 answer with their number and the client's address.
const SERVICES: &str = r#"name: services
on: { nodes: [homelab] }
after: [firewall]
files:
  - path: /etc/services.d/who
    content: |
      read -r _
      echo "$1 $SOCAT_PEERADDR"
  - path: /etc/services.d/start
    content: |
      for port in 7001 7002; do
          socat -t 5 TCP4-LISTEN:$port,fork,reuseaddr "EXEC:sh /etc/services.d/who $port" &
          socat -t 2 UDP4-RECVFROM:$port,fork "EXEC:sh /etc/services.d/who $port" &
      done
      wait
  - path: /etc/systemd/system/services.service
    content: |
      [Service]
      ExecStart=/bin/sh /etc/services.d/start
      [Install]
      WantedBy=multi-user.target
apply:
  - restart: services
"#;

pub struct Trial {
    pub cluster: Cluster,
    pub lab: Lab,
}

impl Trial {
    /// The edge nodes and homelab, without sites and zones. The repository has these `components`.
    pub fn new(edges: &[&str], components: &[&str]) -> Result<Self> {
        let lab = Lab::boot(&LabSpec {
            base: Base::Stack,
            ..LabSpec::only(&[edges, &["homelab"]].concat())
        })?;
        let cluster = Cluster::make(&lab)?;
        for folder in ["sites", "zones", "certificates"] {
            fs::remove_dir_all(cluster.checkout().join(folder))?;
        }
        let add = [&["component", "add"], components].concat();
        cluster.says(&add)?.ended(0);
        cluster.write("components/services/component.yaml", SERVICES)?;
        let trial = Self { cluster, lab };
        trial.set_roles("homelab", "")?;
        for edge in edges {
            trial.set_roles(edge, "edge")?;
            // As Docker leaves it.
            trial.lab.node(edge).sh("iptables -P FORWARD DROP")?;
        }
        for client in [CLIENT, OTHER_CLIENT] {
            let added = trial.outside(&format!("ip address add {client}/32 dev lo"))?;
            added.ended(0);
        }
        Ok(trial)
    }

    pub fn node(&self, name: &str) -> &Node {
        self.lab.node(name)
    }

    pub fn set_roles(&self, node: &str, roles: &str) -> Result<()> {
        let path = format!("nodes/{node}.yaml");
        let text = fs::read_to_string(self.cluster.checkout().join(&path))?;
        let (_, rest) = text.split_once('\n').context("the line of roles")?;
        self.cluster
            .write(&path, &format!("roles: [{roles}]\n{rest}"))
    }

    /// A forward from the edge to a port of homelab, with `more` lines.
    pub fn forward(&self, name: &str, listen: &str, port: u16, more: &str) -> Result<()> {
        let text = format!(
            "listen: {listen}\non: {{ role: edge }}\n\
             to: {{ node: homelab, network: public, port: {port} }}\n{more}\n"
        );
        self.cluster.write(&format!("forwards/{name}.yaml"), &text)
    }

    pub fn remove_forward(&self, name: &str) -> Result<()> {
        let path = format!("forwards/{name}.yaml");
        Ok(fs::remove_file(self.cluster.checkout().join(path))?)
    }

    /// Commits and rolls.
    pub fn try_roll(&self) -> Result<Said> {
        self.cluster.commit("Change the forwards")?;
        self.cluster.says(&["roll", "--yes"])
    }

    pub fn roll(&self) -> Result<()> {
        self.try_roll()?.ended(0).names(&["Rolled out"]);
        Ok(())
    }

    /// Runs a script on the clients' machine.
    pub fn outside(&self, script: &str) -> Result<Said> {
        Said::of(self.lab.run_in_net("sh").args(["-c", script]))
    }

    /// The answer that `client` gets from `port` of an edge node. UDP comes from one port, so it is
    /// always the same flow.
    pub fn answer(&self, client: &str, edge: &str, port: &str) -> String {
        let edge = self.node(edge).ip();
        let to = match port.strip_suffix("/udp") {
            Some(port) => format!("UDP4:{edge}:{port},bind={client}:40000"),
            // xinetd would drop the answer after a half-close.
            None => format!("TCP4:{edge}:{port},bind={client},connect-timeout=2,shut-none"),
        };
        let said = self.outside(&format!("echo | socat -t 2 - {to}"));
        said.map(|said| said.out.trim().to_owned())
            .unwrap_or_default()
    }

    /// Waits until [`CLIENT`] gets this answer.
    pub fn expect(&self, edge: &str, port: &str, wanted: &str) -> Result<()> {
        let mut last = String::new();
        wait_until(SOON, || {
            last = self.answer(CLIENT, edge, port);
            last == wanted
        })
        .with_context(|| format!("port {port} of {edge} answers {last:?}, not {wanted:?}"))
    }

    /// Logs in to homelab through port 2222 of an edge node, and prints the address that it sees.
    pub fn ssh(&self, client: &str, edge: &str, user: &str) -> Result<Said> {
        self.outside(&format!(
            "timeout 15 ssh -F none -i {} -oUserKnownHostsFile={} -oHostKeyAlias=homelab -oBatchMode=yes \
             -oConnectTimeout=5 -b {client} -p 2222 {user}@{} 'printf %s ${{SSH_CLIENT%% *}}'",
            self.lab.ssh_key().display(),
            self.lab.known_hosts().display(),
            self.node(edge).ip()
        ))
    }
}
