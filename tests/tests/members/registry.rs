//! The registry at home and a real Docker on another node: trust, logins, garbage collection, the mirror.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};
use windlass_tests::cluster::{Cluster, DOMAIN};
use windlass_tests::lab::{Lab, Node, wait_until};

use super::fixture::{add, bare, connect, give, private, roll, stack_lab, take};

const LIMIT: Duration = Duration::from_secs(90);
const STORE: &str = "/var/lib/docker-registry/docker";
const MESH: [&str; 4] = ["base", "firewall", "netfilter", "wireguard"];
const MANIFEST: &str = "application/vnd.docker.distribution.manifest.v2+json";
const INDEX: &str = "application/vnd.docker.distribution.manifest.list.v2+json";

/// The registry on homelab; vps1 trusts it.
fn defined(lab: &Lab, kept: &[&str], vars: &str) -> Result<Cluster> {
    let mut cluster = bare(lab, kept)?;
    connect(&mut cluster, lab)?;
    add(&cluster, &["registry"])?;
    give(&cluster, "registry", &["homelab"])?;
    give(&cluster, "swarm", &["vps1"])?;
    let vars = format!("vars: {{ registry: {vars} }}\n");
    cluster.append("nodes/homelab.yaml", &vars)?;
    cluster.says(&["secret", "make"])?.ended(0);
    Ok(cluster)
}

fn password(home: &Node, user: &str) -> Result<String> {
    let accounts = "/etc/windlass/registry/server/accounts";
    let line = home.sh(&format!("sed -n 's/^{user}://p' {accounts}"))?;
    Ok(line.trim().to_owned())
}

fn login(address: &str, user: &str, password: &str) -> String {
    format!("echo '{password}' | docker login --username {user} --password-stdin {address}")
}

/// Pushes a new image with 1 MiB of random bytes, and returns its digest.
fn push(node: &Node, name: &str) -> Result<String> {
    let output = node.sh(&format!(
        "cd $(mktemp -d) && head -c 1M /dev/urandom >data && tar -c data | docker import - {name} >/dev/null && docker push {name}"
    ))?;
    let mut words = output.split_whitespace();
    let digest = words.find(|word| word.starts_with("sha256:"));
    Ok(digest.context("no digest")?.to_owned())
}

fn forget_images(node: &Node) -> Result<()> {
    node.sh("docker image prune --all --force").map(drop)
}

#[track_caller]
fn assert_fails(node: &Node, script: &str, words: &str) {
    let output = node.try_sh(&format!("exec 2>&1; {script}")).unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        !output.status.success() && text.contains(words),
        "{script}: {text}"
    );
}

fn eventually(node: &Node, script: &str) -> Result<()> {
    wait_until(LIMIT, || node.sh(script).is_ok()).with_context(|| {
        let journal = node.sh("journalctl --lines 30").unwrap_or_default();
        format!("{script}: {:?}\n{journal}", node.sh(script))
    })
}

fn run_of_the_registry(home: &Node) -> Result<String> {
    home.sh("systemctl show --property=InvocationID --value docker-registry")
}

/// Docker on vps1, logged in to the registry.
struct Client<'a> {
    node: &'a Node,
    home: &'a Node,
    address: String,
    password: String,
}

impl<'a> Client<'a> {
    fn logged_in(lab: &'a Lab) -> Result<Self> {
        let (node, home) = (lab.node("vps1"), lab.node("homelab"));
        let address = format!("{}:5000", private(home));
        let password = password(home, "windlass")?;
        node.sh("systemctl start docker")?;
        node.sh(&login(&address, "windlass", &password))?;
        Ok(Self {
            node,
            home,
            address,
            password,
        })
    }

    fn name(&self, image: &str) -> String {
        format!("{}/{image}", self.address)
    }

    fn push(&self, image: &str) -> Result<String> {
        push(self.node, &self.name(image))
    }

