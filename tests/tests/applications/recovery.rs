//! Sites with a database and shared files survive the loss of everything but the disks.

use anyhow::{Context, Result, ensure};
use windlass_tests::applications::{Platform, VPSS, Writers};

use super::fixture::{FOUR, SHOP, first_push, has_all, has_rows};

const UPLOADS: &str = "    volumes: [\"uploads:/uploads\"]
  store:
    image: REGISTRY/shop:1
    x-node: vps3
    volumes: [\"./data:/uploads\"]
volumes:
  uploads: { x-shared: true }
";

const BLOG: &str = "x-database: blog
services:
  wordpress:
    image: REGISTRY/wordpress:6
    restart: always
    ports: [\"9002:80\"]
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD: ${blog_db}
    volumes: [\"uploads:/var/www/html/wp-content/uploads\"]
volumes:
  uploads: { x-shared: true }
";

const INSTALL: &str = "weblog_title=Lab&user_name=owner&admin_password=correct-horse\
    &admin_password2=correct-horse&pw_weak=1&admin_email=owner@example.org";

/// The content is `from the lab`.
const UPLOAD: &str = "<methodCall><methodName>wp.uploadFile</methodName><params>\
    <param><value><int>1</int></value></param><param><value>owner</value></param>\
    <param><value>correct-horse</value></param><param><value><struct>\
    <member><name>name</name><value>note.txt</value></member>\
    <member><name>type</name><value>text/plain</value></member>\
    <member><name>bits</name><value><base64>ZnJvbSB0aGUgbGFi</base64></value></member>\
    </struct></value></param></params></methodCall>";

#[test]
#[ignore = "lab: needs root"]
fn the_shop_and_wordpress_return_after_all_nodes_are_killed() -> Result<()> {
    let components = ["databases", "db-proxy", "gluster"];
    let platform = Platform::new(&FOUR, &["galera", "gluster"], &components)?;
    first_push(&platform, &format!("{SHOP}{UPLOADS}"))?;
    let reach_store = ["wget", "-q", "-O-", "http://store:8000/"];
    let exec = ["run", "stacks", "exec", "shop", "web", "--"];
    let answer = platform.cluster.says(&[&exec[..], &reach_store].concat())?;
    answer.ended(0).names(&["1 on vps3"]);

    let writers = Writers::start(&platform, "a")?;
    let upload = add_wordpress(&platform)?;
    writers.unharmed(&platform, "a second stack")?;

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
    platform.serves("1")?;
    serves_upload(&platform, &upload)?;
    println!("both sites are back after {:.0?}", began.elapsed());
    has_rows(&platform, &acknowledged)?;
    let read = "cd /srv/shared/shop/uploads && ls | xargs -P 8 -n 50 awk 1";
    has_all(&platform.lab.node("vps2").sh(read)?, &acknowledged, "files")
}

/// Returns the path of an uploaded file.
fn add_wordpress(platform: &Platform) -> Result<String> {
    platform.push_wordpress()?;
    platform.write_stack("blog", BLOG, "{ status: [200, 302] }")?;
    let database = "password: blog_db\nwriter: local\n";
    platform.cluster.write("databases/blog.yaml", database)?;
    platform.rolled_out("Add the blog")?;
    platform.until("the blog has its certificate", || {
        let has_it = |edge: &&str| platform.fetch(edge, "blog", "/", &[]).is_ok();
        VPSS.iter().all(has_it) && platform.worker.live().is_ok_and(|live| live.is_empty())
    })?;
    let installer = "/wp-admin/install.php?step=2";
    // It creates every table through Galera, which is slow on a busy machine.
    let form = ["--max-time", "180", "--data", INSTALL];
    let page = platform.fetch("vps1", "blog", installer, &form)?;
    ensure!(page.contains("<h1>Success!</h1>"), "{page}");
    let answer = platform.fetch("vps2", "blog", "/xmlrpc.php", &["--data", UPLOAD])?;
    let (_, url) = answer
        .split_once("https://blog.example.org/wp-content")
        .with_context(|| answer.clone())?;
    let path = format!("/wp-content{}", url.split('<').next().unwrap_or(url));
    serves_upload(platform, &path)?;
    Ok(path)
}

fn serves_upload(platform: &Platform, path: &str) -> Result<()> {
    platform.until("each node serves the blog and its upload", || {
        VPSS.iter().all(|edge| {
            let (file, page) = (
                platform.fetch(edge, "blog", path, &[]),
                platform.fetch(edge, "blog", "/", &[]),
            );
            file.is_ok_and(|file| file == "from the lab")
                && page.is_ok_and(|page| page.contains("Hello world!"))
        })
    })
}
