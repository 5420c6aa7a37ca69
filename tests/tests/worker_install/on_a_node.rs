//! One worker with a bare repository, on a node that is reached through sudo.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use anyhow::{Context as _, Result};
use windlass_tests::cluster::{Said, program};

use super::fixture::Owner;

const NODES: [&str; 2] = ["vps1", "vps2"];
const INVOCATION: &str = "systemctl show --value --property InvocationID windlass";

#[test]
#[ignore = "lab: needs root"]
fn one_command_installs_and_upgrades_the_worker() -> Result<()> {
    let owner = Owner::new(&NODES, &[])?;
    let cluster = &owner.cluster;
    cluster.replace("nodes/vps1.yaml", "user: root", "user: admin, sudo: true")?;
    cluster.write(
        "certificates/wildcard.yaml",
        "names: ['*.example.org', example.org]\n",
    )?;
    // The worker's own port answers it, whatever a firewall would do.
    cluster.write(
        "components/shut/component.yaml",
        "name: shut\non: all\nfiles: [{ path: /etc/shut, content: x }]\ngates: [{ closed: { tcp: 8402 } }]\n",
    )?;
    cluster.commit("Log in as admin")?;
    failures_change_nothing(&owner)?;

    owner
        .install(&[])?
        .ended(0)
        .names(&["vps1 will have root on all nodes", "git push"]);
    assert_eq!(cluster.git(&["status", "--porcelain"])?, "");
    cluster.git(&["push"])?;
    owner.deployed("first", &NODES)?;

    the_worker_can_read_the_repacked_repository(&owner)?;
    status_and_retry_reach_the_worker(&owner)?;
    certificate_files_are_local(&owner)?;
    an_upgrade_keeps_everything(&owner)?;
    the_web_ui_has_the_rolls_from_before(&owner)?;

    the_worker_moves_with_its_settings(&owner)?;

    owner.lab.node("vps2").kill()?;
    let status = cluster.says(&["status"])?.ended(1);
    status.names(&["from this checkout instead", "vps2 is unreachable"]);
    owner.refused(&[], "cannot log in to vps2").map(drop)
}

fn the_worker_can_read_the_repacked_repository(owner: &Owner) -> Result<()> {
    let script = "cd /srv/windlass/cluster.git && systemctl is-active windlass-repack.timer &&
        rm -f repacked && touch -d yesterday HEAD && systemctl start windlass-repack && test -s repacked &&
        runuser -u windlass -- git --git-dir=. fsck";
    owner.lab.node("vps1").sh(script).map(drop)
}

fn the_worker_moves_with_its_settings(owner: &Owner) -> Result<()> {
    let (cluster, old) = (&owner.cluster, owner.lab.node("vps1"));
    let clone = format!(
        "git -c core.sshCommand='ssh -F none -i {} -o UserKnownHostsFile={}' clone -u 'sudo git-upload-pack' admin@{}:/srv/windlass/cluster.git clone",
        owner.lab.ssh_key().display(),
        owner.lab.known_hosts().display(),
        old.ip()
    );
    Said::of(
        Command::new("sh")
            .args(["-c", &clone])
            .current_dir(cluster.dir()),
    )?
    .ended(0);
    old.sh("cp -p /home/admin/.ssh/authorized_keys /root/keys")?;
    cluster.replace("nodes/vps1.yaml", ", windlass-worker", "")?;
    fs::remove_dir_all(cluster.checkout().join("components/shut"))?;
    owner.commit_note("moved")?;
    owner.install(&["vps2"])?.ended(0);
    owner
        .lab
        .node("vps2")
        .sh("grep mine /etc/windlass/worker.yaml")?;
    let is_retired = "! systemctl is-enabled windlass && ! systemctl is-active windlass &&
        ! grep worker@vps1 /home/admin/.ssh/authorized_keys /etc/ssh/authorized_keys.d/admin+workers &&
        grep worker@vps2 /etc/ssh/authorized_keys.d/admin+workers";
    old.sh(is_retired)?;
    // As if the node had been down during the move.
    old.sh("cp -p /root/keys /home/admin/.ssh/authorized_keys && systemctl enable windlass")?;
    owner.install(&[])?.ended(0);
    old.sh(is_retired)?;
    cluster.git(&["push"])?;
    owner.deployed("moved", &NODES)
}

fn save(owner: &Owner, program: &[u8]) -> Result<String> {
    let path = owner.cluster.dir().join("other-program");
    fs::write(&path, program)?;
    Ok(format!("--program={}", path.display()))
}

