//! Sites that run on other nodes than the edges: which commits roll out, and which roll back.

use anyhow::Result;
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Lab, LabSpec};

use super::fixture::{change, roll};

/// Speaks HTTP/1 on its port, and HTTP/2 on the next.
const WIKI: &str = r#"name: wiki
on: { role: wiki }
after: [firewall]
vars: { port: 8090, status: 200, text: first }
units: [wiki]
offers: { ports: [{ port: "{{ vars.port }}", on: local }] }
files:
  - path: /etc/wiki.cfg
    content: |
      frontend wiki
          mode http
          timeout client 5s
          bind :{{ vars.port }}
          bind :{{ vars.port + 1 }} proto h2
          http-request return status {{ vars.status }} content-type text/plain string {{ vars.text }}
  - path: /etc/systemd/system/wiki.service
    content: |
      [Service]
      ExecStart=/usr/sbin/haproxy -db -f /etc/wiki.cfg
      [Install]
      WantedBy=multi-user.target
apply: [{ restart: wiki }]
remove: [{ stop: wiki }]
"#;

/// Rolls a commit that gives one node these variables, and takes them out again.
fn rolls_back(cluster: &Cluster, node: &str, vars: &str) -> Result<Said> {
    let file = format!("nodes/{node}.yaml");
    cluster.append(&file, &format!("vars: {vars}\n"))?;
    cluster.commit("Break the wiki")?;
    let said = cluster.says(&["roll", "--yes"])?.ended(1);
    cluster.git(&["revert", "--no-edit", "HEAD"])?;
    Ok(said
        .names(&["Rolled back", &format!("Look here first: {file}")])
        .hides("sites/wiki.yaml"))
}

#[test]
#[ignore = "lab: needs root"]
fn a_sites_gates_follow_the_nodes_that_serve_it() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    let edits = [
        ("cluster.yaml", "[homelab, vps1]", "[vps1, homelab]"),
        (
            "components/hello/component.yaml",
            "when: site.here",
            "when: site.name == 'www'",
        ),
    ];
    change(&cluster, "Take the home lab last", &edits)?;
    roll(&cluster)?;

    cluster.write("components/wiki/component.yaml", WIKI)?;
    let site = "on: { role: wiki }\ndns: { manage: false }\n";
    cluster.write(
        "sites/wiki.yaml",
        &format!("hosts: [wiki.example.org]\nport: 8090\n{site}"),
    )?;
    cluster.write(
        "sites/rpc.yaml",
        &format!("hosts: [rpc.example.org]\nport: 8091\nscheme: h2c\n{site}"),
    )?;
    change(
        &cluster,
        "Add a wiki",
        &[("nodes/homelab.yaml", "roles: [", "roles: [wiki, ")],
    )?;
    let plan = cluster.says(&["plan"])?;
    plan.names(&["Sites that run on homelab are probed only from that turn on"]);
    roll(&cluster)?.names(&["No site is down."]);

    rolls_back(&cluster, "homelab", "{ wiki: { port: 8092 } }")?.names(&["refused"]);
    let deny = format!("{{ firewall: {{ deny: [{}] }} }}", lab.node("vps1").ip());
    rolls_back(&cluster, "homelab", &deny)?;

    // The edge answers from its own instance, whatever becomes of the other.
    change(
        &cluster,
        "Run it twice",
        &[("nodes/vps1.yaml", "roles: [", "roles: [wiki, ")],
    )?;
    roll(&cluster)?;
    rolls_back(&cluster, "homelab", "{ wiki: { status: 500 } }")?.names(&["on homelab: 500"]);

    lab.node("homelab").sh("systemctl stop wiki")?;
    cluster.append(
        "nodes/homelab.yaml",
        "vars: { firewall: { open: [7000] } }\n",
    )?;
    cluster.commit("Open a port beside an instance that is down")?;
    roll(&cluster)?.names(&["failing already"]);
    Ok(())
}
