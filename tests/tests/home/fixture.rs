//! VPSs on the internet, and machines at home behind a router that lets nothing in. The owner's
//! desk, where the program runs, is at home too.
//!
//! The router and the desk are network namespaces that go with the lab. The LAN shares the lab's
//! bridge, because a machine is plugged in there at every boot, but no VPS has a route to it.

use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::{Cluster, DOMAIN, Said, program};
use windlass_tests::lab::{Base, Lab, LabSpec, Node, NodeSpec, wait_until};

/// For a tunnel that reconnects and for a machine that starts.
pub const SOON: Duration = Duration::from_secs(90);
/// The worker's address in the LAN.
pub const DESK: &str = "192.168.50.2";
/// The public address of the home line.
pub const LINE: &str = "198.51.100.10";
/// A client on the internet.
pub const STRANGER: &str = "203.0.113.7";

/// In the order of their turns: name, last byte of the lab's address, address in `home`.
const MACHINES: [(&str, u8, &str); 6] = [
    ("gateway", 40, "192.168.50.10"),
    ("homelab", 60, "192.168.50.20"),
    ("vps1", 11, "10.84.1.1"),
    ("vps2", 12, "10.84.2.1"),
    ("vps3", 13, "10.84.3.1"),
    ("shim", 80, "192.168.50.30"),
];

/// A tunnel needs a few seconds to connect.
const POLICY: &str = "policy:
  serial: [1]
  min_healthy_time: 1s
  healthy_deadline: 40s
  progress_deadline: 3m
  reconnect_deadline: 20s
";

/// A machine's address in the network `home`.
pub fn address(name: &str) -> &'static str {
    let found = MACHINES.iter().find(|machine| machine.0 == name);
    found.map_or("", |machine| machine.2)
}

fn is_vps(node: &Node) -> bool {
    node.name().starts_with("vps")
}

fn output(command: &mut Command) -> Result<String> {
    let said = Said::of(command)?;
    ensure!(said.code == Some(0), "{said}");
    Ok(said.out.trim().to_owned())
}

pub struct Home {
    pub lab: Lab,
    pub cluster: Cluster,
}

impl Home {
    /// Empty machines of these names, and a repository for them that is not rolled yet. Without
    /// `gateway`, homelab is the interconnect.
    pub fn boot(names: &[&str]) -> Result<Self> {
        let wanted = MACHINES.iter().filter(|machine| names.contains(&machine.0));
        let lab = Lab::boot(&LabSpec {
            base: Base::Stack,
            nodes: wanted.map(|m| NodeSpec::new(m.0, m.1)).collect(),
            ..LabSpec::default()
        })?;
        ensure!(lab.nodes().len() == names.len(), "unknown: {names:?}");
        let cluster = Cluster::make(&lab)?;
        let mut home = Self { lab, cluster };
        home.wire()?;
        for node in home.lab.nodes().iter().filter(|node| !is_vps(node)) {
            home.move_in(node)?;
        }
        home.describe()?;
        home.cluster.encrypt_secrets()?;
        home.cluster.append("cluster.yaml", "components:\n")?;
        home.configure("openvpn", "{ vars: { port: 41194 } }")?;
        home.add_component("openvpn")?;
        Ok(home)
    }

    pub fn vpss(&self) -> impl Iterator<Item = &Node> {
        self.lab.nodes().iter().filter(|node| is_vps(node))
    }

    /// The interconnect is the first machine in either case.
    pub fn interconnect(&self) -> &Node {
        &self.lab.nodes()[0]
    }

    fn wire(&self) -> Result<()> {
        let dir = self.lab.dir().display().to_string();
        self.as_stranger(&format!(
            "for name in router desk; do touch {dir}/$name; unshare --net={dir}/$name ip link set lo up; done
            plug() {{ nsenter --net={dir}/$1 ip link add $2 type veth peer name $1-$2 netns $$; ip link set $1-$2 up; }}
            plug router wan; plug router lan; plug desk lan
            ip link set router-lan master br-lab; ip link set desk-lan master br-lab
            ip address add 198.51.100.1/24 dev router-wan
            ip address add {STRANGER}/32 dev lo; ip address add 203.0.113.8/32 dev lo
            ip route replace 10.81.{}.0/24 dev br-lab src {STRANGER}
            sysctl -q net.ipv4.ip_forward=1",
            self.lab.number()
        ))?;
        self.on_router(&format!(
            "ip link set wan up; ip link set lan up; ip address add 192.168.50.1/24 dev lan
            sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.lan.send_redirects=0
            ip route add 10.84.0.0/16 via {}
            ip route add {} dev lan
            iptables -t nat -A POSTROUTING -o wan -j MASQUERADE
            iptables -A FORWARD -i wan -m conntrack ! --ctstate ESTABLISHED,RELATED -j DROP",
            address(self.interconnect().name()),
            self.lab.host_ip()
        ))?;
        self.renumber_line(LINE)?;
        self.at_desk(&format!(
            "ip link set lan up; ip address add {DESK}/24 dev lan; ip route add default via 192.168.50.1"
        ))
        .map(drop)
    }

