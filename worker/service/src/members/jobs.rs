//! Carries out one step: first the notes, then its jobs.

use futures_util::future::join_all;
use windlass_adapters::ports::{NodeError, NodeWriter};
use windlass_engine::members::policy::StepError;
use windlass_engine::members::{AnswerWord, ComponentLook, Job, JobKind};
use windlass_engine::observed::Observed;
use windlass_model::ids::NodeName;
use windlass_model::reason::{ExplainedFailure, NotYet};

/// Of what a job printed, so many lines explain its failure.
const LAST_LINES: usize = 2;

pub(super) enum NotDone {
    /// Something has changed since the look, or another is at work: the next look decides anew.
    Stale(String),
    Failed(StepError),
}

impl From<NodeError> for NotDone {
    fn from(error: NodeError) -> Self {
        match error {
            NodeError::Refused { .. } => Self::Stale(error.to_string()),
            NodeError::Failed { step, why, .. } if step == NotYet::STEP => {
                Self::Failed(StepError::NotYet(why))
            }
            // The log's last line would only repeat it.
            NodeError::Failed { why, .. } if ExplainedFailure::parse(&why).is_some() => {
                Self::Failed(StepError::Failed(why))
            }
            NodeError::Failed { why, log, .. } => {
                let lines = log.iter().map(|line| line.trim());
                let lines: Vec<&str> = lines.filter(|line| !line.is_empty()).collect();
                let last = &lines[lines.len().saturating_sub(LAST_LINES)..];
                Self::Failed(StepError::Failed(
                    [&[why.as_str()], last].concat().join("; "),
                ))
            }
            _ => Self::Failed(StepError::Failed(error.to_string())),
        }
    }
}

/// Brings the notes up to date, and returns where that failed.
pub async fn write_notes<N: NodeWriter>(
    nodes: &N,
    look: &mut ComponentLook<'_>,
) -> Vec<(NodeName, NodeError)> {
    let component = look.component;
    let writes = look.notes().into_iter().map(async |(node, seen, note)| {
        let written = nodes.write_note(&node, component, (seen, &note)).await;
        (node, note, written)
    });
    let mut failed = Vec::new();
    for (node, note, written) in join_all(writes).await {
        match written {
            Ok(()) => look.noted(&node, note),
            Err(error) => failed.push((node, error)),
        }
    }
    failed
}

pub(super) async fn perform<N: NodeWriter>(
    nodes: &N,
    (look, observed): (&mut ComponentLook<'_>, &Observed),
    (node, kind): (&NodeName, &JobKind),
) -> Result<(), NotDone> {
    let needed = look.prepare(node, kind);
    let mut failed = write_notes(nodes, look).await.into_iter();
    if let Some((_, error)) = failed.find(|(own, _)| needed.contains(own)) {
        return Err(error.into());
    }
    let job = |node, kind| {
        look.job(node, kind).ok_or_else(|| {
            NotDone::Failed(StepError::Failed(format!(
                "{node} does not have the component"
            )))
        })
    };
    nodes.carry_out(&job(node, kind.clone())?, &[]).await?;
    let Some((member, joining)) = look.invitation(node).filter(|_| *kind == JobKind::Join) else {
        return Ok(());
    };
    if is_in(nodes, observed, &joining).await {
        return Ok(());
    }
    let inviting = job(&member, JobKind::Invite(node.clone()))?;
    match nodes.carry_out(&inviting, &[]).await {
        Ok(invitation) => Ok(nodes.carry_out(&joining, &invitation).await.map(drop)?),
        Err(error) => {
            // The newcomer must not run on half way. If it cannot be reached, the next look finds it.
            drop(nodes.carry_out(&joining.abandoned(), &[]).await);
            Err(error.into())
        }
    }
}

async fn is_in<N: NodeWriter>(nodes: &N, observed: &Observed, job: &Job) -> bool {
    let state = observed.state(&job.node);
    let Some(held) = state.and_then(|state| state.component(&job.component)) else {
        return false;
    };
    let reply = nodes.member_state(&job.node, held).await;
    let said = reply.ok().and_then(|reply| reply.said.ok());
    said.is_some_and(|said| AnswerWord::is_in(&said))
}
