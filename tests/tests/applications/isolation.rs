//! What a stack's container can connect to, before and after a cluster gets `container-firewall`.

use std::fs;

use anyhow::{Result, ensure};
use windlass_tests::applications::Platform;
use windlass_tests::cluster::DOMAIN;

const SHOP: &str = "x-database: shop
services:
  web: { image: 'REGISTRY/shop:1', ports: ['9001:8000'] }
  peer: { image: 'REGISTRY/shop:1', x-node: vps1 }
";
const OTHER: &str = "services:\n  web: { image: 'REGISTRY/shop:1', ports: ['9002:8000'] }\n";

/// Prints those of its arguments, HOST:PORT, that accept a connection.
const CONNECT: &str = "import socket, sys, concurrent.futures as futures
def is_open(target):
    try: socket.create_connection(tuple(target.split(':')), 3).close()
    except OSError: return False
    return True
found = futures.ThreadPoolExecutor(32).map(is_open, sys.argv[1:])
print(*(target for target, yes in zip(sys.argv[1:], found) if yes))";
/// Prints the status of the site `$1` at each further argument.
const VISIT: &str = "import http.client, sys
for address in sys.argv[2:]:
    client = http.client.HTTPConnection(address, timeout=20)
    client.request('GET', '/', headers={'Host': sys.argv[1]})
    print(client.getresponse().status, end=' ')";

const SHOPS_CONTAINER: &str = "$(docker ps --quiet --filter name=shop_web)";
const KEPT: &str = "peer:8000 db:3306 PUBLIC1:80 PUBLIC2:80 PUBLIC1:53";
/// The other stack, MariaDB, Swarm, the registry and SSH.
const CLOSED: &str = "10.8.0.11:9002 10.8.0.12:9002 PUBLIC1:9002 PUBLIC2:9002 172.17.0.1:9002 \
    10.8.0.11:3306 10.8.0.11:2377 10.8.0.12:2377 10.8.0.12:7946 10.8.0.12:5000 PUBLIC1:22 PUBLIC2:22";
const REPLICATION: &str = "10.8.0.11:4567";
const PROXIES: &str = "10.8.0.11 10.8.0.12 172.17.0.1";

/// Runs Python in the shop's container on this node.
fn inside(platform: &Platform, node: &str, program: &str, arguments: &str) -> Result<String> {
    let [first, second] = ["vps1", "vps2"].map(|name| platform.lab.node(name).ip().to_string());
    let arguments = arguments
        .replace("PUBLIC1", &first)
        .replace("PUBLIC2", &second);
    let printed = platform.lab.node(node).sh(&format!(
        "docker exec -i {SHOPS_CONTAINER} /usr/bin/python3 - {arguments} <<'END'\n{program}\nEND"
    ))?;
    Ok(printed
        .trim()
        .replace(&first, "PUBLIC1")
        .replace(&second, "PUBLIC2"))
}

fn open_ports(platform: &Platform, node: &str) -> Result<String> {
    inside(
        platform,
        node,
        CONNECT,
        &format!("{KEPT} {CLOSED} {REPLICATION}"),
    )
}

fn visit(platform: &Platform, site: &str) -> Result<String> {
    inside(
        platform,
        "vps2",
        VISIT,
        &format!("{site}.{DOMAIN} {PROXIES}"),
    )
}