    fn pull(&self, image: &str) -> String {
        format!("docker pull {}", self.name(image))
    }

    fn curl(&self, path: &str) -> String {
        let (address, password) = (&self.address, &self.password);
        format!(
            "curl -fsS --cacert /etc/docker/certs.d/{address}/ca.crt -u 'windlass:{password}' https://{address}{path}"
        )
    }

    /// A multi-platform image whose only platform is known by digest alone.
    fn push_index(&self, tag: &str) -> Result<()> {
        let digest = self.push("shop:platform")?;
        let child = self.curl(&format!("/v2/shop/manifests/{digest}"));
        let size = self.node.sh(&format!("{child} | wc -c"))?;
        let architecture = self.node.sh("docker version -f '{{.Server.Arch}}'")?;
        let index = serde_json::json!({
            "schemaVersion": 2,
            "mediaType": INDEX,
            "manifests": [{
                "mediaType": MANIFEST,
                "digest": digest,
                "size": size.trim().parse::<u64>()?,
                "platform": { "os": "linux", "architecture": architecture.trim() },
            }],
        });
        let put = self.curl(&format!("/v2/shop/manifests/{tag}"));
        let put = format!("{put} -X PUT -H 'Content-Type: {INDEX}' -d '{index}'");
        self.node.sh(&put).map(drop)
    }

    /// A layer without a manifest, as in the middle of a push. Returns its path in the API.
    fn push_layer(&self) -> Result<String> {
        let begin = self.curl("/v2/shop/blobs/uploads/");
        let place = self
            .node
            .sh(&format!("{begin} -X POST -w '%header{{location}}'"))?;
        let sum = self.node.sh("printf layer | sha256sum | cut -c1-64")?;
        let digest = format!("sha256:{}", sum.trim());
        let end = self.curl(&format!("'{}&digest={digest}'", place.trim()));
        self.node.sh(&format!(
            "{end} -X PUT -H 'Content-Type: application/octet-stream' -d layer"
        ))?;
        Ok(format!("/v2/shop/blobs/{digest}"))
    }

    /// Makes all that is stored a month older.
    fn age(&self) -> Result<()> {
        let script = format!("find {STORE} -type f -exec touch -r {{}} -d '-30 days' {{}} ';'");
        self.home.sh(&script).map(drop)
    }

    fn stored_kib(&self) -> Result<u64> {
        let size = self.home.sh(&format!("du -sk {STORE} | cut -f1"))?;
        Ok(size.trim().parse()?)
    }
}

/// The registry reads only `images` of a stack, so a plain kind does without a swarm.
fn add_stacks_kind(cluster: &Cluster) -> Result<()> {
    let component = "name: listing\non: all\nfiles: [{ path: /etc/listing, content: x }]\n";
    cluster.write("components/listing/component.yaml", component)?;
    let schema = r#"{ "type": "object" }"#;
    cluster.write("components/listing/kinds/stacks.json", schema)
}

fn release(cluster: &Cluster, images: &[String]) -> Result<()> {
    cluster.write("stacks/shop.yaml", &format!("images: {images:?}\n"))?;
    roll(cluster, "Release")?.ended(0);
    Ok(())
}

fn strangers_are_refused(lab: &Lab, client: &Client) -> Result<()> {
    let (node, address) = (client.node, &client.address);
    assert_fails(node, &login(address, "windlass", "wrong"), "401");
    assert_fails(node, &format!("curl -fsS http://{address}/v2/"), "400");
    let public = format!("nc -zvw 2 {} 5000", lab.node("homelab").ip());
    assert_fails(node, &public, "5000");
    let delete = client.curl(&format!("/v2/shop/manifests/sha256:{}", "0".repeat(64)));
    assert_fails(node, &format!("{delete} -X DELETE"), "405");
    let key = "/etc/windlass/registry/tls/key.pem";
    let line = client
        .home
        .sh(&format!("sed -n '/BEGIN PRIVATE/{{n;p}}' {key}"))?;
    let search = format!("grep -rqF -e '{}' /etc /var/lib/windlass", line.trim());
    client.home.sh(&search)?;
    assert_fails(node, &search, "");
    Ok(())
}

