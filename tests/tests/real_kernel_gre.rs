//! Forwards by GRE on Debian's own kernel. The virtual machine is the target, and is rolled to. The two
//! edge nodes are network namespaces in it, which load the files that are rendered for them.
//!
//! The nodes' addresses exist only inside that machine, so the worker must not probe them: the
//! firewall's gates are removed, and `allow` turns off those of the forwards.

use std::fs;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context as _, Result};
use tempfile::TempDir;
use windlass_tests::cluster::{Said, program};
use windlass_tests::port;
use windlass_tests::vm::VirtualMachine;

const CLUSTER: &str = "name: demo
domain: example.org
networks: { public: 198.18.0.0/16, home: [10.84.0.0/16, 192.168.50.0/24] }
internal: home
order: [homelab, vps1, vps2]
edge: { role: edge, network: public }
policy: { min_healthy_time: 1s, healthy_deadline: 5m, progress_deadline: 20m, reconnect_deadline: 3m }
";

/// Name, `listen` and the target's port.
const FORWARDS: [(&str, &str, u16); 4] = [
    ("git", "2222", 22),
    ("who", "[701, 701/udp]", 7001),
    ("box", "702", 7002),
    ("echo", "703", 7003),
];
const COMPONENTS: [&str; 5] = ["base", "netfilter", "firewall", "fail2ban", "gre"];
const CLIENT: &str = "203.0.113.7";
const GUESSER: &str = "203.0.113.8";

struct GreTrial {
    machine: VirtualMachine,
    dir: TempDir,
}

