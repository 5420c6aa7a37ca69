//! The archives of stored state in `tests/compat`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::Said;
use windlass_tests::lab::{Base, Disk, LabSpec};

/// What the first release's machines run besides their files: the application of the site `shop`.
const FIRST_SERVICES: &str = "systemctl daemon-reload
    systemctl enable --quiet windlass-recover windlass-firewall named
    if [ -e /etc/haproxy/hosts.map ]; then
        systemctl enable --quiet hello haproxy
        mkdir -p /srv/shop; echo shop >/srv/shop/health
        systemd-run --quiet --unit=shop --working-directory=/srv/shop python3 -m http.server 8090
        systemctl restart hello haproxy
    fi
    # As a boot does it: what was not confirmed rolls back.
    systemctl restart windlass-firewall named; systemctl start windlass-recover";

/// The recorder's archives include the links of enabled units.
const RECORDED_SERVICES: &str = "systemctl daemon-reload
    systemctl restart windlass-firewall named
    if [ -e /etc/club ]; then systemctl restart hello@www hello@shop haproxy club; fi
    systemctl start windlass-recover";

/// The window spans a whole archive, so the nodes' and snapshots' copies of a file cost nothing.
const COMPRESS: &str = "xz --lzma2=preset=6,dict=256MiB";

pub(super) struct Archive {
    pub(super) file: PathBuf,
    /// Starts what a boot would start on a restored machine.
    pub(super) services: &'static str,
    pub(super) lab: LabSpec,
}

fn compat() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("compat")
}

/// Releases up to 0.4.0 used gzip.
fn file_of(release: &str, name: &str) -> PathBuf {
    let gzipped = compat().join(release).join(format!("{name}.tar.gz"));
    match gzipped.exists() {
        true => gzipped,
        false => gzipped.with_extension("xz"),
    }
}

impl Archive {
    /// Commit 4309652, made by hand.
    pub(super) fn first() -> Self {
        Self {
            file: compat().join("windlass-0.1.0-state.tar.gz"),
            services: FIRST_SERVICES,
            lab: LabSpec::default(),
        }
    }

    /// Made by `recorder`.
    pub(super) fn of(release: &str) -> Self {
        Self {
            file: file_of(release, "state"),
            services: RECORDED_SERVICES,
            lab: LabSpec::default(),
        }
    }

    /// Made by `applications`, which also starts the machine's services.
    pub(super) fn of_applications(release: &str) -> Self {
        Self {
            file: file_of(release, "applications"),
            services: "systemctl daemon-reload",
            lab: LabSpec {
                base: Base::Stack,
                disk: Disk::Host,
                ..LabSpec::only(&["vps1"])
            },
        }
    }

    /// Made by `followed`.
    pub(super) fn of_followed(release: &str) -> Self {
        Self {
            file: file_of(release, "followed"),
            ..Self::of_applications(release)
        }
    }

    /// Archives what `fill` puts into a new folder: for the release that `RELEASE` names, or else
    /// in `scratch`.
    pub(super) fn record(
        of: fn(&str) -> Self,
        scratch: &Path,
        fill: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<Self> {
        let unnamed = Self {
            file: scratch.join("unnamed.tar.xz"),
            ..of("")
        };
        let archive = std::env::var("RELEASE").map_or(unnamed, |release| of(&release));
        ensure!(
            !archive.file.exists(),
            "{:?} exists, and a recorded release never changes",
            archive.file
        );
        let folder = scratch.join("state");
        fs::create_dir(&folder)?;
        fill(&folder)?;
        fs::create_dir_all(archive.file.parent().context("no folder")?)?;
        let mut tar = Command::new("tar");
        run(tar
            .args(["c", "--use-compress-program", COMPRESS, "-f"])
            .arg(&archive.file)
            .arg("state")
            .current_dir(scratch))?;
        Ok(archive)
    }

    pub(super) fn all() -> Result<Vec<Self>> {
        let mut all = vec![Self::first()];
        for entry in fs::read_dir(compat())? {
            all.push(Self::of(&entry?.file_name().to_string_lossy()));
        }
        all.retain(|archive| archive.file.exists());
        Ok(all)
    }

    pub(super) fn unpack(&self, to: &Path) -> Result<()> {
        fs::create_dir_all(to)?;
        let mut tar = Command::new("tar");
        tar.args(["x", "--no-same-owner", "--strip-components=1", "-f"]);
        run(tar.arg(&self.file).arg("-C").arg(to)).map(drop)
    }

    /// The first three bytes of the machines' addresses. The first archive does not state them.
    pub(super) fn network(unpacked: &Path) -> String {
        fs::read_to_string(unpacked.join("network")).unwrap_or_else(|_| "10.81.10".to_owned())
    }
}

pub(super) fn run(command: &mut Command) -> Result<String> {
    let said = Said::of(command)?;
    ensure!(said.code == Some(0), "{command:?}: {said}");
    Ok(said.out)
}
