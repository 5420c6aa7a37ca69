//! The result of one entry of `watch` on one node.

use jiff::Timestamp;
use windlass_engine::observed::Observed;
use windlass_model::gate::{Gate, Probe, ProbeResult, ValueOutput, ValueUnit, WatchOptions};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::CommandEnd;

use super::state::HealthState;
use super::vitals::is_deferred;
use crate::report::applications::{self, ApplicationState};

const LONGEST_VALUE: usize = 40;
const LONGEST_REMARK: usize = 300;
/// The exit status with which an application's check reports a lasting fault.
const LASTING: i32 = 2;
/// The same for a fault that is part of planned work.
const PLANNED: i32 = 75;

#[derive(Debug, Clone)]
pub struct WatchReading {
    pub node: NodeName,
    pub component: ComponentName,
    /// With component and node.
    pub(super) label: String,
    /// Without them.
    pub(super) name: String,
    /// The other node that it is about.
    pub(super) peer: Option<NodeName>,
    pub(super) options: WatchOptions,
    pub application: Option<(String, ApplicationState)>,
    /// Why the application is unhealthy, in words that notifications may quote.
    pub(super) cause: Option<String>,
    /// The node has seen the fault repeat itself, as in a crash loop.
    pub(super) is_lasting: bool,
    /// A command is at work on the application, as in a move of its data.
    pub(super) is_planned: bool,
    pub(super) state: HealthState,
    /// A command's output, which no notification quotes.
    pub(super) seen: String,
    pub(super) value: String,
    pub(super) remark: String,
}

impl WatchReading {
    /// Whether a result would mean anything: its nodes answer, have no turn, and are set up.
    pub fn is_meaningful(node: &NodeName, gate: &Gate, observed: &Observed) -> bool {
        gate.needs.iter().chain([node]).all(|node| {
            observed.state(node).is_some_and(|state| {
                state.current.is_some()
                    && !state.is_changing()
                    && !is_deferred(state, &gate.component)
            })
        })
    }

    pub fn unknown(node: &NodeName, gate: &Gate) -> Self {
        let application = gate.watch.application.clone();
        let subject = gate.subject(node);
        let prefix = format!("{}: ", gate.component);
        Self {
            node: node.clone(),
            component: gate.component.clone(),
            label: gate.label.clone(),
            name: subject.strip_prefix(&prefix).unwrap_or(subject).to_owned(),
            peer: gate.needs.first().cloned(),
            options: gate.watch.clone(),
            application: application.map(|name| (name, ApplicationState::UNKNOWN)),
            cause: None,
            is_lasting: false,
            is_planned: false,
            state: HealthState::Unknown,
            seen: String::new(),
            value: String::new(),
            remark: String::new(),
        }
    }

    pub fn of_probe(node: &NodeName, gate: &Gate, result: ProbeResult) -> Self {
        Self {
            state: if result.ok {
                HealthState::Up
            } else {
                HealthState::Degraded
            },
            seen: result.seen,
            ..Self::unknown(node, gate)
        }
    }

    /// `exit`: `None` after a timeout. Returns `None` where the node has no such value.
    pub fn of_command(
        node: &NodeName,
        gate: &Gate,
        exit: Option<i32>,
        output: &str,
    ) -> Option<Self> {
        let Probe::Command { timeout, .. } = gate.probe else {
            return None;
        };
        let line = output
            .lines()
            .rfind(|line| !line.trim().is_empty())
            .unwrap_or_default();
        let end = exit.map_or(CommandEnd::GateTimeout(timeout), CommandEnd::Exit);
        let result = ProbeResult {
            ok: exit == Some(0),
            seen: format!("{end}: {line}"),
        };
        let mut reading = Self::of_probe(node, gate, result);
        if let Some((_, state)) = &mut reading.application {
            *state = ApplicationState::of_probe(exit, output);
            reading.cause = applications::cause(output);
            reading.is_lasting = exit == Some(LASTING) && reading.cause.is_some();
            reading.is_planned = exit == Some(PLANNED) && reading.cause.is_some();
        }
        if reading.options.value.is_some() {
            let ValueOutput { value, remark } = ValueOutput::parse(line)?;
            reading.value = value.trim().chars().take(LONGEST_VALUE).collect();
            reading.remark = remark.trim().chars().take(LONGEST_REMARK).collect();
            if reading.value.is_empty() {
                reading.state = reading.state.min(HealthState::Unknown);
            }
        }
        Some(reading)
    }

    /// The value's name and number, for metrics.
    pub fn sample(&self) -> Option<(&str, f64)> {
        let number = self
            .value
            .parse::<f64>()
            .ok()
            .filter(|number| number.is_finite());
        self.options.value.as_deref().zip(number)
    }

    /// The value as people read it.
    pub fn shown(&self, now: Timestamp) -> String {
        let Some((_, number)) = self.sample() else {
            return if self.value.is_empty() {
                "unknown".to_owned()
            } else {
                self.value.clone()
            };
        };
        match self.options.unit {
            ValueUnit::Count => self.value.clone(),
            ValueUnit::Percent => format!("{}%", self.value),
            ValueUnit::Boolean => if number == 0.0 { "no" } else { "yes" }.to_owned(),
            ValueUnit::Bytes => size(number),
            ValueUnit::Seconds => rounded_duration(number),
            ValueUnit::Timestamp if number == 0.0 => "never".to_owned(),
            ValueUnit::Timestamp => match now.as_duration().as_secs_f64() - number {
                // The node's clock may be a little ahead.
                age if age > -60.0 => format!("{} ago", rounded_duration(age.max(0.0))),
                age => format!("in {}", rounded_duration(-age)),
            },
        }
    }
}

/// "90 s", "5 min".
pub fn rounded_duration(seconds: f64) -> String {
    let units = [(86400.0, "days"), (3600.0, "h"), (60.0, "min")];
    let fitting = units
        .into_iter()
        .find(|(length, _)| seconds >= 2.0 * length);
    let (length, unit) = fitting.unwrap_or((1.0, "s"));
    format!("{:.0} {unit}", (seconds / length).floor())
}

fn size(bytes: f64) -> String {
    [(4, "TiB"), (3, "GiB"), (2, "MiB"), (1, "KiB")]
        .into_iter()
        .map(|(power, unit)| (bytes / 1024_f64.powi(power), unit))
        .find(|(amount, _)| *amount >= 1.0)
        .map_or_else(
            || format!("{bytes:.0} B"),
            |(amount, unit)| format!("{amount:.1} {unit}"),
        )
}
