//! Resolves a Git conflict in a stack's Compose file or `.env` key by key, as if the unpushed edit
//! had been made after the pushed one.

use anyhow::{Result, bail, ensure};
use serde_json::{Map, Value};
use windlass_model::model::compose_syntax::{COMPOSE_FILES, STORED_TREE};

use super::document;
use super::env_file::EnvFile;
use super::file::{ComposeFile, RELEASE_KEYS};

const ENV_FILE: &str = "/.env";
const SOURCE: &str = "x-source";

pub(crate) struct ResolvedStack {
    pub(crate) text: String,
    /// The pushed changes that the unpushed edit replaces.
    pub(crate) replaced: Vec<String>,
}

#[derive(Default)]
struct KeyMerge {
    /// Both sides have chosen a commit of the application, and its parts must not mix.
    keeps_version: bool,
    replaced: Vec<String>,
}

/// The stack whose Compose file this is.
pub(crate) fn stack_of(path: &str) -> Option<&str> {
    let (stack, file) = path.strip_prefix("stacks/")?.split_once('/')?;
    COMPOSE_FILES.contains(&file).then_some(stack)
}

/// Whether commands write this file of a stack.
pub(crate) fn can_resolve(path: &str) -> bool {
    stack_of(path).is_some() || path.starts_with("stacks/") && path.ends_with(ENV_FILE)
}

/// `texts` are the common ancestor, the pushed file and the unpushed file.
pub(crate) fn resolve(path: &str, texts: [String; 3]) -> Result<ResolvedStack> {
    if path.ends_with(ENV_FILE) {
        return resolve_variables(path, texts);
    }
    let [base, pushed, own] = texts.map(|text| ComposeFile::parse(path, text));
    let (base, pushed, mut own) = (base?, pushed?, own?);
    let [old, newer, chosen] = [&base, &pushed, &own].map(|file| file.source("commit"));
    let mut merge = KeyMerge::default();
    if newer != old && chosen == old {
        // A subject needs escapes that `document` does not write.
        for key in RELEASE_KEYS {
            own.set_source(key, pushed.source(key).as_deref())?;
        }
    } else if newer != old && newer != chosen {
        merge.keeps_version = true;
        let version = newer.map(|id| format!("the version {id:.7}"));
        merge.replaced.extend(version);
    }
    let sides = [&base, &pushed, &own].map(|file| document::data(&file.tree));
    let desired = merge.value(&[], sides.each_ref().map(Some))?;
    document::rewrite(&mut own, &desired.unwrap_or_default())?;
    ensure!(
        comments(&pushed.text).all(|it| base.text.contains(it) || own.text.contains(it)),
        "a new comment would be lost"
    );
    Ok(ResolvedStack {
        text: own.text,
        replaced: merge.replaced,
    })
}

/// Sets the unpushed values in the pushed file, if the unpushed edit has done nothing else.
fn resolve_variables(path: &str, texts: [String; 3]) -> Result<ResolvedStack> {
    let [base, pushed, own] = texts.map(|text| EnvFile::parse(path, &text));
    let (mut base, mut pushed, own) = (base?, pushed?, own?);
    let mut replaced = Vec::new();
    // In reverse, because a new variable goes to the top.
    for (name, value) in own.assignments().rev() {
        let [old, newer] = [&base, &pushed].map(|file| {
            let found = file.assignments().rfind(|(other, _)| other == name);
            found.map(|(_, value)| value.clone())
        });
        if old.as_ref() != Some(value) {
            if newer != old && newer.as_ref() != Some(value) {
                replaced.push(name.clone());
            }
            base.set(name, value);
            pushed.set(name, value);
        }
    }
    ensure!(base.text() == own.text(), "more than values have changed");
    let text = pushed.text();
    Ok(ResolvedStack { text, replaced })
}

/// Skips a `#` within quotes, such as a subject's `Fix #12`.
fn comments(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter_map(|line| {
        let (code, comment) = line.split_once('#')?;
        let is_quoted = code.replace("\\\"", "").matches('"').count() % 2 == 1;
        (!is_quoted && (code.is_empty() || code.ends_with(' '))).then_some(comment)
    })
}

fn is_version(path: &[&str], value: Option<&Value>) -> bool {
    matches!(path, [SOURCE, key] if RELEASE_KEYS.contains(key))
        || value
            .and_then(Value::as_str)
            .is_some_and(|text| text.starts_with(STORED_TREE))
}

impl KeyMerge {
    fn value(&mut self, path: &[&str], sides: [Option<&Value>; 3]) -> Result<Option<Value>> {
        let [base, pushed, own] = sides;
        if pushed == base || pushed == own || self.keeps_version && is_version(path, own) {
            return Ok(own.cloned());
        }
        match (pushed, own) {
            (Some(Value::Object(pushed)), Some(Value::Object(own))) => {
                let added = pushed.keys().filter(|key| !own.contains_key(*key));
                let mut merged = Map::new();
                for key in own.keys().chain(added) {
                    let inner = sides.map(|side| side?.get(key));
                    let value = self.value(&[path, &[key.as_str()]].concat(), inner)?;
                    merged.extend(value.map(|value| (key.clone(), value)));
                }
                Ok(Some(Value::Object(merged)))
            }
            _ if own == base => Ok(pushed.cloned()),
            (_, None) | (None | Some(Value::String(_)), Some(Value::String(_))) => {
                self.replaced
                    .push(format!("a change of {}", path.join(".")));
                Ok(own.cloned())
            }
            _ => bail!("both have changed {}", path.join(".")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_merge_by_name_unless_a_line_would_be_lost() {
        let merge = |own: &str| {
            let texts = ["TAG=1\nA=1\n", "TAG=2\nA=2 # why\n", own].map(str::to_owned);
            resolve("stacks/wiki/.env", texts)
        };
        let merged = merge("NEW=1\nTAG=3\nA=1\n").unwrap();
        assert_eq!(merged.text, "NEW=1\nTAG=3\nA=2 # why\n");
        assert_eq!(merged.replaced, ["TAG"]);
        assert!(merge("TAG=3\n# mine\nA=1\n").is_err());
    }

    fn of_service(keys: [&str; 3]) -> Result<ResolvedStack> {
        let texts = keys.map(|keys| format!("services:\n  web: {keys}\n"));
        resolve("compose.yaml", texts)
    }

    #[test]
    fn the_unpushed_value_wins_and_other_keys_are_combined() {
        let sides = ["{ image: a }", "{ image: b, user: me }", "{ image: c }"];
        let resolved = of_service(sides).unwrap();
        assert!(resolved.text.contains("image: c") && resolved.text.contains("user: me"));
        assert_eq!(resolved.replaced, ["a change of services.web.image"]);
    }

    #[test]
    fn a_colleague_s_list_items_and_comments_are_not_dropped() {
        assert!(of_service(["{ ports: [1] }", "{ ports: [1, 2] }", "{ ports: [1, 3] }"]).is_err());
        assert!(of_service(["{ image: a }", "{ image: a } # Stay", "{ image: c }"]).is_err());
    }

    #[test]
    fn two_versions_do_not_mix() {
        let texts = [("old", 1, 1), ("newer", 1, 2), ("chosen", 0, 1)].map(|(id, api, web)| {
            format!(
                "x-source: {{ commit: {id} }}\nservices:\n  api:\n    build: tree://{api}\n  web:\n    build: tree://{web}\n"
            )
        });
        let resolved = resolve("compose.yaml", texts.clone()).unwrap();
        assert_eq!(resolved.text, texts[2]);
        assert_eq!(resolved.replaced, ["the version newer"]);
    }
}
