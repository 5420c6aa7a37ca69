//! Runs the tests in components' folders. Only the component under test is rendered, so that no
//! other one can fail its test; certificates and secrets are always stand-ins.

use std::collections::BTreeMap;
use std::sync::Arc;

use rayon::prelude::*;
use serde_json::Value;
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings, Location, Severity};
use windlass_model::ids::Digest;
use windlass_model::model::{self, Model, ModelCache};
use windlass_model::release::{Bundle, Release};
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_model::yaml::{self, At, FilePlaces, nearest};

use super::{Inputs, RenderCache, render};
use crate::component::test_case::{Expectation, TestCase};
use crate::component::{self, Components};

/// The cluster to which a test adds its own definitions.
pub const BASE: [(&str, &str); 4] = [
    (
        "cluster.yaml",
        "name: test
domain: example.org
networks: { public: 10.0.0.0/24 }
order: [vps1, vps2, homelab]
edge: { role: edge, network: public }
",
    ),
    (
        "nodes/vps1.yaml",
        "roles: [edge, dns-secondary]
addresses: { public: 10.0.0.1 }
ssh:
  network: public
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
",
    ),
    (
        "nodes/vps2.yaml",
        "roles: [edge, dns-secondary]
addresses: { public: 10.0.0.2 }
ssh:
  network: public
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
",
    ),
    (
        "nodes/homelab.yaml",
        "roles: [dns-primary]
addresses: { public: 10.0.0.3 }
ssh:
  network: public
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
",
    ),
];

/// Runs every test of every component. Each expectation that is not met is a finding.
pub fn run_component_tests(snapshot: &Snapshot) -> Findings {
    let (components, found) = component::load(snapshot);
    if found.has_errors() {
        // Rendering the repository loads the components too, and reports these findings.
        return Findings::default();
    }
    run_pending(snapshot, &components, &|_| false)
}

/// Runs the tests of components that loaded without an error. For one that `has_passed` with the
/// same `component_inputs` or `fixed_inputs`, only those tests run that read more.
pub fn run_pending(
    snapshot: &Snapshot,
    components: &Components,
    has_passed: &(dyn Fn(&str) -> bool + Sync),
) -> Findings {
    let files: Vec<(&String, &Arc<[u8]>)> = snapshot.entries.iter().filter_map(test_file).collect();
    let results: Vec<Findings> = files
        .par_chunk_by(|a, b| a.0.split('/').nth(1) == b.0.split('/').nth(1))
        .map(|of_component| {
            let mut cache = TestCache::default();
            let mut findings = Findings::default();
            for (file, bytes) in of_component {
                let have_passed = file.split('/').nth(1).is_some_and(has_passed);
                match yaml::parse::<TestCase>(file, bytes) {
                    Ok(case) if have_passed && case.given.definitions.is_some() => {}
                    Ok(case) => findings.extend(one(snapshot, components, file, &case, &mut cache)),
                    Err(found) => findings.extend(found),
                }
            }
            findings
        })
        .collect();
    results.into_iter().flatten().collect::<Findings>().sorted()
}

/// All that a test with definitions of its own reads of the repository.
pub fn fixed_inputs(snapshot: &Snapshot) -> Digest {
    let parts = snapshot
        .entries
        .keys()
        .filter(|path| path.starts_with("components/") || path.ends_with("/schema.json"))
        .flat_map(|path| [path.as_bytes(), snapshot.file(path).unwrap_or_default()]);
    Digest::of_parts(parts)
}

/// `fixed_inputs` for each component. Of the others, its tests read only definitions and kinds.
pub fn component_inputs(snapshot: &Snapshot, components: &Components) -> BTreeMap<String, Digest> {
    let digest = |is_read: &dyn Fn(&str) -> bool| {
        let paths = snapshot.entries.keys().filter(|path| is_read(path));
        Digest::of_parts(
            paths.flat_map(|path| [path.as_bytes(), snapshot.file(path).unwrap_or_default()]),
        )
    };
    let shared = digest(&|path| {
        let is_definition = components.iter().any(|folder| folder.file == path);
        is_definition || path.contains("/kinds/") || path.ends_with("/schema.json")
    });
    let mut inputs = BTreeMap::new();
    for folder in components.iter() {
        let prefix = format!("components/{}/", folder.name());
        let own = digest(&|path| path.starts_with(&prefix));
        inputs.insert(
            folder.name().to_string(),
            Digest::of(format!("{shared}{own}").as_bytes()),
        );
    }
    inputs
}

