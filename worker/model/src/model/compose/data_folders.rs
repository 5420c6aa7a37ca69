//! A relative path that is not in Git becomes an empty folder. Finds those that were meant to be more.

use super::keys;
use super::reader::{StackReader, short};
use super::stack::{Mount, Stack, Storage};
use super::units::is_within;
use crate::codes::definitions as codes;

/// As in `conf.d`, `repo.git` and `example.org`.
const FOLDER_ENDINGS: &str =
    "d git bak old new data cache com org net info app dev local test site cloud";
/// Other endings of two letters are taken for a country's domain.
const SHORT_FILE_ENDINGS: &str = "cf db gz hs md rb ts";
const FILE_NAMES: &str = "authorized_keys known_hosts crontab hosts passwd htpasswd .htpasswd .htaccess .pgpass .gitconfig";

pub(super) fn check(reader: &mut StackReader<'_>, stack: &Stack) {
    let mounts = stack.services.values().flat_map(|service| &service.mounts);
    let binds = mounts.filter_map(|mount| match &mount.storage {
        Storage::Bind { source, .. } if !mount.written.starts_with('/') => {
            Some((source.as_str(), mount))
        }
        _ => None,
    });
    let (written, read): (Vec<_>, Vec<_>) = binds.partition(|(_, mount)| mount.keeps_writes());
    for (source, mount) in read {
        if !written
            .iter()
            .any(|(other, _)| is_within(source, other) || is_within(other, source))
        {
            let path = short(&mount.written);
            let message = format!(
                "`{path}` has no content in Git and no service writes to it, so it stays an empty folder"
            );
            let hint = format!(
                "commit it in {}, or remove this entry; if you fill it on the node, write `{source}`",
                reader.folder
            );
            reader.warn(codes::STACK_FILE, &mount.written, &message, &hint);
        } else {
            check_file(reader, mount);
        }
    }
    for (_, mount) in written {
        check_file(reader, mount);
    }
}

fn check_file(reader: &mut StackReader<'_>, mount: &Mount) {
    if may_be_file(&mount.written) && may_be_file(&mount.target) {
        let path = short(&mount.written);
        let message =
            format!("`{path}` looks like a file, but is not in Git, so it becomes a folder");
        reader.warn(
            codes::STACK_FILE,
            &mount.written,
            &message,
            &file_hint(reader.folder, &path),
        );
    }
}

/// For a writable mount of a file that is not in Git.
pub(super) fn file_hint(stack_folder: &str, path: &str) -> String {
    format!(
        "if the service only reads it, add the file to {stack_folder}, where Git must not ignore it, and mount it with `:ro`; \
         if the service writes it, mount the folder that holds it instead; if it is a folder, write `{path}/`"
    )
}

fn may_be_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    match name.rsplit_once('.') {
        _ if keys::has(FILE_NAMES, name) => true,
        None => name.starts_with(char::is_uppercase) && name.ends_with("file"),
        Some(("", hidden)) => hidden.ends_with("rc"),
        Some((_, ending)) if ending.len() <= 2 => keys::has(SHORT_FILE_ENDINGS, ending),
        Some((_, ending)) => {
            let is_word = ending.starts_with(char::is_alphabetic)
                && ending.chars().all(char::is_alphanumeric);
            is_word && !keys::has(FOLDER_ENDINGS, ending)
        }
    }
}
