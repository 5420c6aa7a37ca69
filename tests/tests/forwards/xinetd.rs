//! Forwards by xinetd, and moving a port between it and HAProxy.

use anyhow::Result;

use super::fixture::{CLIENT, OTHER_CLIENT, Trial};

const BY: &str = "by: xinetd";

fn rolled_out() -> Result<(Trial, String)> {
    let trial = Trial::new(&["vps1"], &["xinetd"])?;
    trial.set_roles("vps1", "edge, xinetd")?;
    trial.forward("git", "2222", 22, BY)?;
    trial.forward("who", "700", 7001, BY)?;
    trial.roll()?;
    let edge = trial.node("vps1").ip().to_string();
    Ok((trial, edge))
}

fn listener(trial: &Trial, port: u16) -> Result<String> {
    let programs = format!("ss -Hltnp 'sport = :{port}' | cut -s -d '\"' -f 2 | sort -u");
    trial.node("vps1").sh(&programs)
}

#[test]
#[ignore = "lab: needs root"]
fn xinetd_forwards_recovers_and_lets_no_bad_change_through() -> Result<()> {
    let (trial, edge) = rolled_out()?;
    let vps1 = trial.node("vps1");
    assert_eq!(trial.ssh(CLIENT, "vps1", "root")?.ended(0).out, edge);
    let again = trial.cluster.says(&["roll", "--yes"])?;
    again.ended(0).hides("Rolled out");

    vps1.sh("systemctl kill --signal=KILL windlass-xinetd@700")?;
    trial.expect("vps1", "700", &format!("7001 {edge}"))?;
    vps1.kill()?;
    vps1.start()?;
    trial.expect("vps1", "700", &format!("7001 {edge}"))?;

    let typo = format!("{BY}\nvars: {{ xinetd: {{ lines: ['acess_times = 6:00-22:00'] }} }}");
    trial.forward("who", "700", 7001, &typo)?;
    let refused = trial.try_roll()?.ended(1).hides("Rolled back");
    refused.names(&["bad service attribute: acess_times"]);

    trial.forward("who", "700", 7009, BY)?;
    let caught = trial.try_roll()?.ended(1);
    caught.names(&["Rolled back", "homelab serves port 7009/tcp"]);
    trial.expect("vps1", "700", &format!("7001 {edge}"))?;

    let allow = format!("{BY}\nallow: [192.0.2.0/24, {CLIENT}]");
    trial.forward("who", "700", 7002, &allow)?;
    trial.roll()?;
    trial.expect("vps1", "700", &format!("7002 {edge}"))?;
    assert_eq!(trial.answer(OTHER_CLIENT, "vps1", "700"), "");

    vps1.sh("systemd-run --quiet socat TCP-LISTEN:701,fork PIPE")?;
    trial.forward("taken", "701", 7001, BY)?;
    let blocked = trial.try_roll()?.hides("Rolled");
    blocked.names(&["socat has port 701/tcp, which forwards/taken.yaml takes"]);
    trial.remove_forward("taken")?;

    ports_move_between_xinetd_and_haproxy_in_one_roll(&trial, &edge)
}

fn ports_move_between_xinetd_and_haproxy_in_one_roll(trial: &Trial, edge: &str) -> Result<()> {
    trial.forward("who", "700", 7002, "")?;
    trial.roll()?;
    assert_eq!(listener(trial, 700)?, "haproxy");
    trial.expect("vps1", "700", &format!("7002 {edge}"))?;

    // One port each way, forward and in the rollback.
    trial.forward("who", "700", 7001, BY)?;
    trial.forward("git", "2222", 23, "vars: { haproxy: { probe: true } }")?;
    let caught = trial.try_roll()?.ended(1);
    caught.names(&["Rolled back", "homelab serves port 23/tcp"]);
    trial.expect("vps1", "700", &format!("7002 {edge}"))?;
    assert_eq!(listener(trial, 2222)?, "xinetd");

    trial.forward("git", "2222", 22, "vars: { haproxy: { probe: true } }")?;
    trial.roll()?;
    assert_eq!(listener(trial, 700)?, "xinetd");
    assert_eq!(listener(trial, 2222)?, "haproxy");
    assert_eq!(trial.ssh(CLIENT, "vps1", "root")?.ended(0).out, edge);

    trial.forward("who", "700", 7001, "")?;
    trial.set_roles("vps1", "edge")?;
    trial.roll()?;
    trial.expect("vps1", "700", &format!("7001 {edge}"))?;
    let left = "pgrep -x xinetd; find /etc/systemd/system -name 'windlass-xinetd*'";
    assert_eq!(trial.node("vps1").sh(left)?, "");
    Ok(())
}