/// What the tests of one component share.
#[derive(Default)]
pub struct TestCache {
    parsed: ModelCache,
    rendered: RenderCache,
    /// Of the repository's own definitions, once they are loaded and rendered.
    model: Option<Arc<Model>>,
    bundle: Option<Bundle>,
}

impl TestCache {
    pub fn with_model(model: &Model) -> Self {
        Self {
            model: Some(Arc::new(model.clone())),
            ..Self::default()
        }
    }
}

fn test_file<'a>(
    (path, entry): (&'a String, &'a SnapshotEntry),
) -> Option<(&'a String, &'a Arc<[u8]>)> {
    let (_, name) = path.strip_prefix("components/")?.split_once('/')?;
    let SnapshotEntry::File(bytes) = entry else {
        return None;
    };
    (name.starts_with("tests/") && name.ends_with(".yaml")).then_some((path, bytes))
}

fn one(
    snapshot: &Snapshot,
    components: &Components,
    file: &str,
    case: &TestCase,
    cache: &mut TestCache,
) -> Findings {
    let name = file.split('/').nth(1).unwrap_or_default();
    let components = components.only(name);
    let test = Test { file, case };
    let of_files = || case.expect.iter().filter(|own| is_of_a_file(own));
    if !case.expect.is_empty() && of_files().next().is_none() {
        // `members` runs the others.
        return Findings::default();
    }
    let rendered = match test.rendered(snapshot, &components, cache) {
        Ok(release) => release,
        Err(findings) => return findings,
    };
    let found = of_files().flat_map(|expected| test.judge(expected, &rendered));
    let of = components.iter().next().map(component::Folder::name);
    let named = |finding: Finding| match of {
        Some(name) => finding.in_component(name),
        None => finding,
    };
    found.map(named).collect()
}

fn is_of_a_file(expected: &Expectation) -> bool {
    !expected.file.is_empty() || (expected.steps.is_none() && expected.state.is_none())
}

/// The readable tests of one component, with their files.
pub fn cases<'a>(snapshot: &'a Snapshot, name: &str) -> Vec<(&'a str, TestCase)> {
    let files = snapshot.entries.iter().filter_map(test_file);
    let own = files.filter(|(file, _)| file.split('/').nth(1) == Some(name));
    own.filter_map(|(file, bytes)| Some((file.as_str(), yaml::parse(file, bytes).ok()?)))
        .collect()
}

pub struct Test<'a> {
    pub file: &'a str,
    pub case: &'a TestCase,
}