fn garbage_is_collected(cluster: &Cluster, client: &Client) -> Result<()> {
    let dropped = client.push("shop:1")?;
    client.node.sh(&format!(
        "docker save -o /var/tmp/dropped {}",
        client.name("shop:1")
    ))?;
    client.push("shop:2")?;
    let first = format!("shop@{}", client.push("shop:3")?);
    client.push("shop:3")?;
    let pinned = format!("shop@{}", client.push("shop:pinned")?);
    client.push_index("multi")?;
    client.push("shop:newest")?;
    client.age()?;
    client.push("team/tool:young")?;
    client.push("team/tool:younger")?;
    let layer = client.push_layer()?;

    let run = run_of_the_registry(client.home)?;
    release(cluster, &[client.name("shop:2")])?;
    let current = ["shop:3", "shop:multi", &pinned].map(|image| client.name(image));
    release(cluster, &current)?;
    let before = client.stored_kib()?;
    let listed = client.home.sh("windlass-registry-gc --dry-run")?;
    assert!(listed.contains("would delete shop:1\n"), "{listed}");
    assert_eq!(client.stored_kib()?, before);
    assert_eq!(run_of_the_registry(client.home)?, run);

    let report = client.home.sh("windlass-registry-gc")?;
    assert_eq!(report, listed.replace("would delete", "deleted"));
    assert!(report.contains("(tags: 3, manifests: 1)"), "{report}");
    assert!(client.stored_kib()? + 1024 <= before);
    eventually(client.node, &client.curl(&layer))?;
    forget_images(client.node)?;
    let tags = ["shop:2", "shop:3", "shop:multi", "shop:newest"];
    for image in [&tags[..], &["team/tool:young", &first, &pinned]].concat() {
        client.node.sh(&client.pull(image))?;
    }
    for image in ["shop:1", &format!("shop@{dropped}")] {
        assert_fails(client.node, &client.pull(image), "manifest unknown");
    }
    client.node.sh(&format!(
        "docker load -i /var/tmp/dropped && docker push {}",
        client.name("shop:1")
    ))?;
    forget_images(client.node)?;
    client.node.sh(&client.pull("shop:1")).map(drop)
}

/// A `sync` that never ends holds the collection in its middle.
const HELD_COLLECTION: &str = "mkdir /var/tmp/held && cd /var/tmp/held
printf '#!/bin/sh\\ntouch /run/held\\nexec sleep 600\\n' >sync && chmod +x sync
systemd-run --unit=held --setenv=PATH=/var/tmp/held:$PATH windlass-registry-gc";

