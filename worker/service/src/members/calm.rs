//! A cheap substitute for a membership check while all are healthy: one call to each node tells whether
//! a unit, a record or the release has changed. Health checks go on querying the members themselves.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, timeout};
use windlass_adapters::ports::NodeWriter;
use windlass_engine::observed::Observed;
use windlass_model::shell::shell_quote;

/// Between two checks, which also bring the records of nodes that are no members up to date.
const LONGEST_CALM: Duration = Duration::from_secs(300);
/// A slower node gets a check, which a dead one must not delay.
const SECONDS: u32 = 2;
/// Takes the units as arguments. Each start of a unit has a new `InvocationID`.
const SCRIPT: &str = r#"systemctl show --property=ActiveState,InvocationID -- "$@"
cd "${WINDLASS_ROOT:-/var/lib/windlass}"
stat -c '%N %i %z' current components/*/note components/*/due-* 2>/dev/null || true
"#;

/// Begins with a check that found every member healthy.
pub(crate) struct Calm {
    /// From before that check, so that it hides no change.
    fingerprint: Option<String>,
    began: Instant,
}

impl Calm {
    pub(crate) fn new(fingerprint: Option<String>) -> Self {
        Self {
            fingerprint,
            began: Instant::now(),
        }
    }

    pub(crate) fn lasts(&self, fingerprint: Option<&str>) -> bool {
        fingerprint.is_some()
            && fingerprint == self.fingerprint.as_deref()
            && self.began.elapsed() < LONGEST_CALM
    }

    /// What the script prints on all members. `None` if one does not answer, or has no unit.
    pub(crate) async fn fingerprint(
        nodes: &impl NodeWriter,
        observed: &Observed,
    ) -> Option<String> {
        let mut queries = Vec::new();
        for node in observed.nodes.keys() {
            let Some(release) = observed.state(node).and_then(|it| it.current.as_ref()) else {
                continue;
            };
            let mut units: Vec<String> = Vec::new();
            for component in release.components.iter().filter(|it| it.members.is_some()) {
                if component.units.is_empty() {
                    return None;
                }
                units.extend(component.units.iter().map(|unit| shell_quote(unit)));
            }
            if !units.is_empty() {
                let script = format!("set -- {}\n{SCRIPT}", units.join(" "));
                queries.push(async move { nodes.run(node, &script, SECONDS).await });
            }
        }
        let limit = Duration::from_secs(SECONDS.into());
        let mut all = String::new();
        for reply in timeout(limit, join_all(queries)).await.ok()? {
            let Ok((Some(0), printed)) = reply else {
                return None;
            };
            all.push_str(&printed);
        }
        (!all.is_empty()).then_some(all)
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_change_a_silence_or_time_ends_the_calm() {
        let calm = Calm::new(Some("a".to_owned()));
        assert!(calm.lasts(Some("a")));
        assert!(!calm.lasts(Some("b")));
        assert!(!calm.lasts(None));
        assert!(!Calm::new(None).lasts(None));
        tokio::time::sleep(LONGEST_CALM).await;
        assert!(!calm.lasts(Some("a")));
    }

    #[test]
    fn the_script_notices_units_releases_records_and_marks() {
        let root = tempfile::tempdir().unwrap();
        let after = |change: &str| {
            let script = format!("systemctl() {{ cat unit; }}\n{change}\n{SCRIPT}");
            let output = Command::new("sh")
                .args(["-euc", &script])
                .current_dir(root.path())
                .env("WINDLASS_ROOT", root.path())
                .output()
                .unwrap();
            assert!(output.status.success(), "{change}");
            output.stdout
        };
        let mut before = after("mkdir -p components/db; touch unit components/db/note");
        for (change, is_noticed) in [
            ("touch components/db/log", false),
            ("echo failed >unit", true),
            ("ln -s releases/a current", true),
            ("touch new; mv new components/db/note", true),
            ("touch components/db/due-once", true),
        ] {
            let printed = after(change);
            assert_eq!(printed != before, is_noticed, "{change}");
            before = printed;
        }
    }
}
