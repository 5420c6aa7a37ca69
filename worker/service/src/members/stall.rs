//! Ends a step that has stalled while a newer commit waits for it: that commit may be the fix.

use std::convert::Infallible;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use windlass_adapters::ports::NodeWriter;
use windlass_engine::members::{
    DueStep, MembershipCheck, StepKind, StepWork, leaves_serving_members,
};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::shell::shell_quote;

use super::listener::StepHost;

const STEP_BYTES: &str = include_str!("step_bytes.sh");
const INTERRUPT: &str = include_str!("interrupt.sh");
const INTERVAL: Duration = Duration::from_secs(15);
const SCRIPT_SECONDS: u32 = 10;

pub(super) struct StallWatch {
    component: ComponentName,
    node: NodeName,
    /// The member that runs a part of a join.
    inviter: Option<NodeName>,
    /// Quoted for the shell.
    units: String,
}

impl StallWatch {
    /// `None` for a step whose interruption could leave a serving member drained or stopped.
    pub(super) fn of(check: &MembershipCheck<'_>, (node, kind): &DueStep) -> Option<Self> {
        let step = check.step(node, kind.clone())?;
        let units = Vec::from_iter(step.units.iter().map(|unit| shell_quote(unit)));
        let invitation = check.invitation(node).filter(|_| *kind == StepKind::Join);
        leaves_serving_members(kind).then(|| Self {
            component: step.component,
            node: step.node,
            inviter: invitation.map(|(member, _)| member),
            units: units.join(" "),
        })
    }

    /// Runs beside the step, which ends with a failure when it is interrupted.
    pub(super) async fn run<N: NodeWriter>(&self, nodes: &N, host: &dyn StepHost) -> Infallible {
        let (began, mut work) = (Instant::now(), StepWork::default());
        // An interruption can miss, as between two commands, and is then repeated.
        let mut gives_way = false;
        loop {
            sleep(INTERVAL).await;
            let age = began.elapsed();
            if let Some(bytes) = self.bytes(nodes, age).await
                && work.is_stalled(age, bytes)
                && (gives_way || host.gives_way(&self.component).await)
            {
                gives_way = true;
                self.interrupt(nodes, &self.node).await;
                if let Some(inviter) = &self.inviter {
                    self.interrupt(nodes, inviter).await;
                }
            }
        }
    }

    async fn bytes<N: NodeWriter>(&self, nodes: &N, age: Duration) -> Option<u64> {
        // The call takes time too.
        let seconds = age.as_secs() + u64::from(SCRIPT_SECONDS);
        let script = format!("set -- {seconds} {}\n{STEP_BYTES}", self.units);
        match nodes.run(&self.node, &script, SCRIPT_SECONDS).await {
            Ok((Some(0), printed)) => printed.trim().parse().ok(),
            _ => None,
        }
    }

    async fn interrupt<N: NodeWriter>(&self, nodes: &N, node: &NodeName) {
        let component = &self.component;
        let script = format!("set -- {}\n{INTERRUPT}", shell_quote(component.as_str()));
        if let Err(error) = nodes.run(node, &script, SCRIPT_SECONDS).await {
            tracing::warn!(%component, %node, %error, "cannot interrupt a stalled step");
        }
    }
}