fn a_killed_collection_leaves_it_writable(client: &Client) -> Result<()> {
    client.age()?;
    client.home.sh(HELD_COLLECTION)?;
    eventually(client.home, "test -e /run/held")?;
    eventually(client.node, &client.pull("shop:3"))?;
    let upload = format!("{} -X POST", client.curl("/v2/shop/blobs/uploads/"));
    assert_fails(client.node, &upload, "405");
    client.home.sh("systemctl kill --signal=KILL held")?;
    eventually(client.node, &upload)?;
    let rest = client.home.sh("windlass-registry-gc")?;
    assert!(rest.contains("(tags: 0, manifests: 2)"), "{rest}");
    let again = client.home.sh("windlass-registry-gc")?;
    assert_eq!(again.trim(), "nothing to delete");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn pulls_survive_outages_and_garbage_collection_keeps_what_a_rollback_needs() -> Result<()> {
    let lab = stack_lab(&["homelab", "vps1"])?;
    let hub = private(lab.node("vps1"));
    let mirror = format!("{{ enabled: true, upstream: 'https://{hub}' }}");
    let vars = format!("{{ keep_tags: 1, keep_releases: 1, mirror: {mirror} }}");
    let cluster = defined(&lab, &MESH, &vars)?;
    start_hub(&lab)?;
    add_stacks_kind(&cluster)?;
    let address = format!("{}:5000", private(lab.node("homelab")));
    release(&cluster, &[format!("{address}/shop:1")])?;
    let client = Client::logged_in(&lab)?;
    strangers_are_refused(&lab, &client)?;
    pulls_survive_the_loss_of_the_hub_or_of_the_mirror(&cluster, &client)?;
    garbage_is_collected(&cluster, &client)?;
    let artifacts = include_str!("registry_artifacts.py");
    client.home.sh(&format!(
        "python3 - /usr/local/sbin/windlass-registry-gc <<'END'\n{artifacts}END"
    ))?;
    a_killed_collection_leaves_it_writable(&client)
}

/// Plays Docker Hub on vps1, also under the Hub's name, so that Docker's fallback stays in the lab.
fn start_hub(lab: &Lab) -> Result<()> {
    let (node, home) = (lab.node("vps1"), lab.node("homelab"));
    let (hub, mirror) = (private(node), private(home));
    node.sh(&format!(
        r#"set -e
        echo '{hub} registry-1.docker.io' >>/etc/hosts
        echo '{{ "registry-mirrors": ["https://{mirror}:5001"] }}' >/etc/docker/daemon.json
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=hub -keyout /var/tmp/hub.key \
            -addext 'subjectAltName = IP:{hub}, DNS:registry-1.docker.io' -out /etc/ssl/certs/hub.pem
        echo '{{ version: 0.1, storage: {{ filesystem: {{ rootdirectory: /var/tmp/hub }} }},
            http: {{ addr: ":443", tls: {{ certificate: /etc/ssl/certs/hub.pem, key: /var/tmp/hub.key }} }} }}' >/var/tmp/hub.yml
        {START_HUB}"#
    ))?;
    let certificate = node.sh("cat /etc/ssl/certs/hub.pem")?;
    home.sh(&format!("echo '{certificate}' >/etc/ssl/certs/hub.pem"))
        .map(drop)
}

const START_HUB: &str = "systemd-run --collect --unit=hub docker-registry serve /var/tmp/hub.yml";

fn it_comes_back_unaided(client: &Client) -> Result<()> {
    let answers = client.curl("/v2/");
    client.home.start()?;
    eventually(client.node, &answers)?;
    // The crash comes while the mesh address is missing.
    client
        .home
        .sh("systemctl stop windlass-wireguard && systemctl kill --signal=KILL docker-registry")?;
    let failed = "journalctl -b -u docker-registry | grep 'cannot assign requested address'";
    eventually(client.home, failed)?;
    client.home.sh("systemctl start windlass-wireguard")?;
    eventually(client.node, &answers)
}

