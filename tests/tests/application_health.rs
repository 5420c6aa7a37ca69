//! What an owner sees of an application beside a real worker: `windlass status`, the web UI with its
//! log, and the availability of its site. Pictures stay in `target/tmp/application`.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use windlass_tests::browser::Browser;
use windlass_tests::cluster::{Cluster, Said, Worker, bare};
use windlass_tests::lab::{Lab, LabSpec, wait_until};

const PATIENCE: Duration = Duration::from_secs(120);
const TOKEN: &str = "a-token-that-nobody-guesses";
const SECRET: &str = "the-password-of-the-shop";
const LOG: &str = "/clusters/demo/applications/shop/logs";
const SHOP_FILE: &str = "components/shop/component.yaml";
const SHOP: &str = r#"name: shop
on: all
precedes: [haproxy]
secrets: [shop]
files:
  - { path: /etc/shop.secret, content: "{{ secrets.shop }}", secret: true }
  - path: /etc/systemd/system/shop.service
    content: |
      # first
      [Service]
      ExecStart=/usr/bin/python3 -m http.server -d /mnt 8081
apply:
  - label: replace the shop
    run: systemctl daemon-reload; systemctl stop shop; while test -e /run/slow; do sleep 0.2; done; systemctl start shop
    timeout: 5m
watch:
  - application: shop
    command: 'if cat /run/fault 2>/dev/null; then exit 1; fi; echo 1.4'
    advice: windlass run shop logs shop
  - { application: wiki, command: echo 6.8 }
tasks:
  logs:
    args: { name: { type: text, required: true } }
    run: 'cat /run/$name.log; cat /etc/shop.secret'
"#;

struct Owner {
    browser: Browser,
    worker: Worker,
    cluster: Cluster,
    lab: Lab,
}

impl Owner {
    fn status_with(&self, words: &str) -> Result<Said> {
        let mut last = None;
        let found = wait_until(PATIENCE, || {
            last = self.worker.status(&[]).ok();
            last.as_ref()
                .is_some_and(|said| said.out.contains(words) && said.out.contains(" ago"))
        });
        let last = last.context("status does not run")?;
        eprintln!("{last}");
        found.with_context(|| format!("no {words:?}"))?;
        Ok(last)
    }

    fn look(&mut self, path: &str, name: &str) -> Result<String> {
        let pictures = Path::new(env!("CARGO_TARGET_TMPDIR")).join("application");
        std::fs::create_dir_all(&pictures)?;
        self.browser.open(&format!("{}{path}", self.worker.url()))?;
        self.browser.examine(&pictures, name)?;
        Ok(self.browser.text("main"))
    }

    fn sh(&self, script: &str) -> Result<String> {
        self.lab.node("vps1").sh(script)
    }
}

#[test]
#[ignore = "lab: needs root"]
fn an_application_is_followed_through_a_roll_and_a_crash_loop() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1"]))?;
    let cluster = bare(&lab, &["base", "netfilter", "firewall", "haproxy"])?;
    std::fs::write(cluster.secrets().join("shop"), SECRET)?;
    cluster.write(SHOP_FILE, SHOP)?;
    cluster.write(
        "sites/shop.yaml",
        "hosts: [shop.example.org]\non: { nodes: [vps1] }\nport: 8081\n",
    )?;
    cluster.replace(
        "cluster.yaml",
        "healthy_deadline: 12s",
        "healthy_deadline: 60s",
    )?;
    cluster.commit("Add a shop")?;
    cluster.push()?;
    let mut owner = Owner {
        worker: cluster.worker_with_token(TOKEN, "sweep: 4s\n")?,
        browser: Browser::start()?,
        cluster,
        lab,
    };
    let story = [healthy, outage_in_a_roll, crash_loop, log, dead_worker];
    let played = story.iter().try_for_each(|part| part(&mut owner));
    played.with_context(|| owner.worker.log_tail(20))
}

