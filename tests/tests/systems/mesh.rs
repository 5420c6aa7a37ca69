//! The two meshes, from the same definitions: nodes join and leave, and machines start again.

use anyhow::Result;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec, Node, wait_until};

use super::fixture::{SOON, roll};

const FIRST: [&str; 3] = ["homelab", "vps1", "vps2"];

/// Listens on the mesh's address and is not started again, as many a service is.
const BOUND: &str = "name: bound
on: { nodes: [vps2] }
after: [firewall]
offers: { ports: [{ port: 7000, on: mesh, for: all }] }
files:
  - path: /etc/systemd/system/bound.service
    content: |
      [Unit]
      After=network.target
      [Service]
      ExecStart=socat TCP-LISTEN:7000,bind={{ node.addresses.mesh }},fork,reuseaddr 'SYSTEM:echo bound'
      [Install]
      WantedBy=multi-user.target
apply: [{ restart: bound }]
";

/// Asks every 20 ms, for ten minutes at most, until it is told to end. Then it waits for the last
/// answers, and writes how many it asked for and how many never came.
const ASK: &str = "
import os, socket, struct, sys, time
own = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)
own.setblocking(False)
open_ones, sent = set(), 0
def listen():
    time.sleep(0.02)
    try:
        while True:
            kind, _, _, who, number = struct.unpack('!BBHHH', own.recv(99)[20:28])
            if (kind, who) == (0, 7): open_ones.discard(number)
    except BlockingIOError:
        pass
while sent < 30000 and not os.path.exists('/run/ask.end'):
    sent += 1
    open_ones.add(sent)
    own.sendto(struct.pack('!BBHHH', 8, 0, 0xffff - 0x807 - sent, 7, sent), (sys.argv[1], 0))
    listen()
for _ in range(500):
    if open_ones: listen()
with open('/run/ask.partial', 'w') as told: told.write(f'{sent} {len(open_ones)}')
os.rename('/run/ask.partial', '/run/ask.result')
";

struct Mesh<'a> {
    lab: &'a Lab,
    cluster: Cluster,
    role: &'static str,
}

fn address(node: &Node) -> String {
    format!("10.8.0.{}", node.ip().octets()[3])
}

impl<'a> Mesh<'a> {
    /// As docs/mesh.md begins, on empty machines; vps3 stays outside.
    fn begun(lab: &'a Lab, role: &'static str) -> Result<Self> {
        let mut cluster = Cluster::make(lab)?;
        cluster.encrypt_secrets()?;
        let network = "networks: { mesh: 10.8.0.0/24, ";
        cluster.replace("cluster.yaml", "networks: { ", network)?;
        cluster.write("components/bound/component.yaml", BOUND)?;
        let mesh = Self { lab, cluster, role };
        FIRST.iter().try_for_each(|name| mesh.add(name))?;
        let refused = mesh.cluster.says(&["roll", "--yes"])?.ended(1);
        refused.names(&["windlass secret make"]);
        mesh.cluster.says(&["secret", "make"])?.ended(0);
        mesh.cluster.commit("Add the keys")?;
        let vps1 = lab.node("vps1");
        vps1.sh("ip address add 10.8.0.1/24 dev host0")?;
        let refused = mesh.cluster.says(&["roll", "--yes"])?.ended(1);
        refused.names(&["host0 uses addresses of 10.8.0.0/24"]);
        vps1.sh("ip address delete 10.8.0.1/24 dev host0")?;
        roll(&mesh.cluster)?;
        Ok(mesh)
    }

