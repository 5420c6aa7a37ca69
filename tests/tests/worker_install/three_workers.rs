//! One worker grows to three with RabbitMQ, and then each node is lost in turn.

use std::process::Command;
use std::time::Instant;

use anyhow::{Context as _, Result};
use windlass_tests::cluster::{Said, program};
use windlass_tests::lab::wait_until;

use super::fixture::{Owner, PATIENCE};

const NODES: [&str; 3] = ["vps1", "vps2", "vps3"];

#[test]
#[ignore = "lab: needs root"]
fn a_push_deploys_after_the_loss_of_any_node() -> Result<()> {
    let owner = Owner::new(&NODES, &["base", "firewall", "netfilter", "wireguard"])?;
    let cluster = &owner.cluster;
    let stripped = stripped_program(&owner)?;
    let options = ["--program", stripped.as_str()];
    owner.install(&options)?.ended(0);
    add_broker(&owner)?;
    owner
        .install(&[&options[..], &NODES[..]].concat())?
        .ended(0);
    owner.commit_note("three")?;
    let mut git = Command::new("git");
    let push = Said::of(git.arg("push").current_dir(cluster.checkout()))?;
    println!("{push}");
    push.ended(0).names(&["vps2  runs", "Rolled out"]);
    owner.deployed("three", &NODES)?;
    let repair = cluster.says(&["worker", "repair"])?;
    repair.ended(0).names(&["workers agree"]);

    for lost in NODES {
        let node = owner.lab.node(lost);
        node.kill()?;
        let began = Instant::now();
        let head = owner.commit_note(lost)?;
        // Applications' sources are on a branch of their own.
        cluster.git(&["push", "origin", "HEAD:refs/heads/windlass-sources"])?;
        cluster.git(&["push"])?;
        let others: Vec<&str> = NODES.into_iter().filter(|name| *name != lost).collect();
        owner.deployed(lost, &others)?;
        println!("deployed {:.0?} after the loss of {lost}", began.elapsed());
        if lost != "vps3" {
            node.start()?;
            node.sh("systemctl start windlass rabbitmq-server")?;
            assert_eq!(
                node.sh("git -C /srv/windlass/cluster.git rev-parse main windlass-sources | uniq")?
                    .trim(),
                head
            );
            broker_is_up(&owner)?;
        }
    }

    let rewind = cluster.git(&["push", "--force", "origin", "HEAD~:main"]);
    assert!(
        format!("{rewind:?}").contains("needs all workers"),
        "{rewind:?}"
    );
    owner.lab.node("vps2").kill()?;
    owner.commit_note("alone")?;
    let push = cluster.git(&["push"]);
    assert!(format!("{push:?}").contains("more than half"), "{push:?}");
    Ok(())
}

/// Most of a debug build is symbols, which each installation would hash and copy.
fn stripped_program(owner: &Owner) -> Result<String> {
    let path = owner.cluster.dir().join("stripped");
    Said::of(Command::new("strip").arg("-o").arg(&path).arg(program()?))?.ended(0);
    Ok(path.display().to_string())
}

fn add_broker(owner: &Owner) -> Result<()> {
    let cluster = &owner.cluster;
    cluster.says(&["component", "add", "rabbitmq"])?.ended(0);
    cluster.replace(
        "cluster.yaml",
        "networks: { ",
        "networks: { mesh: 10.8.0.0/24, ",
    )?;
    for (index, name) in NODES.iter().enumerate() {
        let file = format!("nodes/{name}.yaml");
        cluster.replace(&file, "roles: [", "roles: [wireguard, rabbitmq, ")?;
        cluster.replace(
            &file,
            "addresses: { ",
            &format!("addresses: {{ mesh: 10.8.0.1{index}, "),
        )?;
    }
    cluster.says(&["secret", "make"])?.ended(0);
    cluster.commit("Add the broker")?;
    cluster.git(&["push"])?;
    owner.deployed("first", &NODES)?;
    for node in owner.lab.nodes() {
        let joined = node.root().join("var/lib/rabbitmq/mnesia/windlass-id");
        wait_until(PATIENCE, || joined.exists()).context("the broker does not form")?;
    }
    broker_is_up(owner)
}

fn broker_is_up(owner: &Owner) -> Result<()> {
    owner
        .until(
            &["status", "--full"],
            "rabbitmq is up on vps1, vps2 and vps3",
        )
        .map(drop)
}
