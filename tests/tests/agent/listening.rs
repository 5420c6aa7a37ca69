//! Which ports are in use on a machine, as a preview asks for a new site.

use std::collections::BTreeSet;

use windlass_adapters::ports::NodeReader as _;

use super::bench::Bench;

const SERVED: &str = "defaults
    mode http
    timeout client 5s
    timeout server 5s
    timeout connect 1s
frontend web
    bind 127.0.0.1:8082
    bind 0.0.0.0:40000
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_machine_lists_the_ports_on_which_something_listens() {
    let bench = Bench::boot();
    let listening = async || bench.nodes.listening(&bench.name).await.unwrap();
    let before = listening().await;
    assert!(before.contains(&22), "{before:?}");
    std::fs::write(bench.path("/etc/haproxy/haproxy.cfg"), SERVED).unwrap();
    bench.sh("systemctl start haproxy");
    let new: BTreeSet<u16> = listening().await.difference(&before).copied().collect();
    assert_eq!(new, [8082, 40000].into());
    // Connections are no listeners, and nothing stays on the machine but the agent.
    assert_eq!(
        bench.sh("ls /run | grep -c '^windlass' || true").trim(),
        "0"
    );
}
