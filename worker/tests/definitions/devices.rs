//! Machines in the mesh that are no nodes.

use crate::definitions::fixture::{Repository, lines};

const KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";

/// The findings for devices at these addresses, one a line from line 5 of cluster.yaml on, and a
/// site at 10.83.0.100.
fn findings(addresses: &[&str]) -> String {
    let starter = Repository::starter();
    let mut cluster = "components:\n  wireguard:\n    vars:\n      devices:\n".to_owned();
    for (number, address) in addresses.iter().enumerate() {
        let key = KEY.replacen('M', &number.to_string(), 1);
        cluster += &format!(
            "        - {{ name: box{number}, address: {address}, public_key: \"{key}\" }}\n"
        );
    }
    let rest = starter.text("cluster.yaml");
    cluster += rest.split("\ncomponents:").next().unwrap();
    let site = "hosts: [nas.example.org]\non: { address: 10.83.0.100 }\nport: 5000\n";
    let repository = starter
        .with(&[("cluster.yaml", &cluster), ("sites/nas.yaml", site)])
        .edited(
            "cluster.yaml",
            "\nnetworks:\n",
            "\nnetworks:\n  mesh: 10.83.0.0/24\n",
        )
        .edited("nodes/vps1.yaml", "roles: [", "roles: [wireguard, ")
        .edited(
            "nodes/vps1.yaml",
            "addresses:\n",
            "addresses:\n  mesh: 10.83.0.1\n",
        );
    lines(&repository.render().1)
}

#[test]
fn a_target_in_the_mesh_needs_a_machine() {
    assert_eq!(findings(&["10.83.0.100"]), "");
    let found = findings(&["10.83.0.101"]);
    assert!(
        found.starts_with("warning WL262 sites/nas.yaml:2"),
        "{found}"
    );
}

#[test]
fn a_device_needs_a_free_address_of_the_mesh() {
    for (second, why) in [
        ("10.83.0.1", "vps1 has it"),
        ("10.83.0.100", "box0 has it"),
        ("10.84.0.7", "not in the network `mesh`"),
    ] {
        let found = findings(&["10.83.0.100", second]);
        assert!(found.starts_with("error WL261 cluster.yaml:6"), "{found}");
        assert!(found.contains(why), "{found}");
    }
}
