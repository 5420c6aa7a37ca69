//! What an alert says after its first cause. An effect that would only repeat that cause is named,
//! not described: `status --full` and the web UI have it in their table.

use windlass_engine::members::{Standing, Wait};

use super::item::HealthItem::{Service, Site, Watch, Zone};
use super::sentences::SharedFault;
use super::state::HealthState;
use crate::report::message::Text;

/// Further faults are counted.
const MOST_NAMED: usize = 10;

enum Mention<'a> {
    Sentence,
    Degraded(&'a str),
    AlsoDown(&'a str),
    None,
}

/// `causes` are without the first one.
pub(super) fn sentences(causes: &[SharedFault<'_>], effects: &[SharedFault<'_>]) -> Vec<Text> {
    let mut described = Vec::from_iter(causes);
    let (mut down, mut degraded, mut details) = (Vec::new(), Vec::new(), Vec::new());
    for effect in effects {
        match mention(effect, effects) {
            Mention::Sentence => described.push(effect),
            Mention::AlsoDown(name) => down.push(name),
            Mention::Degraded(name) if !degraded.contains(&name) => {
                degraded.push(name);
                details.extend(effect.details());
            }
            Mention::Degraded(_) | Mention::None => {}
        }
    }
    let mut sentences = Vec::new();
    for fault in described.iter().take(MOST_NAMED) {
        sentences.push(fault.problem());
        sentences.extend(fault.details());
    }
    if let more @ 1.. = described.len().saturating_sub(MOST_NAMED) {
        sentences.push(format!("And {more} more.").into());
    }
    sentences.extend(all_are(&down, "DOWN too"));
    let degraded = all_are(&degraded, "degraded, but not down");
    sentences.extend(degraded.map(|text| Text::from("As a result, ").join(text)));
    sentences.extend(details);
    sentences
}

fn all_are(names: &[&str], state: &str) -> Option<Text> {
    let verb = if names.len() == 1 { "is" } else { "are" };
    (!names.is_empty()).then(|| Text::list(names, MOST_NAMED).words(format!(" {verb} {state}.")))
}

fn mention<'a>(effect: &SharedFault<'a>, effects: &[SharedFault<'a>]) -> Mention<'a> {
    match effect.item {
        // The first of them shows what visitors get.
        Site(site)
            if site.state == HealthState::Down && first_down_site(effects) != Some(&site.name) =>
        {
            Mention::AlsoDown(&site.name)
        }
        _ if effect.outage().is_some() => Mention::Sentence,
        Service(standing) if only_lacks_members(standing) => {
            Mention::Degraded(standing.component.as_str())
        }
        Zone(_) => Mention::Degraded("DNS"),
        // It fails only at an edge that visitors are not sent to.
        Site(site) if site.state == HealthState::Up => Mention::None,
        Site(site) => Mention::Degraded(&site.name),
        Watch(reading) if reading.application.is_none() && effect.details().is_empty() => {
            let is_its_service = |other: &SharedFault<'_>| match other.item {
                Service(standing) => standing.component == reading.component,
                _ => false,
            };
            if effects.iter().any(is_its_service) {
                Mention::None
            } else {
                Mention::Sentence
            }
        }
        _ => Mention::Sentence,
    }
}

fn first_down_site<'a>(effects: &[SharedFault<'a>]) -> Option<&'a String> {
    effects.iter().find_map(|effect| match effect.item {
        Site(site) if site.state == HealthState::Down => Some(&site.name),
        _ => None,
    })
}

fn only_lacks_members(standing: &Standing) -> bool {
    let serves = standing.machines.iter().any(|member| member.is_in);
    serves && matches!(standing.wait, None | Some(Wait::Late(_)))
}