/// Ends without the mirror.
fn pulls_survive_the_loss_of_the_hub_or_of_the_mirror(
    cluster: &Cluster,
    client: &Client,
) -> Result<()> {
    let (node, home) = (client.node, client.home);
    let hub = private(node);
    let mirror = format!("{}:5001", private(home));
    let mirror_answers = format!("windlass-registry probe-mirror {mirror}");
    eventually(home, &mirror_answers)?;
    push(node, &format!("{hub}/library/cached:1"))?;
    push(node, &format!("{hub}/library/direct:1"))?;
    forget_images(node)?;
    node.sh("docker pull cached:1")?;
    // The mirror stores the configuration and the layer in the background.
    let links = "find /var/lib/docker-registry/mirror -path '*/_layers/*' -name link";
    eventually(home, &format!("test $({links} | wc -l) = 2"))?;

    node.sh("systemctl stop hub")?;
    forget_images(node)?;
    node.sh("docker pull cached:1")?;

    node.sh(START_HUB)?;
    home.kill()?;
    node.sh("docker pull direct:1")?;
    it_comes_back_unaided(client)?;
    eventually(home, &mirror_answers)?;

    cluster.replace("nodes/homelab.yaml", "enabled: true", "enabled: false")?;
    roll(cluster, "Do without the mirror")?.ended(0);
    assert_fails(home, &mirror_answers, "connect");
    let trusted = node.sh("ls /etc/docker/certs.d")?;
    assert_eq!(trusted.trim(), client.address);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn ci_pushes_through_the_edge_and_nodes_pull_by_host_name() -> Result<()> {
    let lab = stack_lab(&["homelab", "vps1"])?;
    let (node, home) = (lab.node("vps1"), lab.node("homelab"));
    let kept = [&MESH[..], &["hello", "haproxy"]].concat();
    let cluster = defined(&lab, &kept, "{ hostname: images.internal }")?;
    let (public, inside) = (format!("push.{DOMAIN}"), private(home));
    let names = format!("names: [\"*.{DOMAIN}\", {DOMAIN}]\n");
    cluster.write("certificates/wildcard.yaml", &names)?;
    let site = format!(
        "hosts: [{public}]\non: {{ nodes: [homelab] }}\nport: 5000\nscheme: https\n\
         tls: {{ certificate: wildcard }}\ndns: {{ manage: false }}\n"
    );
    cluster.write("sites/registry.yaml", &site)?;
    cluster.append("cluster.yaml", "internal: mesh\n")?;
    roll(&cluster, "Publish the registry")?.ended(0);
    node.sh(&format!(
        "printf '%s\\n' '{edge} {public}' '{inside} images.internal' >>/etc/hosts
        echo '{}' >/etc/ssl/certs/lab.pem && systemctl start docker",
        fs::read_to_string(cluster.ca())?,
        edge = node.ip(),
    ))?;
    eventually(node, &login(&public, "ci", &password(home, "ci")?))?;
    let digest = push(node, &format!("{public}/shop:1"))?;
    forget_images(node)?;

    // Renewed keys and passwords take effect in one roll.
    let old = password(home, "windlass")?;
    for secret in ["registry", "registry_tls"] {
        cluster.says(&["secret", "renew", secret])?.ended(0);
    }
    roll(&cluster, "Renew the secrets")?.ended(0);
    let address = "images.internal:5000";
    assert_fails(node, &login(address, "windlass", &old), "401");
    node.sh(&login(address, "windlass", &password(home, "windlass")?))?;
    node.sh(&format!("docker pull {address}/shop@{digest}"))?;
    a_broken_configuration_is_refused(&cluster, home)?;
    removal_leaves_only_the_images(&cluster, &lab)
}

fn a_broken_configuration_is_refused(cluster: &Cluster, home: &Node) -> Result<()> {
    let (template, run) = (
        "components/registry/registry.yml.tera",
        run_of_the_registry(home)?,
    );
    cluster.replace(template, "level: warn", "level: loud")?;
    let said = roll(cluster, "Log more")?.names(&["invalid loglevel loud"]);
    assert_ne!(said.code, Some(0));
    assert_eq!(run_of_the_registry(home)?, run);
    cluster.replace(template, "level: loud", "level: warn")
}

fn removal_leaves_only_the_images(cluster: &Cluster, lab: &Lab) -> Result<()> {
    take(cluster, "registry", "homelab")?;
    fs::remove_file(cluster.checkout().join("sites/registry.yaml"))?;
    roll(cluster, "Remove the registry")?.ended(0);
    let home = lab.node("homelab");
    assert_fails(home, "systemctl is-active docker-registry", "inactive");
    assert_fails(home, "systemctl is-enabled docker-registry", "disabled");
    home.sh(&format!("test -d {STORE}/registry/v2/repositories/shop"))?;
    for node in lab.nodes() {
        assert_eq!(node.sh("ls /etc/docker/certs.d")?.trim(), "");
    }
    Ok(())
}
