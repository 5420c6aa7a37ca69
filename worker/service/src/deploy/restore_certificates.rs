//! Restores certificates that the worker lost and the nodes still hold: after a disk failure, or
//! where a certificate given as a file is to be ordered from now on. Without this, hosts would lose
//! TLS until new orders are complete.
//!
//! A host that no node serves over TLS yet gets none of them, even if another site's certificate
//! covers it: it is to have its own. The worker trusts a node's certificate no more than any PEM
//! file: chain and key must match, it must be valid now, and it must cover each of its hosts that
//! is served over TLS. The roll's gate then probes whether clients trust it.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use windlass_adapters::ports::NodeWriter;
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_adapters::secrets::{self, Directories};
use windlass_engine::observed::{NodeObservation, NodeState, Observed};
use windlass_model::acme::{Issued, desired};
use windlass_model::ids::{Digest, NodeName, NodePath};
use windlass_model::model::names::{CertName, HostName, Label};
use windlass_model::release::ReleaseMeta;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;

use crate::acme::{CertificateFiles, OrderJournal, named_roots};
use crate::pipeline::error::EventError;
use crate::pipeline::prepare::RenderedCommit;

/// A certificate to search for on the nodes.
struct Sought {
    name: Label,
    names: Vec<CertName>,
    /// The hosts that it must cover, because nodes serve them over TLS. New hosts can wait until it
    /// is ordered.
    served: Vec<CertName>,
}

/// A certificate from a node. One with exactly the desired names ranks before others, then the
/// latest.
struct Found {
    leaf: LeafCertificate,
    exact: bool,
    pem: SecretText,
}

/// Restores certificates, and returns whether the commit must be rendered again with them.
/// `journal` is present where several workers roll: it lists what was ordered.
pub(super) async fn take_certificates<N: NodeWriter>(
    nodes: &N,
    observed: &Observed,
    (snapshot, rendered): (&Snapshot, &RenderedCommit),
    materials: &Directories,
    journal: Option<&OrderJournal>,
) -> Result<bool, EventError> {
    let Some(folder) = &materials.ordered else {
        return Ok(false);
    };
    let files = CertificateFiles::at(folder).at_rest(materials.at_rest.clone());
    // The gates of this roll verify certificate chains up to these roots.
    if let Err(why) = files.keep_roots(&named_roots(&rendered.model, snapshot)) {
        let cluster = &rendered.model.cluster.name;
        tracing::warn!(%cluster, why, "cannot store the CAs' root certificates; gates will not trust what they issue");
    }
    let newer = match journal {
        Some(journal) => restore_newer(nodes, observed, rendered, (&files, journal)).await?,
        None => false,
    };
    Ok(newer | restore_lost(nodes, observed, rendered, &files).await)
}

/// Where several workers roll, another may have rolled out a certificate that this worker has not
/// received yet. Stores the latest, so that no roll replaces it with an older one, and returns
/// whether there was any. Only files that differ from this worker's are read. A node's certificate
/// must be one that a worker ordered, unless this worker has none and its order history is lost.
async fn restore_newer<N: NodeWriter>(
    nodes: &N,
    observed: &Observed,
    rendered: &RenderedCommit,
    (files, journal): (&CertificateFiles, &OrderJournal),
) -> Result<bool, EventError> {
    let other = |node: &NodeName, path: &NodePath, held: Digest| {
        let ours = rendered.bundle.releases.get(node);
        ours.and_then(|ours| ours.meta.files.get(path))
            .is_some_and(|ours| ours.digest != held)
    };
    let all: Vec<Sought> = desired(&rendered.model)
        .into_iter()
        .map(|own| Sought {
            name: own.name,
            served: own.names.clone(),
            names: own.names,
        })
        .collect();
    let here = |name: &Label| files.leaf(name).ok().flatten();
    // A certificate for other names is being replaced, and one of the same day may be what an
    // operator has just replaced.
    let is_newer = |name: &Label, found: &Found| {
        let from = here(name).map(|here| here.lifetime.from);
        found.exact && from.is_none_or(|from| from < found.leaf.lifetime.from)
    };
    let mut found = certificates_on_nodes(nodes, observed, &all, other).await;
    found.retain(|name, found| is_newer(name, found));
    if found.is_empty() {
        return Ok(false);
    }
    let serials = || -> Vec<_> {
        found
            .keys()
            .map(|name| here(name).map(|leaf| leaf.serial))
            .collect()
    };
    let before = serials();
    catch_up(journal).await?;
    let mut is_changed = serials() != before;
    for (name, found) in found.iter().filter(|(name, found)| is_newer(name, found)) {
        is_changed |= store_if_ordered(name, found, files, journal).await?;
    }
    Ok(is_changed)
}

/// Reads what other workers ordered: each shares a new certificate before any worker rolls it out.
async fn catch_up(journal: &OrderJournal) -> Result<(), EventError> {
    match journal.catch_up().await {
        Ok(true) => Ok(()),
        Ok(false) => Err(EventError::Retry(
            "the nodes have a newer certificate, but another worker holds the order lock"
                .to_owned(),
        )),
        Err(error) => Err(EventError::Retry(error.to_string())),
    }
}

