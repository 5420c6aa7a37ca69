//! Sites with a database and shared files survive the loss of everything but the disks.
//! These steps continue in the cluster of `releases`, where shop 2 runs.

use anyhow::Result;
use windlass_tests::applications::{Platform, VPSS, Writers};

use super::fixture::{FOUR, has_all, has_rows};

const UPLOADS: &str = "    volumes: [\"uploads:/uploads\"]
  store:
    image: REGISTRY/shop:2
    x-node: vps3
    volumes: [\"./data:/uploads\"]
volumes:
  uploads: { x-shared: true }
";

const BLOG: &str = "x-database: blog
x-app: &app
  image: REGISTRY/shop:2
  environment:
    DATABASE_URL: mysql://blog:${blog_db}@db/blog
services:
  migrate:
    <<: *app
    command: /usr/bin/python3 /shop.py migrate
  web:
    <<: *app
    ports: [\"9002:8000\"]
    depends_on: { migrate: { condition: service_completed_successfully } }
";

pub(super) fn two_sites_return_after_all_nodes_are_killed(platform: &Platform) -> Result<()> {
    add_uploads(platform)?;
    let writers = Writers::start(platform, "b")?;
    add_blog(platform)?;
    writers.unharmed(platform, "a second stack")?;

    // The registry stays off.
    for name in FOUR {
        platform.lab.node(name).kill()?;
    }
    let acknowledged = writers.acknowledged();
    drop(writers);
    let began = std::time::Instant::now();
    for name in VPSS.iter().rev() {
        platform.lab.node(name).start()?;
    }
    platform.serves("2")?;
    serves_blog(platform)?;
    println!("both sites are back after {:.0?}", began.elapsed());
    has_rows(platform, &acknowledged)?;
    let read = "cd /srv/shared/shop/uploads && ls | xargs -P 8 -n 50 awk 1";
    has_all(&platform.lab.node("vps2").sh(read)?, &acknowledged, "files")
}

fn add_uploads(platform: &Platform) -> Result<()> {
    let uploads = UPLOADS.replace("REGISTRY", &platform.registry());
    platform
        .cluster
        .append("stacks/shop/compose.yaml", &uploads)?;
    platform.rolled_out("Keep uploads")?;
    platform.serves("2")?;
    let reach_store = ["wget", "-q", "-O-", "http://store:8000/"];
    let exec = ["run", "stacks", "exec", "shop", "web", "--"];
    let answer = platform.cluster.says(&[&exec[..], &reach_store].concat())?;
    answer.ended(0).names(&["2 on vps3"]);
    Ok(())
}

fn add_blog(platform: &Platform) -> Result<()> {
    platform.write_stack("blog", BLOG, "{ path: /health }")?;
    let database = "password: blog_db\nwriter: local\n";
    platform.cluster.write("databases/blog.yaml", database)?;
    platform.rolled_out("Add the blog")?;
    serves_blog(platform)
}

/// Each answer needs the blog's certificate and its database.
fn serves_blog(platform: &Platform) -> Result<()> {
    let is_served = |edge: &&str| {
        let page = platform.fetch(edge, "blog", "/", &[]);
        page.is_ok_and(|page| page == format!("2 on {edge}"))
    };
    platform.until("each node serves the blog", || {
        VPSS.iter().all(is_served) && platform.worker.live().is_ok_and(|live| live.is_empty())
    })
}