impl Test<'_> {
    pub fn rendered(
        &self,
        own: &Snapshot,
        components: &Components,
        cache: &mut TestCache,
    ) -> Result<Release, Findings> {
        let is_of_repository = self.case.given.definitions.is_none();
        let node = &self.case.given.node;
        if is_of_repository
            && let Some(bundle) = &cache.bundle
            && let Some(release) = bundle.releases.get(&node.value)
        {
            return Ok(release.clone());
        }
        let snapshot = self.snapshot(own);
        let model = match &cache.model {
            Some(model) if is_of_repository => Arc::clone(model),
            _ => {
                let model::Loaded { model, findings } =
                    model::load_cached(&snapshot, &cache.parsed);
                model.ok_or_else(|| self.cannot(&findings, |_| None))?
            }
        };
        let materials = RenderSecrets::none(SecretText::new(STAND_IN_CERTIFICATE));
        let inputs = Inputs {
            snapshot: &snapshot,
            model: &model,
            components,
            materials: &materials,
        };
        let rendered = render(inputs, &mut cache.rendered);
        let Some(mut bundle) = rendered.bundle else {
            let line = |error: &Finding| self.line_of_variable(own, &snapshot, error);
            return Err(self.cannot(&rendered.findings, line));
        };
        if is_of_repository {
            cache.bundle = Some(bundle.clone());
        }
        bundle.releases.remove(&node.value).ok_or_else(|| {
            let message = format!("there is no node `{node}` in this test");
            let known = model.nodes.keys().map(|name| name.as_str());
            let known: Vec<&str> = known.collect();
            Findings::from_iter([Finding::error(codes::COMPONENT_TEST_BROKEN, message)
                .at(node.location(self.file))
                .hint(format!("use one of: {}", known.join(", ")))])
        })
    }

    fn snapshot(&self, own: &Snapshot) -> Snapshot {
        let Some(given) = &self.case.given.definitions else {
            return own.clone();
        };
        let mut snapshot = Snapshot::of_texts("test", BASE);
        // A kind that a component brings may refer to one of these.
        let paths = own.entries.keys().map(String::as_str);
        let others =
            paths.filter(|it| it.starts_with("definitions/") && it.ends_with("/schema.json"));
        let brought = model::brought_kinds(own).map(|(_, schema)| schema);
        // The nodes of a stack are those of the component that brings its kind.
        let components = model::brought_kinds(own).filter_map(|(_, it)| it.rsplit_once("/kinds/"));
        let components = components.map(|(folder, _)| format!("{folder}/component.yaml"));
        for path in brought.chain(others).map(str::to_owned).chain(components) {
            let entry = own.entries.get_key_value(&path);
            snapshot
                .entries
                .extend(entry.map(|(path, entry)| (path.clone(), entry.clone())));
        }
        // A kind without definitions only has to exist, and compiling its schema takes long.
        for (kind, schema) in model::brought_kinds(own) {
            if !given
                .keys()
                .any(|path| path.split('/').next() == Some(kind))
            {
                let anything = SnapshotEntry::File(Arc::from(b"{}".as_slice()));
                snapshot.entries.insert(schema.to_owned(), anything);
            }
        }
        for (path, definition) in given {
            let text = match definition {
                Value::Null => {
                    snapshot.entries.remove(path);
                    continue;
                }
                Value::String(text) => text.clone(),
                // JSON is YAML.
                other => other.to_string(),
            };
            let entry = SnapshotEntry::File(Arc::from(text.into_bytes()));
            snapshot.entries.insert(path.clone(), entry);
        }
        snapshot
    }

    /// Where the test's file has the variable that was refused in the `given` definitions.
    fn line_of_variable(
        &self,
        repository: &Snapshot,
        given: &Snapshot,
        error: &Finding,
    ) -> Option<Location> {
        let at = error
            .at
            .as_ref()
            .filter(|_| error.code == codes::WRONG_VAR)?;
        self.case.given.definitions.as_ref()?.get(&at.file)?;
        let mut path = Vec::from(["given", "definitions", &at.file].map(str::to_owned));
        path.extend(FilePlaces::new(&at.file, given.file(&at.file)?).path_to(at)?);
        Some(FilePlaces::new(self.file, repository.file(self.file)?).of(&path))
    }

    /// The test's definitions do not render: one finding for each reason, placed at the test, and
    /// at the reason's `line` there if that is known.
    fn cannot(&self, findings: &Findings, line: impl Fn(&Finding) -> Option<Location>) -> Findings {
        let errors = findings
            .iter()
            .filter(|found| found.severity == Severity::Error);
        let finding = |error: &Finding| {
            let message = format!("{:?} cannot be run: {}", self.case.name, error.message);
            let at = line(error).unwrap_or_else(|| self.case.given.node.location(self.file));
            let finding = Finding::error(codes::COMPONENT_TEST_BROKEN, message).at(at);
            let finding = match &error.at {
                Some(place) => finding.related(place.clone(), "in the test's definitions"),
                None => finding,
            };
            match &error.hint {
                Some(hint) => finding.hint(hint),
                None => finding,
            }
        };
        errors.map(finding).collect()
    }

    fn judge(&self, expected: &Expectation, release: &Release) -> Vec<Finding> {
        let path = &expected.file;
        if path.is_empty() {
            let what = "an expectation needs `file`, `steps` or `state`".to_owned();
            return vec![self.failed(path, what)];
        }
        let content = release
            .contents
            .iter()
            .find(|(own, _)| own.as_str() == path.as_str());
        let Some((_, content)) = content else {
            return self.not_there(expected, release).into_iter().collect();
        };
        if expected.absent {
            return vec![self.failed(path, format!("{path} exists, but should not"))];
        }
        let text = String::from_utf8_lossy(content);
        let missing = expected
            .contains
            .iter()
            .filter(|wanted| !text.contains(wanted.trim_end()));
        let missing = missing.map(|wanted| {
            let finding = self.failed(wanted, format!("{path} does not contain {}", shown(wanted)));
            match closest(wanted, &text) {
                Some((line, like)) => finding.quoting(path.as_str(), line, like),
                None => finding.hint("check why the template renders an empty file"),
            }
        });
        let unwanted = expected.not_contains.iter().filter_map(|text_| {
            let start = text.find(text_.trim_end())?;
            let line = text[..start].matches('\n').count();
            let finding = self.failed(text_, format!("{path} contains {}", shown(text_)));
            let quoted = text.lines().nth(line).unwrap_or_default();
            Some(finding.quoting(path.as_str(), small(line + 1), quoted))
        });
        missing.chain(unwanted).collect()
    }

    fn not_there(&self, expected: &Expectation, release: &Release) -> Option<Finding> {
        if expected.absent {
            return None;
        }
        let path = &expected.file;
        let node = &self.case.given.node;
        let finding = self.failed(path, format!("{path} is not rendered on {node}"));
        let known = release.contents.keys().map(|path| path.as_str());
        Some(match nearest(path, known.clone()) {
            Some(near) => finding.hint(format!("did you mean {near}?")),
            None if release.meta.components.is_empty() => finding.hint(format!(
                "{node} does not have the component: give nodes/{node}.yaml whole in `given.definitions`, with the role"
            )),
            None => finding.hint(format!(
                "use one of: {}",
                known.collect::<Vec<_>>().join(", ")
            )),
        })
    }

    pub fn failed<T>(&self, at: &At<T>, what: String) -> Finding {
        let message = format!("{:?} failed: {what}", self.case.name);
        Finding::error(codes::COMPONENT_TEST_FAILED, message)
            .at(Location::new(self.file, at.line, at.column))
    }
}