fn healthy(owner: &mut Owner) -> Result<()> {
    owner.status_with("All healthy: 1 node, 1 site.")?;
    let start = Instant::now();
    let short = owner.worker.status(&[])?.ended(0);
    eprintln!("status took {:?}", start.elapsed());
    short
        .names(&["Checked ", "1.4 healthy", "vps1 is the only node."])
        .hides("HTTP answers");
    let full = owner.worker.status(&["--full"])?.ended(0);
    full.names(&["HTTP answers", "vps1 is the only node."])
        .hides("Checked ");
    let json = owner
        .worker
        .status(&["--format", "json"])?
        .ended(0)
        .json()?;
    ensure!(json["applications"]["shop"]["vps1"]["health"] == "healthy");
    let page = owner.look("/", "healthy")?;
    ensure!(page.contains("is the only node."), "{page}");
    ensure!(
        owner.browser.text("h2") == "Applications" && page.contains("fully up 100%"),
        "{page}"
    );
    Ok(())
}

fn outage_in_a_roll(owner: &mut Owner) -> Result<()> {
    owner.sh("touch /run/slow")?;
    owner.cluster.replace(SHOP_FILE, "# first", "# second")?;
    let commit = owner.cluster.commit("Replace the shop")?;
    owner.cluster.push()?;
    let status = owner.status_with("Down at the moment: shop.example.org.")?;
    status.ended(1).hides("healthy");
    owner.sh("rm /run/slow")?;
    owner.status_with("All healthy")?.ended(0);
    let page = owner.worker.get("/")?;
    ensure!(
        page.contains("down for ") && !page.contains("fully up 100"),
        "{page}"
    );
    ensure!(!owner.worker.log()?.contains("alert:"));

    let report = owner.worker.report(&commit)?.context("no report")?;
    owner.look(
        &format!("/clusters/demo/rolls/{}", report.value["id"]),
        "roll",
    )?;
    let width = owner
        .browser
        .value("document.querySelector('.turns section').offsetWidth")?;
    ensure!(
        width.as_u64() > Some(1000),
        "the only node has {width} pixels"
    );
    Ok(())
}

fn crash_loop(owner: &mut Owner) -> Result<()> {
    owner
        .sh("echo '1.4: cause: thumbnails ran out of memory 3 times | <b>resizing' >/run/fault")?;
    let status = owner.status_with("First seen")?.ended(1);
    let headline = "shop is unhealthy on vps1: thumbnails ran out of memory 3 times.\n";
    ensure!(status.out.starts_with(headline) && status.out.lines().count() <= 24);
    ensure!(
        owner
            .worker
            .status(&["--full"])?
            .out
            .contains("<b>resizing")
    );
    for path in ["/", "/api/v1/summary"] {
        let body = owner.worker.get(path)?;
        ensure!(
            body.contains("ran out of memory") && !body.contains("resizing"),
            "{body}"
        );
    }
    Ok(())
}

fn log(owner: &mut Owner) -> Result<()> {
    owner.sh(r#"printf 'Traceback:\n\tFile "<img src=x>", line 3 %0150d\n\033[2JMemoryError\n' 0 >/run/shop.log"#)?;
    ensure!(owner.worker.get(LOG).is_err());
    ensure!(!owner.look(LOG, "log-closed")?.contains("Traceback"));
    owner.browser.press("Sign in")?;
    owner
        .browser
        .value("document.getElementById('token').focus()")?;
    owner.browser.write(TOKEN)?;
    owner.browser.press("Sign in")?;
    owner.browser.until("main", "Traceback")?;
    let page = owner.look(LOG, "log")?;
    ensure!(
        page.contains("<img src=x>") && !page.contains(SECRET),
        "{page}"
    );
    owner.sh("seq -f '%0100.0f' 3000 >/run/shop.log; echo newest >>/run/shop.log")?;
    owner.browser.press("Reload")?;
    owner.browser.until("main", "newest")?;
    owner.browser.press("Back")?;
    ensure!(owner.look("/", "crash-loop")?.contains("<b>resizing"));
    owner.browser.press("Log of wiki")?;
    owner.browser.until("main", "It cannot be read")
}

fn dead_worker(owner: &mut Owner) -> Result<()> {
    owner.worker.kill()?;
    owner.sh("echo '1.5: cause: web crashed' >/run/fault")?;
    let status = owner.worker.status(&[])?.ended(1);
    status.names(&["the worker does not respond", "web crashed"]);
    owner.worker.restart()?;
    owner.status_with("web crashed").map(drop)
}
