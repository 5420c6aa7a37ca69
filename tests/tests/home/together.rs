//! Every system of the home lab at once, rolled out by a worker at home and then left alone.

use std::fs::{self, File};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::Value;
use windlass_tests::cluster::Said;
use windlass_tests::lab::{Node, wait_until};

use super::fixture::{Home, SOON, STRANGER, address};

const VPSS: [&str; 3] = ["vps1", "vps2", "vps3"];
const ALL: [&str; 6] = ["gateway", "homelab", "vps1", "vps2", "vps3", "shim"];
/// Each leads to homelab's sshd.
const CARRIERS: [(&str, u16); 3] = [("gre", 2222), ("xinetd", 2223), ("haproxy", 2224)];
/// What the home lab needs on a VPS, and the mesh.
const VPS_SERVICES: [&str; 7] = [
    "windlass-openvpn@home",
    "windlass-gre",
    "windlass-xinetd@2223",
    "windlass-tinc",
    "haproxy",
    "named",
    "fail2ban",
];
const MEMORY_LIMIT_MB: u64 = 300;

/// The owner's own services on homelab: a Git repository, and a UDP echo.
const AT_HOME: &str = "set -e
for verb in upload receive; do ln -s git /usr/local/bin/git-$verb-pack; done
git init --quiet --bare --initial-branch main /srv/project.git
printf '[Service]\\nExecStart=socat UDP4-RECVFROM:7001,fork EXEC:cat\\n[Install]\\nWantedBy=multi-user.target\\n' \
    >/etc/systemd/system/echo.service
systemctl --quiet enable --now echo";

fn describe(home: &Home) -> Result<()> {
    let cluster = &home.cluster;
    for component in ["dnssec", "fail2ban", "gre", "home-dns", "nat", "xinetd"] {
        home.add_component(component)?;
    }
    home.add_mesh()?;
    for vps in VPSS {
        let roles = "tinc, gre, xinetd, fail2ban";
        cluster.replace(&format!("nodes/{vps}.yaml"), "wireguard", roles)?;
    }
    home.add_roles("homelab", "wiki, gre, fail2ban")?;
    home.add_roles("shim", "shim, home-dns")?;
    home.configure("haproxy", "{ on: { roles: [edge, shim] } }")?;
    // The lab has no root zone.
    home.configure("home-dns", "{ vars: { test_name: '' } }")?;

    home.configure("hello", "{ on: { roles: [web, wiki] } }")?;
    let hello = "components/hello/component.yaml";
    cluster.replace(hello, "systemctl start", "systemctl enable --now")?;
    let at_boot = "[Install]\nWantedBy=multi-user.target\n";
    cluster.append("components/hello/hello@.service", at_boot)?;
    cluster.write_site("wiki", 8090)?;
    cluster.replace("sites/wiki.yaml", "role: web", "role: wiki")?;

    let forward = |listen: &str, port| {
        format!("listen: {listen}\non: {{ role: edge }}\nto: {{ node: homelab, port: {port} }}\n")
    };
    for (by, port) in CARRIERS {
        let text = format!("{}by: {by}\n", forward(&port.to_string(), 22));
        cluster.write(&format!("forwards/git-{by}.yaml"), &text)?;
    }
    cluster.write("forwards/echo.yaml", &forward("7001/udp", 7001))?;

    let signed = "vars: { dnssec: { keys: [zone_key] } }\n";
    cluster.append("zones/example.org.yaml", signed)?;
    let key = cluster.dir().join("zone-key");
    fs::write(&key, home.at_desk("openssl rand -base64 32")?)?;
    let mut set = cluster.windlass(&["secret", "set", "zone_key"]);
    Said::of(set.stdin(File::open(key)?))?.ended(0);
    cluster.says(&["secret", "make"])?.ended(0);
    Ok(())
}

