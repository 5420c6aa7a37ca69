//! The addresses of the web UI's views, from its root.

use windlass_report::report::alert::{Alert, AlertKind};

pub(crate) fn of_view(cluster: &str, view: &str) -> String {
    match view {
        "" => format!("/clusters/{cluster}"),
        view => format!("/clusters/{cluster}/{view}"),
    }
}

pub(crate) fn of_roll(cluster: &str, report: i64) -> String {
    of_view(cluster, &format!("rolls/{report}"))
}

pub(crate) fn of_alert(cluster: &str, alert: &Alert) -> String {
    if let Some(report) = alert.report {
        return of_roll(cluster, report);
    }
    match alert.key.kind {
        AlertKind::Stuck | AlertKind::NodeAway | AlertKind::Drift => {
            of_view(cluster, &format!("nodes/{}", alert.key.subject))
        }
        AlertKind::Certificate => of_view(cluster, "certificates"),
        AlertKind::DeadEvents => of_view(cluster, "waiting"),
        _ => of_view(cluster, ""),
    }
}
