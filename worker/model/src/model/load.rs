//! Loads the model from a snapshot's files. Every file is read and all mistakes are reported at
//! once, so that a user need not correct them one by one.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use rayon::prelude::*;
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::cache::{ModelCache, ParsedFiles};
use super::references::References;
use super::{
    Cluster, Defined, Model, Node, accepted, compose, conflicts, crosscheck, custom_kinds, files,
    placement,
};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::ids::ClusterName;
use crate::pin::{self, CLUSTER, PinExpansion};
use crate::snapshot::{Snapshot, SnapshotEntry};
use crate::yaml;

/// The result of loading a snapshot: a model only if there is no error.
#[derive(Debug, Clone)]
pub struct Loaded {
    pub model: Option<Arc<Model>>,
    pub findings: Findings,
}

/// Loads a snapshot without a cache.
pub fn load(snapshot: &Snapshot) -> Loaded {
    load_cached(snapshot, &ModelCache::default())
}

/// Loads a snapshot; files that are in the cache are not parsed again.
pub fn load_cached(snapshot: &Snapshot, cache: &ModelCache) -> Loaded {
    cache.begin();
    let elsewhere =
        files::cluster_elsewhere(snapshot).map(|finding| Findings::from_iter([finding]));
    if let Some(findings) = elsewhere.or_else(|| unresolved_pin(snapshot, cache)) {
        return Loaded {
            model: None,
            findings,
        };
    }
    let mut findings = PinExpansion::of(snapshot).unwrap_or_default().findings;
    files::check(snapshot, &mut findings);
    findings.extend(conflicts::unresolved(snapshot));
    let mut model = model(snapshot, cache, &mut findings);
    if let Some(model) = &mut model {
        placement::resolve_roles(model, &mut findings);
        compose::load(snapshot, model, &mut findings);
        findings.extend(crosscheck::taken(model));
        findings.extend(super::revocations::check(snapshot, model));
        let complete = !findings.has_errors();
        findings.extend(crosscheck::run(model, snapshot, complete));
    }
    let findings = accepted::without_accepted(findings, snapshot).sorted();
    let model = model.filter(|_| !findings.has_errors()).map(Arc::new);
    Loaded { model, findings }
}

/// Why the pinned components are missing. Without them, all other findings would mislead.
fn unresolved_pin(snapshot: &Snapshot, cache: &ModelCache) -> Option<Findings> {
    if PinExpansion::of(snapshot).is_some() {
        return None;
    }
    match cache.clusters.parse(CLUSTER, snapshot.file(CLUSTER)?) {
        Ok(cluster) => Some(Findings::from_iter([cluster.built_in.as_ref()?.unknown()])),
        Err(mut errors) => pin::is_unresolved(snapshot).then(|| {
            errors.extend(conflicts::unresolved(snapshot));
            errors.sorted()
        }),
    }
}

/// The definitions that can be read, whatever errors others have. They are not cross-checked.
pub fn load_partly(snapshot: &Snapshot) -> Option<Model> {
    let mut findings = Findings::default();
    let mut model = model(snapshot, &ModelCache::default(), &mut findings)?;
    placement::resolve_roles(&mut model, &mut findings);
    compose::load(snapshot, &mut model, &mut findings);
    Some(model)
}

/// Warns of the `ignored` files that a stack would read if they were in the snapshot.
pub fn ignored_inputs(
    snapshot: &Snapshot,
    mut ignored: BTreeMap<String, SnapshotEntry>,
) -> Findings {
    if ignored.is_empty() {
        return Findings::default();
    }
    let mut whole = snapshot.clone();
    whole.entries.append(&mut ignored);
    let findings = load_partly(&whole).map(|model| compose::ignored::findings(&model, snapshot));
    accepted::without_accepted(findings.unwrap_or_default(), snapshot)
}

/// The name of a snapshot's cluster, even if the rest of the snapshot has errors.
pub fn cluster_name(snapshot: &Snapshot) -> Option<ClusterName> {
    #[derive(Deserialize, JsonSchema)]
    struct Named {
        name: ClusterName,
    }
    let named = yaml::parse::<Named>(CLUSTER, snapshot.file(CLUSTER)?);
    named.ok().map(|named| named.name)
}

fn model(snapshot: &Snapshot, cache: &ModelCache, findings: &mut Findings) -> Option<Model> {
    let cluster = cluster(snapshot, cache, findings);
    let nodes = kind(snapshot, "nodes", &cache.nodes, findings);
    let sites = kind(snapshot, "sites", &cache.sites, findings);
    let zones = kind(snapshot, "zones", &cache.zones, findings);
    let forwards = kind(snapshot, "forwards", &cache.forwards, findings);
    let certificates = kind(snapshot, "certificates", &cache.certificates, findings);
    let mut references = References {
        incomplete: findings.has_errors(),
        ..References::default()
    };
    references.add("nodes", nodes.keys());
    references.add("sites", sites.keys());
    references.add("zones", zones.keys());
    references.add("forwards", forwards.keys());
    references.add("certificates", certificates.keys());
    references.add(
        "roles",
        nodes.values().flat_map(|node: &Defined<Node>| &node.roles),
    );
    references.add(
        "networks",
        cluster.iter().flat_map(|own| own.networks.keys()),
    );
    let definitions = custom_kinds::load(snapshot, cache, references, findings);
    Some(Model {
        cluster: cluster?,
        nodes,
        sites,
        zones,
        forwards,
        certificates,
        definitions,
    })
}

