//! `windlass roll` to a machine with Debian's own kernel. A boot is dear, so one machine goes through
//! all cases, and each leaves it in order for the next.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context as _, Result};
use tempfile::TempDir;
use windlass_tests::cluster::{PREPARED, Said, UnderWay, program};
use windlass_tests::port;
use windlass_tests::vm::VirtualMachine;

const CLUSTER: &str = "name: demo
domain: example.org
networks: { public: 198.18.0.0/24, mesh: 10.83.0.0/24 }
order: [vm, peer]
edge: { role: edge, network: public }
policy: { min_healthy_time: 1s, healthy_deadline: 5m, reconnect_deadline: 3m }
";

/// A service that notes what it starts with, and a setting that only the first network namespace has.
const APP: &str = r#"name: app
on: { role: edge }
packages: []
units: [app]
files:
  - { path: /etc/app.conf, content: "confirmed\n" }
  - { path: /etc/sysctl.d/60-app.conf, content: "net.core.netdev_max_backlog = 2345\n" }
  - path: /etc/systemd/system/app.service
    content: |
      [Service]
      Type=oneshot
      RemainAfterExit=yes
      ExecStart=/bin/sh -c 'cat /etc/app.conf >>/run/app-started'
      [Install]
      WantedBy=multi-user.target
checks:
  - run: nsenter --net="$WINDLASS_NODE_NETNS" sysctl --dry-run --load /etc/sysctl.d/60-app.conf
    on: node
    fail_on: cannot stat
apply:
  - run: sysctl --load /etc/sysctl.d/60-app.conf
  - restart: app
gates:
  - command: grep -qx confirmed /etc/app.conf
"#;

/// The node `peer`: a network namespace at the other end of a cable, there after every boot.
const PEER: &str = r#"cd /root
for node in vm peer; do wg genkey | tee $node.key | wg pubkey >$node.pub; done
cat >peer.sh <<PEER
ip netns add peer
ip link add cable type veth peer name cable netns peer
printf 'address add 198.18.0.1/24 dev cable\nlink set cable up\n' | ip -batch -
printf '%s\n' 'address add 198.18.0.2/24 dev cable' 'link set cable up' 'link add wg0 type wireguard' \
    'address add 10.83.0.2/24 dev wg0' 'link set wg0 up' | ip -n peer -batch -
ip netns exec peer wg set wg0 listen-port 51820 private-key /root/peer.key peer $(cat vm.pub) allowed-ips 10.83.0.1
PEER
printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -e /root/peer.sh\n[Install]\nWantedBy=multi-user.target\n' \
    >/etc/systemd/system/peer.service
systemctl -q enable --now peer"#;

/// A package that enables and starts its service. The first time it hangs between the two.
const PACKAGE: &str = r#"mkdir -p /srv/repo /root/deb/DEBIAN /root/deb/lib/systemd/system; cd /root/deb
printf 'Package: daemon\nVersion: 1\nArchitecture: all\nMaintainer: x <x@example.org>\nDescription: x\n' >DEBIAN/control
printf '[Service]\nExecStart=/bin/touch /run/daemon-started\n[Install]\nWantedBy=multi-user.target\n' >lib/systemd/system/daemon.service
install /dev/stdin DEBIAN/postinst <<'POSTINST'
#!/bin/sh -e
systemctl enable daemon
if mkdir /root/hung; then sync; touch /run/hangs; sleep 1000; fi
deb-systemd-invoke start daemon.service
POSTINST
dpkg-deb -Znone -b . /srv/repo/daemon.deb; cd /srv/repo
{ cat /root/deb/DEBIAN/control; echo "Filename: ./daemon.deb"; echo "Size: $(stat -c %s daemon.deb)"
  echo "SHA256: $(sha256sum daemon.deb | cut -d ' ' -f 1)"; } >Packages
echo 'deb [trusted=yes] file:/srv/repo ./' >/etc/apt/sources.list"#;

const BOOTED: &str = "systemctl is-system-running --wait >/dev/null || true";

/// The machine, and a repository for it with `app` and the starter's `wireguard`.
struct Trial {
    machine: VirtualMachine,
    dir: TempDir,
}

