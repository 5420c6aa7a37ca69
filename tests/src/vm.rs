//! A virtual machine with Debian's own kernel, for what the [`lab`](crate::lab)'s containers cannot
//! show: a power cut that loses the page cache, kernel modules, the settings of that kernel.
//!
//! qemu emulates it, so it is slow. Its only link to the outside is a port on the host's loopback
//! that leads to its sshd; other machines are network namespaces inside it.

use std::fs;
use std::io::Read as _;
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use tempfile::TempDir;

use crate::cluster::Said;
use crate::lab::wait_until;
use crate::port;

const BUILD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/vm/build.sh");
const PATIENCE: Duration = Duration::from_secs(300);
/// From `norandmaps` on, these only save time: qemu reuses code that it has translated for the same
/// address.
const KERNEL_OPTIONS: &str = "root=/dev/vda rw console=ttyS0 quiet panic=-1 no_timer_check \
    norandmaps mitigations=off cryptomgr.notests sysctl.net.core.bpf_jit_enable=0";

pub struct VirtualMachine {
    image: PathBuf,
    dir: TempDir,
    port: u16,
    qemu: Option<Child>,
}

impl VirtualMachine {
    /// Boots a fresh copy of the image. The machine ends with the thread that started it.
    pub fn boot() -> Result<Self> {
        let image = PathBuf::from(output_of(Command::new(BUILD).arg("--path"))?);
        ensure!(image.is_dir(), "there is no image: run {BUILD} as root");
        let mut machine = Self {
            image,
            dir: tempfile::Builder::new().prefix("windlass-vm-").tempdir()?,
            port: port::free()?,
            qemu: None,
        };
        let known = format!("[127.0.0.1]:{} {}\n", machine.port, machine.host_key()?);
        fs::write(machine.dir.path().join("known_hosts"), known)?;
        let mut copy = Command::new("cp");
        copy.arg(machine.image.join("root.img"));
        output_of(copy.arg(machine.dir.path()))?;
        machine.start()?;
        Ok(machine)
    }

    /// Its sshd's port at 127.0.0.1.
    pub fn ssh_port(&self) -> u16 {
        self.port
    }

    /// The private key that logs in as root.
    pub fn ssh_key(&self) -> PathBuf {
        self.image.join("key")
    }

    pub fn host_key(&self) -> Result<String> {
        let line = fs::read_to_string(self.image.join("host_key.pub"))?;
        Ok(line.trim().to_owned())
    }

    /// Runs `script` as root with `set -e`; returns what it printed, or an error with it.
    pub fn sh(&self, script: &str) -> Result<String> {
        let mut ssh = Command::new("ssh");
        ssh.current_dir(self.dir.path())
            .args(["-F", "none", "-p", &self.port.to_string(), "-i"])
            .arg(self.ssh_key())
            .args(["-oBatchMode=yes", "-oUserKnownHostsFile=known_hosts"])
            .args(["-oConnectTimeout=60", "-oServerAliveInterval=20"])
            .args(["root@127.0.0.1", &format!("set -e\n{script}")]);
        output_of(&mut ssh)
    }

    /// Waits until the shell text `condition` succeeds.
    pub fn wait_for(&self, condition: &str) -> Result<()> {
        let limit = PATIENCE.as_secs();
        let waiting = format!(
            "n=0; until {condition}; do n=$((n + 1)); [ $n -lt {limit} ]; sleep 1; done >/dev/null"
        );
        self.sh(&waiting).map(drop)
    }

    /// What its kernel has not written to the disk is lost. No single write is torn.
    pub fn cut_power(&mut self) -> Result<()> {
        let mut qemu = self.qemu.take().context("the machine is off")?;
        qemu.kill()?;
        qemu.wait()?;
        Ok(())
    }

    /// Shuts it down in order and boots it again.
    pub fn reboot(&mut self) -> Result<()> {
        self.sh("systemd-run -q --on-active=1 --timer-property=AccuracySec=1s systemctl reboot")?;
        wait_until(PATIENCE, || !self.is_running()).with_context(|| self.console())?;
        self.start()
    }

    /// Boots it, and waits until sshd answers.
    pub fn start(&mut self) -> Result<()> {
        ensure!(!self.is_running(), "the machine is running already");
        let network = format!(
            "user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:{}-:22",
            self.port
        );
        let console = fs::File::create(self.dir.path().join("console"))?;
        let mut qemu = Command::new("setpriv");
        qemu.current_dir(self.dir.path())
            .args(["--pdeathsig", "KILL"])
            .arg(self.image.join("qemu"))
            .args(["-accel", "tcg", "-m", "512", "-nodefaults", "-no-reboot"])
            .args(["-display", "none", "-serial", "stdio", "-kernel"])
            .arg(self.image.join("vmlinuz"))
            .arg("-initrd")
            .arg(self.image.join("initrd"))
            .args(["-append", KERNEL_OPTIONS, "-netdev", &network])
            .args(["-device", "virtio-net-pci,netdev=net,romfile="])
            .args(["-device", "virtio-rng-pci"])
            // The host's cache outlives qemu, so it can stand for the disk.
            .args(["-drive", "file=root.img,format=raw,if=virtio,cache=unsafe"])
            .stdin(Stdio::null())
            .stdout(console.try_clone()?)
            .stderr(console);
        self.qemu = Some(qemu.spawn().context("cannot start qemu")?);
        let waited = wait_until(PATIENCE, || !self.is_running() || self.has_ssh_banner());
        ensure!(waited.is_ok() && self.is_running(), self.console());
        Ok(())
    }

    fn is_running(&mut self) -> bool {
        let qemu = self.qemu.as_mut();
        qemu.is_some_and(|qemu| matches!(qemu.try_wait(), Ok(None)))
    }

    /// qemu accepts connections long before the machine does.
    fn has_ssh_banner(&self) -> bool {
        let mut start = [0; 4];
        let read = TcpStream::connect(("127.0.0.1", self.port)).and_then(|mut stream| {
            stream.set_read_timeout(Some(Duration::from_secs(3)))?;
            stream.read_exact(&mut start)
        });
        read.is_ok() && &start == b"SSH-"
    }

    fn console(&self) -> String {
        let text = fs::read(self.dir.path().join("console")).unwrap_or_default();
        format!("the machine's console:\n{}", String::from_utf8_lossy(&text))
    }
}

impl Drop for VirtualMachine {
    fn drop(&mut self) {
        _ = self.cut_power();
    }
}

fn output_of(command: &mut Command) -> Result<String> {
    let said = Said::of(command.stdin(Stdio::null()))?;
    ensure!(said.code == Some(0), "{command:?}: {said}");
    Ok(said.out.trim_end().to_owned())
}
