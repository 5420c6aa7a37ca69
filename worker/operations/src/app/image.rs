//! What the name of an image, or its Dockerfile, tells without a registry.

use std::collections::BTreeMap;

use windlass_model::model::compose_syntax::{ImageName, expanded};

const PROXIES: &str = "caddy haproxy httpd nginx nginx-unprivileged traefik varnish";
const BACKENDS: &str = "clickhouse-server elasticsearch mariadb memcached mongo mysql opensearch \
                        pgvector postgis postgres postgresql rabbitmq redis valkey";

pub(super) fn is_reference(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-/:@".contains(c);
    text.starts_with(char::is_alphanumeric)
        && !text.ends_with(['/', ':', '@'])
        && text.chars().all(is_allowed)
        && !ImageName::parse(text).base.contains(char::is_uppercase)
}

/// A database, cache or queue.
pub(super) fn is_backend(image: &str) -> bool {
    BACKENDS
        .split(' ')
        .any(|name| name == ImageName::parse(image).base)
}

/// Whether it usually runs beside an application.
pub(super) fn is_companion(image: &str) -> bool {
    is_backend(image)
        || PROXIES
            .split(' ')
            .any(|name| name == ImageName::parse(image).base)
}

#[derive(Debug, Clone, Default)]
pub(super) struct BuildStage {
    variables: BTreeMap<String, String>,
    pub(super) tcp_ports: Vec<u16>,
    pub(super) volumes: Vec<String>,
}

/// What the stage `target`, or the last one, declares or inherits from an earlier stage.
pub(super) fn declared(dockerfile: &str, target: Option<&str>) -> BuildStage {
    let lines = dockerfile.lines().map(str::trim);
    let lines: Vec<&str> = lines.filter(|line| !line.starts_with('#')).collect();
    let (mut earlier, mut name) = (BTreeMap::new(), String::new());
    let mut stage = BuildStage::default();
    let joined = lines.join("\n").replace("\\\n", " ");
    for line in joined.replace(['"', '\''], "").lines() {
        let words = line.split([' ', '\t', '[', ']', ',']);
        let mut words = words.filter(|word| !word.is_empty() && !word.starts_with("--"));
        let instruction = words.next().unwrap_or_default().to_ascii_uppercase();
        let words = words.filter_map(|word| expanded(word, &stage.variables));
        match (instruction.as_str(), &words.collect::<Vec<_>>()[..]) {
            ("FROM", _) if target == Some(name.as_str()) => break,
            ("FROM", words @ ([base] | [base, _, _])) => {
                earlier.insert(name, stage);
                // Before the first stage are the arguments that all stages may use.
                let inherited = earlier.get(base).or_else(|| earlier.get(""));
                stage = inherited.cloned().unwrap_or_default();
                name = words.get(2).map_or("-", String::as_str).to_owned();
            }
            ("ENV", [key, value]) if !key.contains('=') => {
                stage.variables.insert(key.clone(), value.clone());
            }
            ("ARG" | "ENV", pairs) => {
                for (key, value) in pairs.iter().filter_map(|pair| pair.split_once('=')) {
                    stage.variables.insert(key.to_owned(), value.to_owned());
                }
            }
            ("EXPOSE", ports) => stage
                .tcp_ports
                .extend(ports.iter().filter_map(|port| tcp_port(port))),
            ("VOLUME", paths) => stage.volumes.extend_from_slice(paths),
            _ => {}
        }
    }
    stage
}

pub(super) fn tcp_port(text: &str) -> Option<u16> {
    text.trim_end_matches("/tcp").parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_ports_of_the_stage_that_is_built_count() {
        let stages = "FROM node AS dev\nEXPOSE 5173\nFROM --platform=$P nginx\nEXPOSE 80";
        for (dockerfile, target, port) in [
            (
                "from x\r\n# EXPOSE 1\r\nexpose 53/udp \\\r\n 81/tcp",
                None,
                81,
            ),
            (
                "ARG P=82\nFROM x\nARG P\nENV A=1 Q=\"$P\"\nEXPOSE ${Q}",
                None,
                82,
            ),
            (
                "FROM x AS a\nENV PORT 83\nEXPOSE $PORT\nFROM y\nFROM a",
                None,
                83,
            ),
            (stages, None, 80),
            (stages, Some("dev"), 5173),
        ] {
            assert_eq!(
                declared(dockerfile, target).tcp_ports,
                [port],
                "{dockerfile}"
            );
        }
    }
}
