//! What the demo shows: chapters, the commands as one would type them, and a live table of the
//! nodes.

use std::io::IsTerminal;
use std::time::Instant;

use anyhow::bail;
use serde_json::Value;
use windlass_engine::outcome::Outcome;
use windlass_model::ids::NodeName;

use crate::lab::{Lab, Node};

pub(super) struct Screen {
    began: Instant,
    terminal: bool,
    chapter: u32,
    /// How many lines of progress are on the terminal.
    drawn: usize,
}

impl Screen {
    pub(super) fn new() -> Self {
        Self {
            began: Instant::now(),
            terminal: std::io::stdout().is_terminal(),
            chapter: 0,
            drawn: 0,
        }
    }

    pub(super) fn chapter(&mut self, title: &str) {
        self.erase_progress();
        let number = self.chapter;
        self.chapter += 1;
        println!(
            "\n{}",
            self.bold(&format!(
                "── {number}. {title} ── {:.0} s",
                self.began.elapsed().as_secs_f32()
            ))
        );
    }

    pub(super) fn say(&mut self, text: &str) {
        self.erase_progress();
        for line in text.lines() {
            println!("   {line}");
        }
    }

    /// A command as one would type it.
    pub(super) fn command(&mut self, line: &str) {
        self.erase_progress();
        println!("   {} {}", self.dim("$"), self.bold(line));
    }

    /// A claim of the story and whether it holds; a false one ends the demo.
    pub(super) fn claim(&mut self, holds: bool, what: &str) -> anyhow::Result<()> {
        self.erase_progress();
        if !holds {
            println!("   {} {what}", self.colour("31", "✗"));
            bail!("this did not hold: {what}");
        }
        println!("   {} {what}", self.colour("32", "✓"));
        Ok(())
    }

    /// Shows a roll's progress in place, and so only on a terminal.
    pub(super) fn progress(&mut self, states: &[(String, String)]) {
        if !self.terminal || states.is_empty() {
            return;
        }
        self.erase_progress();
        for (node, state) in states {
            let state = state.lines().next().unwrap_or_default();
            // Without wrapping: the next update could not erase a second row.
            println!("\x1b[?7l     {node:<12} {state}\x1b[?7h");
        }
        self.drawn = states.len();
    }

    /// Replaces the progress with one line for each node.
    pub(super) fn outcome(&mut self, lab: &Lab, report: &Value) -> anyhow::Result<()> {
        self.erase_progress();
        let outcome: Outcome = serde_json::from_value(report.clone())?;
        for node in lab.nodes().iter().map(Node::name) {
            if let Some(result) = result_on(node, &outcome) {
                println!("     {node:<12} {result}");
            }
        }
        Ok(())
    }

    fn erase_progress(&mut self) {
        if self.drawn > 0 {
            print!("\x1b[{}A\x1b[J", self.drawn);
        }
        self.drawn = 0;
    }

    fn bold(&self, text: &str) -> String {
        self.colour("1", text)
    }

    fn dim(&self, text: &str) -> String {
        self.colour("2", text)
    }

    fn colour(&self, code: &str, text: &str) -> String {
        if self.terminal {
            format!("\x1b[{code}m{text}\x1b[0m")
        } else {
            text.to_owned()
        }
    }
}

/// `None` if the commit was neither rolled out nor rolled back.
fn result_on(node: &str, outcome: &Outcome) -> Option<&'static str> {
    let is_in = |names: &[NodeName]| names.iter().any(|name| name.as_str() == node);
    match outcome {
        Outcome::RolledOut { nodes, .. } | Outcome::RolledBack { kept: nodes, .. }
            if is_in(nodes) =>
        {
            Some("runs the new release")
        }
        Outcome::RolledBack { nodes, .. } if is_in(nodes) => Some("rolled back"),
        Outcome::RolledOut { .. } | Outcome::RolledBack { .. } => Some("unchanged"),
        _ => None,
    }
}