impl Trial {
    fn new() -> Result<Self> {
        let trial = Self {
            machine: VirtualMachine::boot()?,
            dir: tempfile::tempdir()?,
        };
        trial.machine.sh(&format!("{PEER}\n{PACKAGE}\nsync"))?;
        let starter = trial.path("starter");
        Said::of(Command::new(program()?).arg("init").arg(&starter))?.ended(0);
        trial.write("cluster/cluster.yaml", CLUSTER)?;
        trial.write("cluster/components/app/component.yaml", APP)?;
        let wireguard = trial.path("cluster/components/wireguard");
        fs::rename(starter.join("components/wireguard"), &wireguard)?;
        let definition = fs::read_to_string(wireguard.join("component.yaml"))?;
        // Without wireguard-go, only the kernel can make the interface.
        let alone = definition
            .replace("after: [base]\n", "")
            .replace(" wireguard-go,", "");
        fs::write(wireguard.join("component.yaml"), alone)?;
        // They are about the starter's nodes.
        fs::remove_dir_all(wireguard.join("tests"))?;
        trial.add_node("vm", 1, trial.machine.ssh_port())?;
        // Nothing listens there, so rolls leave it out.
        trial.add_node("peer", 2, port::free()?)?;
        trial.git(&["init", "--quiet", "--initial-branch=main"])?;
        trial.commit()?;
        Ok(trial)
    }

    fn add_node(&self, name: &str, host: u8, port: u16) -> Result<()> {
        let text = format!(
            "roles: [edge, wireguard]\naddresses: {{ public: 198.18.0.{host}, mesh: 10.83.0.{host} }}\n\
             ssh: {{ address: 127.0.0.1, port: {port}, user: root, host_keys: [\"{}\"] }}\n",
            self.machine.host_key()?
        );
        self.write(&format!("cluster/nodes/{name}.yaml"), &text)?;
        let pair = self.machine.sh(&format!("cat {name}.key {name}.pub"))?;
        let (private, public) = pair.split_once('\n').context("two keys")?;
        let secret = format!("secrets/wireguard.{name}");
        self.write(&secret, private)?;
        fs::set_permissions(self.path(&secret), fs::Permissions::from_mode(0o600))?;
        self.write(&format!("cluster/keys/wireguard.{name}.pub"), public)
    }

    fn path(&self, path: &str) -> PathBuf {
        self.dir.path().join(path)
    }

    fn write(&self, path: &str, text: &str) -> Result<()> {
        let path = self.path(path);
        fs::create_dir_all(path.parent().context("a folder")?)?;
        Ok(fs::write(path, text)?)
    }

    fn git(&self, arguments: &[&str]) -> Result<()> {
        let mut git = Command::new("git");
        git.current_dir(self.path("cluster")).args([
            "-c",
            "user.name=owner",
            "-c",
            "user.email=owner@example.org",
        ]);
        Said::of(git.args(arguments))?.ended(0);
        Ok(())
    }

    fn commit(&self) -> Result<()> {
        self.git(&["add", "--all"])?;
        self.git(&["commit", "--quiet", "--message", "Change"])
    }

    /// Commits [`APP`] with one replacement.
    fn change_app(&self, from: &str, to: &str) -> Result<()> {
        let path = "cluster/components/app/component.yaml";
        self.write(path, &APP.replace(from, to))?;
        self.commit()
    }

    fn windlass(&self, arguments: &[&str]) -> Result<Command> {
        let mut command = Command::new(program()?);
        command
            .current_dir(self.path("cluster"))
            .env("WINDLASS_IDENTITY", self.machine.ssh_key())
            .env("WINDLASS_SECRETS", self.path("secrets"))
            .env("WINDLASS_STATE", self.path("state"))
            .args(arguments);
        Ok(command)
    }

    fn roll(&self) -> Result<()> {
        let said = Said::of(&mut self.windlass(&["roll", "--yes"])?)?;
        said.ended(0).names(&["Rolled out: 1 of 2 nodes"]);
        Ok(())
    }

    /// Cuts the power, ends the roll that is under way, and boots. Requires that the cut lost a write
    /// that was not synced.
    fn cut_power(&mut self, roll: Option<UnderWay>) -> Result<()> {
        self.machine.sh("echo kept >/root/unsynced")?;
        self.machine.cut_power()?;
        roll.map_or(Ok(()), UnderWay::kill)?;
        self.machine.start()?;
        let lost = format!("{BOOTED}; test ! -s /root/unsynced");
        self.machine.sh(&lost).map(drop)
    }
}

