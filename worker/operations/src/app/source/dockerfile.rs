//! What a Dockerfile tells about its image.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use windlass_model::model::compose_syntax::{ImageName, expanded, instructions};

use crate::app::compose::ports::tcp_port;
use crate::app::names::normalized;

/// Systems and languages, whose own command is a shell or a prompt.
const WITHOUT_SERVER: &str = "almalinux alpine busybox centos debian eclipse-temurin elixir fedora golang gradle maven \
                              node python rockylinux ruby rust scratch ubuntu";

#[derive(Debug, Clone, Default)]
pub(crate) struct BuildStage {
    /// The image that it descends from.
    pub(crate) base: String,
    /// The variables of `ARG` and `ENV`.
    pub(crate) variables: BTreeMap<String, String>,
    /// The names of `ENV`.
    pub(crate) environment: BTreeSet<String>,
    /// The names of `ARG`, also in the stages that it copies from.
    pub(crate) arguments: BTreeSet<String>,
    pub(crate) tcp_ports: Vec<u16>,
    pub(crate) volumes: Vec<String>,
    pub(crate) workdir: Option<PathBuf>,
    /// The folder into which the stage copies the whole context.
    pub(crate) context_at: Option<PathBuf>,
    pub(crate) user: String,
    pub(crate) entrypoint: String,
    pub(crate) command: String,
    pub(crate) healthcheck: String,
    /// The context's paths that it and the stages that it copies from name literally.
    pub(crate) copied: BTreeSet<String>,
    /// What it copies: the context's path, unless it is from another stage, and the image's.
    pub(crate) placed: Vec<(Option<String>, PathBuf)>,
    /// Whether any stage may read more of the context than that.
    pub(crate) may_read_all: bool,
}

/// The stage `target`, or the last one.
pub(crate) fn read(dockerfile: &str, target: Option<&str>) -> BuildStage {
    let (mut earlier, mut name) = (BTreeMap::<String, BuildStage>::new(), String::new());
    let mut stage = BuildStage::default();
    for (_, line) in instructions(dockerfile) {
        let line = line.replace(['"', '\''], "");
        let words = line
            .split([' ', '\t', '[', ']', ','])
            .filter(|word| !word.is_empty());
        let mut words = words.peekable();
        let instruction = words.next().unwrap_or_default().to_ascii_uppercase();
        let flags = Vec::from_iter(std::iter::from_fn(|| {
            words.next_if(|word| word.starts_with("--"))
        }));
        let written = Vec::from_iter(words);
        let words = written
            .iter()
            .map(|&word| expanded(word, &stage.variables).unwrap_or_else(|| word.to_owned()));
        let words = Vec::from_iter(words);
        let from = flags.iter().find_map(|flag| flag.strip_prefix("--from="));
        stage.may_read_all |= flags.iter().any(|flag| flag.starts_with("--mount"));
        match (instruction.as_str(), &words[..]) {
            ("FROM", _) if target == Some(name.as_str()) => break,
            ("FROM", [base] | [base, _, _]) => {
                earlier.insert(name, stage);
                // Before the first stage are the arguments that all stages may use.
                let first = || BuildStage {
                    base: base.clone(),
                    ..earlier.get("").cloned().unwrap_or_default()
                };
                stage = earlier.get(base).cloned().unwrap_or_else(first);
                stage.may_read_all |= earlier.len() > 1;
                name = words.get(2).map_or("-", String::as_str).to_owned();
            }
            ("COPY", [.., to]) if from.is_some() => {
                stage.placed.push((None, stage.absolute(to)));
                if let Some(other) = from.and_then(|from| earlier.get(from)) {
                    stage.copied.extend(other.copied.iter().cloned());
                    stage.arguments.extend(other.arguments.iter().cloned());
                }
            }
            ("COPY" | "ADD", [sources @ .., to]) => {
                // Brackets are a pattern, or a list whose paths may have spaces.
                let is_plain = !line.contains('[');
                stage.copy(&written[..sources.len()], to, is_plain);
            }
            _ => stage.declare(&instruction, &words),
        }
    }
    stage
}

impl BuildStage {
    /// The variables that its containers get.
    pub(crate) fn environment(&self) -> BTreeMap<String, String> {
        let mut all = self.variables.clone();
        all.retain(|name, _| self.environment.contains(name));
        all
    }

    fn copy(&mut self, sources: &[&str], to: &str, is_plain: bool) {
        for source in sources.iter().filter(|source| !source.contains([':', '<'])) {
            let path = normalized(&Path::new("/").join(source));
            let path = path.to_string_lossy().trim_matches('/').to_owned();
            if path.is_empty() {
                self.context_at = Some(self.absolute(to));
            }
            self.placed.push((Some(path.clone()), self.absolute(to)));
            if is_plain && !path.contains(['*', '?', '$', '\\']) {
                self.copied.insert(path);
            } else {
                self.may_read_all = true;
            }
        }
    }

    fn declare(&mut self, instruction: &str, words: &[String]) {
        match (instruction, words) {
            ("ENV", [key, value @ ..]) if !key.contains('=') => {
                self.environment.insert(key.clone());
                self.variables.insert(key.clone(), value.join(" "));
            }
            ("ARG" | "ENV", pairs) => {
                let names = if instruction == "ARG" {
                    &mut self.arguments
                } else {
                    &mut self.environment
                };
                names.extend(
                    pairs
                        .iter()
                        .filter_map(|pair| pair.split('=').next())
                        .map(str::to_owned),
                );
                for (key, value) in pairs.iter().filter_map(|pair| pair.split_once('=')) {
                    self.variables.insert(key.to_owned(), value.to_owned());
                }
            }
            ("EXPOSE", ports) => self
                .tcp_ports
                .extend(ports.iter().filter_map(|port| tcp_port(port))),
            ("VOLUME", paths) => self
                .volumes
                .extend(paths.iter().filter(|path| !path.contains('$')).cloned()),
            ("WORKDIR", [path]) => self.workdir = Some(self.absolute(path)),
            ("USER", [user]) => self.user.clone_from(user),
            ("ENTRYPOINT", _) => self.entrypoint = words.join(" "),
            ("CMD", _) => self.command = words.join(" "),
            ("HEALTHCHECK", _) => self.healthcheck = words.join(" "),
            _ => {}
        }
    }

    fn absolute(&self, path: &str) -> PathBuf {
        normalized(
            &self
                .workdir
                .as_deref()
                .unwrap_or_else(|| Path::new("/"))
                .join(path),
        )
    }

    /// Whether neither it nor its base image starts a program.
    pub(crate) fn lacks_command(&self) -> bool {
        let base = ImageName::parse(&self.base).base;
        self.command.is_empty()
            && self.entrypoint.is_empty()
            && WITHOUT_SERVER.split(' ').any(|name| name == base)
    }

    /// A path that it copies, but that is neither one of these files nor a folder of them.
    pub(crate) fn lacks(&self, files: &[String]) -> Option<&String> {
        let is_there = |path: &str| {
            files
                .iter()
                .any(|file| Path::new(file).starts_with(path) || Path::new(path).starts_with(file))
        };
        self.copied.iter().find(|path| !is_there(path))
    }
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
            assert_eq!(read(dockerfile, target).tcp_ports, [port], "{dockerfile}");
        }
    }
}
