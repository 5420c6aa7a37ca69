//! A cluster on real machines, rolled out once, and small changes to it.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::Result;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::Lab;

/// For HAProxy's checks and for a machine that starts.
pub const SOON: Duration = Duration::from_secs(90);

pub fn rolled_out(lab: &Lab) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    roll(&cluster)?;
    Ok(cluster)
}

/// A cluster without sites and zones, whose rolls are short.
pub fn without_services(lab: &Lab) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    let components = [
        "haproxy",
        "hello",
        "bind-primary",
        "bind-secondary",
        "consul-dns",
    ];
    let components = components.map(|name| format!("components/{name}"));
    let definitions = ["zones", "sites", "certificates"].map(String::from);
    for folder in components.iter().chain(&definitions) {
        std::fs::remove_dir_all(cluster.checkout().join(folder))?;
    }
    cluster.commit("Remove the services")?;
    Ok(cluster)
}

pub fn roll(cluster: &Cluster) -> Result<()> {
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(0).names(&["Rolled out"]);
    Ok(())
}

/// Changes a node's variables for a component.
pub fn set(cluster: &Cluster, node: &str, vars: &str) -> Result<()> {
    let path = format!("nodes/{node}.yaml");
    let text = std::fs::read_to_string(cluster.checkout().join(&path))?;
    let kept = text.split("vars:").next().unwrap_or_default();
    cluster.write(&path, &format!("{kept}vars: {vars}\n"))?;
    cluster.commit(&format!("{node}: {vars}")).map(drop)
}

/// What an outsider receives from this port; nothing where no program answers.
pub fn answers(lab: &Lab, ip: Ipv4Addr, port: u16) -> Result<String> {
    let to = format!("TCP:{ip}:{port},connect-timeout=2");
    let said = lab
        .run_in_net("socat")
        .args(["-u", &to, "STDOUT"])
        .output()?;
    Ok(String::from_utf8_lossy(&said.stdout).into_owned())
}
