//! The HTTP server still has every route and method of earlier releases, and every metric.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;

use super::fixture::DaemonFixture;
use crate::surface::record::{self, Lines};

/// Marks the names that monitoring asks for.
const METRIC: &str = "metric ";

/// Every text in the server's sources that looks like a path.
fn candidates() -> BTreeSet<String> {
    let mut folders = vec![
        Path::new(env!("CARGO_MANIFEST_DIR")).join("service/src/inbound"),
        Path::new(env!("CARGO_MANIFEST_DIR")).join("service/src/web"),
    ];
    let mut found = BTreeSet::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if !path.display().to_string().contains("tests")
                && let Ok(text) = fs::read_to_string(&path)
            {
                let texts = text.split('"').filter(|text| text.starts_with('/'));
                let is_path = |c: char| c.is_ascii_alphanumeric() || "/{}._-".contains(c);
                found.extend(
                    texts
                        .filter(|text| text.chars().all(is_path))
                        .map(str::to_owned),
                );
            }
        }
    }
    found
}

/// No route accepts PATCH: an existing one answers with the methods that it accepts, any other is
/// not found.
fn methods(port: u16, path: &str) -> Vec<String> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let path = path.replace(['{', '}'], "");
    write!(
        stream,
        "PATCH {path} HTTP/1.1\r\nHost: worker\r\nConnection: close\r\n\r\n"
    )
    .unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    let head = answer.to_ascii_lowercase();
    let allowed = head.lines().find_map(|line| line.strip_prefix("allow: "));
    let allowed = allowed.unwrap_or_default().split(',');
    allowed
        .filter(|method| !method.is_empty())
        .map(str::to_uppercase)
        .collect()
}

#[test]
fn the_routes_of_earlier_releases_answer() {
    let world = DaemonFixture::new();
    let _worker = world.start();
    let mut now = Lines::new();
    for path in candidates() {
        let methods = methods(world.port, &path);
        now.extend(methods.iter().map(|method| format!("{method} {path}")));
    }
    let (_, metrics) = world.get("/metrics").unwrap();
    let metrics = metrics
        .lines()
        .filter_map(|line| line.strip_prefix("# TYPE "));
    now.extend(metrics.map(|metric| format!("{METRIC}{metric}")));
    let then = record::releases("routes.txt", record::text(&now).as_bytes());
    let broken = then.into_iter().map(|(release, bytes)| {
        let then = record::lines(&String::from_utf8(bytes).unwrap());
        let answers = |line: &&String| {
            if line.starts_with(METRIC) {
                return now.contains(*line);
            }
            let route = line.split_once(' ');
            route.is_some_and(|(method, path)| {
                methods(world.port, path).iter().any(|own| own == method)
            })
        };
        let gone = then.iter().filter(|line| !answers(line));
        (release, gone.cloned().collect())
    });
    record::hold(&broken.collect::<Vec<_>>());
}
