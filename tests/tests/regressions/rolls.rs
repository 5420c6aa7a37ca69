//! The policy, crashes, several workers, and what the comparison costs.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use jiff::Timestamp;
use rusqlite::Connection;
use windlass_engine::roll::{JournalEntry, RollEvent, TurnAction};
use windlass_tests::broker::Broker;
use windlass_tests::cluster::{Said, Worker};
use windlass_tests::lab::wait_until;

use super::fixture::Trial;

const OPEN_DATABASE: &str = "var firewall allow '[{ port: 3306, from: \"::/0\" }]'";
const ENTRY: &str = "port-opened 3306 public6";

fn journal(trial: &Trial) -> Result<Connection> {
    Ok(Connection::open(
        trial.cluster.dir().join("cli-state/rolls.db"),
    )?)
}

#[test]
#[ignore = "lab: needs root"]
fn policy_accepts_exactly_what_it_names_and_warns_by_default() -> Result<()> {
    let trial = Trial::rolled_out()?;
    trial.edit(OPEN_DATABASE)?;
    let said = trial.roll()?.ended(1);
    println!("{said}");
    said.names(&["regression on homelab", "windlass roll --accept", ENTRY]);
    trial.edit("policy accept '[port 3306]'")?;
    trial
        .roll()?
        .ended(1)
        .names(&["cluster.yaml:", "names no regression"]);
    // An entry lifts the quarantine, and covers neither another node nor another network.
    trial.edit(&format!(
        "policy accept '[{ENTRY} on homelab, port-opened 3306 public]'"
    ))?;
    trial.roll()?.ended(1).names(&["regression on vps1"]);
    trial.edit(&format!("policy accept '[{ENTRY}]'"))?;
    trial.roll()?.ended(0).hides("regression");

    trial.edit_base("sed -i /on_regression/d cluster.yaml; on_vps1 haproxy 'timeout: 300ms'")?;
    trial
        .roll()?
        .ended(0)
        .names(&["warning: turn of vps1: regression `slow-client"]);
    // What was broken before is not held against the next commit.
    trial.edit("policy on_regression refuse; var haproxy maxconn 900")?;
    trial.roll()?.ended(0).hides("regression");
    time_added_to_a_turn_is_under_a_second(&trial)
}

/// Kills a roll in a node's turn, changes the stored plan by an SQL expression, and resumes it.
fn resumed(trial: &Trial, node: &str, plan: &str) -> Result<Said> {
    trial.cluster.until_turn(trial.lab.node(node))?.kill()?;
    let update = format!("UPDATE roll SET plan = {plan} WHERE outcome IS NULL");
    assert_eq!(journal(trial)?.execute(&update, [])?, 1);
    trial.roll()
}

#[test]
#[ignore = "lab: needs root"]
fn crash_keeps_the_baseline_and_a_missing_one_is_only_reported() -> Result<()> {
    let trial = Trial::rolled_out()?;
    trial.edit_base(OPEN_DATABASE)?;
    resumed(&trial, "homelab", "plan")?
        .ended(1)
        .names(&["An unfinished roll", ENTRY]);

    // Another machine cannot judge the turn under way, and takes its own baseline for the next.
    let elsewhere = r#"replace(plan, 'vantage\":\"', 'vantage\":\"other ')"#;
    trial.edit_base("record new A 10.0.0.1; var haproxy timeout 300ms")?;
    let words = [
        "turn of homelab: not compared from the worker",
        "- slow-client",
    ];
    resumed(&trial, "homelab", elsewhere)?
        .ended(1)
        .names(&words);

    trial.edit_base("on_vps1 haproxy 'timeout: 310ms'")?;
    let unreadable = "replace(plan, '# baseline', '# other')";
    resumed(&trial, "vps1", unreadable)?
        .ended(0)
        .names(&["there is no baseline"]);
    Ok(())
}

fn report_of(worker: &Worker, commit: &str) -> Result<String> {
    let has_ended = || worker.report(commit).is_ok_and(|report| report.is_some());
    wait_until(Duration::from_secs(150), has_ended).with_context(|| worker.log_tail(40))?;
    Ok(worker.report(commit)?.context("a report")?.text)
}

