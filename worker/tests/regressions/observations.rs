//! Answers a comparison's queries from the lines of a table. start.yaml explains them.

use std::net::IpAddr;

use windlass_engine::regression::{
    Behaviour, MachineFacts, PageAnswer, PageClient, ProbeAnswer, ProbeQuery, ProbeRequest,
    TimedQuery,
};
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::release::Bundle;

pub(super) struct Observations<'a> {
    bundle: &'a Bundle,
    facts: Vec<&'a str>,
    /// The words of a query, and its answer.
    rules: Vec<(&'a str, &'a str)>,
}

impl<'a> Observations<'a> {
    pub(super) fn new(bundle: &'a Bundle, layers: &[&'a Vec<String>]) -> Self {
        let lines = layers.iter().copied().flatten().map(String::as_str);
        let (rules, facts): (Vec<_>, _) = lines.partition(|line| line.contains(" = "));
        let rules = rules.into_iter().filter_map(|line| line.split_once(" = "));
        Self {
            bundle,
            facts,
            rules: rules.collect(),
        }
    }

    pub(super) fn machines<'n>(&self, nodes: impl IntoIterator<Item = &'n NodeName>) -> Behaviour {
        let mut behaviour = Behaviour::default();
        for node in nodes {
            let prefix = format!("{node} ");
            // What begins with another node's name is no fact to the parser.
            let lines = self
                .facts
                .iter()
                .map(|line| line.trim_start_matches(&prefix));
            let output = Vec::from_iter(lines).join("\n") + "\nend";
            let facts = MachineFacts::parse(&output).unwrap();
            behaviour.machines.insert(node.clone(), facts);
            behaviour.add_checks(node, &output);
        }
        behaviour
    }

    pub(super) fn answer(&self, queries: Vec<TimedQuery>, behaviour: &mut Behaviour) {
        for (query, _) in queries {
            let words = words(&query);
            let has = |word: &str| words.split(' ').any(|other| other == word);
            let mut rules = self.rules.iter();
            let rule = rules.rfind(|(wanted, _)| wanted.split(' ').all(has));
            let (_, text) = rule.unwrap_or_else(|| panic!("nothing answers {words}"));
            let answer = self.parse(text, &query);
            behaviour.answers.insert(query, answer);
        }
    }

    fn parse(&self, text: &str, query: &ProbeQuery) -> ProbeAnswer {
        match (text, &query.request) {
            ("open", _) => ProbeAnswer::Open,
            ("refused", _) => ProbeAnswer::Refused,
            ("dropped", _) => ProbeAnswer::Dropped,
            ("granted", _) => ProbeAnswer::Granted,
            ("denied", _) => ProbeAnswer::Denied,
            ("failed", _) => ProbeAnswer::Failed("no answer".to_owned()),
            (_, ProbeRequest::Records { defined, .. }) => {
                let values = match text {
                    "defined" => defined.clone(),
                    _ => text.split(" + ").map(str::to_owned).collect(),
                };
                ProbeAnswer::Records {
                    as_defined: defined.is_empty() || *defined == values,
                    values,
                }
            }
            _ => ProbeAnswer::Page(self.page(text, &query.node)),
        }
    }

    fn page(&self, text: &str, node: &NodeName) -> PageAnswer {
        let words = Vec::from_iter(text.split(' '));
        let mut page = PageAnswer {
            status: words[0].parse().unwrap(),
            has_date: true,
            ..PageAnswer::default()
        };
        match words[1..] {
            [] => {}
            ["undated"] => page.has_date = false,
            ["to", location] => page.location = Some(location.to_owned()),
            ["from", _] => page.fingerprint = PageAnswer::fingerprint(text.as_bytes()),
            ["file", path] => {
                let path: NodePath = path.parse().unwrap();
                let content = &self.bundle.releases[node].contents[&path];
                page.fingerprint = PageAnswer::fingerprint(content);
            }
            _ => panic!("{text} is no page"),
        }
        page
    }
}

fn words(query: &ProbeQuery) -> String {
    let request = match &query.request {
        ProbeRequest::Connect => format!("port {}", query.to.port()),
        ProbeRequest::Greeting => "greeting".to_owned(),
        ProbeRequest::Page { url, client } => {
            let client = match client {
                PageClient::Plain => "plain",
                PageClient::Slow => "slow",
                PageClient::Parallel => "parallel",
                PageClient::Claiming(_) => "forged",
            };
            format!("page {url} {client}")
        }
        ProbeRequest::Records { name, rtype, .. } => format!("records {name} {rtype}"),
        ProbeRequest::Privilege { privilege, .. } => {
            format!("privilege {privilege:?}").to_lowercase()
        }
    };
    let network = match query.to.ip() {
        IpAddr::V4(address) if address.is_private() => "lan",
        IpAddr::V4(_) => "public",
        IpAddr::V6(_) => "public6",
    };
    let from = query.from.as_ref().map_or("worker", NodeName::as_str);
    format!("{} {network} from-{from} {request}", query.node)
}
