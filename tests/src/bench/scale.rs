//! What the core alone costs: 3 nodes with many sites, cross-checked and rendered with the starter
//! repository's components, then again after one changed line. As in a push, each rendering has a
//! new process, and so no cache.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Instant;

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};
use windlass_model::finding::Findings;
use windlass_model::model;
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_render::component;
use windlass_render::render::{self, Inputs};

use super::numbers::{Spread, millis};

pub const SIZES: [usize; 4] = [10, 100, 1000, 5000];
const NODES: [&str; 3] = ["vps1", "vps2", "vps3"];

/// One process' figures, in milliseconds.
#[derive(Debug, Serialize, Deserialize)]
pub struct Once {
    pub parts: Parts,
    pub files: usize,
    pub peak_mib: f64,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Parts {
    /// Parse and cross-check the definitions.
    pub model: f64,
    pub components: f64,
    pub render: f64,
}

impl Parts {
    fn sum(&self) -> f64 {
        self.model + self.components + self.render
    }
}

/// One size over several processes.
#[derive(Debug, Serialize)]
pub struct Scale {
    pub sites: usize,
    pub files: usize,
    pub first: Spread,
    pub change: Spread,
    /// How the last process spent its time.
    pub first_parts: Parts,
    pub change_parts: Parts,
    pub peak_mib: Spread,
}

/// Measures every size in processes of `program core SITES PORT`.
pub fn scales(program: &Path, rounds: usize) -> Result<Vec<Scale>> {
    let mut all: BTreeMap<usize, Vec<[Once; 2]>> = BTreeMap::new();
    for round in 0..rounds {
        for sites in SIZES {
            eprintln!("bench: core with {sites} sites, {} of {rounds}", round + 1);
            let pair = [
                in_process(program, sites, 30_000)?,
                in_process(program, sites, 30_001)?,
            ];
            all.entry(sites).or_default().push(pair);
        }
    }
    all.into_iter()
        .map(|(sites, runs)| over(sites, &runs).context("no rounds"))
        .collect()
}

fn in_process(program: &Path, sites: usize, port: usize) -> Result<Once> {
    let output = Command::new(program)
        .args(["core", &sites.to_string(), &port.to_string()])
        .output()?;
    if !output.status.success() {
        bail!(
            "core with {sites} sites: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}

fn over(sites: usize, runs: &[[Once; 2]]) -> Option<Scale> {
    let spread =
        |value: fn(&[Once; 2]) -> f64| Spread::of(&runs.iter().map(value).collect::<Vec<f64>>());
    let [first, change] = runs.last()?;
    Some(Scale {
        sites,
        files: first.files,
        first: spread(|[first, _]| first.parts.sum())?,
        change: spread(|[_, change]| change.parts.sum())?,
        first_parts: first.parts.clone(),
        change_parts: change.parts.clone(),
        peak_mib: spread(|[first, _]| first.peak_mib)?,
    })
}

/// Measures this size in this process, with one site at `port`.
pub fn measure_here(sites: usize, port: usize) -> Result<Once> {
    let mut snapshot = repository(sites)?;
    snapshot
        .entries
        .insert(site_file(sites / 2), entry(&site(sites / 2, port)));
    let materials = RenderSecrets::none(SecretText::new("no certificate"));
    let (parts, files) = prepare(&snapshot, &materials)?;
    let peak_mib = status_mib("self", "VmHWM").context("no VmHWM in /proc/self/status")?;
    Ok(Once {
        parts,
        files,
        peak_mib,
    })
}

fn prepare(snapshot: &Snapshot, materials: &RenderSecrets) -> Result<(Parts, usize)> {
    let start = Instant::now();
    let loaded = model::load(snapshot);
    let model = loaded
        .model
        .with_context(|| first_findings(&loaded.findings))?;
    let modelled = start.elapsed();
    let (components, findings) = component::load(snapshot);
    if findings.has_errors() {
        bail!(first_findings(&findings));
    }
    let read = start.elapsed();
    let inputs = Inputs {
        snapshot,
        model: &model,
        components: &components,
        materials,
    };
    let rendered = render::render(inputs, &mut render::RenderCache::default());
    let bundle = rendered
        .bundle
        .with_context(|| first_findings(&rendered.findings))?;
    let done = start.elapsed();
    let files = bundle
        .releases
        .values()
        .map(|release| release.contents.len())
        .sum();
    let parts = Parts {
        model: millis(modelled),
        components: millis(read.saturating_sub(modelled)),
        render: millis(done.saturating_sub(read)),
    };
    Ok((parts, files))
}

fn first_findings(findings: &Findings) -> String {
    let lines = findings
        .iter()
        .take(5)
        .map(|finding| format!("{finding:?}"));
    lines.collect::<Vec<String>>().join("\n")
}

/// The starter repository with these nodes and this many sites.
fn repository(sites: usize) -> Result<Snapshot> {
    let template = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../repo-template"));
    let mut entries = BTreeMap::new();
    read(&template.join("components"), template, &mut entries)?;
    read(&template.join("zones"), template, &mut entries)?;
    let cluster = fs::read_to_string(template.join("cluster.yaml"))?;
    let cluster = cluster.replace(
        "order: [homelab, vps1, vps2, vps3]",
        "order: [vps1, vps2, vps3]",
    );
    entries.insert("cluster.yaml".to_owned(), entry(&cluster));
    for name in NODES {
        let file = format!("nodes/{name}.yaml");
        let role = if name == NODES[0] {
            "dns-primary"
        } else {
            "dns-secondary"
        };
        let text = fs::read_to_string(template.join(&file))?;
        entries.insert(file, entry(&text.replace("dns-secondary", role)));
    }
    let certificate = "names: [\"*.example.org\", example.org]\n";
    entries.insert("certificates/wildcard.yaml".to_owned(), entry(certificate));
    for index in 0..sites {
        entries.insert(site_file(index), entry(&site(index, 10_000 + index)));
    }
    Ok(Snapshot {
        commit: "bench".to_owned(),
        entries,
        ..Snapshot::default()
    })
}

fn read(folder: &Path, root: &Path, entries: &mut BTreeMap<String, SnapshotEntry>) -> Result<()> {
    for file in fs::read_dir(folder)? {
        let path = file?.path();
        if path.is_dir() {
            read(&path, root, entries)?;
        } else {
            let name = path.strip_prefix(root)?.to_string_lossy().into_owned();
            entries.insert(name, SnapshotEntry::File(Arc::from(fs::read(&path)?)));
        }
    }
    Ok(())
}

fn entry(text: &str) -> SnapshotEntry {
    SnapshotEntry::File(Arc::from(text.as_bytes()))
}

fn site_file(index: usize) -> String {
    format!("sites/site-{index:04}.yaml")
}

/// Every second one with TLS.
fn site(index: usize, port: usize) -> String {
    let tls = if index.is_multiple_of(2) {
        "tls: { certificate: wildcard }\n"
    } else {
        ""
    };
    format!(
        "hosts: [site-{index:04}.example.org]\non: {{ role: web }}\nport: {port}\nhealth: {{ path: /health }}\n{tls}"
    )
}

/// A line of `/proc/PID/status`.
pub(super) fn status_mib(process: &str, key: &str) -> Option<f64> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix(key)?.strip_prefix(':'))?;
    let kib: f64 = line.trim().strip_suffix(" kB")?.trim().parse().ok()?;
    Some(kib / 1024.0)
}
