//! Releases that pass their health check and fail their visitors, on three nodes.

use anyhow::{Context as _, Result, ensure};
use windlass_tests::applications::{Platform, Writers};
use windlass_tests::cluster::Report;

const SITE: &str = "sites/shop.yaml";

/// `good` is the version that runs, before and after.
pub fn their_failures_stop_or_undo_a_release(platform: &Platform, good: &str) -> Result<()> {
    let cluster = &platform.cluster;
    // The counter reports a request as hanging after five seconds.
    cluster.replace(
        "cluster.yaml",
        "min_healthy_time: 1s",
        "min_healthy_time: 8s",
    )?;
    cluster.append(SITE, "timeout: 9s\ntraffic: { warm_up: 2s }\n")?;
    platform.push_shop(&["typo", "hang", "reset", "known-typo", "late-typo"])?;
    platform.rolled_out("Soak for longer")?;
    let writers = Writers::at(platform, "shop", "orders/g")?;
    writers.unharmed(platform, "nothing")?;
    a_typo_is_stopped_at_the_first_node(platform, good)?;
    other_faults_are_stopped(platform, good)?;
    an_accepted_typo_raises_an_alert(platform, good)?;
    drop(writers);
    a_quiet_roll_is_undone_automatically(platform, good)?;
    cluster.replace(
        "cluster.yaml",
        "min_healthy_time: 8s",
        "min_healthy_time: 1s",
    )?;
    platform.retag(good)?;
    platform.push("Soak briefly again").map(drop)
}

