//! A refused line of the starter repository's HAProxy leads to the value that the owner wrote.

use std::cell::Cell;

use windlass_model::codes::checks::CHECK_REFUSED;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;
use windlass_render::check::lead_to_owner;

use super::{edited, render, snapshot_with};

const CFG: &str = "/etc/haproxy/haproxy.cfg";
const TEMPLATE: &str = "components/haproxy/haproxy.cfg.tera";
const TEXT: &str = "      maintenance_text: We are working on it. Please try again in a minute.\n";

/// A finding on each node whose file has this text, about the first such line.
fn refused(bundle: &Bundle, text: &str) -> Findings {
    let mut findings = Findings::default();
    for (node, release) in &bundle.releases {
        let Some(content) = release.contents.get(&CFG.parse().unwrap()) else {
            continue;
        };
        let content = String::from_utf8_lossy(content);
        let mut lines = (1..).zip(content.lines());
        let Some((number, line)) = lines.find(|(_, line)| line.contains(text)) else {
            continue;
        };
        let finding = Finding::error(CHECK_REFUSED, "no").at(Location::file(TEMPLATE));
        findings.push(finding.on(node).quoting(CFG, number, line));
    }
    findings
}

/// Where the findings about a line lead, and how often that took a rendering.
fn leads(base: &Snapshot, result: &Snapshot, text: &str) -> (String, usize) {
    let bundle = render(result).0.unwrap();
    let renderings = Cell::new(0);
    let render = |snapshot: &Snapshot| {
        renderings.set(renderings.get() + 1);
        render(snapshot).0
    };
    let led = lead_to_owner(refused(&bundle, text), base, result, &bundle, render);
    let mut places = led.iter().map(|finding| {
        let at = finding.at.as_ref().unwrap();
        let related = finding.related.iter().map(|(at, _)| at.file.as_str());
        assert!(finding.excerpt.is_some() && (at.file == TEMPLATE || related.eq([TEMPLATE])));
        format!("{}:{}:{}", at.file, at.line, at.column)
    });
    let first = places.next().unwrap();
    assert!(places.all(|other| other == first));
    (first, renderings.get())
}

fn starter() -> Snapshot {
    snapshot_with(&[]).unwrap()
}

/// The starter with more variables of HAProxy.
fn with(vars: &str) -> Snapshot {
    edited(&starter(), "cluster.yaml", TEXT, &format!("{vars}{TEXT}"))
}

#[test]
fn a_changed_value_is_found() {
    let (base, result) = (with("      timeout: 60s\n"), with("      timeout: 61s\n"));
    let found = ("cluster.yaml:40:16".to_owned(), 1);
    assert_eq!(leads(&base, &result, "timeout client 61s"), found);
}

#[test]
fn a_new_value_is_found_with_and_without_a_base() {
    let result = with("      timeout: 61s\n      maxconn: 7\n");
    let found = ("cluster.yaml:40:16".to_owned(), 1);
    assert_eq!(leads(&starter(), &result, "timeout client 61s"), found);
    assert_eq!(
        leads(&Snapshot::default(), &result, "timeout client 61s"),
        found
    );
}

#[test]
fn a_value_that_the_template_replaces_is_found() {
    let result = with("      prometheus: true\n      maxconn: 7\n");
    let found = ("cluster.yaml:40:19".to_owned(), 2);
    assert_eq!(leads(&starter(), &result, "prometheus-exporter"), found);
}

#[test]
fn a_value_of_a_new_file_is_found() {
    let site = "sites/blog.yaml";
    let result = snapshot_with(&[(site, "sites/www.yaml")]).unwrap();
    let result = edited(
        &result,
        site,
        "www.example.org, example.org",
        "blog.example.org",
    );
    let result = edited(&result, site, "8081", "8082");
    let (place, renderings) = leads(&starter(), &result, "127.0.0.1:8082");
    assert!(place.starts_with("sites/blog.yaml:5:"), "{place}");
    assert_eq!(renderings, 1);
    // It follows from the file's name.
    let (place, _) = leads(&starter(), &result, "backend site-blog");
    assert_eq!(place, "sites/blog.yaml:0:0");
}

#[test]
fn where_no_value_alone_is_the_cause_nothing_is_led() {
    let template = format!("{TEMPLATE}:0:0");
    let unchanged = starter();
    assert_eq!(
        leads(&unchanged, &unchanged, "retries 3"),
        (template.clone(), 0)
    );
    let mut result = with("      timeout: 61s\n");
    result = edited(&result, TEMPLATE, "retries 3", "retries many");
    assert_eq!(
        leads(&starter(), &result, "retries many"),
        (template.clone(), 1)
    );
    let result = edited(&starter(), "sites/www.yaml", "port: 8081", "port: 8085");
    let result = edited(&result, "nodes/vps2.yaml", "198.51.100.12", "198.51.100.13");
    let (place, _) = leads(&starter(), &result, "198.51.100.13:8085");
    assert_eq!(place, template);
}