    fn edits(&self, name: &str) -> [(&'static str, String); 2] {
        let own = address(self.lab.node(name));
        [
            ("roles: [", format!("roles: [{}, ", self.role)),
            ("addresses: { ", format!("addresses: {{ mesh: {own}, ")),
        ]
    }

    fn add(&self, name: &str) -> Result<()> {
        for (without, with) in self.edits(name) {
            let file = format!("nodes/{name}.yaml");
            self.cluster.replace(&file, without, &with)?;
        }
        self.cluster.commit(&format!("Add {name}")).map(drop)
    }

    fn take_out(&self, name: &str) -> Result<()> {
        for (without, with) in self.edits(name) {
            let file = format!("nodes/{name}.yaml");
            self.cluster.replace(&file, &with, without)?;
        }
        self.cluster.commit(&format!("Take {name} out")).map(drop)
    }

    fn make_keys_and_roll(&self) -> Result<()> {
        self.cluster.says(&["secret", "make"])?.ended(0);
        self.cluster.commit("Add the keys")?;
        roll(&self.cluster)
    }

    fn reaches(&self, from: &str, to: &str) -> bool {
        let ping = format!("ping -c 1 -W 1 {}", address(self.lab.node(to)));
        self.lab.node(from).sh(&ping).is_ok()
    }

    fn nodes_come_and_go_without_a_lost_packet(&self) -> Result<()> {
        let (vps1, vps3) = (self.lab.node("vps1"), self.lab.node("vps3"));
        vps1.sh(&format!(
            "cat >/run/ask.py <<'END'\n{ASK}\nEND\nsystemd-run --quiet python3 /run/ask.py {}",
            address(self.lab.node("vps2"))
        ))?;
        self.add("vps3")?;
        self.make_keys_and_roll()?;
        assert!(FIRST.iter().all(|name| self.reaches("vps3", name)));
        self.take_out("vps3")?;
        roll(&self.cluster)?;
        assert!(!self.reaches("vps1", "vps3"));
        assert_eq!(vps3.sh("ip -o address show to 10.8.0.0/24")?, "");
        vps1.sh("touch /run/ask.end")?;
        wait_until(SOON, || vps1.sh("test -e /run/ask.result").is_ok())?;
        let result = vps1.sh("cat /run/ask.result")?;
        let (sent, lost) = result.split_once(' ').unwrap_or_default();
        assert!(sent.parse::<u32>()? > 100, "{result}");
        assert_eq!(lost, "0", "of {sent}");
        Ok(())
    }

    /// vps3 plays it, with the file that a node wrote for it.
    fn a_device_comes_and_goes(&self) -> Result<()> {
        let (vps1, device) = (self.lab.node("vps1"), self.lab.node("vps3"));
        let key = device.sh("wg genkey | tee /root/key | wg pubkey")?;
        let entry = format!("{{ name: laptop, address: 10.8.0.200, public_key: \"{key}\" }}");
        let (file, listed) = (
            "components/wireguard/component.yaml",
            format!("devices: [{entry}]"),
        );
        self.cluster.replace(file, "devices: []", &listed)?;
        self.cluster.commit("Add a laptop")?;
        roll(&self.cluster)?;
        let settings = vps1.sh("cat /etc/windlass/wireguard/devices/laptop.conf")?;
        let settings = settings.replace("PrivateKey =", "PrivateKey = $(cat /root/key)");
        device.sh(&format!(
            "cat >/root/laptop.conf <<END\n{settings}\nEND\nsystemd-run -qr -p Type=oneshot wg-quick up /root/laptop.conf"
        ))?;
        wait_until(SOON, || FIRST.iter().all(|name| self.reaches("vps3", name)))?;
        self.cluster.replace(file, &listed, "devices: []")?;
        self.cluster.commit("Take the laptop out")?;
        roll(&self.cluster)?;
        assert!(!self.reaches("vps3", "vps1"));
        Ok(())
    }

    fn zones_go_through_it(&self) -> Result<()> {
        self.cluster.append("cluster.yaml", "internal: mesh\n")?;
        self.cluster.commit("Speak through the mesh")?;
        roll(&self.cluster)?;
        let (vps1, primary) = (self.lab.node("vps1"), address(self.lab.node("homelab")));
        vps1.sh("rndc retransfer example.org")?;
        let logged =
            format!("journalctl -u named | grep 'from {primary}#53: Transfer status: success'");
        wait_until(SOON, || vps1.sh(&logged).is_ok())?;
        Ok(())
    }

    /// Two that start while all others are off find each other.
    fn two_alone_come_back_from_a_power_cut(&self) -> Result<()> {
        self.lab.nodes().iter().try_for_each(Node::kill)?;
        let (vps1, vps2) = (self.lab.node("vps1"), self.lab.node("vps2"));
        vps2.start()?;
        vps1.start()?;
        let ask = format!("socat -u TCP:{}:7000,connect-timeout=2 -", address(vps2));
        wait_until(SOON, || vps1.sh(&ask).is_ok_and(|it| it.trim() == "bound"))?;
        Ok(())
    }
}

#[test]
#[ignore = "lab: needs root"]
fn wireguard_carries_a_cluster() -> Result<()> {
    let lab = Lab::boot(&LabSpec::default())?;
    let mesh = Mesh::begun(&lab, "wireguard")?;
    let vps1 = lab.node("vps1");
    let has_module = vps1.sh("ip link add trial type wireguard && ip link delete trial");
    let in_userspace = vps1.sh("pgrep -x wireguard-go").is_ok();
    assert_eq!(in_userspace, has_module.is_err());
    mesh.nodes_come_and_go_without_a_lost_packet()?;
    mesh.a_device_comes_and_goes()?;
    mesh.zones_go_through_it()?;
    mesh.two_alone_come_back_from_a_power_cut()
}

#[test]
#[ignore = "lab: needs root"]
fn tinc_carries_a_cluster_and_relays() -> Result<()> {
    let lab = Lab::boot(&LabSpec::default())?;
    let mesh = Mesh::begun(&lab, "tinc")?;
    mesh.nodes_come_and_go_without_a_lost_packet()?;
    mesh.zones_go_through_it()?;
    lab.partition(&["vps1"], &["vps2"])?;
    let direct = format!("ping -c 1 -W 1 {}", lab.node("vps2").ip());
    assert!(lab.node("vps1").sh(&direct).is_err());
    wait_until(SOON, || mesh.reaches("vps1", "vps2"))?;
    lab.heal()?;
    mesh.two_alone_come_back_from_a_power_cut()
}

#[test]
#[ignore = "lab: needs root"]
fn a_wrong_key_goes_back_and_a_new_key_or_system_is_rolled() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&FIRST))?;
    let mesh = Mesh::begun(&lab, "wireguard")?;
    let other = "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=\n";
    mesh.cluster.write("keys/wireguard.vps2.pub", other)?;
    mesh.cluster.commit("Put in the key of another machine")?;
    let said = mesh.cluster.says(&["roll", "--yes"])?.ended(1);
    said.names(&["Rolled back", "vps2 answers in the mesh"]);
    wait_until(SOON, || mesh.reaches("homelab", "vps2"))?;

    let vps2 = lab.node("vps2");
    let earlier = vps2.sh("wg show wg-mesh public-key")?;
    let renewed = mesh.cluster.says(&["secret", "renew", "wireguard.vps2"])?;
    renewed.ended(0).names(&["Commit secrets/ and keys/."]);
    mesh.make_keys_and_roll()?;
    assert_ne!(vps2.sh("wg show wg-mesh public-key")?, earlier);

    for name in FIRST {
        let file = format!("nodes/{name}.yaml");
        mesh.cluster.replace(&file, "[wireguard,", "[tinc,")?;
    }
    mesh.make_keys_and_roll()?;
    assert!(vps2.sh("ip link show wg-mesh").is_err());
    assert!(mesh.reaches("homelab", "vps2"));
    Ok(())
}
