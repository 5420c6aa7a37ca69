//! The manual's "Deploy an application", on the machine of the quick start.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::Said;
use windlass_tests::lab::{Node, wait_until};
use windlass_tests::manual;

use super::owner::Owner;
use super::provider::Provider;

/// What the components install, and then what the image and its registry are made of.
pub(super) const PACKAGES: &str = "apparmor ^docker(-cli|[.]io)$ galera-4 mariadb-backup \
    mariadb-server python3 busybox-static docker-registry python3-pymysql";
/// It stands for a public registry, so the repository does not manage it.
const REGISTRY: &str = "127.0.0.1:5001";
/// For installing Docker and MariaDB too.
const PATIENCE: Duration = Duration::from_mins(10);

pub(super) fn deploy(owner: &Owner, provider: &Provider<'_>) -> Result<()> {
    let node = owner.lab.node("vps1");
    owner.succeeds(
        "windlass component add stacks databases db-proxy
         sed -i '/^roles:/ s/]/, swarm, galera]/' nodes/vps1.yaml",
    )?;
    write_files(owner)?;
    provider.enter(&owner.runs("windlass doctor --dns")?.ended(1).out)?;
    owner.succeeds(
        "windlass secret make; windlass check; git add -A
         git -c user.name=You -c user.email=you@example.org commit -m 'Deploy the shop'",
    )?;
    // The image can only be built once this push has installed Docker.
    owner.succeeds(&format!(
        "(git push; {} || true; echo; echo ended) >~/pushed 2>&1 </dev/null &",
        curl(node)
    ))?;
    finish(owner, node)?;
    let pushed = owner.succeeds(
        "timeout 300 sh -c 'until grep -qx ended ~/pushed; do sleep 1; done'; cat ~/pushed",
    )?;
    if pushed.out.contains("not everything serves") {
        // Building it took so long that an alert opened.
        pushed.names(&["cannot be pulled"]);
    } else {
        pushed.names(&[
            "pulling shop",
            "shop: running migrate",
            "Rolled out",
            "https://shop.example.org",
            "1.4.2 on vps1",
        ]);
        node.sh("! journalctl -u windlass | grep 'alert: '")?;
    }
    Ok(())
}

pub(super) fn write_files(owner: &Owner) -> Result<()> {
    for (path, text) in manual::example_files("applications") {
        // The image is not private.
        if !path.starts_with("registries/") {
            let text = text
                .replace("registry.example.org", REGISTRY)
                .replace("python manage.py", "/usr/bin/python3 /shop.py");
            owner.write(&path, &text)?;
        }
    }
    Ok(())
}

/// After the push: publishes the image, and uses the shop.
pub(super) fn finish(owner: &Owner, node: &Node) -> Result<()> {
    until(owner, "Swarm is up", || node.sh("docker node ls").is_ok())?;
    publish_image(owner, node)?;
    await_shop(owner, node)?;

    owner.succeeds(&format!("{}/first --data ''", curl(node)))?;
    let rows = node.sh("mariadb -NBe 'SELECT name FROM shop.visits'")?;
    ensure!(rows == "first", "{rows}");
    Ok(())
}

fn publish_image(owner: &Owner, node: &Node) -> Result<()> {
    for file in ["shop.py", "shop.sh"] {
        let recipe = format!("{}/lab/images/{file}", env!("CARGO_MANIFEST_DIR"));
        fs::copy(recipe, node.root().join("root").join(file))?;
    }
    let image = format!("{REGISTRY}/shop:1.4.2");
    node.sh(&format!(
        r#"set -e; cd /root
        apt-get download -qq busybox-static docker-registry python3-pymysql
        for package in *.deb; do dpkg-deb --fsys-tarfile $package | tar -x --keep-directory-symlink -C /; done
        sh shop.sh
        docker import -c 'ENV VERSION=1.4.2' -c 'CMD ["/usr/bin/python3", "/shop.py"]' shop.tar {image}
        echo '{{ version: 0.1, storage: {{ inmemory: {{}} }}, http: {{ addr: "{REGISTRY}" }} }}' >registry.yml
        systemd-run docker-registry serve /root/registry.yml"#
    ))?;
    until(owner, "the registry has the image", || {
        node.sh(&format!("docker push {image}")).is_ok()
    })
}

fn curl(edge: &Node) -> String {
    format!(
        "curl -fsS -m 10 --cacert ~/roots.pem --resolve shop.example.org:443:{} https://shop.example.org",
        edge.ip()
    )
}

pub(super) fn await_shop(owner: &Owner, edge: &Node) -> Result<()> {
    until(owner, "the shop responds", || {
        let visit = Said::of(&mut owner.command(&curl(edge)));
        visit.is_ok_and(|said| said.out == "1.4.2 on vps1")
    })
}

fn until(owner: &Owner, what: &str, mut condition: impl FnMut() -> bool) -> Result<()> {
    // Conditions start programs, and the machine needs the processors.
    let slowly = || {
        condition() || {
            std::thread::sleep(Duration::from_secs(1));
            false
        }
    };
    wait_until(PATIENCE, slowly).with_context(|| {
        drop(owner.runs("windlass status"));
        let journal = "journalctl -u windlass -n 80 -o cat";
        let log = owner.lab.node("vps1").sh(journal).unwrap_or_default();
        format!("never: {what}\n{log}")
    })
}
