//! Writes SARIF 2.1.0 for code scanning.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use windlass_model::codes::explain;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::percent::encode_path;

use super::whole;
use crate::report::escape::clean;

const SCHEMA: &str = "https://json.schemastore.org/sarif-2.1.0.json";

/// Gives every finding a place, because code scanning shows none without.
pub fn placed(findings: &Findings) -> Findings {
    let findings = findings.iter().cloned().map(|mut finding| {
        finding
            .at
            .get_or_insert_with(|| Location::file("cluster.yaml"));
        finding
    });
    findings.collect()
}

pub fn value(findings: &Findings, verdict: &str) -> Value {
    let findings = placed(findings);
    let codes: BTreeSet<&str> = findings
        .iter()
        .map(|finding| finding.code.as_str())
        .collect();
    let rules = codes
        .iter()
        .filter_map(|code| explain(code))
        .map(|explanation| {
            json!({
                "id": explanation.code.as_str(),
                "shortDescription": { "text": explanation.title },
                "fullDescription": { "text": explanation.text },
                "help": { "text": explanation.text },
            })
        });
    json!({
        "$schema": SCHEMA,
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": {
                "name": "windlass",
                "version": env!("CARGO_PKG_VERSION"),
                "rules": rules.collect::<Vec<_>>(),
            } },
            "columnKind": "unicodeCodePoints",
            "results": findings.iter().map(result).collect::<Vec<_>>(),
            "properties": { "verdict": verdict },
        }],
    })
}

fn result(finding: &Finding) -> Value {
    let related = finding
        .related
        .iter()
        .enumerate()
        .map(|(index, (at, why))| {
            let mut place = location(at);
            place["id"] = json!(index + 1);
            place["message"] = json!({ "text": clean(why) });
            place
        });
    let mut result = json!({
        "ruleId": finding.code.as_str(),
        "level": finding.severity.word(),
        "message": { "text": whole(finding) },
        "locations": finding.at.iter().map(location).collect::<Vec<_>>(),
    });
    if !finding.related.is_empty() {
        result["relatedLocations"] = related.collect();
    }
    result
}

fn location(at: &Location) -> Value {
    // A finding about the whole file goes to its first line.
    let mut place = json!({
        "artifactLocation": { "uri": encode_path(&at.file), "uriBaseId": "%SRCROOT%" },
        "region": { "startLine": at.line.max(1) },
    });
    if at.column > 0 {
        place["region"]["startColumn"] = json!(at.column);
    }
    json!({ "physicalLocation": place })
}
