//! Keeps ARCHITECTURE.md true: which module may use which, and what the core must never depend on.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use sources::Sources;

mod sources;

/// In the core a module uses only modules of earlier rows (or of its own).
const CORE_ORDER: [&[&str]; 23] = [
    &["ids", "backoff", "percent"],
    &["reason"],
    &["fence"],
    &["codes"],
    &["finding"],
    &["snapshot"],
    &["encrypted_secrets"],
    &["yaml"],
    &["gate"],
    &["release", "model"],
    &["acme"],
    &["secrets"],
    &["gates"],
    &["component"],
    &["render", "check", "observed"],
    &["members"],
    &["plan"],
    &["outcome", "effects"],
    &["regression"],
    &["roll"],
    &["report"],
    &["preview", "health", "import"],
    &["schema"],
];

/// Folders of the worker that are adapters to one outside system each, or are close to one, and
/// what each may use of the worker. Adapters know neither each other nor their callers.
const MAY_USE: [(&str, &[&str]); 18] = [
    ("ports", &[]),
    ("git", &["ports", "telemetry"]),
    ("check", &["ports"]),
    ("node", &["ports", "secrets"]),
    ("probe", &["ports", "secrets", "dns_client"]),
    ("forge", &["ports", "secrets", "tls_client"]),
    ("queue", &["ports", "store"]),
    (
        "acme",
        &[
            "ports",
            "store",
            "secrets",
            "dns_client",
            "http01_tokens",
            "tls_client",
        ],
    ),
    ("periodic", &[]),
    (
        "overview",
        &["certificates", "queue", "roll", "store", "worker_state"],
    ),
    (
        "notify",
        &[
            "config",
            "overview",
            "periodic",
            "ports",
            "secrets",
            "store",
            "tls_client",
            "worker_state",
        ],
    ),
    (
        "web",
        &[
            "certificates",
            "git",
            "overview",
            "pipeline",
            "queue",
            "roll",
            "secrets",
            "store",
            "worker_state",
        ],
    ),
    (
        "deploy",
        &[
            "acme", "git", "node", "pipeline", "ports", "preview", "probe", "queue", "roll",
            "secrets", "store",
        ],
    ),
    (
        "preview",
        &[
            "check", "deploy", "git", "node", "pipeline", "ports", "roll", "secrets", "store",
        ],
    ),
    ("health", &["ports", "node", "probe", "roll", "members"]),
    ("roll", &["ports", "store", "periodic"]),
    ("members", &["ports", "roll"]),
    (
        "inbound",
        &[
            "ports",
            "store",
            "queue",
            "config",
            "web",
            "worker_state",
            "http01_tokens",
            "secrets",
        ],
    ),
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn core() -> Sources {
    Sources::read(&root().join("worker/core/src"))
}

fn worker() -> Sources {
    Sources::read(&root().join("worker/src"))
}

#[test]
fn in_the_core_data_flows_one_way() {
    let rank: BTreeMap<&str, usize> = CORE_ORDER
        .iter()
        .enumerate()
        .flat_map(|(rank, modules)| modules.iter().map(move |module| (*module, rank)))
        .collect();
    let sources = core();
    let mut broken = BTreeSet::new();
    for (module, used) in sources.uses() {
        let Some(own) = module.first() else { continue };
        let Some(own_rank) = rank.get(own.as_str()) else {
            broken.insert(format!("{own} has no place in CORE_ORDER"));
            continue;
        };
        for other in used.iter().filter_map(|used| used.first()) {
            let other_rank = rank.get(other.as_str());
            if other != own && other_rank.is_none_or(|rank| rank >= own_rank) {
                broken.insert(format!("{} uses {other}", sources.file(module).display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn adapters_do_not_know_each_other() {
    let sources = worker();
    let mut broken = BTreeSet::new();
    for (module, used) in sources.uses() {
        let own = module.first().map_or("", String::as_str);
        let Some((_, allowed)) = MAY_USE.iter().find(|(name, _)| *name == own) else {
            continue;
        };
        for other in used.iter().filter_map(|used| used.first()) {
            if other != own && !allowed.contains(&other.as_str()) {
                broken.insert(format!("{} uses {other}", sources.file(module).display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

/// This way a file can be read with those that it uses, and they without it.
#[test]
fn no_files_need_each_other() {
    for sources in [core(), worker()] {
        let mut uses = sources.uses();
        // A file that uses none of the rest is in no circle, and neither is one that none of the
        // rest uses.
        loop {
            let left: BTreeSet<_> = uses.keys().copied().collect();
            let used: BTreeSet<_> = uses.values().flatten().copied().collect();
            uses.retain(|module, of| {
                of.retain(|other| left.contains(other));
                !of.is_empty() && used.contains(module)
            });
            if uses.len() == left.len() {
                break;
            }
        }
        let circles: Vec<String> = uses
            .iter()
            .map(|(module, of)| {
                let of: Vec<_> = of.iter().map(|other| other.join("::")).collect();
                format!("{} uses {}", module.join("::"), of.join(", "))
            })
            .collect();
        assert!(circles.is_empty(), "{circles:#?}");
    }
}

/// This way a name is clear without looking up its import.
#[test]
fn the_name_of_a_public_type_stands_for_one_thing() {
    let (core, worker) = (core(), worker());
    let mut types = core.public_types();
    for (name, files) in worker.public_types() {
        types.entry(name).or_default().extend(files);
    }
    types.retain(|_, files| files.len() > 1);
    assert!(types.is_empty(), "{types:#?}");
}

/// Cargo rebuilds whatever embeds a file, and all that links it, when the file changes.
#[test]
fn only_the_program_embeds_the_starter_and_the_manual() {
    let is_data = |line: &str| {
        let named = ["repo-template", "docs/", ".md\""];
        line.contains("include_") && named.iter().any(|name| line.contains(name))
    };
    let mut folders = vec![root().join("worker"), root().join("tests")];
    let mut embedding = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = std::fs::read_to_string(&path).expect("a source file");
                embedding.extend(text.lines().any(is_data).then_some(path));
            }
        }
    }
    assert_eq!(embedding, [root().join("worker/cli/src/embedded_files.rs")]);
}

#[test]
fn the_core_depends_on_nothing_that_does_io() {
    let core = root().join("worker/core");
    let manifest = std::fs::read_to_string(core.join("Cargo.toml")).expect("manifest");
    let dependencies = manifest.split("[dev-dependencies]").next();
    let dependencies = dependencies.expect("the first part");
    for banned in [
        "tokio", "git2", "reqwest", "openssh", "rusqlite", "tracing", "axum", "tempfile", "rand",
        "uuid",
    ] {
        assert!(
            !dependencies.contains(&format!("{banned}.")),
            "the core must not depend on {banned}"
        );
    }
    let banned = [
        "std::fs",
        "std::env",
        "std::net::Tcp",
        "std::process",
        "SystemTime",
        "Instant::now",
        "HashMap",
    ];
    let broken = Sources::read(&core.join("src")).naming(&banned);
    assert!(broken.is_empty(), "{broken:#?}");
}