fn prepare_machines(home: &Home) -> Result<()> {
    let homelab = home.lab.node("homelab");
    // The image has no Git, and the nodes have no mirror.
    fs::copy("/usr/bin/git", homelab.root().join("usr/local/bin/git"))?;
    homelab.sh(AT_HOME)?;
    for node in home.vpss().chain([homelab]) {
        node.sh(include_str!("../../lab/gre-stand-in.sh"))?;
    }
    Ok(())
}

/// A worker in the LAN, where its HTTP server is too.
struct DeskWorker<'a> {
    home: &'a Home,
    process: Child,
    url: String,
}

impl<'a> DeskWorker<'a> {
    /// `url` is where the cluster's worker.yaml has it listen.
    fn start(home: &'a Home, url: &str) -> Result<Self> {
        let dir = home.cluster.dir();
        let process = home
            .enter("desk")
            .args(["setpriv", "--pdeathsig", "KILL"])
            .arg(windlass_tests::cluster::program()?)
            .args(["worker", "--config"])
            .arg(dir.join("worker.yaml"))
            .stdout(Stdio::null())
            .stderr(File::create(dir.join("worker.log"))?)
            .spawn()?;
        let url = url.to_owned();
        Ok(Self { home, process, url })
    }

    /// Commits, pushes, and requires this outcome.
    fn push(&self, message: &str, outcome: &str) -> Result<()> {
        let commit = self.home.cluster.commit(message)?;
        self.home.cluster.push()?;
        let get = format!("curl -fsS '{}/api/v1/rolls?cluster=demo'", self.url);
        let mut report = None;
        let reported = wait_until(Duration::from_secs(420), || {
            let answer = self.home.at_desk(&get).unwrap_or_default();
            let rolls: Vec<Value> = serde_json::from_str(&answer).unwrap_or_default();
            report = rolls.into_iter().find(|roll| roll["commit"] == commit);
            report.is_some()
        });
        let log = fs::read_to_string(self.home.cluster.dir().join("worker.log"))?;
        reported.with_context(|| log.clone())?;
        let report = report.unwrap_or_default();
        ensure!(report["outcome"] == outcome, "{log}\n{report:#}");
        Ok(())
    }
}

impl Drop for DeskWorker<'_> {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

fn curl(home: &Home, site: &str, proxy: &str) -> String {
    let (ca, host) = (home.cluster.ca().display(), format!("{site}.example.org"));
    format!("curl -fsS -m 3 --cacert {ca} --resolve {host}:443:{proxy} https://{host}/")
}

fn ssh(home: &Home) -> String {
    format!(
        "ssh -F none -i {} -oUserKnownHostsFile={} -oHostKeyAlias=homelab -oBatchMode=yes \
         -oConnectTimeout=5 -oKexAlgorithms=curve25519-sha256",
        home.lab.ssh_key().display(),
        home.lab.known_hosts().display()
    )
}

/// What a VPS does without the home lab: its own site, and signed answers.
fn serves_its_own(home: &Home, vps: &Node) -> Result<()> {
    let ip = vps.ip().to_string();
    home.as_stranger(&curl(home, "www", &ip))?;
    let dig = format!("dig +dnssec +short +time=2 +tries=1 @{ip} wiki.example.org");
    let answer = home.as_stranger(&dig)?;
    ensure!(
        answer.contains(&ip) && answer.contains("A 13 3"),
        "{answer}"
    );
    Ok(())
}

/// What a VPS passes on to homelab: the wiki, Git by each carrier, and UDP.
fn leads_home(home: &Home, vps: &Node) -> Result<()> {
    let ip = vps.ip().to_string();
    home.as_stranger(&curl(home, "wiki", &ip))?;
    for (by, port) in CARRIERS {
        let list = format!(
            "GIT_SSH_COMMAND='{}' timeout 15 git ls-remote ssh://root@{ip}:{port}/srv/project.git",
            ssh(home)
        );
        home.as_stranger(&list).context(by)?;
    }
    let echo = home.as_stranger(&format!("echo hello | socat -t 0.5 - UDP4:{ip}:7001"))?;
    ensure!(echo == "hello", "UDP: {echo:?}");
    Ok(())
}

