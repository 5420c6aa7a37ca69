//! Keeps ARCHITECTURE.md true: which crate and module may use which, and what the pure crates must
//! never depend on.

use std::collections::BTreeSet;
use std::fs;

use sources::{CRATES, Sources, root, rust_files};

mod disguises;
mod exports;
mod sources;

/// The crates without I/O, clock or randomness.
const PURE: [&str; 5] = ["model", "render", "engine", "report", "import"];

/// In these crates a module uses only modules of earlier rows.
const MODULE_ORDER: [(&str, &[&[&str]]); 4] = [
    (
        "model",
        &[
            &["ids", "backoff", "collect", "percent", "shell"],
            &["reason"],
            &["fence"],
            &["codes"],
            &["finding"],
            &["snapshot"],
            &["encrypted_secrets"],
            &["yaml"],
            &["pin"],
            &["model"],
            &["gate"],
            &["release"],
            &["acme"],
            &["secrets"],
        ],
    ),
    (
        "render",
        &[&["gates"], &["component"], &["render", "check"]],
    ),
    (
        "engine",
        &[
            &["observed", "follower", "failover"],
            &["probe"],
            &["members"],
            &["plan"],
            &["outcome", "effects"],
            &["regression", "releases"],
            &["traffic"],
            &["acceptance"],
            &["roll"],
        ],
    ),
    (
        "report",
        &[&["report"], &["preview", "health"], &["schema"]],
    ),
];

/// These convert the types of several rows, so only `no_files_need_each_other` orders their files.
const UNORDERED: [&str; 1] = ["stored"];

/// What a module of `adapters` or `service` may use of these two crates. Every adapter is listed.
const MAY_USE: &[(&str, &[&str])] = &[
    ("ports", &[]),
    ("dns_client", &[]),
    ("tls_client", &[]),
    ("secrets", &["tls_client"]),
    ("registry", &["tls_client"]),
    ("s3", &["tls_client"]),
    ("store", &["ports"]),
    ("git", &["ports"]),
    ("check", &["ports"]),
    ("node", &["ports", "secrets"]),
    ("probe", &["ports", "secrets", "dns_client", "tls_client"]),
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
    ("traffic", &["app_history", "git", "ports", "store"]),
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
            "app_history",
            "certificates",
            "git",
            "overview",
            "pipeline",
            "queue",
            "roll",
            "secrets",
            "store",
            "traffic",
            "worker_state",
        ],
    ),
    (
        "deploy",
        &[
            "acme", "git", "node", "pipeline", "ports", "preview", "probe", "queue", "roll",
            "secrets", "store", "traffic",
        ],
    ),
    (
        "preview",
        &[
            "check", "deploy", "git", "node", "pipeline", "ports", "roll", "secrets", "store",
        ],
    ),
    ("health", &["ports", "node", "probe", "roll", "members"]),
    (
        "roll",
        &["ports", "store", "periodic", "announced_pushes", "traffic"],
    ),
    ("members", &["ports", "roll"]),
    (
        "inbound",
        &[
            "announced_pushes",
            "ports",
            "store",
            "queue",
            "config",
            "deploy",
            "overview",
            "web",
            "worker_state",
            "http01_tokens",
            "secrets",
        ],
    ),
];

/// The packages in those tables of a crate's manifest whose names are accepted.
fn dependencies(folder: &str, is_wanted: fn(&str) -> bool) -> Vec<String> {
    let manifest = root().join("worker").join(folder).join("Cargo.toml");
    let manifest = fs::read_to_string(manifest).expect("a manifest");
    let tables = manifest
        .split("\n[")
        .filter_map(|table| table.split_once("]\n"));
    let names: Vec<String> = tables
        .filter(|(name, _)| name.ends_with("dependencies") && is_wanted(name))
        .flat_map(|(_, entries)| entries.lines())
        .filter_map(|entry| Some(entry.split_once(['.', ' '])?.0.to_owned()))
        .collect();
    assert!(!names.is_empty(), "found no dependencies of {folder}");
    names
}

#[test]
fn every_crate_has_its_place() {
    let entries = fs::read_dir(root().join("worker")).expect("a folder");
    let internal: BTreeSet<String> = entries
        .map(|entry| entry.expect("an entry"))
        .filter(|entry| entry.path().join("Cargo.toml").is_file())
        .map(|entry| entry.file_name().display().to_string())
        .collect();
    assert_eq!(internal, CRATES.map(str::to_owned).into());
}

/// This includes their tests, which would otherwise be rebuilt after an edit in a later crate.
#[test]
fn a_crate_uses_only_earlier_ones() {
    for (index, folder) in CRATES.into_iter().enumerate() {
        let mut misplaced = dependencies(folder, |_| true);
        misplaced.retain(|package| match package.strip_prefix("windlass-") {
            // The lab and the fakes are built on the pure crates.
            Some("tests") => PURE.contains(&folder),
            Some(other) => !CRATES[..index].contains(&other),
            None => package == "windlass",
        });
        assert!(misplaced.is_empty(), "{folder} depends on {misplaced:?}");
    }
}

#[test]
fn only_the_command_line_parses_arguments_and_uses_the_terminal() {
    for folder in CRATES.into_iter().filter(|folder| *folder != "cli") {
        let mut misplaced = dependencies(folder, |_| true);
        misplaced.retain(|package| ["anstream", "clap", "console"].contains(&package.as_str()));
        assert!(misplaced.is_empty(), "{folder} depends on {misplaced:?}");
    }
}

