//! Ports that open to everyone, or close.

use std::collections::BTreeSet;

use windlass_engine::effects::{PublicChange, PublicThing};

use super::fact::{FactPhrase, FactWeight, PublicFact};
use super::place::place;
use super::sites::SiteChanges;
use crate::report::message::Text;

/// Further ones are counted.
const MOST_PORTS: usize = 3;

const OPENED: FactPhrase = FactPhrase([
    "opens port[|s] {0} to everyone{1}",
    "port[|s] {0} [opens|open] to everyone{1}",
    "port[|s] {0} [is|are] open to everyone{1}",
]);
/// The cluster's own nodes may still be let in.
const CLOSED: FactPhrase = FactPhrase([
    "closes port[|s] {0} to the outside{1}",
    "port[|s] {0} [closes|close] to the outside{1}",
    "port[|s] {0} [is|are] closed to the outside{1}",
]);

pub(super) fn ports(changes: &[PublicChange], sites: &SiteChanges<'_>) -> Vec<PublicFact> {
    let (mut opened, mut lost, mut closed) = (Vec::new(), Vec::new(), Vec::new());
    for change in changes {
        let PublicThing::Port { port } = &change.what else {
            continue;
        };
        let is_web = matches!(port.as_str(), "80/tcp" | "443/tcp");
        if is_web && sites.explain_ports(change.added) {
            continue;
        }
        let list = match change.added {
            true => &mut opened,
            false if is_served(change) => &mut lost,
            false => &mut closed,
        };
        list.push((port.as_str(), change));
    }
    let facts = [
        fact(FactWeight::Opened, OPENED, &opened),
        fact(FactWeight::TakenAway, CLOSED, &lost),
        fact(FactWeight::Closed, CLOSED, &closed),
    ];
    facts.into_iter().flatten().collect()
}

/// Whether clients lose something: a forward or a component answered, and no other node has the port
/// open. A port that the owner's variables opened is only a permission.
fn is_served(change: &PublicChange) -> bool {
    let is_permission = change.at.as_ref().is_some_and(|at| {
        let file = at.file.as_str();
        file == "cluster.yaml" || file.starts_with("nodes/")
    });
    !change.extent.partial && !is_permission
}

fn fact(
    weight: FactWeight,
    phrase: FactPhrase,
    ports: &[(&str, &PublicChange)],
) -> Option<PublicFact> {
    let (_, first) = ports.first()?;
    let is_same_place = ports.iter().all(|(_, port)| port.nodes == first.nodes);
    let place = if is_same_place {
        place(first)
    } else {
        String::new()
    };
    let numbers = numbers(ports.iter().map(|(port, _)| *port));
    let several = numbers.len() > 1 || numbers.iter().any(|port| port.contains(':'));
    let list = Text::list(&numbers, MOST_PORTS);
    // A stored change can contain anything.
    let is_plain = |port: &&str| {
        let mut characters = port.chars();
        characters.all(|c| c.is_ascii_digit() || c.is_ascii_lowercase() || ":/".contains(c))
    };
    let list = match numbers.iter().all(is_plain) {
        // People write a range with a dash.
        true => list.plain().replace(':', "-").into(),
        false => list,
    };
    Some(PublicFact {
        weight,
        count: numbers.len(),
        phrase,
        several,
        parts: vec![list, place.into()],
    })
}

/// "5432", "51820/udp". One that changes for both protocols is named once.
fn numbers<'a>(ports: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let ports: BTreeSet<&str> = ports.collect();
    let mut shown = Vec::new();
    for port in &ports {
        match port.split_once('/') {
            Some((number, "tcp")) => shown.push(number),
            Some((number, _)) if ports.contains(format!("{number}/tcp").as_str()) => {}
            _ => shown.push(*port),
        }
    }
    shown.sort_by_key(|port| {
        let first = port.split([':', '/']).next();
        first.and_then(|first| first.parse::<u16>().ok())
    });
    shown
}
