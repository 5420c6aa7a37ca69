//! The buttons of the web UI, used by alice through a proxy that has signed her in.

use std::process::Command;

use anyhow::{Context as _, Result};

use super::fixture::run;

/// The confirmation page at this URL.
pub fn read(url: &str) -> Result<String> {
    run(&mut request(url))
}

/// Confirms it; returns the confirmation page.
pub fn press(url: &str, reason: &str) -> Result<String> {
    let page = read(url)?;
    let mut curl = request(url);
    for name in ["shown", "id"] {
        let (_, rest) = page
            .split_once(&format!("\"{name}\" value=\""))
            .context("a field")?;
        let value = rest.split('"').next().unwrap_or_default();
        curl.args(["-d", &format!("{name}={value}")]);
    }
    curl.args(["--data-urlencode", &format!("reason={reason}")]);
    run(curl.args(["-H", "Sec-Fetch-Site: same-origin"]))?;
    Ok(page)
}

fn request(url: &str) -> Command {
    let mut curl = Command::new("curl");
    curl.args(["-sS", "--fail-with-body", "--max-time", "30"]);
    curl.args(["-H", "Remote-User: alice", url]);
    curl
}