/// A client in the LAN gets `site` from one of `proxies`.
fn is_served_in_the_lan(home: &Home, site: &str, proxies: &[&str]) -> Result<()> {
    let resolver = address("shim");
    let dig = format!("dig +short +time=2 +tries=1 @{resolver} {site}.example.org | sort");
    let answer = home.at_desk(&dig)?;
    let expected: Vec<&str> = proxies.iter().map(|name| address(name)).collect();
    ensure!(answer == expected.join("\n"), "{site} is at {answer:?}");
    home.at_desk(&curl(home, site, expected[0])).map(drop)
}

fn works_through(home: &Home, vpss: &[&str]) -> Result<()> {
    vpss.iter().try_for_each(|name| {
        let vps = home.lab.node(name);
        let served = serves_its_own(home, vps).and_then(|()| leads_home(home, vps));
        served.with_context(|| format!("through {name}"))
    })
}

fn everything_works(home: &Home) -> Result<()> {
    works_through(home, &VPSS)?;
    is_served_in_the_lan(home, "wiki", &["shim"])?;
    is_served_in_the_lan(home, "www", &VPSS)?;
    for name in ["homelab", "vps1", "vps2", "vps3"] {
        home.lab.node(name).sh("fail2ban-client status sshd")?;
    }
    let vps1 = home.lab.node("vps1");
    vps1.sh("ping -c 1 -W 1 10.83.0.2 && ping -c 1 -W 1 10.83.0.3")?;
    let primary = format!(
        "dig +time=2 +tries=1 @{} example.org SOA",
        address("homelab")
    );
    vps1.sh(&primary).map(drop)
}

fn eventually(after: &str, mut check: impl FnMut() -> Result<()>) -> Result<()> {
    let (start, mut last) = (Instant::now(), Ok(()));
    let waited = wait_until(SOON, || {
        last = check();
        last.is_ok()
    });
    last.and(waited)
        .with_context(|| format!("after: {after}"))?;
    eprintln!("{after}: {} s", start.elapsed().as_secs());
    Ok(())
}

/// Pushes a commit through each VPS, and clones them all through the first.
fn git_works_through_each_vps(home: &Home) -> Result<()> {
    let dir = home.cluster.dir().join("project").display().to_string();
    let git = |script: &str| {
        let ssh = ssh(home);
        home.as_stranger(&format!("export GIT_SSH_COMMAND='{ssh}'\n{script}"))
    };
    let url = |name| {
        let ip = home.lab.node(name).ip();
        format!("ssh://root@{ip}:2222/srv/project.git")
    };
    git(&format!("git init --quiet --initial-branch main {dir}"))?;
    for name in VPSS {
        // Many full-sized packets, which must fit both tunnels.
        git(&format!(
            "cd {dir}; head -c 300000 /dev/urandom >{name}; git add {name}
            git -c user.name=You -c user.email=you@example.org commit --quiet --message {name}
            git push --quiet {} main",
            url(name)
        ))?;
        let ip = home.lab.node(name).ip();
        let seen = git(&format!(
            "$GIT_SSH_COMMAND -p 2222 root@{ip} 'echo $SSH_CLIENT'"
        ))?;
        ensure!(seen.starts_with(STRANGER), "homelab sees {seen}");
    }
    let clone = format!("git clone --quiet {} {dir}-2", url("vps1"));
    git(&format!("{clone}; diff -r -x .git {dir} {dir}-2")).map(drop)
}

/// Counts shared pages once for each process, so the true figure is lower.
fn services_fit_a_small_vps(home: &Home) -> Result<()> {
    let processes = home.lab.node("vps1").sh("ps -e -o rss=,unit:64=,comm=")?;
    let mut total = 0;
    for service in VPS_SERVICES {
        let mut kib = 0;
        for line in processes.lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            if words[1] == format!("{service}.service") {
                kib += words[0].parse::<u64>()?;
            }
        }
        ensure!(kib > 0, "{service} does not run:\n{processes}");
        eprintln!("{service}: {} MB", kib * 1024 / 1_000_000);
        total += kib * 1024;
    }
    eprintln!("together: {} MB", total / 1_000_000);
    ensure!(total / 1_000_000 <= MEMORY_LIMIT_MB, "{processes}");
    Ok(())
}

