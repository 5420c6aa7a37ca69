//! The tunnels: outages, new keys, and changes that must not get through.

use anyhow::{Result, ensure};

use super::fixture::{Home, LINE, address};

/// A site at home, so that every roll needs the tunnels.
fn with_wiki(names: &[&str]) -> Result<Home> {
    let home = Home::boot(names)?;
    home.add_roles("homelab", "web")?;
    home.cluster.write_site("wiki", 8090)?;
    let (everywhere, at_home) = ("{ role: web }", "{ nodes: [homelab] }");
    home.cluster
        .replace("sites/wiki.yaml", everywhere, at_home)?;
    Ok(home)
}

fn serves_wiki(home: &Home) -> Result<()> {
    home.until("every VPS serves the site at home", || {
        home.vpss().all(|vps| {
            let (ca, ip) = (home.cluster.ca().display(), vps.ip());
            let get = format!(
                "curl -fsS -m 2 --cacert {ca} --resolve wiki.example.org:443:{ip} https://wiki.example.org/"
            );
            home.as_stranger(&get)
                .is_ok_and(|page| page.contains("homelab"))
        })
    })
}

/// Every tunnel runs with the current settings, and no node has kept earlier keys.
fn is_settled(home: &Home) -> Result<()> {
    let settled = "windlass-openvpn status && ! ls /var/lib/windlass-openvpn/*/previous";
    home.until("the tunnels have settled", || {
        let mut ends = home.vpss().chain([home.interconnect()]);
        ends.all(|node| node.sh(settled).is_ok())
    })
}

