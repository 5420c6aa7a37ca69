//! Pull requests at a real Gitea that requires the status. The steps are in `tests/gitea`.

use std::fs::{self, File};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::{Cluster, program};
use windlass_tests::lab::{Lab, LabSpec, wait_until};

use super::fixture::SOON;

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/gitea");

struct Gitea(Child);

impl Gitea {
    fn start(dir: &Path, port: u16) -> Result<Self> {
        let found = Command::new("gitea").arg("--version").output();
        found.context("this suite needs `gitea` in PATH; see tests/README.md")?;
        let log = File::create(dir.join("gitea.log"))?;
        let child = Command::new("sh")
            .arg(format!("{SCRIPTS}/serve.sh"))
            .arg(dir.join("gitea"))
            .arg(port.to_string())
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        let gitea = Self(child);
        wait_until(SOON, || TcpStream::connect(("127.0.0.1", port)).is_ok())
            .with_context(|| fs::read_to_string(dir.join("gitea.log")).unwrap_or_default())?;
        Ok(gitea)
    }
}

impl Drop for Gitea {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

#[test]
#[ignore = "lab: needs root"]
fn comments_and_statuses_follow_the_state_of_the_branch() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let mut cluster = Cluster::make(&lab)?;
    let port = windlass_tests::port::free()?;
    let url = format!("http://127.0.0.1:{port}");
    let _gitea = Gitea::start(cluster.dir(), port)?;
    cluster.watch_gitea(&url, &cluster.dir().join("gitea/windlass.token"));
    let passes = |arguments: &[&str]| -> Result<bool> {
        let status = Command::new("bash")
            .arg(format!("{SCRIPTS}/steps.sh"))
            .args(arguments)
            .current_dir(cluster.checkout())
            .env("GITEA_URL", &url)
            .env("PROGRAM", program()?)
            .env("NAME_SERVER", lab.node("vps1").ip().to_string())
            .status()?;
        Ok(status.success())
    };
    ensure!(passes(&["create_project"])?);
    let worker = cluster.worker()?;
    ensure!(passes(&["story", worker.url()])?, "{}", worker.log_tail(60));
    Ok(())
}
