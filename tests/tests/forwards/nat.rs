//! UDP forwards. The client keeps its source port, so every change must reach a flow that exists.

use std::fs;

use anyhow::Result;

use super::fixture::{CLIENT, OTHER_CLIENT, Trial};

#[test]
#[ignore = "lab: needs root"]
fn a_udp_flow_follows_every_change_of_its_forward() -> Result<()> {
    let trial = Trial::new(&["vps1"], &["nat"])?;
    let vps1 = trial.node("vps1");
    let (first, second) = (format!("7001 {}", vps1.ip()), format!("7002 {}", vps1.ip()));
    vps1.sh("sysctl net.ipv4.ip_forward=0")?;
    // Flows do not expire meanwhile.
    let sysctl = "components: { base: { vars: { sysctl+: {\n  \
        -net.netfilter.nf_conntrack_udp_timeout: 900, -net.netfilter.nf_conntrack_udp_timeout_stream: 900 } } } }\n";
    trial.cluster.append("cluster.yaml", sysctl)?;
    trial.forward("game", "[700, 700/udp, 800-810/udp]", 7001, "")?;
    trial.roll()?;
    for port in ["700", "700/udp", "805/udp"] {
        trial.expect("vps1", port, &first)?;
    }

    trial.forward("game", "[700/udp, 800-810/udp]", 7002, "")?;
    trial.roll()?;
    trial.expect("vps1", "700/udp", &second)?;
    trial.expect("vps1", "805/udp", &second)?;
    assert_eq!(trial.answer(OTHER_CLIENT, "vps1", "700/udp"), second);

    trial.forward("game", "700/udp", 7009, "")?;
    let caught = trial.try_roll()?.ended(1);
    caught.names(&["Rolled back", "homelab serves port 7009/udp"]);
    trial.expect("vps1", "700/udp", &second)?;
    assert_eq!(trial.answer(OTHER_CLIENT, "vps1", "700/udp"), second);

    trial.forward("game", "700/udp", 7002, &format!("allow: [{CLIENT}]"))?;
    trial.roll()?;
    assert_eq!(trial.answer(OTHER_CLIENT, "vps1", "700/udp"), "");
    assert_eq!(trial.answer(CLIENT, "vps1", "805/udp"), "");
    vps1.kill()?;
    vps1.start()?;
    trial.expect("vps1", "700/udp", &second)?;

    trial.remove_forward("game")?;
    fs::remove_dir_all(trial.cluster.checkout().join("components/nat"))?;
    trial.roll()?;
    assert_eq!(vps1.sh("conntrack -L -p udp --dst-nat")?, "");
    assert_eq!(vps1.sh("sysctl --values net.ipv4.ip_forward")?, "0");
    assert_eq!(trial.answer(CLIENT, "vps1", "700/udp"), "");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn udp_over_ipv6_is_refused_until_the_owner_turns_forwarding_on() -> Result<()> {
    let trial = Trial::new(&["vps1"], &["nat"])?;
    let vps1 = trial.node("vps1");
    vps1.sh("ip address add 2001:db8::11/64 dev host0 nodad; ip6tables -P FORWARD DROP")?;
    // The target is no node. It is the clients' machine, at another address.
    let addresses =
        "for host in 7 50; do ip address add 2001:db8::$host/64 dev br-lab nodad || exit; done";
    trial.outside(addresses)?.ended(0);
    let forward = "listen: 700/udp\non: { role: edge }\nto: { address: '2001:db8::50', port: 7001 }\n\
        vars: { nat: { probe: false } }\n";
    trial.cluster.write("forwards/game.yaml", forward)?;
    let refused = trial.try_roll()?.ended(1).hides("Rolled back");
    refused.names(&["needs `net.ipv6.conf.all.forwarding: 1`"]);

    let sysctl =
        "components: { base: { vars: { sysctl+: { net.ipv6.conf.all.forwarding: 1 } } } }\n";
    trial.cluster.append("cluster.yaml", sysctl)?;
    trial.roll()?;
    let said = trial.outside(
        "timeout 20 socat UDP6-RECVFROM:7001,bind=[2001:db8::50] 'SYSTEM:read -r _; echo $SOCAT_PEERADDR' &
         timeout 20 sh -c 'until echo | socat -t 2 - UDP6:[2001:db8::11]:700,bind=[2001:db8::7] | grep .; do sleep 0.1; done'",
    )?;
    said.ended(0).names(&["0000:0011]"]);
    Ok(())
}
