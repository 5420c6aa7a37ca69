//! A store at home, behind a router that lets nothing in.

use anyhow::Result;

use crate::home::fixture::Home;

#[test]
#[ignore = "lab: needs root"]
fn a_store_behind_nat_pulls_and_restores() -> Result<()> {
    let home = Home::boot(&["homelab", "vps1"])?;
    home.add_component("backups")?;
    home.add_roles("vps1", "backup")?;
    home.add_roles("homelab", "backup-store")?;
    home.configure(
        "backups",
        "{ vars: { reserve: 8M, folders: { mail: /srv/mail } } }",
    )?;
    home.configure(
        "backup-store",
        "{ vars: { reserve: 8M, pull_at: 2099-01-01, drill_at: 2099-01-01 } }",
    )?;
    for node in home.lab.nodes() {
        node.sh(&format!(
            "mkdir /srv/mail; echo {} >/srv/mail/a",
            node.name()
        ))?;
    }
    home.rolled_out("Back up to the home lab")?;
    home.wait_for_tunnels()?;
    home.says(&["run", "backup-store", "pull"])?.ended(0);
    for node in home.lab.nodes() {
        node.sh("rm /srv/mail/a")?;
        let folder = format!("folder/{}_mail", node.name());
        home.says(&["run", "backups", "restore", &folder, "--yes"])?
            .ended(0);
        assert_eq!(node.sh("cat /srv/mail/a")?, node.name());
    }
    Ok(())
}
