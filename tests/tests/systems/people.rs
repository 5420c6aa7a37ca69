//! Accounts, kernel settings and logins.

use anyhow::Result;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec, Node, wait_until};

use super::fixture::{SOON, roll, set, without_services};

/// Logs in as this user with the lab's key; returns what the command prints.
fn login(node: &Node, user: &str, command: &str) -> Result<String> {
    let output = node.ssh_command(user).arg(command).output()?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[test]
#[ignore = "lab: needs root"]
fn people_kernel_settings_and_logins_are_as_the_definitions_say() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1"]))?;
    let cluster = without_services(&lab)?;
    assert!(notifications(&cluster)?.is_null(), "nothing runs yet");
    roll(&cluster)?;
    status_reports_that_no_worker_watches_the_only_node(&cluster)?;
    only_valid_users_and_settings_take_effect(&lab, &cluster)?;
    groups_and_a_shell_are_taken_back_and_those_given_by_hand_stay(&cluster, lab.node("vps1"))
}

fn notifications(cluster: &Cluster) -> Result<serde_json::Value> {
    let status = cluster.says(&["status", "--format", "json"])?.json()?;
    Ok(status["notifications"].clone())
}

fn status_reports_that_no_worker_watches_the_only_node(cluster: &Cluster) -> Result<()> {
    let warning = "Nobody would be notified if the node failed";
    cluster.says(&["status"])?.names(&[warning]);
    let coverage = notifications(cluster)?;
    assert_eq!(coverage["alerts"], false);
    assert!(coverage["worker_failure"].is_null(), "{coverage}");
    Ok(())
}

fn only_valid_users_and_settings_take_effect(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let vps1 = lab.node("vps1");
    let key = std::fs::read_to_string(lab.ssh_key().with_extension("pub"))?;
    let mia = format!(
        "users: [{{ name: mia, groups: [adm], sudo: true, ssh_keys: [\"{}\"] }}]",
        key.trim()
    );
    assert_eq!(login(vps1, "mia", "id -un")?, "");
    let forwards = "sysctl: { net.ipv4.ip_forward: 1 }";
    set(
        cluster,
        "vps1",
        &format!("{{ base: {{ {mia}, {forwards} }} }}"),
    )?;
    roll(cluster)?;
    assert_eq!(login(vps1, "mia", "id -un; sudo -n id -u")?, "mia\n0\n");
    assert!(vps1.sh("id -nG mia")?.contains("adm"));
    assert_eq!(vps1.sh("sysctl -n net.ipv4.ip_forward")?, "1");

    // Only the kernel can judge this value: it is refused in the turn, and the node goes back.
    let nonsense = "sysctl: { net.ipv4.ip_forward: maybe }";
    set(
        cluster,
        "vps1",
        &format!("{{ base: {{ {mia}, {nonsense} }} }}"),
    )?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1)
        .names(&["Rolled back", "vps1", "Invalid argument"]);
    assert_eq!(vps1.sh("sysctl -n net.ipv4.ip_forward")?, "1");
    let file = "cat /etc/sysctl.d/60-windlass.conf";
    assert!(vps1.sh(file)?.contains("net.ipv4.ip_forward = 1"));

    // A change that would lock the worker out is refused before a node is touched: because of the
    // definitions …
    let only_mia = format!("{{ base: {{ {mia}, {forwards} }}, sshd: {{ allow_users: [mia] }} }}");
    set(cluster, "vps1", &only_mia)?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1)
        .names(&["root could not log in", "AllowUsers"]);
    // … and because of a file that exists only on the node.
    let by_hand = "/etc/ssh/sshd_config.d/10-by-hand.conf";
    vps1.sh(&format!("echo 'DenyUsers root' >{by_hand}"))?;
    set(cluster, "vps1", &only_mia.replace("[mia]", "[mia, root]"))?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1).names(&["DenyUsers names it", "vps1"]);
    vps1.sh(&format!("rm {by_hand}"))?;
    roll(cluster)?;
    assert_eq!(login(vps1, "mia", "id -un")?, "mia\n");

    // A user who is removed from the list can no longer log in; the account and its files stay.
    set(
        cluster,
        "vps1",
        &format!("{{ base: {{ users: [], {forwards} }} }}"),
    )?;
    roll(cluster)?;
    assert_eq!(login(vps1, "mia", "id -un")?, "");
    assert!(vps1.sh("id mia")?.contains("mia"));
    assert_eq!(
        vps1.sh("ls /etc/sudoers.d /etc/ssh/authorized_keys.d | grep mia; true")?,
        ""
    );
    Ok(())
}

