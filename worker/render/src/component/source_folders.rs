//! Replaces each entry of `files` whose `source` names a folder with one entry for each file in it.

use std::collections::BTreeMap;
use std::sync::Arc;

use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings};

use super::format::FileEntry;

/// For all folders of a component together, because many entries can name the same folder.
const MAX_FILES: usize = 2000;

/// `definition`: the path of the component.yaml. `files`: those of its folder.
pub(super) fn expand(
    entries: Vec<FileEntry>,
    definition: &str,
    files: &BTreeMap<String, Arc<[u8]>>,
) -> Result<Vec<FileEntry>, Findings> {
    let mut expanded = Vec::new();
    let mut count = 0;
    for entry in entries {
        let Some(folder) = entry.source.as_ref().filter(|name| name.ends_with('/')) else {
            expanded.push(entry);
            continue;
        };
        let refuse = |code, message: String, hint: &str| {
            let finding = Finding::error(code, message).at(folder.location(definition));
            Err(Findings::from_iter([finding.hint(hint)]))
        };
        let names: Vec<&str> = files
            .range(folder.value.clone()..)
            .map_while(|(path, _)| path.strip_prefix(folder.as_str()))
            .collect();
        count += names.len();
        if names.is_empty() {
            let message = format!("the component has no files in `{folder}`");
            return refuse(
                codes::FILE_MISSING,
                message,
                "add them, or correct the folder's name",
            );
        }
        if count > MAX_FILES {
            let message =
                format!("the component's source folders have more than {MAX_FILES} files");
            return refuse(
                codes::BAD_COMPONENT_VALUE,
                message,
                "install them from a package or an image",
            );
        }
        // `path` is a template, in which a file's name must stay text.
        if let Some(name) = names.iter().find(|name| name.contains('{')) {
            let message = format!("`{folder}{name}` has a brace in its name");
            return refuse(codes::BAD_COMPONENT_VALUE, message, "rename the file");
        }
        let target = entry.path.trim_end_matches('/');
        expanded.extend(names.iter().map(|name| FileEntry {
            path: entry.path.with(format!("{target}/{name}")),
            source: Some(folder.with(format!("{folder}{name}"))),
            ..entry.clone()
        }));
    }
    Ok(expanded)
}