fn failures_change_nothing(owner: &Owner) -> Result<()> {
    let mut foreign = fs::read("/bin/true")?;
    foreign[18] = 243;
    owner.refused(&[&save(owner, &foreign)?], "the program is for riscv64")?;
    let mut newer = fs::read("/bin/true")?;
    let version = newer.windows(10).position(|bytes| bytes == b"GLIBC_2.34");
    newer[version.context("no symbol version")? + 8] = b'9';
    owner
        .refused(&[&save(owner, &newer)?], "this machine's libraries")?
        .names(&["GLIBC_2.94"]);
    owner.refused(&["vps9"], "no node is named vps9")?;
    owner.refused(&NODES, "component rabbitmq")?;

    let node = owner.lab.node("vps1");
    node.sh("mv /home/admin/.ssh/authorized_keys /root/keys")?;
    owner.refused(&[], "refuses the SSH key")?;
    node.sh("mv /root/keys /home/admin/.ssh/authorized_keys")?;
    let unasked = owner.cluster.says(&["worker", "install", "--no-acme"])?;
    unasked.ended(1).names(&["--yes"]);
    node.sh("test ! -e /etc/windlass && test ! -e /usr/local/bin/windlass")?;

    let head = owner.cluster.head()?;
    let install = ["worker", "install", "--yes", "--no-acme"];
    let running = owner.cluster.until(&install, "installing packages")?;
    running.interrupt()?;
    assert_ne!(running.finish()?.code, Some(0));
    assert_eq!(owner.cluster.git(&["status", "--porcelain"])?, "");
    assert_eq!(owner.cluster.head()?, head);
    Ok(())
}

fn status_and_retry_reach_the_worker(owner: &Owner) -> Result<()> {
    let (cluster, node) = (&owner.cluster, owner.lab.node("vps2"));
    node.sh("echo second >/run/objection")?;
    owner.commit_note("second")?;
    let push = Said::of(
        Command::new("git")
            .arg("push")
            .current_dir(cluster.checkout()),
    )?;
    push.ended(0).names(&["remote: Rolled back"]);
    let status = owner.until(&["status"], "windlass retry demo")?;
    status.ended(1).names(&["status --full", "nobody objects"]);
    owner.deployed("first", &NODES)?;
    node.sh("rm /run/objection")?;
    cluster.says(&["retry", "demo"])?.ended(0);
    owner.deployed("second", &NODES)?;
    owner.until(&["worker", "exec", "plan"], "Nothing to do")?;
    let status = cluster.says(&["status", "--format", "json"])?.json()?;
    assert_eq!(status["latest"]["commit"], cluster.head()?);
    Ok(())
}

fn certificate_files_are_local(owner: &Owner) -> Result<()> {
    let cluster = &owner.cluster;
    cluster
        .says(&["cert", "list"])?
        .ended(0)
        .names(&["wildcard"]);
    let folder = cluster.dir().join("exported").display().to_string();
    cluster
        .says(&["cert", "export", "wildcard", "--out", &folder])?
        .ended(0);
    let file = format!("{folder}/wildcard.pem");
    assert_eq!(fs::metadata(&file)?.permissions().mode() & 0o777, 0o600);
    let stored = owner
        .lab
        .node("vps1")
        .root()
        .join("etc/windlass/worker/certificates/wildcard.pem");
    fs::remove_file(&stored)?;
    cluster.says(&["cert", "import", &file])?.ended(0);
    let original = fs::read_to_string(cluster.certificates().join("wildcard.pem"))?;
    assert_eq!(fs::read_to_string(stored)?.trim(), original.trim());
    Ok(())
}

fn an_upgrade_keeps_everything(owner: &Owner) -> Result<()> {
    let node = owner.lab.node("vps1");
    let (head, invocation) = (owner.cluster.head()?, node.sh(INVOCATION)?);
    owner.install(&[])?.ended(0).names(&["up to date"]);
    let newer = save(owner, &[fs::read(program()?)?, b"newer".to_vec()].concat())?;
    node.sh("echo 'swep: 7m # mine' >>/etc/windlass/worker.yaml")?;
    owner.refused(&[&newer], "/etc/windlass/worker.yaml:")?;
    assert_eq!(node.sh(INVOCATION)?, invocation);
    node.sh("sed -i s/swep/sweep/ /etc/windlass/worker.yaml")?;

    let running = "tail -c 5 /proc/$(systemctl show --value --property MainPID windlass)/exe";
    node.sh(r#"mkdir /run/systemd/system/windlass.service.d
        printf '[Service]\nExecStartPre=sh -c "! tail -c 5 /usr/local/bin/windlass | grep newer"\n' \
            >/run/systemd/system/windlass.service.d/crash.conf"#)?;
    owner.refused(&[&newer], "the previous program runs again")?;
    node.sh("systemctl is-active windlass && rm -r /run/systemd/system/windlass.service.d")?;

    let files = "find /etc/windlass /home/admin/.ssh -type f | sort | xargs sha256sum";
    let before = node.sh(files)?;
    owner.install(&[&newer])?.ended(0);
    assert_eq!(node.sh(running)?, "newer");
    assert_eq!(node.sh(files)?, before);
    assert_eq!(owner.cluster.head()?, head);
    owner.commit_note("third")?;
    owner.cluster.git(&["push"])?;
    owner.deployed("third", &NODES)
}

fn the_web_ui_has_the_rolls_from_before(owner: &Owner) -> Result<()> {
    let port = windlass_tests::port::free()?.to_string();
    let tunnel = owner
        .cluster
        .until(&["worker", "ui", "--port", &port], "Ctrl-C")?;
    let url = format!("http://127.0.0.1:{port}/clusters/demo/history");
    let fetch = || Said::of(Command::new("curl").args(["-fsS", "--noproxy", "*", &url]));
    let page = fetch()?;
    tunnel.interrupt()?;
    tunnel.finish()?.ended(0);
    page.ended(0).names(&["Say second"]);
    assert_ne!(fetch()?.code, Some(0), "the tunnel is still open");
    Ok(())
}
