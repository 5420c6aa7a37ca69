//! One node grows to three that differ, and shrinks again. DNS is on the nodes, and rolls are manual.

use std::fs;

use anyhow::Result;
use windlass_tests::lab::LabSpec;

use super::owner::Owner;

const BEHIND_NAT: &str = "192.168.7.12";
const IPV6: &str = "2001:db8:7::12";
const COMMENT: &str = "# Ask before you reorder these.";
const ROLL: &str = "windlass roll --yes";

/// vps1 uses the mesh's usual range, vps2 is behind NAT and has IPv6, and vps3 has a web server.
fn differ(owner: &Owner) -> Result<()> {
    let lab = &owner.lab;
    lab.node("vps1").sh("ip route add 10.83.0.0/24 dev host0")?;
    let public = lab.node("vps2").ip();
    lab.node("vps2").sh(&format!(
        "set -e
        systemctl mask --now systemd-networkd.socket systemd-networkd
        ip address flush dev host0
        echo 0 >/proc/sys/net/ipv6/conf/host0/disable_ipv6
        ip address add {BEHIND_NAT}/24 dev host0
        ip address add {IPV6}/64 dev host0 nodad
        ip route replace default via 192.168.7.1
        ip -6 route replace default via 2001:db8:7::1"
    ))?;
    owner.succeeds(&format!(
        "ip address add 192.168.7.1/24 dev br-lab
        ip address add 2001:db8:7::1/64 dev br-lab nodad
        ip address add {public}/32 dev br-lab
        echo 1 >/proc/sys/net/ipv4/ip_forward
        for chain in PREROUTING OUTPUT; do
            iptables -t nat -A $chain -d {public} -p tcp --dport 2200 -j DNAT --to {BEHIND_NAT}:22
            iptables -t nat -A $chain -d {public} -j DNAT --to {BEHIND_NAT}
        done
        iptables -t nat -A POSTROUTING -s {public} -j SNAT --to {}
        iptables -t nat -A POSTROUTING -s {BEHIND_NAT} -j SNAT --to {public}",
        lab.outside_ip()
    ))?;
    let serve = "mkdir /srv/old && echo old site >/srv/old/index.html && systemd-run python3 -m http.server -d /srv/old 80";
    lab.node("vps3").sh(serve).map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn one_node_grows_to_three_and_one_is_removed() -> Result<()> {
    let owner = Owner::boot(&LabSpec::only(&["vps1", "vps2", "vps3"]))?;
    differ(&owner)?;
    let [one, two, three] = ["vps1", "vps2", "vps3"].map(|name| owner.lab.node(name).ip());
    owner.succeeds(&format!(
        "cp .ssh/servers .ssh/id_ed25519
        windlass init shop --domain shop.test --node root@{one} --dns bind --no-https --fingerprint {}",
        owner.fingerprint("vps1")?
    ))?;
    owner.add_to_profile("cd shop")?;
    owner
        .runs("git grep -iE 'example|192[.]0[.]2' cluster.yaml nodes sites zones")?
        .ended(1);
    owner.succeeds(&format!(
        r"sed -i 's/^order: .*/order:  {COMMENT}\n- vps1/; s/time: 10s/time: 1s/' cluster.yaml
        git -c user.name=Owner -c user.email=owner@shop.test commit -qam 'Edit the cluster'"
    ))?;
    owner.succeeds(ROLL)?.hides("warning");

    let add =
        |machine: String| owner.succeeds(&format!("windlass node add {machine} --accept-host-key"));
    add(format!("cloud admin@{two}:2200"))?.names(&["NAT", BEHIND_NAT, IPV6]);
    add(format!("root@{three}"))?.names(&["python3 listens on port 80"]);
    owner.succeeds("tail -n +1 cluster.yaml nodes/* zones/*")?;
    owner.succeeds(ROLL)?.hides("warning");
    for (address, answer) in [
        (one.to_string(), "This is vps1 of shop"),
        (two.to_string(), "This is cloud of shop"),
        (format!("[{IPV6}]"), "This is cloud of shop"),
        (three.to_string(), "old site"),
    ] {
        owner
            .succeeds(&format!(
                "curl -fsS -m 20 -H 'Host: shop.test' 'http://{address}/'"
            ))?
            .names(&[answer]);
    }
    for node in owner.lab.nodes() {
        node.sh("for host in 1 2 3; do ping -c 1 -w 20 10.83.1.$host || exit; done")?;
    }
    owner.succeeds(&format!("windlass doctor --dns --resolver {two}"))?;
    remove_cloud(&owner)
}

fn remove_cloud(owner: &Owner) -> Result<()> {
    let (first, cloud) = (owner.lab.node("vps1"), owner.lab.node("vps2"));
    let (lookup, address) = (
        format!("dig +short @{} shop.test", first.ip()),
        cloud.ip().to_string(),
    );
    let step = || owner.succeeds(&format!("windlass node remove cloud; {ROLL}"));
    owner.succeeds(&lookup)?.names(&[&address]);
    step()?;
    owner.succeeds(&lookup)?.hides(&address);
    cloud.sh("systemctl is-active haproxy")?;
    step()?;
    cloud.sh("! systemctl is-active haproxy named windlass-wireguard")?;
    step()?;
    assert_eq!(first.sh("wg show wg-mesh peers | wc -l")?, "1");
    let left = owner.succeeds("ls nodes keys secrets; cat cluster.yaml zones/*")?;
    left.hides("cloud").hides(&address).hides(IPV6);
    let cluster = fs::read_to_string(owner.home.join("shop/cluster.yaml"))?;
    assert!(cluster.contains(&format!("order:  {COMMENT}\n- vps1\n- vps3\n")));
    assert_eq!(owner.succeeds("git status --short")?.out, "");
    owner.succeeds("windlass status").map(drop)
}
