//! The starter's RabbitMQ, with a quorum queue as the workers have them.

use anyhow::Result;
use windlass_tests::cluster::{Cluster, bare};
use windlass_tests::lab::{Disk, Lab, LabSpec, Node};

use super::fixture::{THREE, add, connect, give, roll, status_says};
use super::lifecycle::{self, Setting, System};

/// Reading acknowledges nothing, so the messages return to the queue.
const CLIENT: &str = r#"
import pika, sys
login = pika.PlainCredentials("windlass", open("/etc/windlass/broker-password").read().strip())
with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", 5672, "windlass", login)) as connection:
    channel, queue = connection.channel(), "windlass.numbers"
    if sys.argv[1] == "declare":
        channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum", "x-delivery-limit": 10000})
        channel.exchange_declare("windlass.in", "fanout", durable=True)
        channel.queue_bind(queue, "windlass.in")
    elif sys.argv[1] == "read":
        while body := channel.basic_get(queue)[2]:
            print(body.decode())
    else:
        channel.confirm_delivery()
        channel.basic_publish("windlass.in", "", sys.argv[1], mandatory=True)
"#;

const RABBITMQ: System = System {
    component: "rabbitmq",
    unit: "rabbitmq-server",
    prepare: "python3 /root/client.py declare",
    write: "sleep 2; python3 /root/client.py $1",
    read: "timeout 60 python3 /root/client.py read",
    catches_up: lifecycle::PROMPTLY,
    setting: Setting {
        file: "components/rabbitmq/component.yaml",
        line: "memory: {}M",
        values: ["512", "600", "700"],
        in_effect: "rabbitmqctl eval 'vm_memory_monitor:get_memory_limit() div 1048576.'",
    },
};

fn provision(node: &Node) -> Result<()> {
    node.offer_packages(&["python3-pika", "rabbitmq-server"])?;
    node.sh("apt-get -q update && apt-get -qy --no-install-recommends install python3-pika")?;
    Ok(std::fs::write(node.root().join("root/client.py"), CLIENT)?)
}

fn defined() -> Result<(Lab, Cluster)> {
    let lab = Lab::boot(&LabSpec {
        disk: Disk::Memory { mib: 1024 },
        ..LabSpec::only(&THREE)
    })?;
    let mut cluster = bare(&lab, &["base", "firewall", "netfilter", "wireguard"])?;
    connect(&mut cluster, &lab)?;
    add(&cluster, &["rabbitmq"])?;
    give(&cluster, "rabbitmq", &THREE)?;
    cluster.says(&["secret", "make"])?.ended(0);
    Ok((lab, cluster))
}

fn a_member_that_starts_before_the_mesh_rejoins(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let late = lab.node("vps1");
    let until = |condition: &str| {
        late.sh(&format!(
            "timeout 180 sh -c 'until {condition}; do sleep 2; done' || {{ journalctl -n 80 >&2; false; }}"
        ))
    };
    let since = late.sh("systemctl stop rabbitmq-server && date +%s")?;
    late.cut()?;
    late.sh("systemctl start --no-block rabbitmq-server")?;
    until(&format!(
        "journalctl --since=@{since} -u rabbitmq-server | grep -q timeout_waiting_for_tables"
    ))?;
    late.join()?;
    // Unaided, it would wait for another 270 seconds at least.
    until("systemctl is-active --quiet rabbitmq-server")?;
    status_says(cluster, "rabbitmq is up on vps1, vps2 and vps3.").map(drop)
}

fn the_password_is_renewed(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let password = || lab.node("vps1").sh("cat /etc/windlass/broker-password");
    let before = password()?;
    let renew = ["secret", "renew", "rabbitmq_password"];
    cluster.says(&renew)?.ended(0);
    roll(cluster, "Renew the password")?.ended(0);
    assert_ne!(password()?, before);
    lab.node("vps1").sh(RABBITMQ.prepare).map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn lifecycle() -> Result<()> {
    let (mut lab, cluster) = defined()?;
    lifecycle::run_provisioned(&mut lab, &cluster, &RABBITMQ, provision)?;
    // The replacement has its own replica, so the queue survives the next loss too.
    for node in lab.nodes() {
        let replicas = node.sh("rabbitmqctl list_queues --vhost windlass online")?;
        assert_eq!(replicas.matches("rabbit@").count(), 3, "{replicas}");
        assert!(!replicas.contains("badrpc"), "{replicas}");
    }
    the_password_is_renewed(&lab, &cluster)?;
    a_member_that_starts_before_the_mesh_rejoins(&lab, &cluster)
}
