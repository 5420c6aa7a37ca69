//! Performs one step and returns its result as an event. Only this file says what a node's answer
//! means, so that a lost connection never counts as a refusal, and a refusal never as a failure
//! that changed something.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use windlass_adapters::ports::{CheckOutput, Fence, NodeError, NodeWriter, Prober};
use windlass_engine::plan::Plan;
use windlass_engine::roll::{
    Hold, RollEvent, RollStep, TurnAction, TurnRecordStatus, turn_record_status,
};
use windlass_model::codes::nodes::{HOST_KEY, NODE_REFUSED, STEP_FAILED, STUCK, UNREACHABLE};
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::NodeName;
use windlass_model::reason::{NotYet, StuckReason};
use windlass_model::release::{Bundle, Check, Release};
use windlass_render::check::{self, ProgramExit};
use windlass_report::report::roll::action_log;

use super::clock::Clock;
use super::observer::Observer;

/// For what the agent does around a turn's actions.
const AGENT_SECONDS: u64 = 15 * 60;

pub(super) struct StepExecutor<N, P> {
    pub(super) nodes: Arc<N>,
    pub(super) prober: Arc<P>,
    pub(super) observer: Arc<dyn Observer>,
    pub(super) plan: Plan,
    pub(super) bundle: Arc<Bundle>,
    pub(super) fence: Fence,
    pub(super) tokens: BTreeMap<NodeName, String>,
    pub(super) clock: Clock,
    /// `Run` sets these two from the roll's state.
    pub(super) roll_began: Timestamp,
    pub(super) crashes_count_from: Option<Timestamp>,
}

impl<N: NodeWriter + 'static, P: Prober + 'static> StepExecutor<N, P> {
    pub(super) async fn perform(self: Arc<Self>, step: RollStep) -> RollEvent {
        let (nodes, fence) = (&self.nodes, &self.fence);
        match step {
            RollStep::Stage { node } => self.stage(node).await,
            RollStep::Check { node } => self.check(node).await,
            RollStep::Drain { node } => {
                let call = nodes.drain(fence, self.token(&node), &node);
                let result = self.within_timeouts(&node, call).await;
                self.event_of(node, TurnAction::Drain, result).await
            }
            RollStep::Activate { node, seconds } => {
                let token = self.token(&node);
                let call = nodes.activate(fence, token, &node, seconds);
                let result = self.within_timeouts(&node, call).await;
                self.event_of(node, TurnAction::Activate, result).await
            }
            RollStep::Extend { node, seconds } => {
                let token = self.token(&node);
                let result = nodes.extend(fence, token, &node, seconds).await;
                self.event_of(node, TurnAction::Extend, result).await
            }
            RollStep::Undrain { node } => {
                let call = nodes.undrain(fence, self.token(&node), &node);
                let result = self.within_timeouts(&node, call).await;
                self.event_of(node, TurnAction::Undrain, result).await
            }
            RollStep::Confirm { node } => {
                let result = nodes.confirm(fence, self.token(&node), &node).await;
                self.event_of(node, TurnAction::Confirm, result).await
            }
            RollStep::Rollback {
                node,
                reason,
                waits,
            } => self.go_back(node, &reason, waits).await,
            RollStep::Hold(hold) => self.watch_gates(hold).await,
            RollStep::Precheck(precheck) => self.precheck(precheck).await,
            RollStep::Ask { node, not_before } => {
                self.clock.sleep_until(not_before).await;
                self.query_turn(node).await
            }
            RollStep::Record(event) => event,
            // The roll's loop ends here and never passes it on.
            RollStep::Finish(_) => RollEvent::Cancelled,
        }
    }

    async fn go_back(
        self: &Arc<Self>,
        node: NodeName,
        reason: &str,
        waits: Option<Hold>,
    ) -> RollEvent {
        if let Some(hold) = waits
            && let RollEvent::Failed { what, message, .. } = self.watch_gates(hold).await
        {
            let message = StuckReason::KeptForMembers(&format!("{what}: {message}")).to_string();
            return RollEvent::Stuck { node, message };
        }
        let token = self.token(&node);
        let call = self.nodes.rollback(&self.fence, token, &node, reason);
        let result = self.within_timeouts(&node, call).await;
        self.event_of(node, TurnAction::Rollback, result).await
    }

    /// Gives up on an agent that hangs although all actions of its turn must have ended.
    async fn within_timeouts(
        &self,
        node: &NodeName,
        call: impl Future<Output = Result<(), NodeError>>,
    ) -> Result<(), NodeError> {
        let mut seconds = AGENT_SECONDS;
        if let Some(turn) = self.plan.turns.get(node) {
            let actions = [&turn.drain, &turn.forward, &turn.backward, &turn.undrain];
            for action in actions.into_iter().flatten() {
                seconds += u64::from(action.timeout);
            }
        }
        let answer = tokio::time::timeout(Duration::from_secs(seconds), call).await;
        answer.map_err(|_| NodeError::Unreachable {
            node: node.clone(),
            why: format!("no answer within {seconds} seconds"),
        })?
    }

    fn token(&self, node: &NodeName) -> &str {
        self.tokens.get(node).map_or("", String::as_str)
    }

