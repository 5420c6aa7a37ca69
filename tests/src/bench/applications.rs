//! Three nodes that run applications, and what they cost while nobody uses them.

use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use super::tool::recipes;
use crate::applications::{Platform, VPSS};

const MACHINES: [&str; 4] = ["vps1", "vps2", "vps3", "homelab"];
/// As in the example `stack`.
const STATIC_FILE: &str = "/wp-includes/images/blank.gif";
const INSTALL: &str = "weblog_title=Lab&user_name=owner&admin_password=correct-horse\
    &admin_password2=correct-horse&pw_weak=1&admin_email=owner@example.org";

#[derive(Debug, Serialize, Deserialize)]
pub struct IdleNode {
    pub node: String,
    /// The path of the blog's health check; `None` with the default settings.
    pub health_path: Option<String>,
    /// In and out.
    pub gb_per_month: f64,
    /// Of one core.
    pub windlass_cpu_percent: f64,
    pub total_cpu_percent: f64,
}

/// Deploys the shop, and `with_blog` also WordPress on Galera and GlusterFS. Rolls do not soak.
pub fn applications(with_blog: bool) -> Result<Platform> {
    let mut platform = if with_blog {
        let components = ["databases", "db-proxy", "gluster"];
        Platform::new(&MACHINES, &["galera", "gluster"], &components)?
    } else {
        Platform::new(&MACHINES, &[], &[])?
    };
    use_default_sweep(&mut platform)?;
    let compose = |name: &str| fs::read_to_string(recipes().join(format!("stacks/{name}.yaml")));
    let cluster = &platform.cluster;
    cluster.replace(
        "cluster.yaml",
        "min_healthy_time: 1s",
        "min_healthy_time: 0s",
    )?;
    // The tests' short deadline would show a failing release sooner than an owner sees it.
    cluster.replace("cluster.yaml", "{ deadline: 25s }", "{}")?;
    platform.write_stack("shop", &compose("shop")?, "{ path: /health }")?;
    if with_blog {
        let health = format!("{{ path: {STATIC_FILE} }}");
        platform.write_stack("blog", &compose("blog")?, &health)?;
        cluster.write("databases/blog.yaml", "password: blog_db\n")?;
    }
    platform.rolled_out("Start the applications")?;
    platform.push_shop(&["1"])?;
    if with_blog {
        install_blog(&platform)?;
    }
    platform.serves("1")?;
    platform.until("no deferred action is left", || {
        let marks = "ls /var/lib/windlass/components/*/due-*";
        VPSS.iter()
            .all(|node| platform.lab.node(node).sh(marks).is_err())
    })?;
    Ok(platform)
}

/// The tests' workers check for drift every minute.
fn use_default_sweep(platform: &mut Platform) -> Result<()> {
    let config = platform.cluster.dir().join("worker.yaml");
    platform.worker.terminate()?;
    let text = fs::read_to_string(&config)?;
    fs::write(config, text.replace("sweep: 60s\n", ""))?;
    platform.worker.restart()
}

fn install_blog(platform: &Platform) -> Result<()> {
    platform.push_wordpress()?;
    platform.until("each edge serves the blog", || {
        VPSS.iter()
            .all(|edge| platform.fetch(edge, "blog", "/", &[]).is_ok())
    })?;
    let form = ["--max-time", "180", "--data", INSTALL];
    let page = platform.fetch("vps1", "blog", "/wp-admin/install.php?step=2", &form)?;
    ensure!(page.contains("<h1>Success!</h1>"), "{page}");
    Ok(())
}

/// Measures while the blog's health check asks for a static file.
pub fn idle_static(platform: &Platform, window: Duration) -> Result<Vec<IdleNode>> {
    measure(platform, window, Some(STATIC_FILE))
}

/// Removes the blog's `health`, and measures with the default settings.
pub fn idle_cluster(platform: &Platform, window: Duration) -> Result<Vec<IdleNode>> {
    let health = format!("health: {{ path: {STATIC_FILE} }}\n");
    platform.cluster.replace("sites/blog.yaml", &health, "")?;
    platform.rolled_out("Use the default health check")?;
    measure(platform, window, None)
}

fn measure(
    platform: &Platform,
    window: Duration,
    health_path: Option<&str>,
) -> Result<Vec<IdleNode>> {
    let output = Command::new(recipes().join("idle-node.py"))
        .arg(platform.lab.number().to_string())
        .arg(window.as_secs().to_string())
        .args(VPSS)
        .stderr(Stdio::inherit())
        .output()?;
    ensure!(output.status.success(), "idle-node.py: {}", output.status);
    // A cluster that has stopped is quiet too.
    for edge in VPSS {
        platform.fetch(edge, "shop", "/", &[])?;
        platform.fetch(edge, "blog", "/", &[])?;
    }
    let mut nodes: Vec<IdleNode> = serde_json::from_slice(&output.stdout)?;
    for node in &mut nodes {
        node.health_path = health_path.map(str::to_owned);
    }
    Ok(nodes)
}
