//! The example in the page for component authors works.

use std::fs;
use std::path::Path;

use windlass_model::model;
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;
use windlass_render::component;
use windlass_render::render::{Inputs, RenderCache, component_test_runner, render};

#[expect(clippy::unwrap_used, reason = "a test fails by it")]
fn page(name: &str) -> String {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    fs::read_to_string(docs.join(name)).unwrap()
}

/// The blocks that name a path.
fn files(page: &str) -> Vec<(&str, &str)> {
    page.split("\n```")
        .filter_map(|block| block.split_once('\n'))
        .filter_map(|(info, text)| Some((info.split_once(' ')?.1, text)))
        .filter(|(path, _)| path.starts_with("components/"))
        .collect()
}

#[test]
fn its_example_loads_renders_and_passes_its_test() {
    let page = page("components.md");
    let files = files(&page);
    assert_eq!(files.len(), 5, "{files:?}");
    let snapshot = Snapshot::of_texts("doc", component_test_runner::BASE.into_iter().chain(files));
    let (components, findings) = component::load(&snapshot);
    assert!(findings.is_empty(), "{findings:#?}");
    let findings = component_test_runner::run_component_tests(&snapshot);
    assert!(findings.is_empty(), "{findings:#?}");
    let materials = RenderSecrets::none(SecretText::new("stand-in"));
    let model = model::load(&snapshot).model.unwrap();
    let inputs = Inputs {
        snapshot: &snapshot,
        model: &model,
        components: &components,
        materials: &materials,
    };
    let rendered = render(inputs, &mut RenderCache::default());
    let bundle = rendered
        .bundle
        .unwrap_or_else(|| panic!("{:#?}", rendered.findings));
    assert_eq!(bundle.releases["vps1"].meta.gates.len(), 2);
    let checks = &bundle.releases["vps1"].meta.components[0].checks;
    assert!(checks[0].scripts.contains_key("syntax.sh"));
}