    /// Leaves a machine only its address in the LAN. The lab waits for a booting machine at the
    /// former one, so the router forwards SSH from there, for the lab's host alone.
    fn move_in(&self, node: &Node) -> Result<()> {
        let (lan, former, host) = (address(node.name()), node.ip(), self.lab.host_ip());
        node.sh(&format!(
            "set -e
            sed -i -e '/^Address=/d' -e 's|^Gateway=.*|Address={lan}/24\\nGateway=192.168.50.1|' /etc/systemd/network/10-host0.network
            sed -i '/^{former} /s/^[^ ]*/{lan}/' /etc/hosts
            ip address flush dev host0
            systemctl restart systemd-networkd"
        ))?;
        let mac = self.on_router(&format!(
            "ip address add {former}/32 dev lan
            iptables -t nat -A PREROUTING -s {host} -d {former} -p tcp --dport 22 -j DNAT --to-destination {lan}
            iptables -t nat -A POSTROUTING -s {host} -d {lan} -j SNAT --to-source 192.168.50.1
            ip -brief link show lan | awk '{{ print $3 }}'"
        ))?;
        let link = format!("wl{}", self.lab.number());
        let neighbour = ["neighbour", "replace", &former.to_string(), "lladdr", &mac];
        output(Command::new("ip").args(neighbour).args(["dev", &link]))?;
        node.wait_ssh(SOON)
    }

    fn describe(&self) -> Result<()> {
        let order: Vec<&str> = self.lab.nodes().iter().map(Node::name).collect();
        let internal = match self.vpss().count() {
            1 => "home",
            _ => "[public, home]",
        };
        let cluster = format!(
            "name: demo\ndomain: {DOMAIN}\n\
             networks: {{ public: 10.81.{}.0/24, home: [10.84.0.0/16, 192.168.50.0/24] }}\n\
             internal: {internal}\norder: [{}]\nedge: {{ role: edge, network: public }}\n{POLICY}",
            self.lab.number(),
            order.join(", ")
        );
        self.cluster.write("cluster.yaml", &cluster)?;
        for node in self.lab.nodes() {
            let (name, key) = (node.name(), node.host_key());
            let roles = match name {
                "homelab" => "dns-primary",
                "gateway" | "shim" => "",
                _ => "vpn-server, edge, web, dns-secondary",
            };
            let (public, network) = if is_vps(node) {
                (format!(", public: {}", node.ip()), "public")
            } else {
                (String::new(), "home")
            };
            let text = format!(
                "roles: [{roles}]\naddresses: {{ home: {}{public} }}\n\
                 ssh: {{ network: {network}, host_keys: [\"{key}\"] }}\n",
                address(name)
            );
            self.cluster.write(&format!("nodes/{name}.yaml"), &text)?;
        }
        self.add_roles(self.interconnect().name(), "interconnect")?;
        self.describe_zone()
    }

    fn describe_zone(&self) -> Result<()> {
        let (mut servers, mut records) = (Vec::new(), Vec::new());
        for node in self.vpss() {
            let (name, ip) = (node.name().replace("vps", "ns"), node.ip());
            records.push(format!("  - {{ name: {name}, type: A, value: {ip} }}\n"));
            servers.push(format!("{name}.{DOMAIN}"));
        }
        let zone = format!(
            "ttl: 60\ncontact: hostmaster@{DOMAIN}\nprimary: {{ role: dns-primary }}\n\
             secondaries: {{ role: dns-secondary }}\nnameservers: [{}]\nrecords:\n{}",
            servers.join(", "),
            records.concat()
        );
        self.cluster.write(&format!("zones/{DOMAIN}.yaml"), &zone)
    }

    pub fn add_component(&self, name: &str) -> Result<()> {
        let mut add = Command::new(program()?);
        add.current_dir(self.cluster.checkout());
        output(add.args(["component", "add", name])).map(drop)
    }

    /// `roles` as between the brackets of a node's file.
    pub fn add_roles(&self, node: &str, roles: &str) -> Result<()> {
        let path = format!("nodes/{node}.yaml");
        let more = format!("roles: [{roles}, ");
        self.cluster.replace(&path, "roles: [", &more)
    }

    /// Sets `components.NAME` of cluster.yaml, in one line.
    pub fn configure(&self, component: &str, value: &str) -> Result<()> {
        let key = format!("  {component}: ");
        self.remove_line("cluster.yaml", &key)?;
        let with = format!("\ncomponents:\n{key}{value}\n");
        self.cluster
            .replace("cluster.yaml", "\ncomponents:\n", &with)
    }

    /// Sets a node's `vars`, in one line.
    pub fn set_vars(&self, node: &str, vars: &str) -> Result<()> {
        let path = format!("nodes/{node}.yaml");
        self.remove_line(&path, "vars: ")?;
        self.cluster.append(&path, &format!("vars: {vars}\n"))
    }

    fn remove_line(&self, path: &str, beginning: &str) -> Result<()> {
        let text = fs::read_to_string(self.cluster.checkout().join(path))?;
        let lines = text.split_inclusive('\n');
        let kept: String = lines.filter(|line| !line.starts_with(beginning)).collect();
        self.cluster.write(path, &kept)
    }

