//! What a CI job would do: builds images on the registry's node, and pushes them.

use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};

use super::platform::Platform;

const RECIPES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/images");

impl Platform {
    /// The Python site; `lab/images/shop.py` names the tags that are broken.
    pub fn push_shop(&self, tags: &[&str]) -> Result<()> {
        for file in ["shop.py", "shop.sh"] {
            let target = self.home().root().join("root").join(file);
            fs::copy(format!("{RECIPES}/{file}"), target)?;
        }
        self.home().sh("cd /root; [ -e shop.tar ] || sh shop.sh")?;
        let commands = tags.iter().map(|tag| {
            let changes =
                format!(r#"-c 'ENV VERSION={tag}' -c 'CMD ["/usr/bin/python3", "/shop.py"]'"#);
            self.import("shop.tar", &format!("shop:{tag}"), &changes)
        });
        self.as_ci(&commands.collect::<String>())
    }

    /// Debian's package with Apache, as `wordpress:6`.
    pub fn push_wordpress(&self) -> Result<()> {
        let built = Command::new(format!("{RECIPES}/wordpress.sh")).output()?;
        let log = String::from_utf8_lossy(&built.stderr);
        ensure!(built.status.success(), "wordpress.sh: {log}");
        let tar = String::from_utf8(built.stdout)?;
        fs::copy(tar.trim(), self.home().root().join("root/wordpress.tar"))?;
        self.as_ci(&self.import("wordpress.tar", "wordpress:6", r#"-c 'CMD ["/start"]'"#))
    }

    /// Afterwards only the registry has the image, even where its node is in the swarm.
    fn import(&self, tar: &str, name: &str, changes: &str) -> String {
        let image = format!("{}/{name}", self.registry());
        format!(
            "docker import {changes} /root/{tar} {image}; docker push -q {image}; docker rmi {image}\n"
        )
    }

    fn as_ci(&self, commands: &str) -> Result<()> {
        let script = format!(
            "set -e; systemctl start docker; export DOCKER_CONFIG=/root/ci
             sed -n 's/^ci://p' /etc/windlass/registry/server/accounts |
                 docker login --username ci --password-stdin {}
             {commands}",
            self.registry()
        );
        self.home().sh(&script).map(drop)
    }
}