fn groups_and_a_shell_are_taken_back_and_those_given_by_hand_stay(
    cluster: &Cluster,
    vps1: &Node,
) -> Result<()> {
    let after = |users: &str| {
        set(
            cluster,
            "vps1",
            &format!("{{ base: {{ users: [{users}] }} }}"),
        )?;
        roll(cluster)?;
        vps1.sh(
            "echo $(id -nG jo.lind | tr ' ' '\\n' | sort) $(getent passwd jo.lind | cut -d : -f 7)",
        )
    };
    let first = "{ name: jo.lind, sudo: true, groups: [adm, docker] }";
    assert_eq!(after(first)?, "adm docker jo.lind /bin/bash");
    assert_eq!(vps1.sh("runuser -u jo.lind -- sudo -n id -u")?, "0");
    vps1.sh("usermod -aG video,audio -s /bin/sh jo.lind")?;
    let second = "{ name: jo.lind, groups: [adm, audio], shell: /usr/sbin/nologin }";
    assert_eq!(after(second)?, "adm audio jo.lind video /usr/sbin/nologin");
    let third = "{ name: jo.lind, groups: [adm] }";
    assert_eq!(after(third)?, "adm audio jo.lind video /bin/sh");
    assert_eq!(after("")?, "audio jo.lind video /bin/sh");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn a_rollback_restores_kernel_settings_addresses_and_login_shells() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1"]))?;
    let vps1 = lab.node("vps1");
    vps1.sh("sysctl -qw net.ipv6.conf.host0.disable_ipv6=0
        ip address add fd81::11/128 dev host0 nodad
        ip route add fd81::1 dev host0; ip route add fd82::/64 via fd81::1")?;
    let cluster = without_services(&lab)?;
    roll(&cluster)?;
    let redirects = "cd /proc/sys/net; sort -u */conf/*/accept_redirects */conf/*/send_redirects";
    assert_eq!(vps1.sh(redirects)?, "0");
    let state = "sysctl -a -r 'disable_ipv6|forward|redirects|fin_timeout'; getent passwd admin
        ip -6 -brief address show scope global; ip -6 route show root fd80::/12";
    let before = vps1.sh(state)?;

    let harmful = "{ base: { users: [{ name: admin, shell: /usr/sbin/nologin }], sysctl+: {
        net.ipv6.conf.all.disable_ipv6: 1, net.ipv4.ip_forward: 1, net.ipv6.ip_nonlocal_bind: maybe } } }";
    set(&cluster, "vps1", harmful)?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1).names(&["Rolled back", "Invalid argument"]);
    assert_eq!(vps1.sh(state)?, before);

    let valid = "{ base: { sysctl+: { net.ipv4.tcp_fin_timeout: 17 } } }";
    set(&cluster, "vps1", valid)?;
    roll(&cluster)?;
    assert_eq!(vps1.sh("sysctl -n net.ipv4.tcp_fin_timeout")?, "17");
    set(&cluster, "vps1", "{}")?;
    roll(&cluster)?;
    assert_eq!(vps1.sh(state)?, before);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn nobody_comes_in_by_password_whatever_the_image_says() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1"]))?;
    let vps1 = lab.node("vps1");
    // As cloud-init leaves it where a provider sets a password.
    vps1.sh("cd /etc/ssh/sshd_config.d && echo 'PasswordAuthentication yes' >50-cloud-init.conf
        echo 'AuthorizedKeysFile .ssh/authorized_keys /etc/ssh/keys/%u' >10-mine.conf; systemctl reload ssh")?;
    let offered = || -> Result<String> {
        let mut ssh = vps1.ssh_command("admin");
        let said = ssh
            .args(["-o", "PubkeyAuthentication=no", "true"])
            .output()?;
        Ok(String::from_utf8_lossy(&said.stderr).into_owned())
    };
    // sshd is away for a moment while it reloads.
    wait_until(SOON, || offered().is_ok_and(|it| it.contains("password")))?;
    let cluster = without_services(&lab)?;
    roll(&cluster)?;
    let after = offered()?;
    assert!(after.contains("(publickey)"), "{after}");
    let settings = vps1.sh("sshd -T")?;
    assert!(settings.contains("/etc/ssh/keys/%u"), "the owner's own");

    // A file that sshd reads even earlier is found before anything changes.
    vps1.sh("echo 'PasswordAuthentication yes' >/etc/ssh/sshd_config.d/00-a.conf")?;
    set(&cluster, "vps1", "{ sshd: { allow_users: [root, admin] } }")?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1)
        .names(&["passwords are still accepted", "00-a.conf", "vps1"]);
    Ok(())
}
