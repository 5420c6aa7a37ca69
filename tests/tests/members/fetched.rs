//! Files with a `url`, from a server on the node itself.

use anyhow::Result;
use windlass_tests::lab::{Base, Lab, LabSpec};

use super::fixture::{bare, roll};

const HAND_OUT: &str = "mkdir -p /srv/out/root/DEBIAN /srv/out/root/bin && cd /srv/out
echo one >plain && echo two >root/bin/tool && tar -C root -czf tool.tgz . && tar -C root -cf tool.tar bin
printf 'Package: a\\nVersion: 1\\nArchitecture: all\\n' >root/DEBIAN/control && dpkg-deb -b root tool.deb >/dev/null 2>&1
systemd-run --quiet --unit=out python3 -m http.server --bind 127.0.0.1 8099 --directory /srv/out
until curl -fsI http://127.0.0.1:8099/plain >/dev/null; do sleep 0.2; done
sha256sum plain tool.*";

#[test]
#[ignore = "lab: needs root"]
fn a_download_is_taken_as_it_is_or_out_of_its_archive_and_only_once() -> Result<()> {
    let lab = Lab::boot(&LabSpec {
        base: Base::Members,
        ..LabSpec::only(&["vps1"])
    })?;
    let (cluster, vps1) = (bare(&lab, &[])?, lab.node("vps1"));
    let mut component = "name: tool\non: all\nfiles:\n".to_owned();
    for (sum, name) in vps1
        .sh(HAND_OUT)?
        .lines()
        .filter_map(|line| line.split_once("  "))
    {
        let inside = if name == "plain" {
            ""
        } else {
            ", inside: bin/tool"
        };
        component += &format!(
            "  - {{ path: /opt/{name}, url: 'http://127.0.0.1:8099/{name}', sha256: '{sum}'{inside} }}\n"
        );
    }
    let file = "components/tool/component.yaml";
    cluster.write(file, &component.replace("bin/tool", "bin/other"))?;
    roll(&cluster, "Add a tool")?
        .ended(1)
        .names(&["cannot extract bin/other from"]);
    assert_eq!(vps1.sh("ls /opt")?, "");
    cluster.write(file, &component)?;
    roll(&cluster, "Correct its path")?.ended(0);
    assert_eq!(vps1.sh("cat /opt/* | xargs")?.trim(), "one two two two");

    vps1.sh("systemctl stop out")?;
    cluster.append(file, "  - { path: /opt/zero, content: '0' }\n")?;
    roll(&cluster, "Add a file")?.ended(0);
    vps1.sh("echo other >/opt/plain")?;
    cluster
        .says(&["drift"])?
        .ended(1)
        .names(&["/opt/plain"])
        .hides("tool.tar");
    cluster.says(&["adopt", "vps1", "--yes"])?.ended(0);
    assert_eq!(vps1.sh("cat /opt/plain")?.trim(), "one");
    Ok(())
}
