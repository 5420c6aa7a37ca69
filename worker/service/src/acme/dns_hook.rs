//! Runs the operator's program for a DNS provider. Its arguments are those of lego's `exec` provider,
//! so that existing scripts work.

use std::io::ErrorKind;
use std::process::Stdio;
use std::time::Duration;

use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(120);

pub(super) async fn run(hook: &str, args: [&str; 3], secret: &str) -> Result<(), String> {
    let program = format!("windlass-dns-{hook}");
    let child = Command::new(&program)
        .args(args)
        .env("WINDLASS_DNS_SECRET", secret)
        .env_remove("NOTIFY_SOCKET")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .map_err(|error| match error.kind() {
            ErrorKind::NotFound => format!(
                "{program} is not in the worker's PATH: install it in /usr/local/bin on the worker's machine"
            ),
            _ => format!("cannot run {program}: {error}"),
        })?;
    let output = tokio::time::timeout(TIMEOUT, child.wait_with_output())
        .await
        .map_err(|_| format!("{program} did not finish within {} s", TIMEOUT.as_secs()))?
        .map_err(|error| format!("cannot run {program}: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    let last = stderr
        .trim_end()
        .lines()
        .next_back()
        .unwrap_or("no message");
    Err(format!("{program} failed ({}): {last}", output.status))
}
