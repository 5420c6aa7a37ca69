//! Members on the command line: the steps that follow a roll or a manual recovery.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use jiff::ZonedDateTime;
use serde::Serialize;
use tokio::sync::Mutex;
use windlass_adapters::node::Nodes;
use windlass_engine::members::{Machines, Standing};
use windlass_engine::outcome::Outcome;
use windlass_model::ids::ComponentName;
use windlass_model::model::Model;
use windlass_operations::console::Console as _;
use windlass_operations::remote_worker::StepsLeft;
use windlass_report::report;
use windlass_report::report::message::Text;
use windlass_service::members::{Keeper, Listener, Memory, Wanted};
use windlass_service::roll::Probes;

use super::Exit;
use super::output::Output;
use super::session::Session;

/// For so long a command waits for answers that keep changing, while no step is done.
const PATIENCE: Duration = Duration::from_secs(10 * 60);

/// What looking after the members has led to.
#[derive(Debug, Default)]
pub(super) struct Kept {
    pub(super) standings: Vec<Standing>,
    /// Component and step.
    done: Vec<(ComponentName, String)>,
    /// Set if the command goes on.
    left: Option<StepsLeft>,
}

/// What a roll prints for programs.
#[derive(Serialize)]
pub(super) struct OutcomeWithMembers<'a> {
    #[serde(flatten)]
    outcome: &'a Outcome,
    /// As in `status`. They may be why a roll that ended well exits with 1.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    components: &'a [Standing],
}

struct Shown<'a> {
    output: &'a Output,
    done: parking_lot::Mutex<Vec<(ComponentName, String)>>,
}

impl Listener for Shown<'_> {
    fn begins(&self, component: &ComponentName, step: &str) {
        self.output.wait_for(&format!("{component}: {step}"));
    }

    fn done(&self, component: &ComponentName, step: &str) {
        self.output.step("", &format!("{component}: {step}").into());
        self.done.lock().push((component.clone(), step.to_owned()));
    }

    fn failed(&self, component: &ComponentName, words: &str) {
        let text = Text::told(&format!("{component}: {words}"));
        self.output.step("", &text);
    }
}

/// Does the steps that are due. One that fails is not tried again.
pub(super) async fn keep(
    session: &Session<'_>,
    (nodes, model): (&Arc<Nodes>, &Model),
    wanted: Option<&Wanted>,
) -> anyhow::Result<Kept> {
    let shown = Shown {
        output: session.output,
        done: parking_lot::Mutex::default(),
    };
    let keeper = Keeper {
        probes: Probes {
            nodes: &**nodes,
            prober: &session.prober()?,
        },
        machines: &Machines::from_model(model),
        wanted,
        rolling: &Mutex::new(()),
        listener: &shown,
    };
    let rounds = async {
        let (mut memory, mut last_step) = (Memory::default(), Instant::now());
        let mut was_late = false;
        loop {
            let round = keeper.round(&mut memory).await;
            if round.changed {
                (last_step, was_late) = (Instant::now(), false);
                continue;
            }
            let is_late = last_step.elapsed() > PATIENCE;
            if !round.is_busy || (is_late && !round.standings.is_empty()) {
                return Ok(round.standings);
            }
            // A round whose step failed has no standings. The next one reports the failure.
            anyhow::ensure!(
                !was_late,
                "the members' state keeps changing: run `windlass status` to see it"
            );
            was_late = is_late;
            if let Some(standing) = round.standings.iter().find(|own| !own.is_well()) {
                let message = report::members::message(standing, &ZonedDateTime::now());
                session.output.wait_for(&message.headline.plain());
            }
            tokio::time::sleep(round.pause).await;
        }
    };
    let standings = session.cancel.run_until_cancelled(Box::pin(rounds)).await;
    session.output.settle();
    let standings =
        standings.context("stopped: a step that was in progress continues on its node")??;
    let done = shown.done.lock().clone();
    Ok(Kept {
        standings,
        done,
        left: None,
    })
}

impl Kept {
    pub(super) fn has_changed(&self) -> bool {
        !self.done.is_empty()
    }

    pub(super) fn has_failed(&self) -> bool {
        self.standings.iter().any(|it| !it.failed.is_empty())
    }

    /// What was done earlier belongs to the same story.
    pub(super) fn after(mut self, mut earlier: Self) -> Self {
        if self.standings.is_empty() {
            self.standings = earlier.standings;
        }
        earlier.done.append(&mut self.done);
        self.done = earlier.done;
        self
    }

    /// Keeps what the command's later steps will mend out of the text.
    pub(super) fn before(mut self, left: Option<StepsLeft>) -> Self {
        for standing in self.standings.iter_mut().filter(|_| left.is_some()) {
            standing.watched.clear();
        }
        Self { left, ..self }
    }

    pub(super) fn result<'a>(&'a self, outcome: &'a Outcome) -> OutcomeWithMembers<'a> {
        let components = &self.standings;
        OutcomeWithMembers {
            outcome,
            components,
        }
    }

    /// A member that is away is no failure of this command, as a skipped node is none.
    pub(super) fn exit(&self) -> Exit {
        let is_bad = |own: &Standing| own.is_down() || own.wait.is_some() || !own.failed.is_empty();
        match self.standings.iter().any(is_bad) {
            true => Exit::Findings,
            false => Exit::Done,
        }
    }

    /// Of the components that changed or are not well, each after an empty line.
    pub(super) fn text(&self, output: &Output) -> String {
        let mut text = String::new();
        let waits = self.left == Some(StepsLeft::BringServicesUp);
        for standing in self.standings.iter().filter(|it| it.is_well() || !waits) {
            let done = self
                .done
                .iter()
                .filter(|(own, _)| *own == standing.component);
            let done: Vec<&str> = done.map(|(_, step)| step.as_str()).collect();
            let mut message = report::members::message(standing, &ZonedDateTime::now());
            if !done.is_empty() {
                message
                    .about
                    .insert(0, format!("Done now: {}.", done.join("; ")).into());
            } else if standing.is_well() {
                continue;
            }
            text = text + "\n" + &output.layout().message(&message);
        }
        text
    }
}
