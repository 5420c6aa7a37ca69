//! The exchange with the limited process of `render_guard`: the snapshot, a sign that it has
//! loaded, the secrets, and the result. Unlike a preview's, this process is trusted.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{ErrorKind, Read, Result, Write};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::{Finding, Findings};
use windlass_model::gate::Sources;
use windlass_model::ids::Digest;
use windlass_model::model;
use windlass_model::release::{Bundle, OfferedPort, Release, ReleaseMeta, Remarks};
use windlass_model::secrets::{CertificateFacts, RenderSecrets, SecretText};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_render::component;
use windlass_render::render::{self, RenderCache, RenderResult};

use super::ipc;

#[derive(Serialize, Deserialize)]
struct SnapshotHead {
    commit: String,
    subject: String,
    over_limit: Option<String>,
    entries: Vec<(String, EntryKind)>,
}

#[derive(Serialize, Deserialize)]
enum EntryKind {
    File,
    Symlink,
    Submodule,
    TooLarge(u64),
}

/// The values travel as members, so that no error of the parser can quote them.
#[derive(Serialize, Deserialize)]
struct SecretsHead {
    certificates: Vec<String>,
    secrets: Vec<String>,
    facts: BTreeMap<String, CertificateFacts>,
    sealed: BTreeSet<String>,
    identities: Vec<String>,
    pending: BTreeSet<String>,
    ordered: BTreeSet<String>,
}

/// Each release follows as a message of its own.
#[derive(Serialize, Deserialize)]
struct BundleHead {
    commit: String,
    releases: usize,
    incomplete: Vec<Finding>,
    pending: BTreeSet<String>,
    ports: Vec<OfferedPort>,
    sources: Sources,
    remarks: Remarks,
}

/// The limited process' side. Its parent reports the findings of loading.
pub(super) fn serve(mut input: impl Read, mut output: impl Write) -> Result<()> {
    let snapshot = read_snapshot(&mut input)?;
    let (loaded, (components, _)) =
        rayon::join(|| model::load(&snapshot), || component::load(&snapshot));
    // A webhook's template can be endless too.
    drop(super::prepare::worker_findings(&snapshot));
    ipc::write(&mut output, &(), [])?;
    let materials = read_secrets(input)?;
    let model = loaded.model.ok_or(ErrorKind::InvalidData)?;
    let inputs = render::Inputs {
        snapshot: &snapshot,
        model: &model,
        components: &components,
        materials: &materials,
    };
    write_result(output, &render::render(inputs, &mut RenderCache::default()))
}

pub(super) fn await_loaded(input: impl Read) -> Result<()> {
    ipc::read::<()>(input).map(drop)
}

pub(crate) fn write_snapshot(output: impl Write, snapshot: &Snapshot) -> Result<()> {
    let kinds = snapshot.entries.iter().map(|(path, entry)| {
        let kind = match entry {
            SnapshotEntry::File(_) => EntryKind::File,
            SnapshotEntry::Symlink => EntryKind::Symlink,
            SnapshotEntry::Submodule => EntryKind::Submodule,
            SnapshotEntry::TooLarge(size) => EntryKind::TooLarge(*size),
        };
        (path.clone(), kind)
    });
    let head = SnapshotHead {
        commit: snapshot.commit.clone(),
        subject: snapshot.subject.clone(),
        over_limit: snapshot.over_limit.clone(),
        entries: kinds.collect(),
    };
    let contents = snapshot.entries.values().filter_map(|entry| match entry {
        SnapshotEntry::File(bytes) => Some(&**bytes),
        _ => None,
    });
    ipc::write(output, &head, contents)
}

pub(crate) fn read_snapshot(input: impl Read) -> Result<Snapshot> {
    let (head, contents) = ipc::read::<SnapshotHead>(input)?;
    let mut contents = contents.into_iter();
    let mut snapshot = Snapshot {
        commit: head.commit,
        subject: head.subject,
        over_limit: head.over_limit,
        ..Snapshot::default()
    };
    for (path, kind) in head.entries {
        let entry = match kind {
            EntryKind::File => {
                let bytes = contents.next().ok_or(ErrorKind::UnexpectedEof)?;
                SnapshotEntry::File(Arc::from(bytes))
            }
            EntryKind::Symlink => SnapshotEntry::Symlink,
            EntryKind::Submodule => SnapshotEntry::Submodule,
            EntryKind::TooLarge(size) => SnapshotEntry::TooLarge(size),
        };
        snapshot.entries.insert(path, entry);
    }
    Ok(snapshot)
}