#[test]
#[ignore = "lab: needs root"]
fn workers_compare_alone_and_with_the_baseline_of_one_that_died() -> Result<()> {
    let trial = Trial::rolled_out()?;
    let commit = trial.edit_base(OPEN_DATABASE)?;
    trial.cluster.push()?;
    let report = report_of(&trial.cluster.worker()?, &commit)?;
    assert!(report.contains(ENTRY), "{report}");

    let broker = Broker::start()?;
    let commit = trial.edit_base("var haproxy timeout 300ms")?;
    trial.cluster.push()?;
    let mut first = trial.cluster.one_of_several(&broker, "v1", 1)?;
    first.until("vps1", "must stay healthy")?;
    first.kill()?;
    let second = trial.cluster.one_of_several(&broker, "v1", 2)?;
    let report = report_of(&second, &commit)?;
    assert!(
        report.contains("regression on vps1") && report.contains("- slow-client"),
        "{report}"
    );
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn one_command_accepts_what_was_reported_for_one_commit() -> Result<()> {
    let trial = Trial::rolled_out()?;
    let accept = || trial.cluster.says(&["roll", "--accept", "--yes"]);
    let harm = "record shop A $NET.99; backend 'http-request deny if METH_POST'";
    trial.edit(harm)?;
    accept()?.ended(2).names(&["nothing to accept"]);
    let refused = trial.roll()?.ended(1);
    println!("{refused}");
    refused.names(&["WL433", "WL121", "windlass roll --accept"]);
    // The regression was not reported yet.
    let rolled_back = accept()?.ended(1);
    println!("{rolled_back}");
    rolled_back.names(&["request-refused POST", "No site is down"]);
    accept()?.ended(0).names(&["Accepted for", "Rolled out"]);
    trial.edit_base(":")?;
    trial.roll()?.ended(0);

    let commit = trial.edit("record shop A $NET.99")?;
    trial.roll()?.ended(1).names(&["WL433"]);
    trial.cluster.push()?;
    let worker = trial.cluster.worker()?;
    let report = report_of(&worker, &commit)?;
    assert!(report.contains("windlass accept"), "{report}");
    worker.says(&["accept", "0000000"])?.ended(2);
    worker.says(&["accept", &commit[..7]])?.ended(0);
    let is_out = || report_of(&worker, &commit).is_ok_and(|text| text.contains("Rolled out"));
    wait_until(Duration::from_secs(150), is_out).with_context(|| worker.log_tail(40))?;
    drop(worker);

    // The last sentence follows a visitor's way, also over IPv6.
    trial
        .lab
        .node("vps2")
        .sh("ip -6 address flush dev host0 scope global")?;
    trial.edit(OPEN_DATABASE)?;
    trial.roll()?.ended(1).names(&["Degraded: vps2"]);
    Ok(())
}

/// In seconds, of each turn of the latest roll. The comparison is a part of this step.
fn soak_times(trial: &Trial) -> Result<Vec<f64>> {
    let journal = journal(trial)?;
    let newest = "SELECT entry FROM roll_entry WHERE roll = (SELECT max(id) FROM roll) ORDER BY id";
    let (mut times, mut began) = (Vec::new(), Timestamp::now());
    for entry in journal
        .prepare(newest)?
        .query_map([], |row| row.get::<_, String>(0))?
    {
        let JournalEntry { at, event } = serde_json::from_str(&entry?)?;
        match event {
            RollEvent::Begun { .. } => began = at,
            RollEvent::Done {
                act: TurnAction::Soak,
                ..
            } => times.push(at.duration_since(began).as_secs_f64()),
            _ => {}
        }
    }
    Ok(times)
}

fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

fn time_added_to_a_turn_is_under_a_second(trial: &Trial) -> Result<()> {
    let (mut soaks, mut rolls) = ([vec![], vec![]], [vec![], vec![]]);
    for round in 0..6 {
        let mode = round % 2;
        let policy = ["ignore", "refuse"][mode];
        trial.edit_base(&format!(
            "policy on_regression {policy}; var haproxy maxconn 10{round}0"
        ))?;
        let began = Instant::now();
        trial.roll()?.ended(0).hides("not compared");
        rolls[mode].push(began.elapsed().as_secs_f64());
        soaks[mode].extend(soak_times(trial)?);
    }
    let [without, with] = soaks.map(|mut times| median(&mut times));
    let rolls = rolls.map(|mut times| median(&mut times));
    println!("medians without and with: soak {without:.2} s, {with:.2} s; roll {rolls:.2?} s");
    assert!(with - without < 1.0);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn maintenance_closes_and_reopens_a_site() -> Result<()> {
    let trial = Trial::rolled_out()?;
    let says = |words: &[&str]| trial.cluster.says(words);
    let visit = |request: &str| {
        trial
            .lab
            .node("vps1")
            .sh(&format!("curl -sik --connect-to ::127.0.0.1: {request}"))
    };
    let www = "https://www.example.org/";

    trial.edit_base("backend 'http-request return status 503'")?;
    says(&["diff", "base"])?.names(&["WL437", "closed: true"]);
    let said = trial.roll()?.ended(1);
    println!("{said}");
    said.names(&["vars.haproxy.backend"])
        .hides("this port")
        .hides("Reloading");

    trial.edit_base("close_www; sed -i s/route.closed/false/ $HAPROXY")?;
    says(&["check"])?
        .ended(1)
        .names(&["ignores", "component update haproxy"]);

    trial.edit_base("close_www")?;
    trial.roll()?.ended(0).hides("regression");
    let page = visit(www)?;
    assert!(
        page.contains(" 503") && page.contains("Back at noon"),
        "{page}"
    );
    assert!(visit("https://shop.example.org/")?.contains("HTTP/2 200"));
    let challenge = format!("--path-as-is {www}.well-known/acme-challenge/");
    assert!(!visit(&format!("{challenge}token"))?.contains("Back at noon"));
    assert!(visit(&format!("{challenge}../../"))?.contains("Back at noon"));

    // The application may stop while the site is closed, but must run for it to reopen.
    trial.edit("stop_www")?;
    trial.roll()?.ended(0);
    let status = says(&["status", "--full"])?;
    println!("{status}");
    trial.edit_base("stop_www")?;
    trial.roll()?.ended(1).names(&["answered 503"]);
    trial.edit_base(":")?;
    trial.roll()?.ended(0).hides("regression");
    assert!(visit(www)?.contains("HTTP/2 200"));

    trial.edit("hide_start_pages")?;
    let said = trial.roll()?.ended(1);
    println!("{said}");
    said.names(&["- site-broken", "# the same for"])
        .hides("slow-client");

    trial.edit_base("drop_edge; var sshd port 2222")?;
    says(&["diff", "base"])?
        .names(&["WL435", "retired: soon"])
        .hides("running for");
    let said = trial.roll()?.ended(1);
    println!("{said}");
    said.names(&["WL435", "WL273", "accept it with"]);
    status.ended(0).names(&["closed"]);
    Ok(())
}
