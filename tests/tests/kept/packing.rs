//! Copies a running cluster to a folder, in the layout that `fixture` restores.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::Lab;

use super::archive::run;

/// `$1` is the cluster's folder, `$2` the state in it, `$3` the repository, `$4` the archive.
const PACK_WORKER: &str = r#"set -e
cd "$(mktemp -d -p "$1")"
mkdir -p var/lib srv/git
cp -a "$1/$2" var/lib/windlass-worker
# A later program must find a pinned release in its own catalog.
rm -f var/lib/windlass-worker/components-*.tar
[ ! -e "$1/state1" ] || cp -a "$1/state1" var/lib/second-worker
cp -a "$1/certificates" "$1/secrets" .
git clone --quiet --bare --no-hardlinks --template= --single-branch --branch main "$3" srv/git/cluster.git
git -C srv/git/cluster.git fetch --quiet "$3" 'refs/heads/windlass-*:refs/heads/windlass-*'
tar cf "$4" var srv certificates secrets"#;

/// Copies the addresses and keys. Call it before the first roll: `nodes` packs only later changes.
pub(super) fn begin(lab: &Lab, cluster: &Cluster, out: &Path) -> Result<()> {
    for node in lab.nodes() {
        node.sh("touch /run/recording; cd / && tar cf var/tmp/keys.tar etc/ssh/ssh_host_*")?;
        let keys = format!("hostkey-{}.tar", node.name());
        fs::copy(node.root().join("var/tmp/keys.tar"), out.join(keys))?;
    }
    fs::write(out.join("network"), format!("10.81.{}", lab.number()))?;
    fs::copy(lab.ssh_key(), out.join("ssh.key"))?;
    fs::copy(lab.ssh_key().with_extension("pub"), out.join("ssh.key.pub"))?;
    fs::copy(cluster.dir().join("owner.agekey"), out.join("age.key"))?;
    fs::copy(cluster.ca(), out.join("ca.pem"))?;
    Ok(())
}

/// Packs what has changed in the folders of Windlass and in those of `data`. Accounts are left out,
/// because a later image may number its users differently, and so is Python's bytecode, for its size.
pub(super) fn nodes(lab: &Lab, data: &str, snapshot: &Path) -> Result<()> {
    let pack = format!(
        "cd / && find etc usr/local var/lib/windlass* {data} -cnewer run/recording ! -type s ! -name '*.pyc' \
         ! -regex 'etc/\\(passwd\\|group\\|g?shadow\\)-?' -print0 2>/dev/null |
         tar c --sparse --null --no-recursion -T - -f var/tmp/node.tar"
    );
    for node in lab.nodes() {
        node.sh(&pack)?;
        let file = snapshot.join(format!("node-{}.tar", node.name()));
        fs::copy(node.root().join("var/tmp/node.tar"), file)?;
    }
    Ok(())
}

/// `state` names the state directory in the cluster's folder.
pub(super) fn worker(
    cluster: &Cluster,
    state: &str,
    repository: &Path,
    snapshot: &Path,
) -> Result<()> {
    let file = snapshot.join("worker.tar");
    let mut pack = Command::new("sh");
    pack.args(["-c", PACK_WORKER, "sh"]);
    run(pack.args([cluster.dir(), state.as_ref(), repository, &file])).map(drop)
}