const STAND_IN_CERTIFICATE: &str =
    "-----BEGIN CERTIFICATE-----\nstand-in for tests\n-----END CERTIFICATE-----\n";

fn shown(text: &str) -> String {
    let line = text.lines().map(str::trim).find(|line| !line.is_empty());
    let more = if text.trim_end().contains('\n') {
        " …"
    } else {
        ""
    };
    format!("`{}`{more}", line.unwrap_or_default())
}

/// The rendered line that is most similar to the first missing one.
fn closest<'t>(wanted: &str, text: &'t str) -> Option<(u32, &'t str)> {
    let lines = wanted.lines().filter(|line| !line.trim().is_empty());
    let missing = lines.clone().find(|line| !text.contains(line.trim()));
    let wanted = missing
        .or_else(|| lines.clone().next())
        .unwrap_or_default()
        .trim();
    let mut best: Option<(f64, u32, &str)> = None;
    for (index, line) in text.lines().enumerate().take(20_000) {
        let likeness = strsim::normalized_levenshtein(wanted, line.trim());
        if best.is_none_or(|(found, ..)| likeness > found) {
            best = Some((likeness, small(index + 1), line));
        }
    }
    best.map(|(_, line, text)| (line, text))
}

fn small(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

impl Components {
    /// This component alone. The other names stay known, so settings for them are no errors.
    pub fn only(&self, name: &str) -> Self {
        let mut one = self.clone();
        one.ordered.retain(|folder| folder.name().as_str() == name);
        one
    }
}

#[cfg(test)]
mod tests {
    use windlass_model::model::example::put;

    use super::super::example;
    use super::*;

    const CASE: &str = r#"name: a site becomes a backend
given:
  node: vps2
  definitions:
    sites/wiki.yaml:
      hosts: [wiki.example.net]
      on: { nodes: [vps1] }
      port: 9000
    zones/example.net.yaml: |
      contact: hostmaster@example.net
      primary: { role: dns-primary }
      secondaries: { role: dns-secondary }
      nameservers: [vps1.example.net]
    certificates/wildcard.yaml: { names: ["*.example.net"] }
expect:
  - file: /etc/edge/edge.cfg
    contains:
      - |
        backend wiki
        server vps1 10.0.0.1:9000 backup
    not_contains: [backend blog]
  - file: /etc/edge/certs/wildcard.pem
    absent: true
"#;

    fn reported(from: &str, to: &str) -> Vec<String> {
        assert!(CASE.contains(from));
        let mut snapshot = example::snapshot();
        put(
            &mut snapshot,
            "components/edge/tests/site.yaml",
            &CASE.replacen(from, to, 1),
        );
        let findings = run_component_tests(&snapshot);
        let quoted = findings.iter().map(|found| match &found.excerpt {
            Some(excerpt) => format!(" > {}: {}", excerpt.line, excerpt.text),
            None => String::new(),
        });
        let quoted: Vec<String> = quoted.collect();
        example::errors(&findings)
            .into_iter()
            .zip(quoted)
            .map(|(error, quoted)| error + &quoted)
            .collect()
    }

    #[test]
    fn a_test_that_holds_says_nothing() {
        assert_eq!(reported("9000", "9000"), Vec::<String>::new());
    }

    #[test]
    fn what_is_missing_is_told_with_the_line_most_like_it() {
        let reported = reported("10.0.0.1:9000 backup", "10.0.0.2:9000");
        assert_eq!(
            reported,
            [
                "WL215 components/edge/tests/site.yaml:19:9 \"a site becomes a backend\" failed: \
              /etc/edge/edge.cfg does not contain `backend wiki` … |  > 4: server vps1 10.0.0.1:9000 backup"
            ]
        );
    }

    #[test]
    fn what_should_not_be_there_is_quoted() {
        let reported = reported("[backend blog]", "[backend wiki]");
        assert!(
            reported[0].starts_with("WL215 components/edge/tests/site.yaml:21:20"),
            "{reported:?}"
        );
        assert!(
            reported[0].ends_with("contains `backend wiki` |  > 3: backend wiki"),
            "{reported:?}"
        );
    }

    #[test]
    fn files_are_there_or_not() {
        assert!(reported("/etc/edge/edge.cfg", "/etc/edge/egde.cfg")[0].contains("did you mean"));
        let reported = reported("/etc/edge/certs/wildcard.pem", "/etc/edge/password");
        assert!(reported[0].contains("password exists"), "{reported:?}");
    }

    #[test]
    fn a_test_that_cannot_be_run_says_why() {
        for (from, to) in [
            ("node: vps2", "node: vps9"),
            ("port: 9000", "port: 0"),
            ("      contact: hostmaster@example.net\n", ""),
        ] {
            let reported = reported(from, to);
            assert!(
                reported[0].starts_with("WL216 components/edge/tests/site.yaml:3"),
                "{reported:?}"
            );
        }
        assert!(reported("expect:", "expct:")[0].starts_with("WL1"));
    }

    #[test]
    fn a_test_runs_again_only_if_its_inputs_changed() {
        let fails = |given: &str, changed: &str| {
            let mut before = Snapshot::of_texts("c", BASE);
            let definition = "name: a\non: all\nfiles: [{ path: /etc/a, content: a }]\n";
            put(&mut before, "components/a/component.yaml", definition);
            let case = format!("name: t\ngiven: {given}\nexpect: [{{ file: /etc/b }}]\n");
            put(&mut before, "components/a/tests/t.yaml", &case);
            let mut after = before.clone();
            put(&mut after, changed, "text");
            let have_passed = fixed_inputs(&before) == fixed_inputs(&after);
            run_pending(&after, &component::load(&after).0, &|_| have_passed).has_errors()
        };
        let isolated = "{ node: vps1, definitions: {} }";
        assert!(!fails(isolated, "README.md"));
        assert!(fails(isolated, "components/a/other.tera"));
        assert!(fails("{ node: vps1 }", "README.md"));
    }

    #[test]
    fn a_template_repeats_only_the_tests_of_its_component() {
        let mut before = Snapshot::of_texts("c", BASE);
        let definition =
            |name| format!("name: {name}\non: all\nfiles: [{{ path: /etc/{name}, content: a }}]\n");
        put(&mut before, "components/a/component.yaml", &definition("a"));
        put(
            &mut before,
            "components/ab/component.yaml",
            &definition("ab"),
        );
        let failing =
            "name: t\ngiven: { node: vps1, definitions: {} }\nexpect: [{ file: /etc/b }]\n";
        put(&mut before, "components/a/tests/t.yaml", failing);
        let components = component::load(&before).0;
        for (changed, runs) in [
            ("components/ab/x.tera", false),
            ("components/a/x.tera", true),
            ("components/ab/component.yaml", true),
            ("components/ab/kinds/jobs.json", true),
            ("definitions/jobs/schema.json", true),
        ] {
            let mut after = before.clone();
            put(&mut after, changed, "{}");
            let [old, new] = [&before, &after].map(|files| component_inputs(files, &components));
            let found = run_pending(&after, &components, &|name| old[name] == new[name]);
            assert_eq!(found.has_errors(), runs, "{changed}");
        }
    }
}
