//! The JSON Schemas of the worker's own types, beside those of the core.

use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::Value;
use windlass_adapters::queue::{
    BulkResult, CertificateDue, CertificatesIssued, Event, OperatorRequest, PullRequestChanged,
    QueueEntry, ReplicationEvent,
};
use windlass_report::health::drill::{DrillReport, SinglePoint};
use windlass_report::report::traffic::TrafficSummary;

use crate::certificates::{CertificateStatus, CertificateView};
use crate::config::Config;
use crate::inbound::commands::{EventSelection, WakeRequest, WakeResult};
use crate::json_output::{
    ClusterStatus, ImportSummary, ListedComponent, ListedRelease, RenderSummary,
};
use crate::web::summary::SummaryResponse;

/// All schemas, each with the name of its file.
pub fn all() -> Vec<(&'static str, Value)> {
    let mut all = windlass_report::schema::all();
    all.extend(own());
    all
}

/// The type of an event says which schema its data has: `turn.json` for a turn,
/// `request-changed.json` for a pull request. docs/queue.md lists them all.
pub fn own() -> Vec<(&'static str, Value)> {
    vec![
        ("asked.json", schema_of::<OperatorRequest>()),
        ("certificate-due.json", schema_of::<CertificateDue>()),
        (
            "certificates-issued.json",
            schema_of::<CertificatesIssued>(),
        ),
        ("certificate-state.json", schema_of::<CertificateView>()),
        ("certificates.json", schema_of::<Vec<CertificateView>>()),
        ("certificates-seen.json", schema_of::<CertificateStatus>()),
        ("components.json", schema_of::<Vec<ListedComponent>>()),
        ("drill.json", schema_of::<DrillReport>()),
        ("drill-plan.json", schema_of::<Vec<SinglePoint>>()),
        ("import.json", schema_of::<ImportSummary>()),
        ("status.json", schema_of::<ClusterStatus>()),
        ("summary.json", schema_of::<SummaryResponse<'_>>()),
        ("releases.json", schema_of::<Vec<ListedRelease>>()),
        ("rendered.json", schema_of::<RenderSummary>()),
        ("event.json", schema_of::<Event>()),
        ("events.json", schema_of::<Vec<QueueEntry>>()),
        ("events-answered.json", schema_of::<BulkResult>()),
        ("events-chosen.json", schema_of::<EventSelection>()),
        ("event-wake.json", schema_of::<WakeRequest>()),
        ("event-woken.json", schema_of::<WakeResult>()),
        ("queued-event.json", schema_of::<QueueEntry>()),
        ("request-changed.json", schema_of::<PullRequestChanged>()),
        ("told.json", schema_of::<ReplicationEvent>()),
        ("traffic.json", schema_of::<TrafficSummary>()),
        ("worker.json", schema_of::<Config>()),
    ]
}

fn schema_of<T: JsonSchema>() -> Value {
    SchemaSettings::draft07()
        .into_generator()
        .into_root_schema_for::<T>()
        .to_value()
}
