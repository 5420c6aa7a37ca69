//! The edge's requests reach the journal beside rsyslog, and those that do not are reported.

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::{Client, Cluster, DOMAIN, Kept};
use windlass_tests::lab::{Base, Lab, LabSpec, wait_until};

use super::fixture::{SOON, roll};

const TEMPLATE: &str = "components/haproxy/haproxy.cfg.tera";
const COMPONENT: &str = "components/haproxy/component.yaml";
const UNIT_FILE: &str = "source: unit.conf";
const NO_UNIT_FILE: &str = "source: unit.conf, when: 'false'";
const JOURNAL: &str = "log /run/systemd/journal/dev-log local0";
const DEV_LOG: &str = "log /dev/log local0";

fn visit(lab: &Lab, cluster: &Cluster, times: usize) -> Result<()> {
    let mut connection = Kept::open(lab, "vps1", &format!("www.{DOMAIN}"), cluster.ca())?;
    (0..times).try_for_each(|_| connection.request())
}

/// The site's requests, and the reasons why some are missing.
fn counted(cluster: &Cluster) -> Result<(u64, Vec<String>)> {
    let said = cluster.says(&["traffic", "--format", "json"])?;
    let traffic = said.json()?;
    let gaps = traffic["gaps"].as_array().context("no gaps")?.iter();
    let reasons = Vec::from_iter(gaps.filter_map(|it| Some(it["reason"].as_str()?.to_owned())));
    said.ended((!reasons.is_empty()).into());
    let requests = traffic["sites"][0]["requests"].as_u64();
    Ok((requests.context("no requests")?, reasons))
}

fn visits_are_counted(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let lines = || -> Result<u64> {
        let count = "grep -c site-www/vps1.*/health /var/log/haproxy.log || true";
        Ok(lab.node("vps1").sh(count)?.trim().parse()?)
    };
    let (before, written) = (counted(cluster)?.0, lines()?);
    visit(lab, cluster, 20)?;
    let is_counted = || counted(cluster).is_ok_and(|(now, _)| now >= before + 20);
    wait_until(SOON, is_counted).context("the journal lacks the requests")?;
    let is_written = || lines().is_ok_and(|now| now >= written + 20);
    wait_until(SOON, is_written).context("rsyslog's file lacks the requests")?;
    let (_, reasons) = counted(cluster)?;
    ensure!(reasons.is_empty(), "{reasons:?}");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn requests_are_counted_beside_rsyslog_and_missing_ones_are_reported() -> Result<()> {
    let mut spec = LabSpec::only(&["vps1", "homelab"]);
    spec.base = Base::Stack;
    let lab = Lab::boot(&spec)?;
    let (cluster, edge) = (Cluster::make(&lab)?, lab.node("vps1"));
    cluster.replace(TEMPLATE, JOURNAL, DEV_LOG)?;
    cluster.replace(COMPONENT, UNIT_FILE, NO_UNIT_FILE)?;
    cluster.commit("Log as the package does")?;
    roll(&cluster)?;

    // The image disables rsyslog, which removes the alias through which journald forwards to it.
    edge.sh("systemctl enable rsyslog && systemctl restart rsyslog")?;
    visit(&lab, &cluster, 20)?;
    let missing = ["Requests at vps1 are missing", "did not reach"];
    cluster.says(&["traffic"])?.ended(1).names(&missing);
    cluster.append("sites/www.yaml", "backend: balance\n")?;
    cluster.commit("Change the site")?;
    let report = cluster.says(&["roll", "--yes"])?.ended(0);
    report.names(&["Rolled out", missing[0]]);

    let master = || edge.sh("systemctl show --property MainPID haproxy");
    let before = master()?;
    let mut client = Client::start(&lab, &format!("www.{DOMAIN}"), &["vps1"], cluster.ca())?;
    cluster.replace(TEMPLATE, DEV_LOG, JOURNAL)?;
    cluster.replace(COMPONENT, NO_UNIT_FILE, UNIT_FILE)?;
    cluster.commit("Update the component")?;
    roll(&cluster)?;
    client.unharmed()?;
    drop(client);
    assert_eq!(master()?, before, "HAProxy was restarted");
    let burst = edge.sh("readlink /run/systemd/units/log-rate-limit-burst:haproxy.service")?;
    assert_eq!(burst.trim(), "150000");
    for units in ["rsyslog", "systemd-journald", "haproxy rsyslog"] {
        edge.sh(&format!(
            "for unit in {units}; do systemctl restart $unit; done"
        ))?;
        visits_are_counted(&lab, &cluster).context(units)?;
    }

    edge.sh(
        "printf '[Service]\\nLogRateLimitIntervalSec=5s\\nLogRateLimitBurst=10\\n' \
            >/etc/systemd/system/haproxy.service.d/override.conf
        systemctl daemon-reload && systemctl restart haproxy",
    )?;
    let is_reported = || {
        let reasons = visit(&lab, &cluster, 100).and_then(|()| counted(&cluster));
        reasons.is_ok_and(|(_, reasons)| reasons.contains(&"rate-limit".to_owned()))
    };
    wait_until(SOON, is_reported).context("the rate limit is not reported")
}