fn in_one_line(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn is_rolled_back(report: &Report, words: &[&str]) -> Result<()> {
    println!("{}", report.text);
    let text = in_one_line(&report.text);
    let has_words = words.iter().all(|words| text.contains(words));
    ensure!(
        report.outcome == "rolled-back" && has_words,
        "{words:?}: {text}"
    );
    Ok(())
}

fn a_typo_is_stopped_at_the_first_node(platform: &Platform, good: &str) -> Result<()> {
    let report = platform.outcome(&platform.retag("typo")?)?;
    let words = [
        "requests for POST /orders/* of shop failed on vps1, against 0 of ",
        "KeyError('price')",
        "windlass app logs shop --failed",
        "windlass accept",
    ];
    is_rolled_back(&report, &words)?;
    let roll = format!("/clusters/demo/rolls/{}", report.value["id"]);
    for path in ["/", &roll, "/clusters/demo/history", "/api/v1/clusters"] {
        let body = platform.worker.get(path)?;
        ensure!(
            !body.contains("KeyError") && !body.contains("/orders"),
            "{path}: {body}"
        );
    }
    platform.serves(good)?;
    let logs = platform
        .cluster
        .says(&["app", "logs", "shop", "--failed"])?;
    logs.ended(0).names(&["KeyError('price')"]);
    Ok(())
}

/// Each follows a rollback at once, whose failures must not excuse it.
fn other_faults_are_stopped(platform: &Platform, good: &str) -> Result<()> {
    let readers = Writers::reading(platform, "shop", "items/c")?;
    let report = platform.outcome(&platform.retag("reset")?)?;
    is_rolled_back(&report, &["requests for GET /items/* of shop failed"])?;
    drop(readers);

    let more =
        Vec::from_iter((0..4).map(|it| Writers::at(platform, "shop", &format!("orders/d{it}"))));
    let report = platform.outcome(&platform.retag("hang")?)?;
    is_rolled_back(&report, &["requests for POST /orders/* of shop failed"])?;
    drop(more);

    platform.retag(good)?;
    let rule = "vars: { haproxy: { backend: 'http-request deny deny_status 503 if { path_beg /orders/ }' } }\n";
    platform.cluster.append(SITE, rule)?;
    let report = platform.push("Deny the wrong path")?;
    is_rolled_back(
        &report,
        &["requests for POST /orders/* of shop failed", SITE],
    )?;
    platform.cluster.replace(SITE, rule, "")?;
    ensure!(
        !platform.worker.log()?.contains("have failed"),
        "a rolled-back release has raised an alert"
    );
    Ok(())
}

/// Waits until `status` has these words, and returns all of it.
fn status_with(platform: &Platform, words: &str) -> Result<String> {
    let mut text = String::new();
    let shown = platform.until(&format!("status has {words:?}"), || {
        text = platform
            .worker
            .status(&[])
            .map(|it| it.out)
            .unwrap_or_default();
        in_one_line(&text).contains(words)
    });
    shown.with_context(|| text.clone())?;
    Ok(text)
}

fn an_accepted_typo_raises_an_alert(platform: &Platform, good: &str) -> Result<()> {
    let (worker, commit) = (&platform.worker, platform.retag("known-typo")?);
    is_rolled_back(&platform.outcome(&commit)?, &["- requests-failing shop"])?;
    worker.says(&["accept", &commit[..7]])?.ended(0);
    platform.serves("known-typo")?;
    let named = format!(
        "requests for POST /orders/* of shop have failed since the release {}",
        &commit[..7]
    );
    let status = status_with(platform, &named)?;
    println!("{status}");
    let full = worker.status(&["--full"])?.ended(1).hides("All healthy");
    ensure!(in_one_line(&full.out).contains(&named), "{full}");
    traffic_is_shown(platform)?;

    let command = status
        .lines()
        .find_map(|line| line.split_once("windlass app rollback"));
    let (_, rest) = command.context("the alert has no command")?;
    let words = Vec::from_iter(
        ["app", "rollback"]
            .into_iter()
            .chain(rest.split_whitespace()),
    );
    platform.cluster.says(&words)?.ended(0);
    platform.serves(good)?;
    status_with(platform, "All healthy")?;
    let alerts = worker
        .log()?
        .matches("have failed since the release")
        .count();
    ensure!(alerts == 1, "{alerts} alerts");
    Ok(())
}

fn traffic_is_shown(platform: &Platform) -> Result<()> {
    let worker = &platform.worker;
    println!(
        "{}",
        worker.on_its_machine(&["traffic", "shop"])?.ended(0).out
    );
    // The checkout has no history, and reads the edges' logs.
    let words = ["traffic", "shop", "--format", "json"];
    for said in [
        worker.on_its_machine(&words)?,
        platform.cluster.says(&words)?,
    ] {
        let site = &said.ended(0).json()?["sites"][0];
        ensure!(site["failing"][0]["route"] == "POST /orders/*", "{site}");
        ensure!(site["failures"].as_u64() > Some(50), "{site}");
        ensure!(
            !site.to_string().contains("/health"),
            "probes are counted: {site}"
        );
    }
    let metrics = worker.get("/metrics")?;
    ensure!(metrics.contains(r#"windlass_site_failures_total{cluster="demo",site="shop"} "#));
    let page = worker.get("/clusters/demo/applications/shop/traffic")?;
    for words in [r#"class="release""#, r#"class="rollback""#, "failed</em>"] {
        ensure!(page.contains(words), "{words}: {page}");
    }
    ensure!(
        !(metrics + &page + &worker.get("/")?).contains("/orders"),
        "routes need a sign-in"
    );
    Ok(())
}

fn a_quiet_roll_is_undone_automatically(platform: &Platform, good: &str) -> Result<()> {
    platform
        .cluster
        .replace(SITE, "warm_up: 2s", "warm_up: 2s, roll_back: true")?;
    let report = platform.outcome(&platform.retag("late-typo")?)?;
    ensure!(report.outcome == "rolled-out", "{}", report.text);
    let writers = Writers::at(platform, "shop", "orders/e")?;
    platform.serves(good)?;
    drop(writers);
    let writers = Writers::at(platform, "shop", "orders/f")?;
    platform
        .cluster
        .append("cluster.yaml", "# Another commit.\n")?;
    platform.push("Leave the release out")?;
    platform.serves(good)?;
    writers.unharmed(platform, "a later commit")
}
