//! Names the files that a stack would read if Git did not ignore them. `docker compose` reads them,
//! so the stack works on the owner's machine and gets defaults or an empty folder in the cluster.

use std::collections::{BTreeMap, BTreeSet};

use super::reader::short;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::model::Model;
use crate::shell::shell_quote;
use crate::snapshot::Snapshot;

const MOST_NAMED: usize = 10;

/// `model` was loaded from `snapshot` together with the ignored files.
pub(in crate::model) fn findings(model: &Model, snapshot: &Snapshot) -> Findings {
    let mut findings = Findings::default();
    for (_, stack) in model.definitions.get("stacks").into_iter().flatten() {
        let (folder, _) = stack.file.rsplit_once('/').unwrap_or_default();
        let mut by_entry: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for path in stack.beside.iter().chain([&stack.file]) {
            if let Some(entry) = path.split('/').nth(2)
                && !path.ends_with('/')
                && !snapshot.entries.contains_key(&**path)
            {
                by_entry.entry(entry).or_default().insert(path);
            }
        }
        for (entry, paths) in by_entry {
            let at = first_mention(snapshot, &stack.file, entry);
            findings.push(finding(&format!("{folder}/{entry}"), &paths).at(at));
        }
    }
    findings
}

/// `paths` are at or below `entry` of the stack's folder.
fn finding(entry: &str, paths: &BTreeSet<&str>) -> Finding {
    let named: Vec<String> = paths
        .iter()
        .take(MOST_NAMED)
        .map(|path| shell_word(path))
        .collect();
    let (more, arguments) = if paths.len() > MOST_NAMED {
        (" and more", shell_word(entry))
    } else {
        ("", named.join(" "))
    };
    let message = format!(
        "Git ignores {}{more}, which the stack would otherwise read",
        named.join(", ")
    );
    let hint = if paths.contains(entry) {
        format!(
            "move any passwords into secrets (`windlass help compose`), and run `git add -f {arguments}`"
        )
    } else {
        format!(
            "for configuration, run `git add -f {arguments}`. A data folder must stay out of Git: add the comment `# accept: WL186` here"
        )
    };
    Finding::warning(codes::STACK_FILE, message).hint(hint)
}

fn shell_word(path: &str) -> String {
    if path
        .chars()
        .all(|c| c.is_alphanumeric() || "/._-".contains(c))
    {
        return path.to_owned();
    }
    shell_quote(&short(path))
}

fn first_mention(snapshot: &Snapshot, file: &str, entry: &str) -> Location {
    let text = String::from_utf8_lossy(snapshot.file(file).unwrap_or_default());
    let mention = [format!("./{entry}"), format!(" {entry}")]
        .into_iter()
        .find_map(|word| {
            let mut lines = (1..).zip(text.lines());
            lines.find_map(|(number, line)| {
                let column = u32::try_from(line.find(&word)?).ok()?;
                Some(Location::new(file, number, column + 1))
            })
        });
    mention.unwrap_or_else(|| Location::file(file))
}
