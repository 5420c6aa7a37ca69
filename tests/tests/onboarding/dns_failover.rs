//! The rendered files of `dns-failover` with the real BIND and HAProxy, in network namespaces.

use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::{Said, program};

const SCRIPT: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/onboarding/dns_failover.sh"
);

fn run(scenario: &str) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut script = Command::new("unshare");
    script
        .args([
            "--net",
            "--pid",
            "--mount-proc",
            "--kill-child",
            "bash",
            SCRIPT,
        ])
        .arg(program()?)
        .arg(scenario);
    print!("{}", Said::of(script.current_dir(&dir))?.ended(0).out);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn the_printed_records_lead_a_resolver_around_a_dead_edge() -> Result<()> {
    run("at_a_provider")
}

#[test]
#[ignore = "lab: needs root"]
fn the_bare_domain_fails_over_without_its_primary() -> Result<()> {
    run("on_our_bind")
}

#[test]
#[ignore = "lab: needs root"]
fn a_minority_without_its_database_lists_the_other_edges() -> Result<()> {
    run("cut_off")
}

#[test]
#[ignore = "lab: needs root"]
fn a_stranger_at_a_dead_edges_address_is_never_listed() -> Result<()> {
    run("strangers")
}
