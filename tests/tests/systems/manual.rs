//! The component that docs/components.md shows, with exactly the files of that page.

use anyhow::Result;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::Lab;

use super::fixture::roll;

const TOKEN: &str = "for-root-alone";

pub fn the_example_component_serves_its_pages_and_not_its_token(
    lab: &Lab,
    cluster: &Cluster,
) -> Result<()> {
    cluster.write_examples("components")?;
    std::fs::write(cluster.secrets().join("status_token"), TOKEN)?;
    cluster.commit("Add the status page")?;
    roll(cluster)?;

    let vps1 = lab.node("vps1");
    let get = |path: &str| {
        let url = format!("http://{}:8090/{path}", vps1.ip());
        lab.node("homelab")
            .sh(&format!("curl -sS --path-as-is {url}"))
    };
    assert_eq!(vps1.sh("cat /etc/status/token")?, TOKEN);
    for path in ["token", "../../etc/status/token"] {
        assert!(!get(path)?.contains(TOKEN), "{path} is served");
    }
    assert!(get("status.txt")?.contains("greeting hello"));
    assert_eq!(get("sites/www.txt")?, "www.example.org");
    let user = vps1.sh("ps -o uid= -p $(systemctl show --property=MainPID --value status)")?;
    assert_ne!(user.trim(), "0");
    Ok(())
}
