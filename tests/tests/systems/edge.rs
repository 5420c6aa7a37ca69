//! HAProxy as a visitor sees it, and what its reload reports.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;

use anyhow::{Context as _, Result};
use windlass_tests::cluster::{Cluster, DOMAIN};
use windlass_tests::lab::{Lab, LabSpec, wait_until};

use super::fixture::{SOON, roll};
use super::manual::the_example_component_serves_its_pages_and_not_its_token;

/// What a visitor of `https://www…/` sees at this node, after the status.
fn visit(lab: &Lab, cluster: &Cluster, node: &str) -> Result<String> {
    let host = format!("www.{DOMAIN}");
    let output = lab
        .run_in_net("curl")
        .args([
            "--silent",
            "--max-time",
            "5",
            "--write-out",
            "\n%{http_code}",
        ])
        .arg("--cacert")
        .arg(cluster.ca())
        .arg("--resolve")
        .arg(format!("{host}:443:{}", lab.node(node).ip()))
        .arg(format!("https://{host}/"))
        .output()?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[test]
#[ignore = "lab: needs root"]
fn haproxy_goes_to_another_node_then_to_the_maintenance_page_and_forwards_ports() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "vps2", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    cluster.write(
        "forwards/git-ssh.yaml",
        "listen: 2222\non: { role: edge }\nto: { node: homelab, network: public, port: 22 }\n",
    )?;
    cluster.commit("Forward Git over SSH")?;
    roll(&cluster)?;
    the_example_component_serves_its_pages_and_not_its_token(&lab, &cluster)?;

    let sees = |node: &str, what: &str| {
        wait_until(SOON, || {
            visit(&lab, &cluster, node).is_ok_and(|it| it.contains(what))
        })
        .with_context(|| {
            format!(
                "{node} does not show {what:?}: {:?}",
                visit(&lab, &cluster, node)
            )
        })
    };
    let app = |node: &str, verb: &str| lab.node(node).sh(&format!("systemctl {verb} hello@www"));

    sees("vps1", "www on vps1\n\n200")?;
    sees("vps2", "www on vps2\n\n200")?;
    app("vps1", "stop")?;
    sees("vps1", "www on vps2\n\n200")?;
    app("vps2", "stop")?;
    sees("vps1", "We are working on it")?;
    sees("vps1", "\n503")?;
    app("vps1", "start")?;
    sees("vps1", "www on vps1\n\n200")?;
    sees("vps2", "www on vps1\n\n200")?;

    for node in ["vps1", "vps2"] {
        let key = lab
            .run_in_net("ssh-keyscan")
            .args(["-t", "ed25519", "-p", "2222"])
            .arg(lab.node(node).ip().to_string())
            .output()?;
        let key = String::from_utf8_lossy(&key.stdout).into_owned();
        assert!(key.contains(lab.node("homelab").host_key()), "{key}");
    }
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn paths_redirects_guards_and_a_machine_that_is_off_pass_their_gates() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    let app = "on: { role: web }\nport: 8081\n";
    let tls = "tls: { certificate: wildcard }\n";
    let off = format!(
        "on: {{ address: {} }}\nport: 9\n",
        lab.node("homelab").secondary_ip()
    );
    let staff = format!("hosts: staff.{DOMAIN}\nauth: {{ users: staff }}\n{tls}");
    for (name, text) in [
        (
            "api",
            format!("hosts: www.{DOMAIN}\npath: /api\nstrip_path: true\n{app}"),
        ),
        (
            "admin",
            format!("hosts: admin.{DOMAIN}\nallow: 192.0.2.0/24\n{app}"),
        ),
        ("staff", format!("{staff}{app}")),
        (
            "tenants",
            format!("hosts: [app.{DOMAIN}, '*.app.{DOMAIN}']\nredirect_from: apps.{DOMAIN}\n{app}"),
        ),
        (
            "old",
            format!("hosts: old.{DOMAIN}\nredirect: https://www.{DOMAIN}\n{tls}"),
        ),
        ("nas", format!("hosts: nas.{DOMAIN}\n{off}")),
    ] {
        cluster.write(&format!("sites/{name}.yaml"), &text)?;
    }
    std::fs::write(cluster.secrets().join("staff"), "ann:secret\n")?;
    std::fs::set_permissions(
        cluster.secrets().join("staff"),
        Permissions::from_mode(0o600),
    )?;
    cluster.commit("Add sites of all kinds")?;
    let down = format!("http://nas.{DOMAIN}/ is down");
    cluster
        .says(&["roll", "--yes"])?
        .ended(0)
        .names(&["Rolled out", &down]);

    // The question for a password does not hide that nothing is behind it.
    cluster.write(
        "sites/locked.yaml",
        &format!(
            "{}on: {{ role: web }}\nport: 8099\n",
            staff.replacen("staff", "locked", 1)
        ),
    )?;
    cluster.commit("Add a site without its application")?;
    let failed = format!("https://locked.{DOMAIN}/ answered 503");
    cluster
        .says(&["roll", "--yes"])?
        .names(&["Rolled back", &failed]);
    Ok(())
}
