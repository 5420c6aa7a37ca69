//! `windlass bootstrap` and `windlass resync`: an operator decides whose data counts. Both record
//! that on the nodes, after which the usual steps follow, here or in a worker.

use anyhow::{bail, ensure};
use jiff::Timestamp;
use windlass_adapters::node::Nodes;
use windlass_adapters::ports::NodeWriter as _;
use windlass_engine::members::{AnswerWord, Machines, MembershipCheck};
use windlass_engine::observed::{Observed, UnusableRelease};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_operations::console::Console as _;
use windlass_report::report::message::Message;
use windlass_service::members::write_records;
use windlass_service::roll::observe;

use super::members::keep;
use super::options::ResyncArgs;
use super::recovery_text::ErasePreview;
use super::session::Session;
use super::{Exit, recovery_text, stop};

const SCRIPT_SECONDS: u32 = 10;
/// The task with which a component reports whether it keeps a copy of what is erased.
const PREVIEW_TASK: &str = "erase-preview";
const PREVIEW_SECONDS: u32 = 30;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Method {
    Bootstrap,
    Resync,
}

struct Recovery<'a> {
    method: Method,
    component: &'a ComponentName,
    node: &'a NodeName,
    confirm: Option<&'a str>,
}

pub(super) async fn bootstrap(
    session: &Session<'_>,
    component: &ComponentName,
    node: &NodeName,
    confirm: Option<&str>,
) -> anyhow::Result<Exit> {
    let recovery = Recovery {
        method: Method::Bootstrap,
        component,
        node,
        confirm,
    };
    recovery.run(session).await
}

#[tokio::main]
pub(super) async fn resync(session: &Session<'_>, args: &ResyncArgs) -> anyhow::Result<Exit> {
    let recovery = Recovery {
        method: Method::Resync,
        component: &args.component,
        node: &args.node,
        confirm: args.confirm.as_deref(),
    };
    recovery.run(session).await
}

impl Recovery<'_> {
    async fn run(&self, session: &Session<'_>) -> anyhow::Result<Exit> {
        let (component, node, output) = (self.component, self.node, session.output);
        let Some((model, _)) = session.known_nodes()? else {
            return Ok(Exit::Findings);
        };
        ensure!(model.nodes.contains_key(node), "no node is named {node}");
        let wanted = session.defined_members(&model)?;
        let members = wanted.as_ref().map(|all| all.of(component));
        if members.is_none_or(|(nodes, _)| nodes.is_empty()) {
            bail!(
                "no node of this checkout has a component {component} with `members`: run `windlass check`"
            );
        }
        session.ssh_key().map_err(anyhow::Error::msg)?;
        stop::on_signals(session.cancel.clone(), output.clone());
        let (nodes, machines) = (session.nodes(&model)?, Machines::from_model(&model));
        let observed = observe::glance(&*nodes, &machines.order).await;
        if let Some(why) = UnusableRelease::among(&observed) {
            bail!("{why}");
        }
        let mut check =
            MembershipCheck::new(component, (&machines, &observed), members, Timestamp::now());
        if check.standing(true, &[]).machines.is_empty() {
            bail!("no machine that answers has a component {component} with `members`");
        }
        let (shown, decision) = (states(&check), self.decide(&mut check));
        let is_refused = decision.is_err();
        let (mut message, erased) = decision.unwrap_or_else(|refusal| (refusal, Vec::new()));
        for member in &erased {
            let preview = Box::pin(self.preview(&nodes, &observed, member)).await;
            message = message.about(recovery_text::copy(component, member, &preview));
        }
        output.error(output.layout_of_errors().message(&message).trim_end());
        if is_refused || !self.is_confirmed(session).await {
            return Ok(Exit::Findings);
        }
        // The operator may have thought for long.
        let observed = observe::glance(&*nodes, &machines.order).await;
        let mut check =
            MembershipCheck::new(component, (&machines, &observed), members, Timestamp::now());
        if states(&check) != shown || self.decide(&mut check).is_err() {
            bail!("the members' state has changed, so nothing was done: run the command again");
        }
        self.record(&nodes, &mut check).await?;
        let kept = keep(session, (&nodes, &model), wanted.as_ref()).await?;
        output.result(&kept.standings, || {
            kept.text(output).trim_start().to_owned()
        })?;
        Ok(kept.exit())
    }

    /// What will happen and which nodes it erases, or why it is refused.
    fn decide(&self, check: &mut MembershipCheck<'_>) -> Result<(Message, Vec<NodeName>), Message> {
        let (standing, node) = (check.standing(true, &[]), self.node);
        match self.method {
            Method::Bootstrap => match check.choose(node) {
                Some(erased) => Ok((
                    recovery_text::bootstrap(check, &standing, node, &erased),
                    erased,
                )),
                None => Err(recovery_text::no_bootstrap(check, &standing, node)),
            },
            Method::Resync => match check.resync(node) {
                Ok(()) => Ok((recovery_text::resync(&standing, node), vec![node.clone()])),
                Err(refusal) => Err(recovery_text::no_resync(&standing, node, refusal)),
            },
        }
    }

    async fn preview(&self, nodes: &Nodes, observed: &Observed, node: &NodeName) -> ErasePreview {
        let Some(state) = observed.state(node) else {
            return ErasePreview::Unreachable;
        };
        let task = state.current.as_ref().and_then(|release| {
            release.tasks.iter().find(|task| {
                task.component == *self.component
                    && task.name == PREVIEW_TASK
                    && task.stage.is_none()
            })
        });
        let Some(task) = task else {
            return ErasePreview::Unsupported;
        };
        let Ok((exit, output)) = nodes.run(node, &task.run, PREVIEW_SECONDS).await else {
            return ErasePreview::Unreachable;
        };
        match (exit, output.trim().lines().next_back()) {
            (Some(0), Some(line)) => ErasePreview::Reported(line.to_owned()),
            (_, line) => ErasePreview::Failed(line.unwrap_or("no output").to_owned()),
        }
    }

    async fn is_confirmed(&self, session: &Session<'_>) -> bool {
        let word = match self.method {
            Method::Bootstrap => self.component.as_str(),
            Method::Resync => self.node.as_str(),
        };
        let typed = match self.confirm {
            Some(typed) => Some(typed.to_owned()),
            None => session.typed(format!("Type {word} to continue:")).await,
        };
        let is_confirmed = typed.as_deref() == Some(word);
        if !is_confirmed {
            session.output.error(&format!(
                "Nothing was done. Without a terminal, give --confirm {word}."
            ));
        }
        is_confirmed
    }

    async fn record(&self, nodes: &Nodes, check: &mut MembershipCheck<'_>) -> anyhow::Result<()> {
        let failed = write_records(nodes, check).await;
        if let Some((_, error)) = failed.iter().find(|(node, _)| node == self.node) {
            bail!("cannot record it: {error}; try again");
        }
        if self.method == Method::Resync
            && let Some(script) = check.allow_start(self.node)
        {
            nodes.run(self.node, &script, SCRIPT_SECONDS).await?;
        }
        Ok(())
    }
}

fn states(check: &MembershipCheck<'_>) -> Vec<Option<AnswerWord>> {
    let answers = check.answers().values();
    answers.map(|answer| Some(answer.as_ref()?.word)).collect()
}
