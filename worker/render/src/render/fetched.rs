//! Files that the node fetches. In a release such a file is a few lines that say where, so digests,
//! differences and reviews treat it as any other, and the worker never downloads anything.

use std::fmt::Write as _;

use windlass_model::codes::components as codes;
use windlass_model::finding::Finding;

use crate::component::Folder;
use crate::component::format::FileEntry;

/// The lines that the agent reads. `render` gives the text of a key.
pub(super) fn lines(
    folder: &Folder,
    file: &FileEntry,
    render: impl Fn(&str) -> Result<String, Finding>,
) -> Result<String, Finding> {
    let mut lines = String::new();
    for (key, written) in file.fetch() {
        let mut value = render(key)?.trim().to_owned();
        if key == "sha256" {
            value.make_ascii_lowercase();
        }
        if let Err(form) = check(key, &value) {
            let shown: String = value.chars().take(80).collect();
            let message = format!("`{key}` is {shown:?}, which is not {form}");
            let finding = Finding::error(codes::BAD_COMPONENT_VALUE, message);
            return Err(finding.at(folder.place(written)).hint("correct the value"));
        }
        if !value.is_empty() {
            let _ = writeln!(lines, "{key} {value}");
        }
    }
    Ok(lines)
}

fn check(key: &str, value: &str) -> Result<(), &'static str> {
    let is_word = value.bytes().all(|byte| byte.is_ascii_graphic());
    let (is_good, form) = match key {
        "url" => {
            let rest = value.strip_prefix("https://");
            let rest = rest.or_else(|| value.strip_prefix("http://"));
            let host = rest.and_then(|rest| rest.split('/').next());
            let is_good = host.is_some_and(|host| !host.is_empty() && !host.contains('@'));
            (is_good, "an http or https URL without a password")
        }
        "sha256" => {
            let is_good = value.len() == 64 && value.bytes().all(|b| b.is_ascii_hexdigit());
            (is_good, "64 hexadecimal digits")
        }
        _ => {
            let is_good = !value.starts_with('-') && !value.contains(['*', '?', '[', '\\']);
            (is_good, "the path of one file in an archive")
        }
    };
    (is_word && is_good).then_some(()).ok_or(form)
}

/// What a node needs to fetch these files.
pub(super) fn packages(files: &[FileEntry]) -> Vec<&'static str> {
    let fetches = files.iter().any(|file| file.url.is_some());
    let unpacks = files.iter().any(|file| file.inside.is_some());
    let all = [
        ("ca-certificates", fetches),
        ("curl", fetches),
        ("unzip", unpacks),
    ];
    let needed = all.into_iter().filter(|(_, is_needed)| *is_needed);
    needed.map(|(package, _)| package).collect()
}
