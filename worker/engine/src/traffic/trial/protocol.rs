//! The protocol of a node's trials, which docs/component-yaml.md describes.

use std::collections::BTreeMap;

use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_model::shell::shell_quote;

use crate::traffic::route::RequestRoute;
use crate::traffic::tally::Tally;

/// By the name of the trial, which is the same on all nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrialReport(pub(crate) BTreeMap<String, ProxyReport>);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ProxyReport {
    /// The sites whose requests spend its budget.
    pub(crate) sites: Vec<Label>,
    /// Visitors get the new container.
    pub(crate) is_open: bool,
    /// Some visitors reach the new container past the proxy.
    pub(crate) is_partial: bool,
    pub(crate) rows: Vec<TrialRow>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TrialRow {
    pub(crate) is_new: bool,
    pub(crate) site: Label,
    pub(crate) route: RequestRoute,
    pub(crate) answers: Answers,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Answers {
    pub(crate) tally: Tally,
    /// Those with a status 4xx.
    pub(crate) refused: u64,
    /// The requests that have no answer yet, and those of them that have waited for seconds.
    pub(crate) pending: u64,
    pub(crate) hanging: u64,
}

impl TrialReport {
    /// `None` if the output was cut.
    pub fn parse(output: &str) -> Option<Self> {
        let mut trials: Vec<(String, ProxyReport)> = Vec::new();
        for line in output.lines() {
            let words = Vec::from_iter(line.split_whitespace());
            match (&words[..], trials.last_mut()) {
                (["trial", name, sites @ ..], _) => {
                    let sites = sites.iter().filter_map(|site| site.parse().ok());
                    let report = ProxyReport {
                        sites: sites.collect(),
                        ..ProxyReport::default()
                    };
                    trials.push(((*name).to_owned(), report));
                }
                (["open"], Some((_, report))) => report.is_open = true,
                (["partial"], Some((_, report))) => report.is_partial = true,
                (["row", words @ ..], Some((_, report))) => {
                    report.rows.extend(TrialRow::parse(words));
                }
                (["end"], _) => return Some(Self(BTreeMap::from_iter(trials))),
                _ => {}
            }
        }
        None
    }
}

impl TrialRow {
    fn parse(words: &[&str]) -> Option<Self> {
        let [side, site, method, path, numbers @ ..] = words else {
            return None;
        };
        let numbers = numbers.iter().map(|number| number.parse::<u32>().ok());
        let numbers: [u32; 5] = numbers.collect::<Option<Vec<_>>>()?.try_into().ok()?;
        let [succeeded, failed, refused, pending, hanging] = numbers.map(u64::from);
        Some(Self {
            is_new: *side == "new",
            site: site.parse().ok()?,
            route: RequestRoute::new(method, path),
            answers: Answers {
                tally: Tally { succeeded, failed },
                refused,
                pending,
                hanging,
            },
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TrialCommand {
    /// So many failures; `None` is no limit.
    Grant(Option<u64>),
    /// The route's failures spend no budget.
    Excuse(Label, RequestRoute),
    /// Nor does the time that its requests take.
    Slow(Label, RequestRoute),
}

/// For each node, commands with the names of their trials.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Steering(pub(crate) BTreeMap<NodeName, Vec<(String, TrialCommand)>>);

impl Steering {
    pub(super) fn add<'a>(
        &mut self,
        nodes: impl IntoIterator<Item = &'a NodeName>,
        trial: &str,
        command: &TrialCommand,
    ) {
        for node in nodes {
            let commands = self.0.entry(node.clone()).or_default();
            commands.push((trial.to_owned(), command.clone()));
        }
    }

    /// `programs` has each node's program for trials.
    pub fn scripts<'a>(
        &'a self,
        programs: &'a BTreeMap<NodeName, String>,
    ) -> impl Iterator<Item = (&'a NodeName, String)> {
        self.0.iter().filter_map(|(node, commands)| {
            let program = programs.get(node)?;
            let lines = commands.iter().map(|(trial, command)| {
                let words = command.words(program, trial);
                Vec::from_iter(words.iter().map(|word| shell_quote(word))).join(" ")
            });
            Some((node, Vec::from_iter(lines).join("\n")))
        })
    }
}

impl TrialCommand {
    fn words(&self, program: &str, trial: &str) -> Vec<String> {
        let (verb, rest) = match self {
            Self::Grant(Some(budget)) => ("grant", budget.to_string()),
            Self::Grant(None) => ("grant", "all".to_owned()),
            Self::Excuse(site, route) => ("excuse", format!("{site} {route}")),
            Self::Slow(site, route) => ("slow", format!("{site} {route}")),
        };
        let words = [program, verb, trial].into_iter().chain(rest.split(' '));
        words.map(str::to_owned).collect()
    }
}
