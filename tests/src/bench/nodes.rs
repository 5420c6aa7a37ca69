//! Prepares and checks the nodes. Each tool has its own folder and its own HAProxy, so that none
//! finds another's files as drift.

use std::fs;

use anyhow::{Context, Result, bail};

use super::tool::Tool;
use super::workspace::{Workspace, write_files};
use crate::lab::{Lab, Node};

/// Puts the current version of the content on every node for this tool, and starts its HAProxy.
/// Windlass only gets the unit, because it brings its files itself.
pub(super) fn prepare(lab: &Lab, work: &Workspace, tools: &[Tool]) -> Result<()> {
    for node in lab.nodes() {
        for tool in tools {
            prepare_node(node, work, *tool)
                .with_context(|| format!("cannot prepare {} for {}", node.name(), tool.title()))?;
        }
    }
    Ok(())
}

fn prepare_node(node: &Node, work: &Workspace, tool: Tool) -> Result<()> {
    let word = tool.word();
    let unit = format!(
        "[Unit]\nDescription=HAProxy of the benchmark's {word}\n[Service]\nType=notify\n\
         ExecStart=/usr/sbin/haproxy -Ws -f /etc/bench/{word}/haproxy.cfg\nExecReload=/bin/kill -USR2 $MAINPID\n\
         KillMode=mixed\n[Install]\nWantedBy=multi-user.target\n"
    );
    let root = node.root();
    fs::write(
        root.join(format!("etc/systemd/system/bench-{word}.service")),
        unit,
    )?;
    if tool == Tool::Windlass {
        return node.sh("systemctl daemon-reload").map(drop);
    }
    write_files(
        &root.join("etc/bench").join(word),
        &work.expected(tool, node.name()),
    )?;
    node.sh(&format!(
        "systemctl daemon-reload && systemctl start bench-{word}"
    ))
    .map(drop)
}

/// The next process id of each node, which this call uses up. Each node counts its own.
pub(super) fn next_process_ids(lab: &Lab) -> Result<Vec<u32>> {
    let nodes = lab.nodes().iter();
    nodes
        .map(|node| Ok(node.sh("echo $$")?.trim().parse()?))
        .collect()
}

/// The processes and threads that began between two readings; `None` if a counter has wrapped.
pub(super) fn started_between(before: &[u32], after: &[u32]) -> Option<u32> {
    let pairs = before.iter().zip(after);
    pairs
        .map(|(before, after)| after.checked_sub(before + 1))
        .sum()
}

/// Checks that every node holds exactly the current version's files and serves it: only then was
/// the whole work timed.
pub(super) fn verify(lab: &Lab, work: &Workspace, tool: Tool) -> Result<()> {
    for node in lab.nodes() {
        let folder = node.root().join("etc/bench").join(tool.word());
        for (name, text) in work.expected(tool, node.name()) {
            let held = fs::read_to_string(folder.join(&name))
                .with_context(|| format!("{} has no {name}", node.name()))?;
            if held != text {
                bail!("{}'s {name} is not what it should be", node.name());
            }
        }
        let (port, version) = (tool.port(), work.version());
        node.sh(&format!(
            "curl -fs -m 2 http://127.0.0.1:{port}/version/{version}"
        ))
        .with_context(|| format!("{} does not serve {version}", node.name()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_readings_themselves_are_not_counted() {
        assert_eq!(started_between(&[100, 200], &[101, 221]), Some(20));
        assert_eq!(started_between(&[100, 32_000], &[150, 400]), None);
    }
}
