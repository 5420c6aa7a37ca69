//! The page of recipes.

use std::fs;

use windlass_adapters::check::CheckCache;

use crate::definitions::fixture::{Repository, lines, root};

/// The starter with every example of the page. `authority`: a certificate in PEM.
pub(crate) fn all(authority: &str) -> Repository {
    let page = fs::read_to_string(root().join("docs/recipes.md")).unwrap();
    let mut repository = Repository::starter();
    for recipe in page.split("\n## ").skip(1) {
        let blocks = recipe.split("```yaml ").skip(1);
        let files =
            blocks.map(|block| block.split_once("```").unwrap().0.split_once('\n').unwrap());
        let files: Vec<(&str, &str)> = files.collect();
        // The starter has no swarm to run a stack on.
        let is_stack = recipe.contains("```yaml\n# stacks/");
        assert!(is_stack || !files.is_empty(), "no example: {recipe}");
        repository = repository.with(&files);
    }
    let entry = "{ path: /etc/haproxy/ca/office.pem, source: office.pem }";
    assert!(page.contains(entry));
    repository
        .with(&[("components/haproxy/office.pem", authority)])
        .edited(
            "components/haproxy/component.yaml",
            "\nfiles:\n",
            &format!("\nfiles:\n  - {entry}\n"),
        )
}

#[tokio::test]
async fn every_example_passes_the_real_programs() {
    let dir = tempfile::tempdir().unwrap();
    let authority = crate::definitions::edge::self_signed(dir.path(), "office");
    let repository = all(&authority);
    let named = repository.file("homelab", "/etc/bind/named.conf");
    assert!(named.contains("    notify-delay 5;\n};"), "{named}");
    let findings = repository.check(&CheckCache::default()).await;
    assert_eq!(lines(&findings), "");
}