fn the_agent_is_whole_after_a_power_cut_at_first_contact(trial: &mut Trial) -> Result<()> {
    Said::of(&mut trial.windlass(&["plan"])?)?.ended(0);
    trial.cut_power(None)?;
    // Not through Windlass, which would install it again.
    let installed = trial.machine.sh("cat /var/lib/windlass/agent-*")?;
    let source = Command::new("sh")
        .args(["-c", "cat ../worker/node/agent/*.sh"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()?;
    assert!(installed == String::from_utf8(source.stdout)?.trim_end());
    Ok(())
}

fn the_setting_and_the_mesh_are_in_force(trial: &Trial) -> Result<()> {
    let seen = trial.machine.sh("sysctl -n net.core.netdev_max_backlog
         ip -brief link show type wireguard | cut -d ' ' -f 1
         ping -q -c 1 -w 60 -M do -s 1392 10.83.0.2 >/dev/null")?;
    assert_eq!(seen, "2345\nwg-mesh");
    Ok(())
}

fn a_roll_checks_and_sets_what_only_this_kernel_has(trial: &mut Trial) -> Result<()> {
    let hidden = "unshare -n test ! -e /proc/sys/net/core/netdev_max_backlog";
    trial.machine.sh(hidden)?;
    trial.roll()?;
    the_setting_and_the_mesh_are_in_force(trial)
}

fn after_a_power_cut_in_a_turn_only_confirmed_files_are_read(trial: &mut Trial) -> Result<()> {
    // Its gate does not hold, so the turn stays in this phase.
    trial.change_app("\"confirmed", "\"unconfirmed")?;
    let roll = UnderWay::start(&mut trial.windlass(&["roll", "--yes"])?, PREPARED)?;
    let phase = "/var/lib/windlass/attempts/$(cat /var/lib/windlass/attempt)/phase";
    trial
        .machine
        .wait_for(&format!("grep -x activated {phase}"))?;
    trial.cut_power(Some(roll))?;
    trial
        .machine
        .wait_for(&format!("grep -xE 'rolled-back|stuck' {phase}"))?;
    let seen = trial.machine.sh(&format!("cat {phase} /run/app-started"))?;
    // Started by the boot, and again by the backward step.
    assert_eq!(seen, "rolled-back\nconfirmed\nconfirmed");
    Ok(())
}

fn a_power_cut_in_an_installation_needs_no_person(trial: &mut Trial) -> Result<()> {
    trial.change_app("packages: []", "packages: [daemon]")?;
    let roll = UnderWay::start(&mut trial.windlass(&["roll", "--yes"])?, "")?;
    trial.machine.wait_for("test -e /run/hangs")?;
    trial.cut_power(Some(roll))?;
    let status = "dpkg-query -W -f '${Status}' daemon; test ! -e /run/daemon-started";
    assert_eq!(trial.machine.sh(status)?, "install ok half-configured");
    trial.roll()?;
    assert_eq!(trial.machine.sh(status)?, "install ok installed");
    Ok(())
}

fn a_reboot_keeps_the_confirmed_release(trial: &mut Trial) -> Result<()> {
    trial.machine.reboot()?;
    let seen = trial
        .machine
        .sh("systemctl is-system-running --wait || systemctl --failed
         cat /run/app-started; ls /run/daemon-started")?;
    assert_eq!(seen, "running\nconfirmed\n/run/daemon-started");
    the_setting_and_the_mesh_are_in_force(trial)
}

#[test]
#[ignore = "virtual machine: needs its image"]
fn a_machine_with_debians_kernel_outlives_power_cuts_and_a_reboot() -> Result<()> {
    let began = Instant::now();
    let mut trial = Trial::new()?;
    let cases = [
        the_agent_is_whole_after_a_power_cut_at_first_contact,
        a_roll_checks_and_sets_what_only_this_kernel_has,
        after_a_power_cut_in_a_turn_only_confirmed_files_are_read,
        a_power_cut_in_an_installation_needs_no_person,
        a_reboot_keeps_the_confirmed_release,
    ];
    for (number, case) in (1..).zip(cases) {
        println!("case {number} begins after {} s", began.elapsed().as_secs());
        case(&mut trial)?;
    }
    Ok(())
}