impl GreTrial {
    fn new() -> Result<Self> {
        let trial = Self {
            machine: VirtualMachine::boot()?,
            dir: tempfile::tempdir()?,
        };
        trial.machine.sh(include_str!("../lab/vm/gre-network.sh"))?;
        trial.sh(&format!(
            "\"$WINDLASS\" init starter; cd starter; \"$WINDLASS\" component add gre fail2ban; cd ..
             mkdir -p cluster/components cluster/nodes cluster/forwards
             for name in {}; do mv starter/components/$name cluster/components; done
             rm -rf cluster/components/*/tests
             sed -i '/^gates:/,/^remove:/{{/^remove:/!d}}' cluster/components/firewall/component.yaml
             git init --quiet --initial-branch=main cluster",
            COMPONENTS.join(" ")
        ))?;
        trial.write("cluster.yaml", CLUSTER)?;
        let ssh_port = trial.machine.ssh_port();
        trial.add_node("homelab", "fail2ban", "home: 192.168.50.20", ssh_port)?;
        for n in [1, 2] {
            let addresses = format!("public: 198.18.{n}.2, home: 10.84.{n}.1");
            // Nothing listens there, so rolls leave it out.
            trial.add_node(&format!("vps{n}"), "edge", &addresses, port::free()?)?;
        }
        for (name, listen, port) in FORWARDS {
            let text = format!(
                "listen: {listen}\non: {{ role: edge }}\nto: {{ node: homelab, port: {port} }}\n\
                 by: gre\nallow: [{CLIENT}, {GUESSER}, home]\n"
            );
            trial.write(&format!("forwards/{name}.yaml"), &text)?;
        }
        Ok(trial)
    }

    fn add_node(&self, name: &str, role: &str, addresses: &str, port: u16) -> Result<()> {
        let text = format!(
            "roles: [gre, {role}]\naddresses: {{ {addresses} }}\n\
             ssh: {{ address: 127.0.0.1, port: {port}, listen: 22, user: root, host_keys: [\"{}\"] }}\n",
            self.machine.host_key()?
        );
        self.write(&format!("nodes/{name}.yaml"), &text)
    }

    fn write(&self, path: &str, text: &str) -> Result<()> {
        Ok(fs::write(self.dir.path().join("cluster").join(path), text)?)
    }

    /// Runs a script on the owner's machine, in the folder above the repository.
    fn sh(&self, script: &str) -> Result<Said> {
        let mut shell = Command::new("sh");
        shell
            .current_dir(self.dir.path())
            .env("WINDLASS", program()?)
            .env("WINDLASS_IDENTITY", self.machine.ssh_key())
            .env("WINDLASS_STATE", self.dir.path().join("state"));
        Ok(Said::of(shell.args(["-ec", script]))?.ended(0))
    }

    fn roll(&self) -> Result<()> {
        let said = self.sh("cd cluster; git add --all
            git -c user.name=owner -c user.email=owner@example.org commit --quiet --message Change
            \"$WINDLASS\" roll --yes")?;
        said.names(&["Rolled out: 1 of 3 nodes"]);
        Ok(())
    }

    /// Does on the edge nodes what their units would do.
    fn start_edges(&self) -> Result<()> {
        let packed = self.sh("cd cluster; \"$WINDLASS\" render --out ../rendered >&2
            tar -cz -C ../rendered vps1/etc/windlass vps2/etc/windlass | base64 -w 0")?;
        self.machine.sh(&format!(
            "echo {} | base64 -d | tar -xzm
             for edge in vps1 vps2; do ip netns exec $edge sh -ec \"
                 mount --bind $edge/etc/windlass /etc/windlass; mount -t tmpfs none /var/lib/windlass-firewall
                 windlass-firewall load; windlass-gre apply\"
             done",
            packed.out
        ))?;
        Ok(())
    }

    fn at_client(&self, script: &str) -> Result<String> {
        let script = format!("ip netns exec client sh <<'CLIENT'\n{script}\nCLIENT");
        self.machine.sh(&script)
    }

    fn has_ssh_banner(&self, client: &str, edge: u8) -> Result<bool> {
        let to = format!("TCP4:198.18.{edge}.2:2222,bind={client},connect-timeout=10,readbytes=4");
        Ok(self.at_client(&format!("socat -u {to} - || true"))? == "SSH-")
    }
}

fn services_and_containers_see_the_client_through_both_edges(trial: &GreTrial) -> Result<()> {
    trial.roll()?;
    trial.start_edges()?;
    let kind = "ip -brief link show type gre | grep -o '^wgre-vps.' | sort";
    assert_eq!(trial.machine.sh(kind)?, "wgre-vps1\nwgre-vps2");
    // The gate's command, which a roll leaves out for nodes that it skips.
    trial
        .machine
        .sh("ping -q -c 1 -w 20 -M do -s 1348 -I wgre-vps1 -I 192.168.50.20 10.84.1.1")?;
    for edge in [1, 2] {
        for (kind, port) in [("TCP4", 701), ("UDP4", 701), ("TCP4", 702)] {
            let to = format!("{kind}:198.18.{edge}.2:{port},bind={CLIENT},connect-timeout=20");
            let seen = trial.at_client(&format!("echo | socat -t 8 - {to}"))?;
            assert_eq!(seen, CLIENT, "{to}");
        }
    }
    Ok(())
}

fn a_private_address_never_arrives_through_a_tunnel(trial: &GreTrial) -> Result<()> {
    let from_the_edge = |source: &str| {
        trial.machine.sh(&format!(
            "ip -n vps2 address add {source} dev lo
             echo | ip netns exec vps2 socat -t 8 - \
                 TCP4:192.168.50.20:7001,bind={source},so-bindtodevice=wgre-homelab,connect-timeout=5 || true"
        ))
    };
    assert_eq!(from_the_edge("192.0.2.77")?, "192.0.2.77");
    assert_eq!(from_the_edge("192.168.50.77")?, "");
    // A client that really has such an address is served, in the edge's name.
    trial.machine.sh("ip -n client address add 10.84.9.9 dev lo
         ip -n net route add 10.84.9.9 via 203.0.113.7")?;
    let seen = trial.at_client("echo | socat -t 8 - TCP4:198.18.1.2:701,bind=10.84.9.9")?;
    assert_eq!(seen, "10.84.1.1");
    Ok(())
}

fn large_transfers_need_the_clamp_where_icmp_is_lost(trial: &GreTrial) -> Result<()> {
    let echo = |seconds: u8| {
        trial.at_client(&format!(
            "head -c 300000 /dev/zero | timeout {seconds} socat -t 60 - TCP4:198.18.1.2:703 | wc -c"
        ))
    };
    assert_eq!(echo(60)?, "300000");
    let unclamp = "ip netns exec vps1 iptables -t mangle -F WINDLASS-FORWARD";
    trial.machine.sh(unclamp)?;
    assert_eq!(echo(5)?, "0");
    trial.start_edges()
}

fn a_tunnel_that_is_deleted_returns(trial: &GreTrial) -> Result<()> {
    let damage = "ip link delete wgre-vps1; systemctl reload windlass-firewall";
    trial.machine.sh(damage)?;
    trial.machine.wait_for(&format!(
        "echo | ip netns exec client socat -t 8 - TCP4:198.18.1.2:701,connect-timeout=3 | grep -x {CLIENT}"
    ))
}

fn the_target_bans_the_client_and_not_the_edge(trial: &GreTrial) -> Result<()> {
    assert!(trial.has_ssh_banner(GUESSER, 1)?);
    trial.machine.wait_for(&format!(
        "timeout 30 ip netns exec client ssh -n -b {GUESSER} -p 2222 -oBatchMode=yes -oStrictHostKeyChecking=no \
         -oConnectTimeout=10 nosuchuser@198.18.1.2 2>&1 | grep 'timed out'"
    ))?;
    let banned = trial.machine.sh("fail2ban-client get sshd banip")?;
    assert_eq!(banned, GUESSER);
    assert!(!trial.has_ssh_banner(GUESSER, 2)?, "through the other edge");
    assert!(trial.has_ssh_banner(CLIENT, 1)?, "another client");
    Ok(())
}

/// With the machine's 512 MB, the kernel itself would track about 4,000 connections.
fn the_firewall_sizes_the_connection_table(trial: &GreTrial) -> Result<()> {
    let script = "sysctl -n net.netfilter.nf_conntrack_max net.netfilter.nf_conntrack_buckets
        echo net.netfilter.nf_conntrack_max=30000 >/etc/sysctl.d/owner.conf
        systemctl reload windlass-firewall
        sysctl -n net.netfilter.nf_conntrack_max";
    assert_eq!(trial.machine.sh(script)?, "65536\n65536\n30000");
    Ok(())
}

fn removal_leaves_nothing(trial: &GreTrial) -> Result<()> {
    trial.sh("cd cluster; rm -r forwards components/gre; sed -i 's/gre, //' nodes/*")?;
    trial.roll()?;
    let left = "{ ip link; ip rule; iptables-save; } | grep -E 'wgre|fwmark|windlass-gre' || true";
    assert_eq!(trial.machine.sh(left)?, "");
    Ok(())
}

#[test]
#[ignore = "virtual machine: needs its image"]
fn through_the_kernels_gre_the_target_sees_and_bans_the_client() -> Result<()> {
    let began = Instant::now();
    let trial = GreTrial::new()?;
    let cases = [
        services_and_containers_see_the_client_through_both_edges,
        a_private_address_never_arrives_through_a_tunnel,
        large_transfers_need_the_clamp_where_icmp_is_lost,
        a_tunnel_that_is_deleted_returns,
        the_target_bans_the_client_and_not_the_edge,
        the_firewall_sizes_the_connection_table,
        removal_leaves_nothing,
    ];
    for (number, case) in (1..).zip(cases) {
        println!("case {number} begins after {} s", began.elapsed().as_secs());
        case(&trial).with_context(|| format!("case {number}"))?;
    }
    Ok(())
}
