//! What every node is asked, whatever its components: disks, memory, and the state of their units.

use std::collections::{BTreeMap, BTreeSet};

use windlass_engine::observed::{DueMark, NodeState};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::ComponentName;
use windlass_model::shell::shell_quote;

use super::state::HealthState;

const SCRIPT: &str = include_str!("vitals.sh");
const MOST_DISKS: usize = 64;
const ALERT_PERCENT: u8 = 90;
/// An alert ends only below this, so that a disk at the limit does not flap.
const RECOVERED_PERCENT: u8 = 88;
/// With so much free space, a large disk needs nobody.
const AMPLE_MIB: i64 = 50 * 1024;
const FULL_MIB: i64 = 64;

#[derive(Debug, Clone, Default)]
pub struct NodeVitals {
    pub disks: Vec<DiskUsage>,
    /// Percent in use, without caches.
    pub memory: Option<u8>,
    pub units: Vec<UnitStatus>,
}

#[derive(Debug, Clone)]
pub struct DiskUsage {
    pub mount: String,
    pub percent: u8,
    pub(super) inode_percent: u8,
    free_mib: i64,
}

#[derive(Debug, Clone)]
pub struct UnitStatus {
    pub(super) component: ComponentName,
    pub(super) name: String,
    pub(super) activity: UnitActivity,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum UnitActivity {
    Running,
    Stopped,
    Failed,
    /// Starting, stopping, or not set up yet.
    Unknown,
}

/// Whether a turn has left the component's actions for later, so that it need not work yet.
/// The mark stays when a rollback removes the component, and then means nothing.
pub(super) fn is_deferred(state: &NodeState, component: &ComponentName) -> bool {
    let marks = state.components.get(component);
    state.component(component).is_some()
        && marks.is_some_and(|marks| marks.due.contains(&DueMark::Apply))
}

fn units(state: &NodeState) -> impl Iterator<Item = (&ComponentName, &String)> {
    let components = state.current.iter().flat_map(|release| &release.components);
    components.flat_map(|it| it.units.iter().map(move |unit| (&it.name, unit)))
}

impl NodeVitals {
    pub fn script(state: &NodeState) -> String {
        let names: BTreeSet<String> = units(state).map(|(_, unit)| shell_quote(unit)).collect();
        format!("set -- {}\n{SCRIPT}", Vec::from_iter(names).join(" "))
    }

    /// Leaves out the units that are not meant to run on this node.
    pub fn parse(state: &NodeState, output: &str) -> Self {
        let (mut vitals, mut shown) = (Self::default(), BTreeMap::new());
        for line in output.lines() {
            match line.split_once(' ') {
                Some(("disk", rest)) if vitals.disks.len() < MOST_DISKS => {
                    let disk = DiskUsage::parse(rest)
                        .filter(|new| vitals.disks.iter().all(|known| known.mount != new.mount));
                    vitals.disks.extend(disk);
                }
                Some(("memory", percent)) => vitals.memory = percent.parse().ok(),
                Some(("unit", rest)) => shown.extend(rest.split_once(' ')),
                _ => {}
            }
        }
        for (component, name) in units(state) {
            let properties = shown
                .get(name.as_str())
                .filter(|_| !is_deferred(state, component));
            let activity = UnitActivity::parse(properties.copied().unwrap_or_default());
            vitals.units.extend(activity.map(|activity| UnitStatus {
                component: component.clone(),
                name: name.clone(),
                activity,
            }));
        }
        vitals
    }
}

impl DiskUsage {
    fn parse(line: &str) -> Option<Self> {
        let (figures, mount) = line.split_at(line.find('/')?);
        let mut figures = figures.split_whitespace();
        Some(Self {
            mount: mount.chars().take(200).collect(),
            percent: figures.next()?.parse().ok()?,
            // Btrfs and FAT have no fixed number of inodes.
            inode_percent: figures.next()?.parse().unwrap_or(0),
            free_mib: figures.next()?.parse().ok()?,
        })
    }

    fn is_above(&self, limit: u8) -> bool {
        (self.percent >= limit && self.free_mib < AMPLE_MIB) || self.inode_percent >= limit
    }

    /// `Down` where services can no longer write.
    pub(super) fn state(&self) -> HealthState {
        let is_full = (self.percent >= 99 && self.free_mib < FULL_MIB) || self.inode_percent >= 100;
        if is_full && !self.mount.starts_with("/boot") {
            HealthState::Down
        } else if self.is_above(ALERT_PERCENT) {
            HealthState::Degraded
        } else {
            HealthState::Up
        }
    }

    pub(super) fn is_borderline(&self) -> bool {
        self.state() == HealthState::Up && self.is_above(RECOVERED_PERCENT)
    }
}

impl UnitActivity {
    /// From `systemctl show`; `None` for a unit that is rightly inactive.
    fn parse(properties: &str) -> Option<Self> {
        let all: BTreeMap<&str, &str> = properties
            .split(' ')
            .filter_map(|it| it.split_once('='))
            .collect_map();
        let get = |key: &str| all.get(key).copied().unwrap_or_default();
        let is_unused = get("LoadState") == "not-found" || get("UnitFileState") == "disabled";
        let is_idle = is_unused
            || !get("TriggeredBy").is_empty()
            || (get("Type") == "oneshot" && get("RemainAfterExit") == "no")
            || (get("ConditionResult") == "no" && get("ConditionTimestampMonotonic") != "0");
        match get("ActiveState") {
            "active" | "reloading" => Some(Self::Running),
            "failed" if is_unused => None,
            "failed" => Some(Self::Failed),
            "activating" if get("SubState").starts_with("auto-restart") => Some(Self::Failed),
            "inactive" => (!is_idle).then_some(Self::Stopped),
            _ => Some(Self::Unknown),
        }
    }

    pub(super) fn state(self) -> HealthState {
        match self {
            Self::Running => HealthState::Up,
            Self::Stopped | Self::Failed => HealthState::Down,
            Self::Unknown => HealthState::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_is_judged_by_space_and_inodes() {
        use HealthState::{Degraded, Down, Up};
        for (line, state) in [
            (" 89   3   2000 /", Up),
            (" 90   3   2000 /", Degraded),
            (" 95   - 400000 /srv/my films", Up),
            (" 20  93   9000 /", Degraded),
            (" 20 100   9000 /", Down),
            ("100   3      0 /var", Down),
            ("100   3      0 /boot", Degraded),
        ] {
            assert_eq!(DiskUsage::parse(line).unwrap().state(), state, "{line}");
        }
    }

    #[test]
    fn an_inactive_unit_fails_only_if_it_should_run() {
        use UnitActivity::{Failed, Stopped, Unknown};
        for (shown, activity) in [
            ("inactive UnitFileState=enabled TriggeredBy=", Some(Stopped)),
            (
                "inactive ConditionResult=no ConditionTimestampMonotonic=0",
                Some(Stopped),
            ),
            ("inactive Type=oneshot RemainAfterExit=yes", Some(Stopped)),
            ("inactive Type=oneshot RemainAfterExit=no", None),
            ("inactive TriggeredBy=ssh.socket", None),
            ("failed UnitFileState=disabled", None),
            ("inactive LoadState=not-found", None),
            ("activating SubState=auto-restart", Some(Failed)),
            ("activating SubState=start", Some(Unknown)),
            ("", Some(Unknown)),
        ] {
            assert_eq!(
                UnitActivity::parse(&format!("ActiveState={shown}")),
                activity,
                "{shown}"
            );
        }
    }
}
