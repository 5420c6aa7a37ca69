//! Writes findings for programs that show them beside the code: code scanning, test reports,
//! annotations of a CI run.

pub mod github;
pub mod junit;
pub mod sarif;

#[cfg(test)]
mod tests;

use windlass_model::finding::{Finding, Findings, Location};

/// The findings with paths from the repository's root, as these programs expect them; `folder` is
/// the cluster's folder in it.
pub fn rooted(findings: &Findings, folder: &str) -> Findings {
    let folder = folder.trim_matches('/');
    let root = |at: &mut Location| {
        if !folder.is_empty() {
            at.file = format!("{folder}/{}", at.file);
        }
    };
    let findings = findings.iter().cloned();
    let findings = findings.map(|mut finding| {
        finding.at.iter_mut().for_each(root);
        finding.related.iter_mut().for_each(|(at, _)| root(at));
        finding
    });
    findings.collect()
}

/// The message with what a terminal would show below it.
fn whole(finding: &Finding) -> String {
    let mut text = super::escape::clean(&finding.message);
    let mut add = |words: &str, more: &str| {
        text.push_str(words);
        text.push_str(&super::escape::clean(more));
    };
    if let Some(excerpt) = &finding.excerpt {
        let place = format!("{}:{}", excerpt.path, excerpt.line);
        add("\nin the rendered file ", &place);
        add(": ", excerpt.text.trim());
    }
    if let Some(node) = &finding.node {
        add("\non ", node.as_str());
    }
    for (at, why) in &finding.related {
        add("\n", &format!("{}:{}: {why}", at.file, at.line));
    }
    if let Some(hint) = &finding.hint {
        add("\nhelp: ", hint);
    }
    text
}