/// One test, because each test is a process of its own and would parse all sources again.
#[test]
fn the_sources_keep_their_rules() {
    in_the_pure_crates_data_flows_one_way();
    adapters_do_not_know_each_other();
    no_files_need_each_other();
    the_name_of_a_public_type_stands_for_one_thing();
    the_pure_crates_depend_on_nothing_that_does_io();
    only_the_model_reads_stacks_as_json();
    the_application_layer_decides_apart_from_io();
    disguises::only_its_decoder_knows_a_stored_form();
    disguises::each_decoder_has_its_signs();
}

/// The top-level module that contains `module`, if it is an ordered one of these crates.
fn top_module<'a>(module: &'a [String], crates: &[&str]) -> Option<&'a str> {
    let top = module.get(1)?.as_str();
    (crates.contains(&module[0].as_str()) && !UNORDERED.contains(&top)).then_some(top)
}

fn in_the_pure_crates_data_flows_one_way() {
    let sources = Sources::product();
    let uses = sources.uses();
    let mut broken = BTreeSet::new();
    for (folder, rows) in MODULE_ORDER {
        let rank = |name| rows.iter().position(|row| row.contains(&name));
        for (module, used) in &uses {
            let Some(top) = top_module(module, &[folder]) else {
                continue;
            };
            if rank(top).is_none() {
                broken.insert(format!("{folder}::{top} has no place in MODULE_ORDER"));
                continue;
            }
            for other in used.iter().filter_map(|used| top_module(used, &[folder])) {
                if other != top && rank(other) >= rank(top) {
                    broken.insert(format!("{} uses {other}", sources.file(module)));
                }
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

fn adapters_do_not_know_each_other() {
    let crates = ["adapters", "service"];
    let sources = Sources::product();
    let mut broken = BTreeSet::new();
    for (module, used) in sources.uses() {
        let Some(top) = top_module(module, &crates) else {
            continue;
        };
        let Some((_, allowed)) = MAY_USE.iter().find(|(name, _)| *name == top) else {
            if module[0] == "adapters" {
                broken.insert(format!("the adapter {top} has no place in MAY_USE"));
            }
            continue;
        };
        for other in used.iter().filter_map(|used| top_module(used, &crates)) {
            if other != top && !allowed.contains(&other) {
                broken.insert(format!("{} uses {other}", sources.file(module)));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

/// This way a file can be read with those that it uses, and they without it.
fn no_files_need_each_other() {
    let mut uses = Sources::product().uses();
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

/// This way a name is clear without looking up its import.
fn the_name_of_a_public_type_stands_for_one_thing() {
    let mut types = Sources::product().public_types();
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
    let mut embedding = rust_files();
    embedding.retain(|path| {
        let text = fs::read_to_string(path).expect("a source file");
        text.lines().any(is_data)
    });
    assert_eq!(embedding, [root().join("worker/src/embedded_files.rs")]);
}

fn the_pure_crates_depend_on_nothing_that_does_io() {
    let banned = [
        "tokio", "git2", "reqwest", "openssh", "rusqlite", "tracing", "axum", "tempfile", "rand",
        "uuid",
    ];
    for folder in PURE {
        let mut impure = dependencies(folder, |table| table != "dev-dependencies");
        impure.retain(|package| banned.contains(&package.as_str()));
        assert!(impure.is_empty(), "{folder} depends on {impure:?}");
    }
    let banned = [
        "std::fs",
        "std::env",
        "std::net::Tcp",
        "std::process",
        "SystemTime",
        "Instant::now",
        "Timestamp::now",
        "HashMap",
    ];
    let mut broken = Vec::new();
    let files = Sources::product().files();
    for file in files.filter(|file| PURE.iter().any(|folder| file.path.starts_with(folder))) {
        let paths = file.paths.iter().map(|path| path.join("::"));
        let impure = paths.filter(|path| banned.iter().any(|banned| path.contains(banned)));
        broken.extend(impure.map(|path| format!("{} names {path}", file.path)));
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

/// `Model::stacks` gives the others typed values, in which a misspelt key does not compile.
fn only_the_model_reads_stacks_as_json() {
    let files = Sources::product().files();
    let readers =
        files.filter(|file| file.names.contains("definitions") && !file.path.starts_with("model/"));
    let broken = Vec::from_iter(readers.map(|file| &file.path).filter(|path| {
        let text = fs::read_to_string(root().join("worker").join(path)).expect("a source file");
        let text = String::from_iter(text.split_whitespace());
        ["definitions.get(\"stacks\")", "definitions[\"stacks\"]"]
            .iter()
            .any(|it| text.contains(it))
    }));
    assert!(broken.is_empty(), "{broken:#?}");
}

fn the_application_layer_decides_apart_from_io() {
    let banned = [
        "fs", "process", "git2", "git", "checkout", "console", "source", "commands",
    ];
    let folders = [
        "operations/src/app/compose/",
        "operations/src/app/description/",
    ];
    let mut broken = Vec::new();
    let files = Sources::product().files();
    for file in files.filter(|file| folders.iter().any(|it| file.path.starts_with(it))) {
        let impure = file
            .paths
            .iter()
            .filter(|path| path.len() > 1 && path.iter().any(|it| banned.contains(&it.as_str())));
        broken.extend(impure.map(|path| format!("{} names {}", file.path, path.join("::"))));
    }
    assert!(broken.is_empty(), "{broken:#?}");
}
