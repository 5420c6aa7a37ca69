//! The resolver and the shim at home, as a client in the LAN sees them.

use std::fs;
use std::process::{Child, Stdio};

use anyhow::{Context as _, Result, ensure};

use super::fixture::{Home, address};

const RESOLVER: &str = "192.168.50.53";
const UNDO: [&str; 4] = ["reset", "--quiet", "--hard", "HEAD~1"];

/// The home router's resolver. All it knows is a signed root zone with one forged record.
struct Upstream {
    named: Child,
    anchor: String,
}

impl Upstream {
    fn start(home: &Home) -> Result<Self> {
        let dir = home.cluster.dir().join("upstream");
        fs::create_dir(&dir)?;
        let root = "$TTL 60\n. SOA root. root. 1 3600 900 1209600 60\n. NS root.\nroot. A 192.168.50.1\n\
                    root-servers.net. A 192.0.2.1\nforged.example.com. A 192.0.2.2\n\
                    example.org. NS ns1.example.net.\n\
                    example.org. DS 4711 13 2 49FD46E6C4B45C55D4AC69CBD3CD34AC1AFE51DE3C2F4D3C2F4D3C2F4D3C2F4D\n";
        fs::write(dir.join("root"), root)?;
        let shown = dir.display();
        let config = format!(
            "controls {{ }}; zone \".\" {{ type primary; file \"root.signed\"; }};
             options {{ directory \"{shown}\"; pid-file none; session-keyfile none; listen-on {{ 192.168.50.1; }};
               listen-on-v6 {{ none; }}; dnssec-validation no; notify no; }};"
        );
        fs::write(dir.join("named.conf"), config)?;
        let anchor = home.on_router(&format!(
            "cd {shown}; key=$(dnssec-keygen -q -a ECDSAP256SHA256 -f KSK .); cat $key.key >>root
             dnssec-signzone -q -z -o . root >/dev/null; sed -i s/192.0.2.2/192.0.2.66/ root.signed
             dnssec-dsfromkey $key.key"
        ))?;
        let named = home
            .enter("router")
            .args(["setpriv", "--pdeathsig", "KILL", "named", "-g", "-n1", "-c"])
            .arg(dir.join("named.conf"))
            .stderr(Stdio::null())
            .spawn()
            .context("bind9 is installed by scripts/setup.sh")?;
        Ok(Self { named, anchor })
    }

    /// `more` continues the list `extra`.
    fn configure(&self, home: &Home, more: &str) -> Result<()> {
        let extra = format!("extra: ['trust-anchor: \"{}\"'{more}]", self.anchor);
        let vars = format!("{{ vars: {{ forwarders: [192.168.50.1], {extra} }} }}");
        home.configure("home-dns", &vars)
    }
}

impl Drop for Upstream {
    fn drop(&mut self) {
        drop(self.named.kill());
        drop(self.named.wait());
    }
}

fn resolve(home: &Home, question: &str) -> String {
    let dig = format!("dig +time=2 +tries=1 @{RESOLVER} {question}");
    home.at_desk(&dig).unwrap_or_default()
}

/// The page that a browser at the desk gets, and the address that it got it from.
fn visit(home: &Home, site: &str) -> Result<(String, String)> {
    let host = format!("{site}.example.org");
    let proxy = resolve(home, &format!("+short {host}"));
    let page = home.at_desk(&format!(
        "curl -sSf -m 5 --cacert {} --resolve {host}:443:{proxy} https://{host}/",
        home.cluster.ca().display()
    ))?;
    Ok((page, proxy))
}

fn wiki_is_local(home: &Home) -> bool {
    visit(home, "wiki")
        .is_ok_and(|(page, proxy)| page.contains("wiki on homelab") && proxy == address("shim"))
}

#[test]
#[ignore = "lab: needs root"]
fn clients_at_home_take_the_short_way_to_every_site() -> Result<()> {
    let home = Home::boot(&["homelab", "vps1", "shim"])?;
    let upstream = Upstream::start(&home)?;
    describe(&home)?;
    upstream.configure(&home, "")?;
    let said = home.roll("Forget the proxy")?.ended(1);
    said.names(&["a node with the role shim runs no proxy"]);
    home.configure("haproxy", "{ on: { roles: [edge, shim] } }")?;
    home.rolled_out("Split DNS")?;

    ensure!(wiki_is_local(&home), "{:?}", visit(&home, "wiki"));
    let (page, proxy) = visit(&home, "www")?;
    ensure!(page.contains("www on vps1") && proxy == address("vps1"));
    let public = home.lab.node("vps1").ip().to_string();
    let outside = home.as_stranger(&format!("dig +short @{public} wiki.example.org"))?;
    ensure!(outside == public, "{outside}");
    for (question, part) in [
        ("wiki.example.org MX", "mail.example.net."),
        ("example.org DS", "4711 13 2"),
        ("root-servers.net", " ad;"),
        ("forged.example.com", "SERVFAIL"),
    ] {
        let answer = resolve(&home, question);
        ensure!(answer.contains(part), "{answer}");
    }

    refuses_mistakes(&home, &upstream)?;
    drop(upstream);
    recovers_without_a_line(&home)
}

/// The resolver shares its machine with the primary, on a second address.
fn describe(home: &Home) -> Result<()> {
    let (cluster, primary) = (&home.cluster, home.lab.node("homelab"));
    primary.sh(&format!(
        "sed -i '/^Gateway=/i Address={RESOLVER}/24' /etc/systemd/network/10-host0.network
         ip address add {RESOLVER}/24 dev host0"
    ))?;
    let networks = "networks: { lan: 192.168.50.48/28,";
    cluster.replace("cluster.yaml", "networks: {", networks)?;
    let addresses = format!("addresses: {{ lan: {RESOLVER},");
    cluster.replace("nodes/homelab.yaml", "addresses: {", &addresses)?;
    let vars = "{ bind-primary: { networks: [home] }, home-dns: { listen: [lan] } }";
    home.set_vars("homelab", vars)?;
    home.add_component("home-dns")?;
    home.add_roles("homelab", "web, home-dns")?;
    home.add_roles("shim", "shim")?;
    cluster.replace("sites/www.yaml", "role: web", "role: edge")?;
    cluster.write_site("wiki", 8090)?;
    cluster.replace("sites/wiki.yaml", "role: web", "nodes: [homelab]")?;
    let mail = "  - { name: wiki, type: MX, value: 10 mail.example.net. }\n";
    cluster.append("zones/example.org.yaml", mail)
}

fn refuses_mistakes(home: &Home, upstream: &Upstream) -> Result<()> {
    upstream.configure(home, ", 'cache-min-tll: 30'")?;
    let said = home.roll("Misspell an option")?.ended(1);
    said.names(&["unknown keyword 'cache-min-tll'"]);
    home.cluster.git(&UNDO)?;

    upstream.configure(home, ", 'local-zone: wiki.example.org. always_nxdomain'")?;
    let said = home.roll("Block a site by accident")?;
    said.names(&["Rolled back", "sites resolve to their proxies"]);
    ensure!(wiki_is_local(home), "{:?}", visit(home, "wiki"));
    home.cluster.git(&UNDO).map(drop)
}

fn recovers_without_a_line(home: &Home) -> Result<()> {
    home.set_line(false)?;
    let machine = home.lab.node("homelab");
    machine.sh("systemctl kill --signal=KILL unbound")?;
    home.until("the killed resolver is back", || wiki_is_local(home))?;
    machine.restart()?;
    // The test's application is not enabled at boot.
    machine.sh("systemctl start hello@wiki")?;
    home.until("the restarted resolver is back", || wiki_is_local(home))
}