fn unfiltered() -> Result<Platform> {
    let platform = Platform::new(&["vps1", "vps2"], &[], &["databases"])?;
    let cluster = &platform.cluster;
    fs::remove_dir_all(cluster.checkout().join("components/container-firewall"))?;
    cluster.replace(
        "components/swarm/component.yaml",
        ", container-firewall]",
        "]",
    )?;
    cluster.replace("nodes/vps1.yaml", "roles: [", "roles: [galera, ")?;
    cluster.write("databases/shop.yaml", "password: shop_db\n")?;
    let private = "allow: [mesh, 172.16.0.0/12]\n";
    for (name, compose, allow) in [("shop", SHOP, ""), ("other", OTHER, private)] {
        platform.write_stack(name, compose, "{ path: / }")?;
        cluster.replace(&format!("sites/{name}.yaml"), "tls: true\n", allow)?;
    }
    platform.rolled_out("Start two stacks")?;
    platform.until("both nodes are in the swarm", || {
        let script = "[ $(docker node ls | grep -c Ready) = 2 ]";
        platform.lab.node("vps1").sh(script).is_ok()
    })?;
    platform.push_shop(&["1"])?;
    platform.until("both stacks run", || {
        let script = "curl -fsm 5 127.0.0.1:9001 && curl -fsm 5 127.0.0.1:9002 &&
            ! pgrep -f 'windlass-stacks (prepare|switch|prune)'";
        platform
            .lab
            .nodes()
            .iter()
            .all(|node| node.sh(script).is_ok())
            && visit(&platform, "other").is_ok_and(|found| found == "200 200 200")
    })?;
    Ok(platform)
}

#[test]
#[ignore = "lab: needs root"]
fn a_container_reaches_only_its_stack_its_database_and_the_sites() -> Result<()> {
    let platform = unfiltered()?;
    let (cluster, vps1) = (&platform.cluster, platform.lab.node("vps1"));
    let mut wrong = Vec::new();
    let mut expect = |what: &'static str, found: String, expected: &str| {
        println!("{what}: {found}");
        wrong.extend((found != expected).then_some(what));
    };
    let everything = format!("{KEPT} {CLOSED} {REPLICATION}");
    expect("before", open_ports(&platform, "vps1")?, &everything);

    cluster
        .says(&["component", "add", "container-firewall"])?
        .ended(0);
    cluster.commit("Filter the containers")?;
    vps1.sh(&format!(
        "docker exec --detach {SHOPS_CONTAINER} sh -c 'sleep 900 | nc 10.8.0.12 9002'"
    ))?;
    let plan = cluster.says(&["plan"])?;
    println!("{plan}");
    // New containers have made none of the connections above.
    cluster
        .says(&["run", "stacks", "restart", "shop", "web"])?
        .ended(0);
    platform.until("the old containers have stopped", || {
        let script = format!("[ $(echo {SHOPS_CONTAINER} | wc -w) = 1 ]");
        let nodes = platform.lab.nodes();
        nodes.iter().all(|node| node.sh(&script).is_ok())
    })?;
    let containers = vps1.sh("docker ps --quiet")?;
    cluster.append("cluster.yaml", "# Nothing to allow.\n")?;
    platform.rolled_out("Keep no connection")?;
    expect("containers", vps1.sh("docker ps --quiet")?, &containers);
    for node in ["vps1", "vps2"] {
        expect(node, open_ports(&platform, node)?, KEPT);
    }
    expect("public site", visit(&platform, "shop")?, "200 200 200");
    expect("private site", visit(&platform, "other")?, "403 403 403");

    let allow = "vars: { container-firewall: { allow: [{ to: 10.8.0.12, port: 9002 }] } }\n";
    cluster.append("nodes/vps1.yaml", allow)?;
    platform.rolled_out("Allow one port")?;
    let allowed = format!("{KEPT} 10.8.0.12:9002");
    expect("allowed", open_ports(&platform, "vps1")?, &allowed);
    vps1.sh("systemctl stop windlass-firewall")?;
    expect("without firewall", open_ports(&platform, "vps1")?, &allowed);
    vps1.sh("systemctl start windlass-firewall
        iptables -t mangle -D PREROUTING -j WINDLASS-CONTAINERS
        systemctl restart docker && iptables -t mangle -C PREROUTING -j WINDLASS-CONTAINERS")?;
    plan.names(&[
        "container firewall",
        "closes to containers: galera",
        "port 9002/tcp of 10.8.0.12",
    ]);
    ensure!(wrong.is_empty(), "{wrong:?}");
    Ok(())
}
