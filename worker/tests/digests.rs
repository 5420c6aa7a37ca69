//! Five digests outlast an upgrade of the program. If one changed, every node would get a turn, an
//! image would be rebuilt, a certificate ordered, an approval voided or a quarantine lifted.
//!
//! The input is the example cluster of 0.7.0 with that release's components. `digests.txt` beside it
//! was written by the code of 0.7.0, and never changes.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use jiff::Timestamp;
use windlass_engine::observed::{NodeObservation, Observed};
use windlass_engine::plan::{self, Input, Outline};
use windlass_model::acme;
use windlass_model::ids::Digest;
use windlass_model::model::{self, Model};
use windlass_model::release::Bundle;
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;
use windlass_render::component::{self, Components};
use windlass_render::render::{self, Inputs, RenderCache};

type Files = BTreeMap<String, String>;

const POLICY: &str = "policy:
  min_healthy_time: 10s
  soak_turns: canary
  on_regression: refuse
  quorum: { edge: 2 }
";

/// Every key that enters a digest has a value other than its default.
const FULL_POLICY: &str = "policy:
  serial: [1, 2]
  min_healthy_time: 20s
  soak_turns: canary
  healthy_deadline: 3m
  progress_deadline: 20m
  reconnect_deadline: 45s
  quorum: { edge: 2 }
  freeze: [{ weekly: \"fri 16:00 - mon 08:00\", timezone: Europe/London, reason: weekend }]
  on_regression: refuse
  accept: [\"password-login root\"]
";

const TRAFFIC: &str = "traffic: { tolerance: 7%, warm_up: 5s, ignore: [/admin] }\n";

const BUILDS: &str = "services:
  inline:
    build:
      dockerfile_inline: \"FROM scratch AS one\\nCOPY . /\\n\"
      target: one
      args: { ONE: \"1\" }
      labels: { owner: us }
      network: host
      extra_hosts: [\"mirror:192.0.2.9\"]
      no_cache: true
      pull: true
  remote:
    build: https://git.example.org/tools.git#0123456789abcdef0123456789abcdef01234567:web
";

const CERTIFICATE: &str = "names: [wiki.example.org, blog.example.org]
acme: { key: rsa-4096, profile: shortlived }
";

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn unpack(archive: &str) -> Files {
    let file = File::open(root().join(archive)).unwrap();
    let mut archive = tar::Archive::new(GzDecoder::new(file));
    let mut files = Files::new();
    for mut entry in archive.entries().unwrap().map(Result::unwrap) {
        if entry.header().entry_type().is_file() {
            let path = entry.path().unwrap().display().to_string();
            entry
                .read_to_string(files.entry(path).or_default())
                .unwrap();
        }
    }
    files
}

fn example(policy: &str) -> Files {
    let mut files = unpack("tests/compat/dd6744a6/example.tar.gz");
    let components = unpack("worker/catalog/releases/09-0.7.0.tar.gz").into_iter();
    files.extend(components.map(|(path, text)| (format!("components/{path}"), text)));
    // It refuses to render without an address.
    files.retain(|path, _| !path.starts_with("components/backup-offsite/"));
    let cluster = files.get_mut("cluster.yaml").unwrap();
    assert!(cluster.contains(POLICY));
    *cluster = cluster.replace(POLICY, policy);
    files
}

fn with_every_key() -> Files {
    let mut files = example(FULL_POLICY);
    *files.get_mut("sites/shop.yaml").unwrap() += TRAFFIC;
    files.insert("stacks/tools/compose.yaml".to_owned(), BUILDS.to_owned());
    files.insert("certificates/own.yaml".to_owned(), CERTIFICATE.to_owned());
    files
}

/// Under this digest the nodes store that the roll went back.
fn quarantine(model: &Model, components: &Components, bundle: &Bundle) -> Digest {
    let empty = NodeObservation::State(Box::default());
    let nodes = bundle.releases.keys();
    let observed = Observed {
        nodes: nodes.map(|node| (node.clone(), empty.clone())).collect(),
        found: BTreeMap::new(),
    };
    let outline = Outline::new(model, Some(components));
    let now = Timestamp::UNIX_EPOCH;
    let plan = plan::make(&Input::new(&outline, bundle, "Edit", &observed, None, now));
    let turn = plan.turns.values().next();
    let turn = turn.unwrap_or_else(|| panic!("{:#?}", plan.findings));
    turn.combination.unwrap()
}

fn digests(files: &Files) -> Vec<String> {
    let texts = files.iter().map(|(path, text)| (&**path, &**text));
    let snapshot = Snapshot::of_texts(&"1".repeat(40), texts);
    let loaded = model::load(&snapshot);
    let (components, mut findings) = component::load(&snapshot);
    findings.extend(loaded.findings);
    assert!(!findings.has_errors(), "{findings:#?}");
    let model = loaded.model.unwrap();
    let inputs = Inputs {
        snapshot: &snapshot,
        model: &model,
        components: &components,
        materials: &RenderSecrets::none(SecretText::new("stand-in")),
    };
    let rendered = render::render(inputs, &mut RenderCache::default());
    let bundle = rendered.bundle;
    let bundle = bundle.unwrap_or_else(|| panic!("{:#?}", rendered.findings));

    let mut lines = Vec::new();
    for (node, release) in &bundle.releases {
        lines.push(format!("release {node} {}", release.meta.digest));
    }
    let combination = quarantine(&model, &components, &bundle);
    lines.push(format!("quarantine {combination}"));
    lines.push(format!("review of files {}", bundle.reviewed()));
    lines.push(format!("review {}", bundle.reviewable().digest()));
    for service in model.services() {
        lines.push(format!("image {}", service.image));
    }
    for certificate in acme::desired(&model) {
        lines.push(format!(
            "terms {} {}",
            certificate.name,
            certificate.terms()
        ));
    }
    lines
}

#[test]
fn the_five_digests_are_those_of_the_previous_release() {
    let mut text = String::new();
    for (name, files) in [("defaults", example("")), ("all keys", with_every_key())] {
        for line in digests(&files) {
            text += &format!("{name}: {line}\n");
        }
    }
    let recorded = root().join("tests/compat/dd6744a6/digests.txt");
    let recorded = std::fs::read_to_string(recorded).unwrap();
    for (now, then) in text.lines().zip(recorded.lines()) {
        assert_eq!(now, then);
    }
    assert_eq!(text.lines().count(), recorded.lines().count());
}