    async fn event_of(
        &self,
        node: NodeName,
        act: TurnAction,
        result: Result<(), NodeError>,
    ) -> RollEvent {
        let Err(error) = result else {
            return RollEvent::done(node, act);
        };
        let message = error.to_string();
        match error {
            NodeError::Unreachable { .. } | NodeError::HostKey { .. } => {
                RollEvent::Lost { node, act, message }
            }
            NodeError::Refused { .. } => RollEvent::Declined { node, act, message },
            NodeError::Failed {
                step,
                why,
                log: printed,
                ..
            } => {
                let (what, log) = if step == NotYet::STEP {
                    (step, printed)
                } else {
                    let journal = self.logs_of_step(&node, &why).await;
                    (act.word().to_owned(), action_log(printed, journal))
                };
                RollEvent::Failed {
                    node,
                    act,
                    what,
                    message: why,
                    log,
                    culprit: None,
                }
            }
            NodeError::Fenced { why, .. } => RollEvent::Fenced { node, message: why },
            NodeError::Stuck { why, .. } => RollEvent::Stuck { node, message: why },
        }
    }

    async fn stage(&self, node: NodeName) -> RollEvent {
        let act = TurnAction::Stage;
        let token = self.token(&node);
        let release = self.bundle.releases.get(&node);
        let (Some(release), Some(turn)) = (release, self.plan.turns.get(&node)) else {
            return no_release(node);
        };
        let mut release = Cow::Borrowed(release);
        if let Some(roll) = &self.plan.application_roll {
            release.to_mut().meta.application_roll = Some(roll.clone());
        }
        match self.nodes.stage(&self.fence, token, &release, turn).await {
            Ok(()) => RollEvent::done(node, act),
            Err(error) => untouched(node, &error),
        }
    }

    async fn check(&self, node: NodeName) -> RollEvent {
        let act = TurnAction::Check;
        let Some(release) = self.bundle.releases.get(&node) else {
            return no_release(node);
        };
        let token = self.token(&node);
        let outputs = match self.nodes.check(&self.fence, token, &node).await {
            Ok(outputs) => outputs,
            Err(error) => return untouched(node, &error),
        };
        let findings = judge(release, &outputs);
        if findings.has_errors() {
            let on = |mut finding: Finding| {
                finding.node.get_or_insert_with(|| node.clone());
                finding
            };
            let findings = findings.into_iter().map(on).collect();
            return RollEvent::Refused { node, findings };
        }
        RollEvent::done(node, act)
    }

    /// Claims the node in order to ask it: the answer stays true, because the node then refuses all
    /// workers with a lower fence.
    async fn query_turn(&self, node: NodeName) -> RollEvent {
        let fence = &self.fence;
        match self.nodes.claim(fence, &node).await {
            Ok(claimed) => {
                let token = self.token(&node);
                let fate = turn_record_status(&claimed.state, fence.number, &fence.holder, token);
                RollEvent::Learned { node, fate }
            }
            Err(NodeError::Fenced { why, .. }) => RollEvent::Learned {
                node,
                fate: TurnRecordStatus::Fenced { message: why },
            },
            Err(NodeError::Refused { .. }) if self.is_busy(&node).await => RollEvent::Learned {
                node,
                fate: TurnRecordStatus::Busy,
            },
            // An application's release changes no host key, so the machine of this turn is gone.
            Err(NodeError::HostKey { .. }) if self.plan.application_roll.is_some() => {
                RollEvent::GivenUp { node }
            }
            Err(error) => RollEvent::NoAnswer {
                node,
                message: error.to_string(),
            },
        }
    }

    /// A node that runs actions cannot be claimed, but it can be read.
    async fn is_busy(&self, node: &NodeName) -> bool {
        let (fence, token) = (&self.fence, self.token(node));
        self.nodes.glance(node).await.is_ok_and(|state| {
            turn_record_status(&state, fence.number, &fence.holder, token) == TurnRecordStatus::Busy
        })
    }
}

/// A resumed roll never stages, so this does not happen; if it did, nothing would be touched.
fn no_release(node: NodeName) -> RollEvent {
    let message = format!("the worker has no release for {node}");
    RollEvent::Refused {
        findings: [Finding::error(NODE_REFUSED, message).on(&node)]
            .into_iter()
            .collect(),
        node,
    }
}

/// For steps that change nothing live.
fn untouched(node: NodeName, error: &NodeError) -> RollEvent {
    let code = match error {
        NodeError::Fenced { why, .. } => {
            let message = why.clone();
            return RollEvent::Fenced { node, message };
        }
        NodeError::Unreachable { .. } => UNREACHABLE,
        NodeError::HostKey { .. } => HOST_KEY,
        NodeError::Refused { .. } => NODE_REFUSED,
        NodeError::Failed { .. } => STEP_FAILED,
        NodeError::Stuck { .. } => STUCK,
    };
    let finding = Finding::error(code, error.to_string()).on(&node);
    RollEvent::Refused {
        node,
        findings: [finding].into_iter().collect(),
    }
}

fn judge(release: &Release, outputs: &[CheckOutput]) -> Findings {
    let components = release.meta.components.iter();
    let checks: Vec<&Check> = components.flat_map(|component| &component.checks).collect();
    let mut findings = Findings::default();
    for output in outputs {
        if let Some(check) = checks.get(output.index) {
            let ended = output.exit.map_or(ProgramExit::TimedOut, ProgramExit::Exit);
            findings.extend(check::judge(check, &ended, &output.output, release));
        }
    }
    findings
}