    /// Joins the VPSs by `wireguard`, vpsN as 10.83.0.N.
    pub fn add_mesh(&self) -> Result<()> {
        self.remove_line("cluster.yaml", "internal: ")?;
        let networks = "internal: [mesh, home]\nnetworks: { mesh: 10.83.0.0/24,";
        self.cluster
            .replace("cluster.yaml", "networks: {", networks)?;
        for name in self.vpss().map(Node::name) {
            self.add_roles(name, "wireguard")?;
            let with = format!("addresses: {{ mesh: {},", name.replace("vps", "10.83.0."));
            let path = format!("nodes/{name}.yaml");
            self.cluster.replace(&path, "addresses: {", &with)?;
        }
        Ok(())
    }

    /// Makes the keys that are missing, commits, and rolls from the desk.
    pub fn roll(&self, message: &str) -> Result<Said> {
        self.cluster.says(&["secret", "make"])?.ended(0);
        self.cluster.commit(message)?;
        self.says(&["roll", "--yes"])
    }

    pub fn rolled_out(&self, message: &str) -> Result<Said> {
        Ok(self.roll(message)?.ended(0).names(&["Rolled out"]))
    }

    /// The program, at the desk.
    pub fn says(&self, arguments: &[&str]) -> Result<Said> {
        Said::of(&mut self.windlass(self.enter("desk"), arguments))
    }

    /// The program on the internet, from where it reaches home only through a jump node.
    pub fn says_outside(&self, arguments: &[&str]) -> Result<Said> {
        Said::of(&mut self.windlass(self.lab.run_in_net("env"), arguments))
    }

    fn windlass(&self, mut place: Command, arguments: &[&str]) -> Command {
        let plain = self.cluster.windlass(arguments);
        let set = plain.get_envs();
        place.envs(set.filter_map(|(name, value)| Some((name, value?))));
        place.arg(plain.get_program()).args(plain.get_args());
        place
    }

    /// Runs its arguments in the namespace `desk` or `router`.
    pub fn enter(&self, namespace: &str) -> Command {
        let mut command = Command::new("nsenter");
        let file = self.lab.dir().join(namespace);
        command.arg(format!("--net={}", file.display())).arg("--");
        command
    }

    pub fn at_desk(&self, script: &str) -> Result<String> {
        output(self.enter("desk").args(["sh", "-ec", script]))
    }

    pub fn on_router(&self, script: &str) -> Result<String> {
        output(self.enter("router").args(["sh", "-ec", script]))
    }

    /// From [`STRANGER`]; 203.0.113.8 is there too.
    pub fn as_stranger(&self, script: &str) -> Result<String> {
        output(self.lab.run_in_net("sh").args(["-ec", script]))
    }

    /// An outage at the provider: packets are lost without a word.
    pub fn set_line(&self, up: bool) -> Result<()> {
        let verb = if up { "-D" } else { "-I" };
        self.as_stranger(&format!(
            "for way in -i -o; do iptables {verb} FORWARD $way router-wan -j DROP; done"
        ))
        .map(drop)
    }

    /// Gives the home line another address of 198.51.100.0/24. The router forgets its connections.
    pub fn renumber_line(&self, public: &str) -> Result<()> {
        self.on_router(&format!(
            "ip address flush dev wan; ip address add {public}/24 dev wan
            ip route replace default via 198.51.100.1"
        ))
        .map(drop)
    }

    pub fn until(&self, what: &str, condition: impl FnMut() -> bool) -> Result<()> {
        wait_until(SOON, condition).with_context(|| {
            let log = "journalctl -u 'windlass-openvpn*' -n 30 --no-pager";
            let log = self.interconnect().sh(log).unwrap_or_default();
            format!("waiting until {what}; the interconnect's log:\n{log}")
        })
    }

    /// Until every VPS reaches homelab.
    pub fn wait_for_tunnels(&self) -> Result<()> {
        let ping = format!("ping -c 1 -W 1 {}", address("homelab"));
        self.until("every VPS reaches homelab", || {
            self.vpss().all(|vps| vps.sh(&ping).is_ok())
        })
    }

    /// Leaves the lab running, with a copy of the repository and a script for the program.
    fn keep(&mut self) -> Result<()> {
        let (from, dir) = (self.cluster.dir(), self.lab.dir());
        let copy = dir.join("repo");
        output(Command::new("cp").arg("-a").arg(from).arg(&copy))?;
        let command = format!("{:?}", self.windlass(self.enter("desk"), &[]));
        let command = command.replace(&*from.to_string_lossy(), &copy.to_string_lossy());
        let script = dir.join("windlass");
        fs::write(&script, format!("#!/bin/sh\n{command} \"$@\"\n"))?;
        output(Command::new("chmod").arg("+x").arg(script))?;
        self.lab.keep()
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        if std::env::var_os("WINDLASS_KEEP_LAB").is_some() {
            eprintln!("kept in {}: {:?}", self.lab.dir().display(), self.keep());
        }
    }
}
