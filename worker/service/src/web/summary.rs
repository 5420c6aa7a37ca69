//! `GET /api/v1/summary`: a few flat fields, for dashboards that show a tile for each service.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Query, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::ClusterName;
use windlass_report::report::applications::ApplicationTable;
use windlass_report::report::message::Text;

use super::api::{failed, missing};
use super::reader::HttpReader;
use crate::overview::ClusterOverview;
use crate::overview::headline::{StateMark, headline};
use crate::overview::of_services::days_left;
use crate::worker_state::Api;

/// All clusters together, or the one that was asked for.
#[derive(Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub(crate) struct ClusterSummary {
    /// The worst that is true.
    pub state: SummaryState,
    /// Nodes that answer, hold what was rolled out last and were not changed by hand.
    pub nodes_ok: usize,
    pub nodes: usize,
    /// The commit that was rolled out last, seven digits; of the cluster that is worst off.
    pub commit: Option<String>,
    /// Until the first certificate ends; null without certificates.
    pub certificate_days: Option<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum SummaryState {
    /// A node is stuck, or a site or a system is down.
    Trouble,
    RolledBack,
    /// Something else needs a person.
    Attention,
    Rolling,
    /// Nothing is rolled out or known yet, or the latest roll was taken back.
    Waiting,
    Ok,
}

/// All clusters together, or the one that was asked for.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "ClusterSummary")]
pub(crate) struct SummaryResponse<'a> {
    #[serde(flatten)]
    summary: ClusterSummary,
    /// Applications that are healthy on all their nodes. Absent without applications, as the next two are.
    #[serde(skip_serializing_if = "Option::is_none")]
    applications_ok: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    applications: Option<usize>,
    /// By cluster.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    application_states: BTreeMap<&'a ClusterName, &'a ApplicationTable>,
}

impl<'a> SummaryResponse<'a> {
    fn of(clusters: &'a [ClusterOverview]) -> Option<Self> {
        let tables: BTreeMap<_, _> = clusters
            .iter()
            .map(|it| (&it.known.cluster, &*it.known.observation.applications))
            .filter(|(_, table)| !table.is_empty())
            .collect_map();
        let sum = |count: fn(&ApplicationTable) -> usize| {
            (!tables.is_empty()).then(|| tables.values().copied().map(count).sum::<usize>())
        };
        Some(Self {
            summary: ClusterSummary::of(clusters)?,
            applications_ok: sum(ApplicationTable::healthy),
            applications: sum(|table| table.rows().len()),
            application_states: tables,
        })
    }
}

#[derive(Debug, Deserialize)]
pub struct SummaryQuery {
    cluster: Option<String>,
}

pub async fn summary(
    State(api): State<Arc<Api>>,
    Extension(reader): Extension<HttpReader>,
    Query(query): Query<SummaryQuery>,
) -> Response {
    let mut all = Vec::new();
    for cluster in &api.clusters {
        if query
            .cluster
            .as_ref()
            .is_none_or(|own| own == cluster.as_str())
        {
            match ClusterOverview::read(&api, cluster).await {
                Ok(overview) => all.push(reader.sees(overview)),
                Err(error) => return failed(&error),
            }
        }
    }
    match SummaryResponse::of(&all) {
        Some(summary) => Json(summary).into_response(),
        None => missing("no cluster of this name is watched"),
    }
}

impl ClusterSummary {
    pub(crate) fn of(all: &[ClusterOverview]) -> Option<Self> {
        let marked = all.iter().map(|own| (headline(own).mark, &own.known));
        let (mark, worst) = marked.min_by_key(|(mark, _)| *mark)?;
        let facts = || all.iter().filter_map(|own| Some(&own.known.nodes()?.facts));
        let words = facts().flat_map(|facts| {
            let stands = facts.stands().into_iter();
            stands.map(|(node, stand)| stand.word(facts.is_current(node)))
        });
        let certificates = all.iter().flat_map(|own| &own.known.certificates);
        let days = certificates
            .flat_map(|own| &own.certificates)
            .filter_map(days_left);
        let rolled = worst.record.rolled.as_deref();
        Some(Self {
            state: match mark {
                StateMark::Stop => SummaryState::Trouble,
                StateMark::Back => SummaryState::RolledBack,
                StateMark::Warn => SummaryState::Attention,
                StateMark::Busy => SummaryState::Rolling,
                StateMark::Wait => SummaryState::Waiting,
                StateMark::Ok => SummaryState::Ok,
            },
            nodes_ok: words
                .filter(|word| matches!(*word, "current" | "well"))
                .count(),
            nodes: facts().map(|own| own.order.len()).sum(),
            commit: rolled.map(|commit| Text::commit(commit, "").plain()),
            certificate_days: days.min(),
        })
    }
}