fn each_service_is_killed(home: &Home) -> Result<()> {
    let at_home = [
        ("gateway", "windlass-openvpn@vps1"),
        ("homelab", "windlass-gre"),
        ("homelab", "named"),
        ("homelab", "fail2ban"),
        ("shim", "haproxy"),
        ("shim", "unbound"),
    ];
    let on_vps = VPS_SERVICES.map(|service| ("vps1", service));
    for (name, service) in on_vps.into_iter().chain(at_home) {
        let node = home.lab.node(name);
        let main = format!("systemctl show --value --property MainPID {service}");
        let before = node.sh(&main)?;
        ensure!(before != "0", "{service} does not run on {name}");
        node.sh(&format!("kill -KILL {before}"))?;
        eventually(&format!("{service} is killed on {name}"), || {
            let now = node.sh(&main)?;
            if now == before || now == "0" {
                bail!("it was not restarted");
            }
            works_through(home, &["vps1"])
        })?;
    }
    eventually("all services were killed", || everything_works(home))
}

fn each_kind_of_node_is_killed(home: &Home) -> Result<()> {
    for name in ["gateway", "homelab", "vps1", "shim"] {
        let node = home.lab.node(name);
        node.kill()?;
        let others: Vec<&str> = VPSS.into_iter().filter(|vps| *vps != name).collect();
        eventually(&format!("{name} is off"), || match name {
            "gateway" | "homelab" => home.vpss().try_for_each(|vps| serves_its_own(home, vps)),
            _ => works_through(home, &others),
        })?;
        node.start()?;
        eventually(&format!("{name} is back"), || everything_works(home))?;
    }
    Ok(())
}

fn home_goes_offline(home: &Home) -> Result<()> {
    home.set_line(false)?;
    for vps in home.vpss() {
        ensure!(leads_home(home, vps).is_err(), "the line is not down");
        serves_its_own(home, vps)?;
    }
    is_served_in_the_lan(home, "wiki", &["shim"])?;
    home.renumber_line("198.51.100.20")?;
    home.set_line(true)?;
    eventually("the line is back with a new address", || {
        everything_works(home)
    })
}

fn all_nodes_lose_power(home: &Home) -> Result<()> {
    home.lab.nodes().iter().try_for_each(Node::kill)?;
    // Against the order of the rolls: each node starts before those that it needs.
    home.lab.nodes().iter().rev().try_for_each(Node::start)?;
    eventually("all nodes were off", || everything_works(home))
}

#[test]
#[ignore = "lab: needs root"]
fn one_push_builds_a_home_lab_that_recovers_unaided() -> Result<()> {
    let home = Home::boot(&ALL)?;
    prepare_machines(&home)?;
    describe(&home)?;
    // This worker only writes worker.yaml: it cannot reach the LAN, and nothing is pushed yet.
    let url = home.cluster.worker()?.url().to_owned();
    let worker = DeskWorker::start(&home, &url)?;
    let start = Instant::now();
    worker.push("Build the home lab", "rolled-out")?;
    eprintln!("the first push: {} s", start.elapsed().as_secs());
    eventually("the first push", || everything_works(&home))?;
    worker.push("Change nothing", "unchanged")?;
    git_works_through_each_vps(&home)?;
    services_fit_a_small_vps(&home)?;

    drop(worker);
    each_service_is_killed(&home)?;
    each_kind_of_node_is_killed(&home)?;
    home_goes_offline(&home)?;
    all_nodes_lose_power(&home)?;

    // Nothing has drifted, and every gate of a real change passes.
    let worker = DeskWorker::start(&home, &url)?;
    worker.push("Still nothing", "unchanged")?;
    let renew = ["secret", "renew", "openvpn.gateway"];
    home.cluster.says(&renew)?.ended(0);
    worker.push("Renew the interconnect's key", "rolled-out")?;
    eventually("a new key", || everything_works(&home))
}
