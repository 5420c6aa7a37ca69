//! Values that defeat failover. More cases are in worker/tests/regressions/harm.yaml.

use windlass_model::codes::components::SLOW_FAILOVER;
use windlass_model::model;
use windlass_render::{component, render};

use crate::definitions::fixture::{Repository, lines};

#[test]
fn variables_of_clustered_services_have_limits() {
    let starter = Repository::starter();
    let (components, _) = component::load(&starter.snapshot);
    for (name, vars, usual, slow) in [
        ("consul-dns", "ttl: X", "60", "1h"),
        ("home-dns", "ttl: X", "1h", "1d"),
        ("gluster", "ping_timeout: X", "42", "10m"),
        (
            "galera",
            "settings: { wsrep_provider_options: 'gcs.fc_limit=999; evs.suspect_timeout = X' }",
            "PT30S",
            "PT10M",
        ),
        (
            "openvpn",
            "options: [verb 3, ping-restart X]",
            "120",
            "3600",
        ),
    ] {
        for value in [usual, slow] {
            let entry = format!(
                "\ncomponents:\n  {name}: {{ on: all, vars: {{ {} }} }}\n",
                vars.replace('X', value)
            );
            let repository = starter
                .clone()
                .edited("cluster.yaml", "\ncomponents:\n", &entry);
            let model = model::load(&repository.snapshot).model.unwrap();
            let findings = render::variable_findings(&model, &components);
            let warns = findings.iter().any(|found| found.code == SLOW_FAILOVER);
            assert_eq!(warns, value == slow, "{entry}");
        }
    }
}

#[test]
fn a_warning_has_the_owners_line_and_a_comment_accepts_it() {
    let starter = Repository::starter();
    for (file, old, new) in [
        ("zones/example.org.yaml", "ttl: 1h", "ttl: 7d"),
        (
            "components/haproxy/haproxy.cfg.tera",
            "timeout check 3s",
            "timeout check 3m",
        ),
    ] {
        let found = |new: &str| lines(&starter.clone().edited(file, old, new).render().1);
        let line = starter
            .text(file)
            .lines()
            .position(|it| it.contains(old))
            .unwrap()
            + 1;
        assert!(found(new).contains(&format!("warning WL272 {file}:{line} ")));
        assert!(!found(&format!("{new} # accept: WL272")).contains("WL272"));
    }
}
