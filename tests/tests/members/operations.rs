//! What an operator reads and types when a site, a file or a database member is wrong.

use anyhow::Result;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Base, Lab, LabSpec};

use super::fixture::{THREE, members_lab, roll, runs};
use super::galera::{founded, sql};

#[test]
#[ignore = "lab: needs root"]
fn plans_drift_and_rollbacks_name_the_real_change() -> Result<()> {
    let lab = Lab::boot(&LabSpec {
        base: Base::Members,
        ..LabSpec::only(&["homelab", "vps1", "vps2"])
    })?;
    let cluster = Cluster::make(&lab)?;
    roll(&cluster, "Begin")?.ended(0);

    let add_record = |name: &str| {
        let line = format!("  - {{ name: {name}, type: TXT, value: x }}\n");
        cluster.append("zones/example.org.yaml", &line)?;
        cluster.commit("Add a record")
    };
    add_record("earlier")?;
    roll(&cluster, "Change only the primary")?.ended(0);
    add_record("later")?;
    let plan = cluster.says(&["plan"])?.ended(0);
    plan.names(&["later.example.org"])
        .hides("earlier.example.org")
        .hides("challenge");

    let (vps1, config) = (lab.node("vps1"), "/etc/haproxy/haproxy.cfg");
    vps1.sh(&format!(
        "printf '# my edit\\n# password hunter2\\n' >>{config}"
    ))?;
    for command in [&["drift"][..], &["plan", "--diff"]] {
        let said = cluster.says(command)?.ended(1);
        said.names(&["+# my edit", "Overwrite the edits"])
            .hides("hunter2");
    }
    vps1.sh(&format!("chmod 600 {config}"))?;
    cluster.says(&["drift"])?.ended(1).hides("my edit");
    cluster.says(&["adopt", "vps1", "--yes"])?.ended(0);

    let site = "hosts: [wiki.example.org]\non: { nodes: [vps1] }\nport: 8009\n";
    cluster.write("sites/wiki.yaml", site)?;
    let only_www = "site.here and site.name == 'www'";
    cluster.replace("components/hello/component.yaml", "site.here", only_www)?;
    cluster.commit("Add the wiki")?;
    let plan = cluster.says(&["plan"])?.ended(0);
    println!("{plan}");
    plan.names(&["listens on port 8009 of vps1"]);
    let back = cluster.says(&["roll", "--yes"])?.ended(1);
    println!("{back}");
    back.names(&["listen on 8009?", "site-wiki/vps1 is DOWN"])
        .hides("site-www");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn a_database_member_fails_with_its_cause_and_is_resynced() -> Result<()> {
    let lab = members_lab(&THREE)?;
    let cluster = founded(&lab)?;
    let [vps1, vps2, vps3] = THREE.map(|name| lab.node(name));
    sql(vps1, "INSERT INTO shop.orders VALUES (1)")?;
    sql(
        vps2,
        "SET wsrep_on = OFF; INSERT INTO shop.orders VALUES (2)",
    )?;
    let resync = |typed| cluster.says(&["resync", "galera", "vps2", "--confirm", typed]);
    resync("vps2")?.ended(1).names(&["it is up"]);
    let before = runs(&lab, "mariadb")?;
    vps2.sh("systemctl stop mariadb")?;
    resync("galera")?
        .ended(1)
        .names(&["ERASES the data of galera on vps2", "Nothing was done"]);
    println!("{}", resync("vps2")?.ended(0));
    assert_eq!(sql(vps2, "SELECT id FROM shop.orders")?, "1");
    let after = runs(&lab, "mariadb")?;
    assert_eq!([&after[0], &after[2]], [&before[0], &before[2]]);

    // MariaDB cannot bind this port.
    cluster.append(
        "nodes/vps3.yaml",
        "vars: { galera: { settings+: { extra_port: 22 } } }\n",
    )?;
    let back = roll(&cluster, "Open another port")?.ended(1);
    println!("{back}");
    back.names(&["Look here first: nodes/vps3.yaml", "Bind on TCP/IP port"])
        .hides("ready for connections");

    for node in [vps3, vps2, vps1] {
        node.sh("systemctl stop mariadb")?;
    }
    vps3.kill()?;
    resync("vps2")?.ended(1).names(&["no other member is up"]);
    let question = cluster.says(&["bootstrap", "galera", "vps1"])?.ended(1);
    println!("{question}");
    question.names(&[
        "data on vps1 (position ",
        "exist only on vps3 are lost",
        "ERASES the data on vps2 and vps3",
    ]);
    Ok(())
}