fn renew(home: &Home, secrets: &[&str]) -> Result<()> {
    for secret in secrets {
        home.cluster.says(&["secret", "renew", secret])?.ended(0);
    }
    home.cluster.commit("Renew the keys").map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn tunnels_return_after_an_outage_a_new_address_and_a_crash() -> Result<()> {
    let home = with_wiki(&["gateway", "homelab", "vps1", "vps2"])?;
    let (vps1, gateway) = (home.lab.node("vps1"), home.interconnect());
    let ping = |name| format!("ping -c 1 -W 1 {}", address(name));
    ensure!(vps1.sh(&ping("homelab")).is_err(), "no NAT");
    home.add_mesh()?;
    home.rolled_out("Connect the home lab")?;
    serves_wiki(&home)?;
    home.says(&["roll", "--yes"])?.ended(0).hides("Rolled out");

    // Each pair uses its own network, and the VPSs do not meet at home.
    let proxy = vps1.sh("cat /etc/haproxy/haproxy.cfg")?;
    assert!(proxy.contains("10.83.0.2:8081") && proxy.contains("192.168.50.20:8090"));
    home.at_desk(&format!("curl -sS -m 5 http://{}/", address("vps2")))?;
    assert!(vps1.sh(&ping("vps2")).is_err());

    let log = || {
        vps1.sh("journalctl -u windlass-openvpn@home -o cat")
            .unwrap_or_default()
    };
    assert!(log().contains(LINE), "{}", log());
    home.set_line(false)?;
    home.until("vps1 gives up", || log().contains("Inactivity timeout"))?;
    assert!(vps1.sh(&ping("homelab")).is_err());
    home.set_line(true)?;
    serves_wiki(&home)?;

    let unfiltered = "the firewall keeps the VPSs out of the LAN";
    home.says(&["status"])?.hides(unfiltered);
    gateway.sh("iptables -t mangle -D WINDLASS-THROUGH -j DROP")?;
    home.says(&["status"])?.names(&[unfiltered]);
    gateway.sh("systemctl reload windlass-firewall")?;

    home.renumber_line("198.51.100.20")?;
    home.until("vps1 sees the address", || log().contains("198.51.100.20"))?;
    serves_wiki(&home)?;

    for node in [vps1, gateway] {
        node.sh("systemctl kill --signal KILL 'windlass-openvpn@*'")?;
        is_settled(&home)?;
        node.sh("cd /sys/class/net; for dev in ovpn*; do ip link delete $dev; done")?;
        node.sh("systemctl reload windlass-openvpn")?;
        is_settled(&home)?;
        node.kill()?;
        node.start()?;
        serves_wiki(&home)?;
    }
    takes_out_vps2(&home)
}

fn takes_out_vps2(home: &Home) -> Result<()> {
    home.cluster.replace(
        "nodes/vps2.yaml",
        "vpn-server, edge, web, dns-secondary",
        "",
    )?;
    home.cluster
        .replace("nodes/vps2.yaml", "home: 10.84.2.1, ", "")?;
    home.rolled_out("Take vps2 out")?;
    let left = "ls -d /sys/class/net/ovpn* /var/lib/windlass-openvpn/* 2>/dev/null; pgrep -c openvpn; true";
    assert_eq!(home.lab.node("vps2").sh(left)?, "0");
    let one = "/sys/class/net/ovpn-vps1\n/var/lib/windlass-openvpn/vps1\n1";
    assert_eq!(home.interconnect().sh(left)?, one);
    Ok(())
}

/// Rolled out from the desk. From then on the only way to homelab is the tunnel of vps1.
fn behind_one_tunnel(from_the_desk: fn(&Home) -> Result<()>) -> Result<Home> {
    let home = with_wiki(&["homelab", "vps1"])?;
    home.rolled_out("Connect the home lab")?;
    from_the_desk(&home)?;
    home.cluster
        .replace("nodes/homelab.yaml", "ssh: {", "ssh: { jump: vps1,")?;
    home.cluster.commit("Go through vps1")?;
    home.says_outside(&["roll", "--yes"])?.ended(0);
    Ok(home)
}

#[test]
#[ignore = "lab: needs root"]
fn keys_rotate_through_the_only_tunnel_in_either_order() -> Result<()> {
    let home = behind_one_tunnel(no_roll_succeeds_and_leaves_the_previous_key_valid)?;
    the_former_key_of_tls_crypt_is_handed_over(&home)?;
    let homelab = home.lab.node("homelab");
    let active = "/var/lib/windlass-openvpn/vps1/active";
    homelab.sh(&format!("cp {active} /root/before.conf"))?;

    renew(&home, &["openvpn.homelab", "openvpn.vps1"])?;
    let said = home.says_outside(&["roll", "--yes"])?;
    said.ended(0).names(&["Rolled out"]);
    is_settled(&home)?;

    // A handshake that the client abandons would keep the right keys out for a minute.
    dials_until(
        &home,
        "cat /root/before.conf",
        "tls-crypt unwrapping failed",
    )?;
    // A thief can derive the new key of tls-crypt, and gets the new CA from the repository.
    let (ca, crypt) = ("/^<ca>/,/^<.ca>/", "/^<tls-crypt>/,/^<.tls-crypt>/");
    let thief =
        format!("sed '{ca}d; {crypt}d' /root/before.conf; sed -n '{ca}p; {crypt}p' {active}");
    dials_until(&home, &thief, "VERIFY ERROR")?;

    home.cluster
        .replace("cluster.yaml", "[homelab, vps1]", "[vps1, homelab]")?;
    home.configure("openvpn", "{ vars: { port: 41195 } }")?;
    renew(&home, &["openvpn.vps1", "openvpn_crypt"])?;
    let said = home.says_outside(&["roll", "--yes"])?;
    said.ended(0).names(&["Rolled out"]);
    is_settled(&home)?;
    serves_wiki(&home)
}

/// The tunnel is down before the roll, so its own gate does not count.
fn no_roll_succeeds_and_leaves_the_previous_key_valid(home: &Home) -> Result<()> {
    let rule = "FORWARD -p udp ! --dport 53 -j DROP";
    home.on_router(&format!("iptables -I {rule}"))?;
    renew(home, &["openvpn_crypt"])?;
    let said = home.says(&["roll", "--yes"])?;
    said.names(&["Rolled back", "the previous keys are still valid"]);
    home.on_router(&format!("iptables -D {rule}"))?;
    home.cluster.git(&["revert", "--no-edit", "HEAD"])?;
    is_settled(home)?;
    serves_wiki(home)
}

/// 0.6.0 derived that key from the secret alone.
fn the_former_key_of_tls_crypt_is_handed_over(home: &Home) -> Result<()> {
    let script = "components/openvpn/windlass-openvpn";
    let now = r#"certificates "$etc/$name.terms" | LC_ALL=C sort"#;
    let key = || {
        let active = "/var/lib/windlass-openvpn/home/active";
        let digest = format!("sed -n '/^<tls-crypt>/,/^<.tls-crypt>/p' {active} | sha256sum");
        home.lab.node("vps1").sh(&digest)
    };
    for (from, to) in [(now, "# 0.6.0"), ("# 0.6.0", now)] {
        let before = key()?;
        home.cluster.replace(script, from, to)?;
        home.cluster.commit("Derive the key otherwise")?;
        let said = home.says_outside(&["roll", "--yes"])?;
        said.ended(0).names(&["Rolled out"]);
        is_settled(home)?;
        assert_ne!(key()?, before);
    }
    Ok(())
}

/// Runs a second client at home, with what `configuration` prints, until vps1 logs the refusal.
fn dials_until(home: &Home, configuration: &str, refusal: &str) -> Result<()> {
    let (homelab, vps1) = (home.lab.node("homelab"), home.lab.node("vps1"));
    let count = format!("journalctl -u windlass-openvpn@home | grep -c '{refusal}' || true");
    let before = vps1.sh(&count)?;
    homelab.sh(&format!(
        "({configuration}) | sed '/^dev/d' >/root/old.conf
        systemd-run --quiet --collect --unit old openvpn --config /root/old.conf --dev null"
    ))?;
    home.until(refusal, || vps1.sh(&count).is_ok_and(|now| now != before))?;
    homelab.sh("systemctl stop old")?;
    is_settled(home)
}

#[test]
#[ignore = "lab: needs root"]
fn the_only_tunnel_survives_bad_changes_and_keys_renewed_in_an_outage() -> Result<()> {
    let home = behind_one_tunnel(|_| Ok(()))?;
    changes_that_break_the_tunnel_are_refused_or_rolled_back(&home)?;
    home_gets_keys_that_were_renewed_while_it_was_offline(&home)
}

fn home_gets_keys_that_were_renewed_while_it_was_offline(home: &Home) -> Result<()> {
    home.set_line(false)?;
    renew(home, &["openvpn.homelab", "openvpn_crypt"])?;
    home.says_outside(&["roll", "--yes"])?
        .names(&["Rolled out", "homelab"]);
    let vps1 = home.lab.node("vps1");
    vps1.restart()?;
    home.set_line(true)?;
    // Until the handover has seen the tunnel work, it may drop it to try the new keys.
    home.until("vps1 signals that it has new keys", || {
        vps1.sh("ip -4 address show ovpn-home | grep 'inet 240'")
            .is_ok()
    })?;
    home.wait_for_tunnels()?;
    let said = home.says_outside(&["roll", "--yes"])?;
    said.ended(0).names(&["Rolled out"]);
    is_settled(home)
}

fn changes_that_break_the_tunnel_are_refused_or_rolled_back(home: &Home) -> Result<()> {
    let attempt = |message: &str| {
        home.cluster.commit(message)?;
        let said = home.says_outside(&["roll", "--yes"])?;
        home.cluster.git(&["revert", "--no-edit", "HEAD"])?;
        is_settled(home)?;
        let again = home.says_outside(&["roll", "--yes"])?;
        again.ended(0).hides("Rolled out");
        anyhow::Ok(said)
    };

    for (option, complaint) in [("pnig 5", "pnig"), ("data-ciphers ROT13", "ROT13")] {
        let vars = format!("{{ openvpn: {{ options: [{option}] }} }}");
        home.set_vars("vps1", &vars)?;
        let said = attempt("Mistype an option")?;
        said.ended(1).names(&[complaint]).hides("Rolled back");
    }

    // homelab is confirmed before the port is first tried, and must be reached again to roll back.
    home.on_router("iptables -I FORWARD -p udp --dport 53000 -j DROP")?;
    home.configure("openvpn", "{ vars: { port: 53000 } }")?;
    let said = attempt("Move to a port that the provider blocks")?;
    said.names(&["Rolled back"]);

    home.cluster
        .replace("nodes/vps1.yaml", "vpn-server, ", "")?;
    let said = attempt("Remove the tunnel that the worker needs")?;
    said.names(&["Rolled back"]);
    serves_wiki(home)
}
