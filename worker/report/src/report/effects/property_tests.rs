//! Any two repositories differ by the same changes in both directions, and every change has words.

use std::sync::Arc;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use windlass_engine::effects::fixtures::{Edit, model, open};
use windlass_engine::effects::{Surface, between};
use windlass_model::model::Model;
use windlass_model::release::OfferedPort;

use super::{Tense, describe};

const ZONE: &str = "zones/example.org.yaml";
const CLUSTER: &str = "cluster.yaml";
const NEW_SITE: &str = "hosts: [new.example.org]\non: { nodes: [vps1] }\nport: 8090\n";

/// Changes that go together in any selection.
const CHOICES: [&[Edit<'_>]; 10] = [
    &[("sites/new.yaml", "", NEW_SITE)],
    &[("sites/shop.yaml", "", "")],
    &[("sites/blog.yaml", "tls: { certificate: wildcard }\n", "")],
    &[(ZONE, "10 mail }", "20 mx.example.net. }")],
    &[(ZONE, "ttl: 1h", "ttl: 5m")],
    &[(
        ZONE,
        "records:\n",
        "records:\n  - { name: \"*\", type: CNAME, value: mail }\n",
    )],
    &[(
        "nodes/vps1.yaml",
        "roles: [edge, dns-secondary]",
        "roles: [edge, dns-secondary, other]",
    )],
    &[("forwards/git-ssh.yaml", "", "")],
    &[(
        CLUSTER,
        "network: public }",
        "network: public, network6: public6 }",
    )],
    &[("certificates/wildcard.yaml", "]\n", ", example.net]\n")],
];

fn chosen(choice: u16) -> (Arc<Model>, Vec<OfferedPort>) {
    let is_chosen = |index: usize| (choice >> index) & 1 == 1;
    let edits = CHOICES.iter().enumerate();
    let edits = edits.filter(|(index, _)| is_chosen(*index));
    let edits: Vec<Edit<'_>> = edits.flat_map(|(_, edits)| edits.iter().copied()).collect();
    let mut ports = Vec::new();
    if is_chosen(CHOICES.len()) {
        ports.extend(open(&["vps1", "vps2"], 5432, 5440));
    }
    if is_chosen(CHOICES.len() + 1) {
        ports.extend(open(&["vps2", "homelab"], 5435, 5450));
    }
    (model(&edits), ports)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64,
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(7),
        ..ProptestConfig::default()
    })]

    #[test]
    fn both_ways_are_the_same_changes(base in 0u16..4096, result in 0u16..4096) {
        let [base, result] = [base, result].map(|choice| {
            let (model, ports) = chosen(choice);
            Surface::new(&model, &ports)
        });
        prop_assert!(between(Some(&base), &base).is_empty());
        let there = between(Some(&base), &result);
        let mut back = between(Some(&result), &base);
        for change in &mut back {
            change.added = !change.added;
        }
        back.sort();
        prop_assert_eq!(&there, &back);
        prop_assert_eq!(describe(&there, Tense::Done).is_some(), !there.is_empty());
    }
}
