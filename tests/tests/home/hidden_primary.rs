//! The primary at home, whose zones reach the secondaries through the tunnels.

use anyhow::{Result, ensure};

use super::fixture::{Home, address};

const ZONE_FILE: &str = "zones/example.org.yaml";

/// What the internet gets from the secondary.
fn public_answer(home: &Home, question: &str) -> String {
    let server = home.lab.node("vps1").ip();
    let dig = format!("dig +norec +short +time=1 +tries=1 @{server} {question}");
    home.as_stranger(&dig).unwrap_or_default()
}

#[test]
#[ignore = "lab: needs root"]
fn zones_travel_through_the_tunnel_and_catch_up_after_an_outage() -> Result<()> {
    let home = Home::boot(&["gateway", "homelab", "vps1"])?;
    home.configure("bind-secondary", "{ vars: { networks: [public] } }")?;
    home.rolled_out("A primary at home")?;
    let edge = home.lab.node("vps1");
    ensure!(public_answer(&home, "www.example.org") == edge.ip().to_string());
    let log = edge.sh("journalctl -u named -o cat --no-pager")?;
    let transfer = format!("from {}#53: Transfer status: success", address("homelab"));
    ensure!(log.contains(&transfer), "{log}");

    let servers = public_answer(&home, "example.org NS");
    ensure!(servers == "ns1.example.org.", "{servers}");
    let copy = public_answer(&home, "example.org AXFR");
    ensure!(copy.contains("Transfer failed"), "{copy}");

    refuses_mistakes(&home)?;
    catches_up(&home)
}

fn refuses_mistakes(home: &Home) -> Result<()> {
    let undo = ["reset", "--quiet", "--hard", "HEAD~1"];
    let unknown = "vars: { bind-primary: { zone: 'notify-sauce 192.168.50.20;' } }\n";
    home.cluster.append(ZONE_FILE, unknown)?;
    let said = home.roll("Misspell an option")?.ended(1);
    said.names(&["unknown option 'notify-sauce'", ZONE_FILE]);
    home.cluster.git(&undo)?;

    // Valid, but the primary can no longer send the zone.
    let record = "  - { name: lost, type: TXT, value: lost }\n";
    home.cluster.append(ZONE_FILE, record)?;
    let template = "components/bind-primary/named.conf.tera";
    let allowed = "allow-transfer { key \"xfer\";";
    home.cluster
        .replace(template, allowed, "allow-transfer { none;")?;
    // The component's own tests would refuse this sooner.
    let tests = ["rm", "-rq", "components/bind-primary/tests"];
    home.cluster.git(&tests)?;
    let said = home.roll("Forbid transfers")?;
    said.names(&["Rolled back", "is behind"]);
    ensure!(public_answer(home, "lost.example.org TXT").is_empty());
    home.cluster.git(&undo).map(drop)
}

/// The zone changes while the line is down, and the secondary restarts meanwhile.
fn catches_up(home: &Home) -> Result<()> {
    let (primary, secondary) = (home.lab.node("homelab"), home.lab.node("vps1"));
    home.set_line(false)?;
    secondary.restart()?;
    home.until("the secondary serves its copy", || {
        public_answer(home, "www.example.org") == secondary.ip().to_string()
    })?;
    // Without NOTIFY, as if every one had been lost.
    primary.sh(
        "iptables -I OUTPUT -d 10.84.0.0/16 -p udp --dport 53 -j DROP
         iptables -I OUTPUT -d 10.84.0.0/16 -p tcp --dport 53 -j DROP
         zone=/etc/bind/zones/example.org.db
         serial=$(awk '$3 == \"serial\" { print $1 }' $zone)
         sed -i \"s/$serial/$((serial + 1))/\" $zone; echo 'late TXT late' >>$zone; rndc reload",
    )?;
    home.until("the secondary has failed to reach the primary", || {
        let failed = "journalctl -b -u named -o cat | grep -q 'refresh: '";
        secondary.sh(failed).is_ok()
    })?;
    home.set_line(true)?;
    home.wait_for_tunnels()?;
    home.until("the secondary has the change", || {
        public_answer(home, "late.example.org TXT") == "\"late\""
    })
}