pub(super) fn write_secrets(output: impl Write, materials: &RenderSecrets) -> Result<()> {
    let head = SecretsHead {
        certificates: materials.certificates.keys().cloned().collect(),
        secrets: materials.secrets.keys().cloned().collect(),
        facts: materials.facts.clone(),
        sealed: materials.sealed.clone(),
        identities: materials.identities.clone(),
        pending: materials.pending.clone(),
        ordered: materials.ordered.clone(),
    };
    let values = materials
        .certificates
        .values()
        .chain(materials.secrets.values())
        .chain([&materials.stand_in_certificate]);
    ipc::write(output, &head, values.map(|value| value.reveal().as_bytes()))
}

fn read_secrets(input: impl Read) -> Result<RenderSecrets> {
    let (head, values) = ipc::read::<SecretsHead>(input)?;
    let mut values = values
        .into_iter()
        .map(|bytes| SecretText::new(&String::from_utf8_lossy(&bytes)));
    Ok(RenderSecrets {
        certificates: head.certificates.into_iter().zip(&mut values).collect_map(),
        secrets: head.secrets.into_iter().zip(&mut values).collect_map(),
        stand_in_certificate: values.next().ok_or(ErrorKind::UnexpectedEof)?,
        facts: head.facts,
        sealed: head.sealed,
        identities: head.identities,
        pending: head.pending,
        ordered: head.ordered,
    })
}

fn write_result(mut output: impl Write, result: &RenderResult) -> Result<()> {
    let head = result.bundle.as_ref().map(|bundle| BundleHead {
        commit: bundle.commit.clone(),
        releases: bundle.releases.len(),
        incomplete: bundle.incomplete.clone(),
        pending: bundle.pending.clone(),
        ports: bundle.ports.clone(),
        sources: bundle.sources.clone(),
        remarks: bundle.remarks.clone(),
    });
    ipc::write(&mut output, &(&result.findings, head), [])?;
    for release in result
        .bundle
        .iter()
        .flat_map(|bundle| bundle.releases.values())
    {
        let contents = release.contents.values().map(|bytes| &**bytes);
        ipc::write_encoded(&mut output, &release.meta.to_json()?, contents)?;
    }
    Ok(())
}

pub(super) fn read_result(mut input: impl Read) -> Result<RenderResult> {
    let ((findings, head), _) = ipc::read::<(Findings, Option<BundleHead>)>(&mut input)?;
    let bundle = head.map(|head| read_bundle(input, head)).transpose()?;
    Ok(RenderResult { bundle, findings })
}

fn read_bundle(mut input: impl Read, head: BundleHead) -> Result<Bundle> {
    let mut releases = BTreeMap::new();
    let mut shared: BTreeMap<Digest, Arc<[u8]>> = BTreeMap::new();
    for _ in 0..head.releases {
        let (json, members) = ipc::read_encoded(&mut input)?;
        let meta = ReleaseMeta::from_json(&json)?;
        if members.len() != meta.files.len() {
            return Err(ErrorKind::InvalidData.into());
        }
        let mut contents = BTreeMap::new();
        for ((path, file), bytes) in meta.files.iter().zip(members) {
            let content = shared.entry(file.digest).or_insert_with(|| bytes.into());
            contents.insert(path.clone(), Arc::clone(content));
        }
        releases.insert(meta.node.clone(), Release { meta, contents });
    }
    Ok(Bundle {
        incomplete: head.incomplete,
        pending: head.pending,
        ports: head.ports,
        sources: head.sources,
        remarks: head.remarks,
        ..Bundle::new(head.commit, releases)
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use windlass_adapters::git::checkout;

    use super::*;

    #[test]
    fn the_starter_renders_to_the_same_as_without_the_exchange() {
        let starter = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../repo-template");
        let snapshot = checkout::snapshot_worktree(&starter).unwrap();
        let mut materials = RenderSecrets::none(SecretText::new("placeholder"));
        materials
            .certificates
            .insert("www".to_owned(), SecretText::new("pem"));
        materials
            .secrets
            .insert("xfer_key".to_owned(), SecretText::new("a2V5"));
        let (mut request, mut response) = (Vec::new(), Vec::new());
        write_snapshot(&mut request, &snapshot).unwrap();
        let secrets_start = request.len();
        write_secrets(&mut request, &materials).unwrap();
        assert_eq!(read_secrets(&request[secrets_start..]).unwrap(), materials);

        serve(request.as_slice(), &mut response).unwrap();
        let mut response = response.as_slice();
        await_loaded(&mut response).unwrap();
        let received = read_result(response).unwrap();

        let inputs = render::Inputs {
            snapshot: &snapshot,
            model: &model::load(&snapshot).model.unwrap(),
            components: &component::load(&snapshot).0,
            materials: &materials,
        };
        let expected = render::render(inputs, &mut RenderCache::default());
        assert_eq!(received.findings, expected.findings);
        assert!(received.bundle.unwrap() == expected.bundle.unwrap());
    }
}
