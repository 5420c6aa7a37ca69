//! Carries out one step: first the records, then its commands.

use futures_util::future::join_all;
use windlass_adapters::ports::{NodeError, NodeWriter};
use windlass_engine::members::policy::StepError;
use windlass_engine::members::{AnswerWord, MembershipCheck, MembershipStep, StepKind};
use windlass_engine::observed::Observed;
use windlass_model::ids::NodeName;
use windlass_model::reason::{ExplainedFailure, NotYet};

/// Of what a step printed, so many lines explain its failure.
const LAST_LINES: usize = 2;

pub(super) enum NotDone {
    /// Something has changed since the check, or another is at work: the next check decides anew.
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

/// Brings the records up to date, and returns where that failed.
pub async fn write_records<N: NodeWriter>(
    nodes: &N,
    check: &mut MembershipCheck<'_>,
) -> Vec<(NodeName, NodeError)> {
    let component = check.component;
    let writes = check
        .records()
        .into_iter()
        .map(async |(node, seen, record)| {
            let written = nodes.write_record(&node, component, (seen, &record)).await;
            (node, record, written)
        });
    let mut failed = Vec::new();
    for (node, record, written) in join_all(writes).await {
        match written {
            Ok(()) => check.set_stored(&node, record),
            Err(error) => failed.push((node, error)),
        }
    }
    failed
}

pub(super) async fn perform<N: NodeWriter>(
    nodes: &N,
    (check, observed): (&mut MembershipCheck<'_>, &Observed),
    (node, kind): (&NodeName, &StepKind),
) -> Result<(), NotDone> {
    let needed = check.prepare(node, kind);
    let mut failed = write_records(nodes, check).await.into_iter();
    if let Some((_, error)) = failed.find(|(own, _)| needed.contains(own)) {
        return Err(error.into());
    }
    let step = |node, kind| {
        check.step(node, kind).ok_or_else(|| {
            NotDone::Failed(StepError::Failed(format!(
                "{node} does not have the component"
            )))
        })
    };
    nodes.carry_out(&step(node, kind.clone())?, &[]).await?;
    let Some((member, joining)) = check.invitation(node).filter(|_| *kind == StepKind::Join) else {
        return Ok(());
    };
    if is_in(nodes, observed, &joining).await {
        return Ok(());
    }
    let inviting = step(&member, StepKind::Invite(node.clone()))?;
    match nodes.carry_out(&inviting, &[]).await {
        Ok(invitation) => Ok(nodes.carry_out(&joining, &invitation).await.map(drop)?),
        Err(error) => {
            // The newcomer must not run on half way. If it cannot be reached, the next check finds it.
            drop(nodes.carry_out(&joining.abandoned(), &[]).await);
            Err(error.into())
        }
    }
}

async fn is_in<N: NodeWriter>(nodes: &N, observed: &Observed, step: &MembershipStep) -> bool {
    let state = observed.state(&step.node);
    let Some(held) = state.and_then(|state| state.component(&step.component)) else {
        return false;
    };
    let reply = nodes.member_state(&step.node, held).await;
    let said = reply.ok().and_then(|reply| reply.said.ok());
    said.is_some_and(|said| AnswerWord::is_in(&said))
}
