//! The messages between the worker and its sandboxed process. The response is untrusted: digests
//! and releases are computed again from its files.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Error, ErrorKind, Read, Result, Write};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Findings;
use windlass_model::ids::{Digest, NodeName};
use windlass_model::model::names::Label;
use windlass_model::release::{Audience, Bundle, OfferedPort, Release, ReleaseMeta, Remarks};
use windlass_model::snapshot::Snapshot;
use windlass_model::stored::release_digest;

use super::stand_ins::StandIns;
use crate::pipeline::{ipc, render_protocol};

pub(super) struct RenderRequest {
    pub(super) snapshot: Snapshot,
    pub(super) stand_ins: StandIns,
    /// The component tests have passed with the same components.
    pub(super) have_tests_passed: bool,
}

/// The result of rendering; without a bundle if there are errors.
#[derive(Debug, Default)]
pub(super) struct RenderResponse {
    pub(super) findings: Findings,
    pub(super) bundle: Option<Bundle>,
}

#[derive(Serialize, Deserialize)]
struct Head {
    findings: Findings,
    bundle: Option<Meta>,
}

#[derive(Serialize, Deserialize)]
struct Meta {
    commit: String,
    releases: BTreeMap<NodeName, ReleaseMeta>,
    incomplete: Findings,
    pending: BTreeSet<String>,
    ports: Vec<OfferedPort>,
    remarks: Remarks,
}

pub(super) fn encode_request(
    snapshot: &Snapshot,
    stand_ins: &StandIns,
    have_tests_passed: bool,
) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    render_protocol::write_snapshot(&mut bytes, snapshot)?;
    ipc::write(&mut bytes, &(stand_ins, have_tests_passed), [])?;
    Ok(bytes)
}

pub(super) fn decode_request(mut input: impl Read) -> Result<RenderRequest> {
    let snapshot = render_protocol::read_snapshot(&mut input)?;
    let ((stand_ins, have_tests_passed), _) = ipc::read::<(StandIns, bool)>(input)?;
    Ok(RenderRequest {
        snapshot,
        stand_ins,
        have_tests_passed,
    })
}

pub(super) fn encode_response(answer: &RenderResponse, output: impl Write) -> Result<()> {
    let mut contents: BTreeMap<Digest, &[u8]> = BTreeMap::new();
    let bundle = answer.bundle.as_ref();
    for release in bundle
        .into_iter()
        .flat_map(|bundle| bundle.releases.values())
    {
        for (path, bytes) in &release.contents {
            if let Some(meta) = release.meta.files.get(path) {
                contents.insert(meta.digest, bytes);
            }
        }
    }
    let meta = |bundle: &Bundle| Meta {
        commit: bundle.commit.clone(),
        releases: bundle
            .releases
            .iter()
            .map(|(node, release)| (node.clone(), release.meta.clone()))
            .collect_map(),
        incomplete: bundle.incomplete.iter().cloned().collect(),
        pending: bundle.pending.clone(),
        ports: bundle.ports.clone(),
        remarks: bundle.remarks.clone(),
    };
    let head = Head {
        findings: answer.findings.clone(),
        bundle: bundle.map(meta),
    };
    ipc::write(output, &head, contents.into_values())
}

/// Trusts no digest in the response: a file's content is found by the digest of its bytes, and a
/// release's digest is computed from its files. Ports belong to the releases' nodes and components.
pub(super) fn decode_response(bytes: &[u8]) -> Result<RenderResponse> {
    let (head, contents): (Head, _) = ipc::read(bytes)?;
    let contents = contents.into_iter();
    let contents: BTreeMap<Digest, Arc<[u8]>> = contents
        .map(|bytes| (Digest::of(&bytes), Arc::from(bytes)))
        .collect_map();
    let bundle = head
        .bundle
        .map(|meta| bundle(meta, &contents))
        .transpose()?;
    Ok(RenderResponse {
        findings: head.findings,
        bundle,
    })
}

fn bundle(meta: Meta, contents: &BTreeMap<Digest, Arc<[u8]>>) -> Result<Bundle> {
    let mut releases = BTreeMap::new();
    for (node, mut meta) in meta.releases {
        meta.node = node.clone();
        meta.digest = release_digest(&meta, &meta.files);
        let mut held = BTreeMap::new();
        for (path, file) in &meta.files {
            let missing = || Error::new(ErrorKind::InvalidData, format!("{path} has no content"));
            let content = contents.get(&file.digest).ok_or_else(missing)?;
            held.insert(path.clone(), Arc::clone(content));
        }
        let release = Release {
            meta,
            contents: held,
        };
        releases.insert(node, release);
    }
    let mut bundle = Bundle::new(meta.commit, releases);
    bundle.incomplete = meta.incomplete.into_iter().collect();
    bundle.pending = meta.pending;
    bundle.remarks = meta.remarks;
    if let Some(port) = meta.ports.iter().find(|port| !is_possible(port, &bundle)) {
        let message = format!("{} cannot offer a port as it says", port.component);
        return Err(Error::new(ErrorKind::InvalidData, message));
    }
    bundle.ports = meta.ports;
    Ok(bundle)
}

/// Whether the core could have worked out this port for the bundle.
fn is_possible(port: &OfferedPort, bundle: &Bundle) -> bool {
    let release = bundle.releases.get(&port.node);
    let mut components = release
        .into_iter()
        .flat_map(|release| &release.meta.components);
    let may_connect = match &port.to {
        Audience::Everyone => true,
        Audience::Nodes(nodes) => nodes.iter().all(|node| bundle.releases.contains_key(node)),
    };
    // `local` has the form of a network's name.
    let on = port.on.as_ref();
    components.any(|component| component.name == port.component)
        && may_connect
        && 0 < port.first
        && port.first <= port.last
        && on.is_none_or(|on| on.parse::<Label>().is_ok())
}
