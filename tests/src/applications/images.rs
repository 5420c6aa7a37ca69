//! What a CI job would do: builds images on the registry's node, and pushes them.

use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};

use super::platform::Platform;

pub(super) const RECIPES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/images");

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
        self.build("wordpress")?;
        self.as_ci(&self.import("wordpress.tar", "wordpress:6", r#"-c 'CMD ["/start"]'"#))
    }

    /// Django with gunicorn on port 8000, as `django:TAG`; `lab/images/django/notes/release.py` names the tags.
    pub fn push_django(&self, tags: &[&str]) -> Result<()> {
        self.build("django")?;
        let commands = tags.iter().map(|tag| {
            let release = format!("ENV RELEASE={tag} PYTHONUNBUFFERED=1");
            let changes = changes(&[
                &release,
                "USER app",
                "WORKDIR /app",
                "VOLUME /app/media",
                "EXPOSE 8000",
                r#"CMD ["gunicorn"]"#,
            ]);
            self.import("django.tar", &format!("django:{tag}"), &changes)
        });
        self.as_ci(&commands.collect::<String>())
    }

    /// As `redis:7`.
    pub fn push_redis(&self) -> Result<()> {
        self.build("redis")?;
        let changes = changes(&[
            "USER redis",
            "VOLUME /data",
            "EXPOSE 6379",
            r#"CMD ["redis-server", "/etc/redis.conf"]"#,
        ]);
        self.as_ci(&self.import("redis.tar", "redis:7", &changes))
    }

    /// As `nginx:1.22`, on port 8080. Mount the site at `/etc/nginx/conf.d/default.conf`.
    pub fn push_nginx(&self) -> Result<()> {
        self.build("nginx")?;
        let changes = changes(&[
            "USER nginx",
            "EXPOSE 8080",
            r#"CMD ["nginx", "-e", "stderr"]"#,
        ]);
        self.as_ci(&self.import("nginx.tar", "nginx:1.22", &changes))
    }

    /// Runs the recipe `NAME.sh`, and copies its result to `/root/NAME.tar` on the registry's node.
    fn build(&self, name: &str) -> Result<()> {
        let built = Command::new(format!("{RECIPES}/{name}.sh")).output()?;
        let log = String::from_utf8_lossy(&built.stderr);
        ensure!(built.status.success(), "{name}.sh: {log}");
        let tar = String::from_utf8(built.stdout)?;
        let target = self.home().root().join(format!("root/{name}.tar"));
        fs::copy(tar.trim(), target)?;
        Ok(())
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

/// Lines of a Dockerfile as options of `docker import`.
fn changes(lines: &[&str]) -> String {
    let options = lines.iter().map(|line| format!("-c '{line}'"));
    options.collect::<Vec<_>>().join(" ")
}
