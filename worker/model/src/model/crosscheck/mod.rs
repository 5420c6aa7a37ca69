//! Cross-checks: rules that no single file can check. Each is a small function in the lists below.
//! It finds every violation of its own rule and leaves the others to their checks.

use rayon::prelude::*;

use super::Model;
use crate::finding::Findings;
use crate::snapshot::Snapshot;

mod access;
mod acme;
mod addresses;
mod aliases;
mod caa;
mod certificates;
mod challenge;
mod dead_ends;
mod delegations;
mod examples;
mod forwards;
mod futile;
mod guards;
mod hosts;
mod loops;
mod mail_policies;
mod names;
mod order;
mod policy;
mod ports;
mod public_authorities;
mod records;
mod resolver;
mod retired;
mod sites;
mod spf;
mod ssh;
mod swarm;
mod targets;
mod unknown;
mod unreachable;
mod unusual_hosts;
mod view;
mod zones;

pub(super) use acme::taken;
pub use caa::caa_exclusions;
pub(super) use ports::well_known;
use view::View;

type Check = fn(&View<'_>, &mut Findings);

/// Checks of what is there. They are right even if other files could not be read.
const ALWAYS: [Check; 24] = [
    access::clients,
    acme::authorities,
    addresses::networks,
    addresses::duplicates,
    caa::form,
    certificates::coverage,
    examples::leftovers,
    forwards::targets_are_whole,
    hosts::belong_to_one,
    hosts::redirects_end,
    policy::waves_are_sane,
    policy::deadlines_fit,
    policy::freezes_cover_something,
    ports::collisions,
    records::values,
    records::cnames,
    records::ttls,
    sites::applications,
    sites::health_and_maintenance,
    ssh::ways_in,
    ssh::ports,
    ssh::host_keys,
    unusual_hosts::browsers,
    zones::timers,
];

/// Checks for something missing. If a file could not be read, they would blame the wrong ones.
const ONLY_COMPLETE: [Check; 32] = [
    access::passwords,
    acme::ordered,
    acme::provable,
    addresses::edge_is_published,
    aliases::are_served,
    aliases::fail_over,
    caa::well_known,
    challenge::zone,
    challenge::names,
    certificates::exist,
    dead_ends::targets,
    delegations::children,
    delegations::lame,
    futile::records,
    hosts::holders_decide,
    guards::cover,
    guards::inherited,
    loops::targets_lead_away,
    mail_policies::texts,
    names::nodes_exist,
    names::roles_exist,
    order::names_every_node,
    policy::quorum_is_possible,
    retired::addresses,
    retired::edge_stays,
    sites::zones_exist,
    ssh::jumps,
    swarm::holds_no_keys,
    targets::resolve,
    targets::dots,
    unusual_hosts::authorities,
    zones::servers,
];

/// Runs every check whose result can be trusted; `complete` says that all files could be read.
pub(super) fn run(model: &Model, snapshot: &Snapshot, complete: bool) -> Findings {
    let view = View::new(model, snapshot);
    let further: &[Check] = if complete { &ONLY_COMPLETE } else { &[] };
    let found = ALWAYS.par_iter().chain(further).map(|check| {
        let mut findings = Findings::default();
        check(&view, &mut findings);
        findings
    });
    found.collect::<Vec<_>>().into_iter().flatten().collect()
}

#[cfg(test)]
mod acme_tests;
#[cfg(test)]
mod tests;
