//! A cluster of one node, with the keys of Compose that makers use.

use anyhow::{Result, ensure};
use windlass_tests::applications::Platform;

use super::fixture::first_push;

const SHOP: &str = r#"x-secrets: [session_key]
services:
  web:
    image: REGISTRY/shop:1
    ports: ["9001:8000"]
    env_file: web.env
    environment:
      GREETING: "${GREETING} {{ braces }} $$5"
    volumes:
      - uploads:/uploads
      - ./conf:/etc/shop:ro
    secrets: [token]
    shm_size: 128m
    mem_limit: 200m
    depends_on: { cache: { condition: service_healthy } }
  cache:
    image: REGISTRY/shop:1
    container_name: old-name
    healthcheck: { test: "wget -q -O- http://127.0.0.1:8000/", interval: 1s }
  nightly:
    image: REGISTRY/shop:1
    x-schedule: "* * * * *"
    command: sh -c 'echo tick >>/uploads/ticks; echo ticked'
    volumes: ["uploads:/uploads"]
volumes:
  uploads:
secrets:
  session_key: { external: true }
  token: { environment: session_key }
"#;

const LOOK: &str = r#"echo "$GREETING"; cat /etc/shop/a.conf /etc/shop/sub/empty; wget -q -O- http://old-name:8000/; echo
[ "$(cat /run/secrets/token)" = "$SESSION" ] && echo "${#SESSION} secret letters""#;

#[test]
#[ignore = "lab: needs root"]
fn one_node_runs_a_stack_with_files_secrets_and_a_job() -> Result<()> {
    let platform = Platform::new(&["vps1"], &[], &[])?;
    let (cluster, node) = (&platform.cluster, platform.lab.node("vps1"));
    cluster.write("stacks/shop/.env", "GREETING='good day' # a remark\n")?;
    cluster.write("stacks/shop/web.env", "SESSION=${session_key}\n")?;
    cluster.write("stacks/shop/conf/a.conf", "price = $5 ${kept}\n")?;
    cluster.write("stacks/shop/conf/sub/empty", "")?;
    first_push(&platform, SHOP)?;
    let exec = |script: &str| {
        cluster.says(&[
            "run", "stacks", "exec", "shop", "web", "--", "sh", "-c", script,
        ])
    };
    exec(LOOK)?
        .ended(0)
        .names(&["good day {{ braces }} $5\nprice = $5 ${kept}\n1 on vps1\n32 secret letters"]);
    platform.fetch("vps1", "shop", "/kept", &["--data", ""])?;
    platform.until("the timer has run the job", || {
        let logs = cluster.says(&["run", "stacks", "logs", "shop", "nightly"]);
        logs.is_ok_and(|logs| logs.out.contains("nightly@vps1 | ticked"))
    })?;
    cluster.replace("stacks/shop/compose.yaml", "* * * * *", "@yearly")?;

    platform.push_shop(&["2"])?;
    let commit = platform.retag("2")?;
    let gap = "web of the stack shop writes to a volume";
    cluster.says(&["plan"])?.names(&[gap]);
    platform.outcome(&commit)?;
    platform.serves("2")?;
    a_rollback_needs_no_registry(&platform)?;
    a_lost_swarm_is_deployed_again(&platform)?;
    a_new_machine_does_not_start_on_empty_volumes(&platform)?;
    a_crash_after_a_healthy_start_fails_the_release(&platform)?;

    for path in ["stacks/shop", "sites"] {
        std::fs::remove_dir_all(cluster.checkout().join(path))?;
    }
    platform.rolled_out("Close the shop")?;
    let left = node.sh(
        "docker service ls -q; docker secret ls -q; docker network ls -qf name=shop
         systemctl list-timers --all --no-legend 'windlass-job-*'",
    )?;
    ensure!(left.trim().is_empty(), "{left}");
    let kept = node.sh("cat /var/lib/docker/volumes/shop_uploads/_data/kept")?;
    ensure!(kept.trim() == "kept", "{kept}");
    Ok(())
}

fn a_rollback_needs_no_registry(platform: &Platform) -> Result<()> {
    let node = platform.home();
    node.sh("systemctl stop docker-registry")?;
    let commit = platform.retag("1")?;
    let report = platform.outcome(&commit)?;
    ensure!(report.outcome == "rolled-out", "{}", report.text);
    platform.serves("1")
}

fn a_lost_swarm_is_deployed_again(platform: &Platform) -> Result<()> {
    let node = platform.home();
    let swarm = || node.sh("docker info --format '{{.Swarm.Cluster.ID}}'");
    let before = swarm()?;
    node.sh("systemctl stop docker.socket docker
         for file in /var/lib/docker/swarm/raft/wal*/*.wal; do echo garbage >$file; done
         systemctl start docker || true")?;
    let bootstrap = ["bootstrap", "swarm", "vps1", "--confirm", "swarm"];
    platform.until("the swarm is bootstrapped again", || {
        let said = platform.cluster.says(&bootstrap);
        said.is_ok_and(|said| said.out.contains("bootstrapped again on vps1"))
    })?;
    platform.serves("1")?;
    ensure!(swarm()? != before, "{before}");
    Ok(())
}

fn a_new_machine_does_not_start_on_empty_volumes(platform: &Platform) -> Result<()> {
    let task = |name: &str, more: &[&str]| {
        let words = [&["run", "stacks", name, "shop"], more, &["--yes"]].concat();
        platform.cluster.says(&words)
    };
    task("stop", &["web"])?.ended(0);
    platform
        .home()
        .sh("rm -r /var/lib/windlass-stacks/data-is-here")?;
    let refused = task("restart", &["web"])?.ended(1);
    refused.names(&["does not start on a new machine"]);
    task("moved", &[])?.ended(0);
    task("restart", &["web"])?.ended(0);
    platform.serves("1")
}

fn a_crash_after_a_healthy_start_fails_the_release(platform: &Platform) -> Result<()> {
    let (cluster, node) = (&platform.cluster, platform.home());
    node.sh("systemctl start docker-registry")?;
    let (usual, long) = ("min_healthy_time: 1s", "min_healthy_time: 30s");
    cluster.replace("cluster.yaml", usual, long)?;
    let commit = platform.retag("2")?;
    cluster.push()?;
    platform.until("the new container serves", || {
        let page = platform.fetch("vps1", "shop", "/", &[]);
        page.is_ok_and(|page| page == "2 on vps1")
    })?;
    // Swarm replaces it at once, so the other gates pass again.
    node.sh("docker kill $(docker ps -qf label=windlass.service=web)")?;
    let report = platform.outcome(&commit)?;
    let text = report.text.split_whitespace().collect::<Vec<_>>().join(" ");
    for expected in [
        "Rolled back: shop 2 crashed after a healthy start on vps1.",
        "exited with status 137",
    ] {
        ensure!(text.contains(expected), "{}", report.text);
    }
    cluster.replace("cluster.yaml", long, usual)?;
    platform.serves("1")
}
