//! Every relative link in the Markdown pages resolves, and the manual's index lists every page.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn pages(folders: &[&str]) -> Vec<PathBuf> {
    folders
        .iter()
        .flat_map(|folder| fs::read_dir(root().join(folder)).unwrap())
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|suffix| suffix == "md"))
        .collect()
}

/// The lines outside fenced code blocks. An unclosed block fails, because it would hide links.
fn prose(page: &Path) -> Vec<String> {
    let mut lines = Vec::new();
    let mut in_code = false;
    for (number, line) in (1..).zip(fs::read_to_string(page).unwrap().lines()) {
        if let Some(language) = line.trim().strip_prefix("```") {
            assert!(
                !in_code || language.is_empty(),
                "{}:{number}: a code block starts inside another",
                page.display()
            );
            in_code = !in_code;
        } else if !in_code {
            lines.push(line.to_owned());
        }
    }
    assert!(!in_code, "{}: a code block is not closed", page.display());
    lines
}

/// As GitHub derives them from the headings.
fn anchors(page: &Path) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for heading in prose(page).iter().filter(|line| line.starts_with('#')) {
        let title = heading.trim_start_matches('#').trim();
        let mut slug = title.to_lowercase().replace(' ', "-");
        slug.retain(|c| c.is_alphanumeric() || "-_".contains(c));
        let mut anchor = slug.clone();
        let mut repeats = 0;
        while !anchors.insert(anchor) {
            repeats += 1;
            anchor = format!("{slug}-{repeats}");
        }
    }
    anchors
}

fn relative_links(page: &Path) -> Vec<String> {
    let mut links = Vec::new();
    for paragraph in prose(page).split(String::is_empty) {
        let outside_code: String = paragraph.join(" ").split('`').step_by(2).collect();
        let starts = outside_code.split("](").skip(1);
        let targets = starts.filter_map(|rest| rest.split(')').next());
        links.extend(targets.filter(|to| !to.contains(':')).map(str::to_owned));
    }
    links
}

#[test]
fn every_link_and_anchor_resolves() {
    let manual = pages(&["docs", "docs/decisions", "docs/forges"]);
    let others = pages(&[".", "repo-template", "tests"]);
    let mut broken = Vec::new();
    for page in manual.iter().chain(&others) {
        for link in relative_links(page) {
            let (file, anchor) = link.split_once('#').unwrap_or((&link, ""));
            let target = match file {
                "" => page.clone(),
                _ => page.with_file_name(file),
            };
            let found = target.exists() && (anchor.is_empty() || anchors(&target).contains(anchor));
            if !found {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn the_index_lists_every_page() {
    let index = root().join("docs/index.md");
    let links = relative_links(&index);
    let mut missing = pages(&["docs", "docs/forges"]);
    missing.retain(|page| *page != index && !links.iter().any(|link| page.ends_with(link)));
    assert!(missing.is_empty(), "{missing:#?}");
}
