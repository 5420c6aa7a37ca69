//! An application in Docker: its first deployment, a release, and a release that crashes.

use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::{PATIENCE, Screen, Stage, VPSS};
use crate::cluster::{Client, Said};
use crate::lab::wait_until;

const DEMO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/demo");
const HOST: &str = "shop.example.org";
const NODE: &str = "homelab";
/// Docker takes longer to install and start than the earlier steps allow.
const DEADLINES: [(&str, &str); 3] = [
    ("healthy_deadline: 8s", "healthy_deadline: 40s"),
    ("progress_deadline: 2m", "progress_deadline: 5m"),
    ("reconnect_deadline: 8s", "reconnect_deadline: 30s"),
];

impl Stage<'_> {
    pub(in crate::demo) fn add_application(&self, screen: &mut Screen) -> Result<()> {
        screen.chapter("An application from a Dockerfile");
        let mut offer = Command::new(format!("{DEMO}/offer-docker.sh"));
        let offered = Said::of(offer.arg(self.lab.node(NODE).root()))?;
        ensure!(offered.code == Some(0), "cannot download Docker: {offered}");

        let options = ["--host", HOST, "--health", "/", "--node", NODE];
        screen.command(&format!(
            "windlass app add ../shop {} --no-commit",
            options.join(" ")
        ));
        // Outside of Git the sources are copied, and later chapters edit that copy.
        let source = self.cluster.dir().join("shop").display().to_string();
        Said::of(Command::new("cp").args(["-rT", &format!("{DEMO}/shop"), &source]))?.ended(0);
        let mut add = self.cluster.windlass(&["app", "add", &source]);
        let added = Said::of(add.args(options).arg("--no-commit"))?;
        ensure!(added.code == Some(0), "{added}");
        screen.say(&added.out);
        let wildcard = "tls: { certificate: wildcard }";
        self.edit(screen, "sites/shop.yaml", "tls: true", wildcard)?;
        for (from, to) in DEADLINES {
            self.cluster.replace("cluster.yaml", from, to)?;
        }
        let is_live = self.push_and_follow(screen, "Add the shop")?;
        screen.claim(is_live, "homelab installed Docker and built the image")?;
        self.shop_serves(screen, "release 1")
    }

    pub(in crate::demo) fn release_application(&self, screen: &mut Screen) -> Result<()> {
        screen.chapter("A new release of the application");
        let mut client = Client::start(self.lab, HOST, &["vps1"], self.cluster.ca())?;
        let page = "stacks/shop/app/index.html";
        self.edit(screen, page, "release 1", "release 2")?;
        let is_live = self.push_and_follow(screen, "Release the shop")?;
        screen.claim(is_live, "rolled out")?;
        self.shop_serves(screen, "release 2")?;

        screen.chapter("A release that crashes");
        let before = self.releases()?;
        self.edit(screen, "stacks/shop/app/Dockerfile", "/www/", "/srv/")?;
        let is_live = self.push_and_follow(screen, "Move the pages")?;
        let report = self.worker.report(&self.cluster.head()?)?;
        let report = report.context("the commit has no outcome")?;
        screen.claim(
            !is_live && report.outcome == "rolled-back" && self.releases()? == before,
            "rolled back: every node runs its old release",
        )?;
        screen.claim(
            report.text.contains("httpd:"),
            "told: the container's own error",
        )?;
        self.shop_serves(screen, "release 2")?;
        client.unharmed()?;
        screen.say(&format!(
            "None of {} requests to the shop failed during both releases.",
            client.requests()
        ));
        Ok(())
    }

    fn edit(&self, screen: &mut Screen, file: &str, from: &str, to: &str) -> Result<()> {
        screen.command(&format!("sed -i 's|{from}|{to}|' {file}"));
        self.cluster.replace(file, from, to)
    }

    /// Shows the program's own progress, and returns whether the commit went live.
    fn push_and_follow(&self, screen: &mut Screen, message: &str) -> Result<bool> {
        screen.command(&format!(
            "git add -A && git commit -m '{message}' && git push && windlass status --wait"
        ));
        self.cluster.commit(message)?;
        self.cluster.push()?;
        let mut follower = self
            .cluster
            .windlass(&["status", "--wait"])
            .env("WINDLASS_CONFIG", self.cluster.dir().join("worker.yaml"))
            .stdin(Stdio::null())
            .spawn()?;
        let ended = wait_until(2 * PATIENCE, || !matches!(follower.try_wait(), Ok(None)));
        if ended.is_err() {
            follower.kill()?;
        }
        let status = follower.wait()?;
        ended.context("the roll did not end")?;
        Ok(status.success())
    }

    fn shop_serves(&self, screen: &mut Screen, release: &str) -> Result<()> {
        for vps in VPSS {
            let mut body = String::new();
            // Each HAProxy notices the first container at its own next health check.
            let served = wait_until(Duration::from_secs(30), || {
                let answer = self.curl(vps, "shop", "https");
                body = answer.unwrap_or_else(|error| error.to_string());
                body.contains(release)
            });
            screen.claim(
                served.is_ok(),
                &format!("https://{HOST}/ through {vps}: {}", body.trim()),
            )?;
        }
        Ok(())
    }
}
