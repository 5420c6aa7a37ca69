//! Finds the reboots and failovers that the health checks have seen.

use std::collections::BTreeMap;

use jiff::Timestamp;
use windlass_engine::members::{MachineStanding, Standing};
use windlass_engine::traffic::{ClusterOutage, OutageCause};
use windlass_model::ids::NodeName;
use windlass_report::report::alert::{AlertKey, AlertKind};

use crate::roll::observation_details::NodeSystem;

/// `faults`: when each was first seen.
pub(super) fn outages(
    systems: &BTreeMap<NodeName, NodeSystem>,
    faults: &BTreeMap<AlertKey, Timestamp>,
    standings: &[Standing],
) -> Vec<ClusterOutage> {
    let is_failing_over = |name: &str| {
        let mut all = standings.iter();
        all.any(|it| it.component.as_str() == name && has_lost_some(&it.machines))
    };
    let faults = faults.iter().filter_map(|(key, since)| {
        let cause = match key.kind {
            AlertKind::NodeAway => OutageCause::LostNode(key.subject.parse().ok()?),
            AlertKind::Component if is_failing_over(&key.subject) => {
                OutageCause::Failover(key.subject.clone())
            }
            _ => return None,
        };
        Some((cause, *since))
    });
    let reboots = systems.iter();
    let reboots = reboots.map(|(node, system)| (OutageCause::Reboot(node.clone()), system.booted));
    let outages = reboots.chain(faults).map(|(cause, time)| ClusterOutage {
        cause,
        at: time.as_second(),
    });
    outages.collect()
}

/// Whether some members are out, and others can take over. Any other fault of a component can be the
/// release's own, as when that overloads a database.
fn has_lost_some(members: &[MachineStanding]) -> bool {
    members.iter().any(|it| it.is_in) && members.iter().any(|it| !it.is_in)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failover_needs_a_lost_member_and_another_that_is_in() {
        for (members, expected) in [
            ("", false),
            ("+", false),
            ("-", false),
            ("+++", false),
            ("---", false),
            ("+-+", true),
        ] {
            let standings = members.chars().map(|sign| MachineStanding {
                node: "vps1".parse().unwrap(),
                is_in: sign == '+',
                says: String::new(),
            });
            assert_eq!(
                has_lost_some(&Vec::from_iter(standings)),
                expected,
                "{members}"
            );
        }
    }

    #[test]
    fn an_application_s_own_faults_are_no_outage() {
        let time = |second| Timestamp::from_second(second).unwrap();
        let node = |name: &str| name.parse::<NodeName>().unwrap();
        let system = NodeSystem {
            boot_id: String::new(),
            name: String::new(),
            booted: time(1),
        };
        let faults = BTreeMap::from([
            (AlertKind::NodeAway.about("vps2"), time(2)),
            (AlertKind::Component.about("stacks"), time(3)),
            (AlertKind::application("shop"), time(4)),
        ]);
        let found = outages(&[(node("vps1"), system)].into(), &faults, &[]);
        let found = Vec::from_iter(found.into_iter().map(|it| (it.cause, it.at)));
        let reboot = (OutageCause::Reboot(node("vps1")), 1);
        assert_eq!(found, [reboot, (OutageCause::LostNode(node("vps2")), 2)]);
    }
}