async fn store_if_ordered(
    name: &Label,
    found: &Found,
    files: &CertificateFiles,
    journal: &OrderJournal,
) -> Result<bool, EventError> {
    let serial = &found.leaf.serial;
    let issued = journal.issued(name).await?;
    // A forged certificate can have any serial, so the lifetime must match the order as well.
    let ordered = |own: &Issued| own.serial == *serial && own.lifetime == found.leaf.lifetime;
    let is_lost = issued.is_empty() && files.leaf(name).ok().flatten().is_none();
    if !is_lost && !issued.iter().any(ordered) {
        tracing::error!(certificate = %name, serial, "ignoring a node's newer certificate: no worker ordered it");
        return Ok(false);
    }
    match files.put_newer(name, &found.pem) {
        Ok(taken) => {
            tracing::info!(certificate = %name, serial, "stored a newer certificate from the nodes");
            Ok(taken)
        }
        Err(why) => {
            tracing::error!(certificate = %name, why, "cannot store a newer certificate from the nodes");
            Ok(false)
        }
    }
}

/// Restores pending certificates from the nodes, and returns whether there was any.
async fn restore_lost<N: NodeWriter>(
    nodes: &N,
    observed: &Observed,
    rendered: &RenderedCommit,
    files: &CertificateFiles,
) -> bool {
    let pending = &rendered.bundle.pending;
    let served = observed.states().flat_map(NodeState::over_tls);
    let served: BTreeSet<HostName> = served.filter_map(|host| host.parse().ok()).collect();
    let losing: Vec<&HostName> = served
        .iter()
        .filter(|host| pending.contains(host.as_str()))
        .collect();
    if losing.is_empty() {
        return false;
    }
    let loses = |name: &CertName| losing.iter().any(|host| name.covers(host));
    let is_there = |name: &Label| files.get(name).is_ok_and(|pem| pem.is_some());
    let missing = desired(&rendered.model).into_iter();
    let missing = missing.filter(|own| own.names.iter().any(loses) && !is_there(&own.name));
    let missing: Vec<Sought> = missing
        .map(|own| Sought {
            served: served
                .iter()
                .filter(|host| own.names.iter().any(|name| name.covers(host)))
                .map(CertName::from)
                .collect(),
            name: own.name,
            names: own.names,
        })
        .collect();
    let best = certificates_on_nodes(nodes, observed, &missing, |_, _, _| true).await;
    let mut is_changed = false;
    for (name, found) in best {
        match files.put_whole(name, &found.pem) {
            Ok(_) => {
                let serial = &found.leaf.serial;
                tracing::info!(certificate = %name, serial, "restored a certificate from the nodes");
                is_changed = true;
            }
            Err(why) => {
                tracing::error!(certificate = %name, why, "cannot store a certificate from the nodes")
            }
        }
    }
    is_changed
}

/// The best match on the nodes for each certificate.
async fn certificates_on_nodes<'w, N: NodeWriter>(
    nodes: &N,
    observed: &Observed,
    sought: &'w [Sought],
    is_read: impl Fn(&NodeName, &NodePath, Digest) -> bool,
) -> BTreeMap<&'w Label, Found> {
    let mut best: BTreeMap<&Label, Found> = BTreeMap::new();
    for (node, seen) in &observed.nodes {
        let NodeObservation::State(state) = seen else {
            continue;
        };
        let current = state.current.as_ref();
        let paths = current
            .map(|release| certificates(release, |path, digest| is_read(node, path, digest)))
            .unwrap_or_default();
        if paths.is_empty() {
            continue;
        }
        let held = match nodes.read_secrets(node, &paths).await {
            Ok(held) => held,
            Err(error) => {
                tracing::warn!(%node, %error, "cannot read the node's certificates");
                continue;
            }
        };
        for pem in held
            .into_values()
            .filter_map(|bytes| String::from_utf8(bytes).ok())
        {
            for own in sought {
                let Some(found) = fitting(&pem, own, Timestamp::now()) else {
                    continue;
                };
                let rank = |found: &Found| (found.exact, found.leaf.lifetime.from);
                if best
                    .get(&own.name)
                    .is_none_or(|known| rank(known) < rank(&found))
                {
                    best.insert(&own.name, found);
                }
            }
        }
    }
    best
}

/// The paths where a release may have a certificate with its key: secret PEM files.
fn certificates(
    release: &ReleaseMeta,
    is_read: impl Fn(&NodePath, Digest) -> bool,
) -> Vec<NodePath> {
    let files = release.files.iter();
    let secret = files.filter(|(path, meta)| meta.secret && is_read(path, meta.digest));
    let paths = secret.map(|(path, _)| path.clone());
    paths
        .filter(|path| path.to_string().ends_with(".pem"))
        .collect()
}

fn fitting(pem: &str, sought: &Sought, now: Timestamp) -> Option<Found> {
    secrets::usable(pem).ok()?;
    let leaf = LeafCertificate::read(pem).ok()?;
    let in_force = leaf.lifetime.from <= now && now < leaf.lifetime.until;
    let fits = sought.served.iter().all(|name| leaf.covers(name));
    (in_force && fits).then(|| Found {
        exact: leaf.is_for(&sought.names),
        leaf,
        pem: SecretText::new(pem),
    })
}
