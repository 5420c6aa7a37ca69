//! Files that no other user may read, not for an instant.

use anyhow::Result;
use windlass_tests::lab::{Lab, LabSpec, wait_until};

use super::fixture::{SOON, roll, without_services};

/// Files with a secret, all below one folder that everyone may enter.
const VAULT: &str = "name: vault
on: { role: edge }
vars: { numbers: [10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29] }
secrets: [vault_key]
files:
  - each: number in vars.numbers
    path: /etc/vault/{{ number }}
    content: \"{{ secrets.vault_key }} of 1\\n\"
    secret: true
apply:
  - run: if grep -q 'of 6' /etc/vault/10; then exit 1; fi
";

/// Reads whatever it may read, as fast as it can, until it is stopped: writes first the number of
/// rounds, then what it found.
const READER: &str = "
import os, sys
roots = ['/etc/vault', '/tmp', '/var/tmp', '/dev/shm', '/run', '/var/lib/windlass']
found, rounds = set(), 0
while not os.path.exists('/run/reader.stop'):
    rounds += 1
    for root in roots:
        for folder, _, files in os.walk(root):
            for name in files:
                path = os.path.join(folder, name)
                try:
                    with open(path, 'rb') as file:
                        if b'nobody-may-see' in file.read(4096): found.add(path)
                except OSError:
                    pass
with open('/tmp/reader.rounds', 'w') as told: told.write(str(rounds))
with open('/tmp/reader.found', 'w') as told: told.write(' '.join(sorted(found)))
";

#[test]
#[ignore = "lab: needs root"]
fn no_secret_can_be_read_by_others_for_an_instant() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1"]))?;
    let cluster = without_services(&lab)?;
    let vps1 = lab.node("vps1");
    std::fs::write(cluster.secrets().join("vault_key"), "nobody-may-see this")?;
    cluster.write("components/vault/component.yaml", VAULT)?;
    cluster.commit("Put a secret into many files")?;
    vps1.sh(&format!(
        "cat >/usr/local/bin/reader.py <<'END'\n{READER}\nEND\n\
         systemd-run --quiet --unit=reader --uid=nobody --property=RemainAfterExit=yes python3 /usr/local/bin/reader.py"
    ))?;
    roll(&cluster)?;
    for version in 2..6 {
        let (old, new) = (format!("of {}", version - 1), format!("of {version}"));
        cluster.replace("components/vault/component.yaml", &old, &new)?;
        cluster.commit(&format!("Version {version}"))?;
        roll(&cluster)?;
    }
    // The same holds on the way back.
    cluster.replace("components/vault/component.yaml", "of 5", "of 6")?;
    cluster.commit("Fail")?;
    cluster.says(&["roll", "--yes"])?.ended(1);
    assert_eq!(vps1.sh("cat /etc/vault/10")?, "nobody-may-see this of 5");
    vps1.sh("touch /run/reader.stop")?;
    wait_until(SOON, || vps1.sh("cat /tmp/reader.found").is_ok())?;
    let rounds: u32 = vps1.sh("cat /tmp/reader.rounds")?.parse()?;
    assert!(rounds > 100, "it looked only {rounds} times");
    assert_eq!(vps1.sh("cat /tmp/reader.found")?, "", "nobody read these");
    assert_eq!(vps1.sh("stat -c %a /etc/vault/10")?, "600");
    Ok(())
}