fn cluster(
    snapshot: &Snapshot,
    cache: &ModelCache,
    findings: &mut Findings,
) -> Option<Defined<Cluster>> {
    let Some(bytes) = snapshot.file(CLUSTER) else {
        // `files::check` has reported a link or an oversized file in its place.
        if !snapshot.entries.contains_key(CLUSTER) {
            findings.push(missing_cluster(snapshot));
        }
        return None;
    };
    let parsed = cache.clusters.parse(CLUSTER, bytes);
    parsed.map_err(|errors| findings.extend(errors)).ok()
}

fn missing_cluster(snapshot: &Snapshot) -> Finding {
    let message = if snapshot.entries.is_empty() {
        "the commit contains no definitions at all"
    } else {
        "the repository has no cluster.yaml"
    };
    Finding::error(codes::NO_CLUSTER, message)
        .hint("restore it, or begin with `windlass init DIR`; no node is touched")
}

/// Every `<folder>/<name>.yaml`, named by its file.
fn kind<K, T>(
    snapshot: &Snapshot,
    folder: &str,
    store: &ParsedFiles<T>,
    findings: &mut Findings,
) -> BTreeMap<K, Defined<T>>
where
    K: FromStr + Ord + Send,
    K::Err: Display,
    T: Clone + DeserializeOwned + JsonSchema + Send + Sync,
{
    let prefix = format!("{folder}/");
    let files: Vec<(&str, &str, &[u8])> = snapshot
        .entries
        .range(prefix.clone()..)
        .take_while(|(path, _)| path.starts_with(&prefix))
        .filter_map(|(path, entry)| {
            let stem = files::definition_name(folder, &path[prefix.len()..])?;
            match entry {
                SnapshotEntry::File(bytes) => Some((path.as_str(), stem, &**bytes)),
                _ => None,
            }
        })
        .collect();
    let results: Vec<Result<(K, Defined<T>), Findings>> = files
        .into_par_iter()
        .map(|(path, stem, bytes)| {
            let value = store.parse(path, bytes);
            let name = stem.parse().map_err(|error: K::Err| {
                let finding = Finding::error(codes::BAD_FILE_NAME, error.to_string());
                Finding {
                    hint: better_name::<K>(stem).map(|name| format!("rename it to `{name}.yaml`")),
                    ..finding.at(Location::file(path))
                }
            });
            match (name, value) {
                (Ok(name), Ok(value)) => Ok((name, value)),
                (name, value) => Err(name
                    .err()
                    .into_iter()
                    .chain(value.err().into_iter().flatten())
                    .collect()),
            }
        })
        .collect();
    let mut definitions = BTreeMap::new();
    for result in results {
        match result {
            Ok((name, value)) => {
                let place = value.whole();
                let first = definitions.insert(name, value);
                findings.extend(first.map(|first| spelt_twice(place, first.whole())));
            }
            Err(errors) => findings.extend(errors),
        }
    }
    definitions
}

/// The name of a zone has several spellings.
fn spelt_twice(place: Location, first: Location) -> Finding {
    let message = format!("{} defines the same name in another spelling", first.file);
    let finding = Finding::error(codes::BAD_FILE_NAME, message).at(place);
    finding.hint("merge the two files")
}

/// A valid name that is like this one.
fn better_name<K: FromStr>(stem: &str) -> Option<String> {
    let stem = stem.trim_end_matches(".yaml").trim_matches(['.', ' ']);
    let name = yaml::ascii_name(&stem.replace([' ', '_'], "-"))?;
    let dashed = name.replace('.', "-");
    let mut names = [name, dashed].into_iter();
    names.find(|name| name.parse::<K>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::super::example;
    use super::*;

    #[test]
    fn a_small_repository_becomes_a_model() {
        let loaded = load(&example::snapshot());
        assert_eq!(loaded.findings, Findings::default());
        assert!(loaded.model.is_some());
    }

    #[test]
    fn the_cluster_s_name_is_known_also_where_the_rest_has_errors() {
        let of = |text| cluster_name(&Snapshot::of_texts("c", [("cluster.yaml", text)]));
        let known = of("name: demo\nno_such_key: [1]\n");
        assert_eq!(known.map(|name| name.to_string()).as_deref(), Some("demo"));
        assert_eq!(of("name: [\n"), None);
        assert_eq!(of("domain: example.org\n"), None);
    }
}
