//! Keeps files out of the cluster's repository, and tells the owner how to release one of them.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use windlass_report::report::message::Text;

use super::folder::{git_alone, is_in_checkout, is_tracked};
use super::sensitive::{is_credential, is_data, is_public_env_file, without_secrets};
use crate::app::names::folder_of;
use crate::shell_word::quoted;

/// The Git attribute with which an application releases a file that looks like credentials or data.
const PUBLIC: &str = "windlass-public";
/// A folder with one of these files belongs to a database server.
const SERVER_FILES: [&str; 3] = ["PG_VERSION", "WiredTiger", "ibdata1"];
/// These have a meaning in Git's patterns.
const WILDCARDS: [char; 4] = ['\\', '[', '*', '?'];
const SEARCHED_BYTES: u64 = 1 << 20;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum OmissionReason {
    Untracked,
    Credentials,
    /// The file is released without the values of its secrets.
    SecretValues,
    Data,
}

/// What is known of a file beyond its name and content.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileOrigin {
    Tracked,
    /// Git tracks it, and the stack has its passwords as secrets.
    Encrypted,
    /// It is in no Git checkout, so nothing shows that it belongs to the application.
    Loose,
}

impl OmissionReason {
    /// The command that releases `file`, whose path begins at `folder`.
    pub(crate) fn correction(self, folder: &Path, file: &str) -> String {
        let shown = |path: &Path| quoted(&path.to_string_lossy());
        match self {
            Self::Untracked => {
                let magic = if file.contains(WILDCARDS) {
                    ":(literal)"
                } else {
                    ""
                };
                let path = quoted(&format!("{magic}{file}"));
                format!("git -C {} add -f {path}", shown(folder))
            }
            _ => {
                let line = quoted(&format!("/{} {PUBLIC}", pattern_of(file)));
                // Joined to an unfinished `* text=auto`, the attribute would release every file.
                let attributes = shown(&folder.join(".gitattributes"));
                format!(r"printf '\n%s\n' {line} >>{attributes}")
            }
        }
    }

    fn words(self) -> [&'static str; 2] {
        match self {
            Self::Untracked => [
                "Left out, because Git does not track them: ",
                ". To release one, run `{}`.",
            ],
            Self::Credentials => [
                "Left out, because they may hold credentials: ",
                ". Set variables with `windlass app env`. To release a harmless file unencrypted, run `{}`, and commit both files.",
            ],
            Self::SecretValues => [
                "Released without their passwords and keys: ",
                ". Set those with `windlass app env`. To release a whole file unencrypted, run `{}`, and commit that.",
            ],
            Self::Data => [
                "Left out, because they may hold data: ",
                ". To release one unencrypted, run `{}`.",
            ],
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct OmittedFiles {
    /// The paths for each reason, by the folder at which they begin.
    files: BTreeMap<(OmissionReason, PathBuf), BTreeSet<String>>,
    /// The files that only the application's Compose file shows to have passwords.
    pub(crate) encrypted: BTreeSet<String>,
}

impl OmittedFiles {
    fn add(&mut self, reason: OmissionReason, folder: &Path, path: &Path) {
        let paths = self.files.entry((reason, folder.to_owned())).or_default();
        paths.insert(path.display().to_string());
    }

    /// `folder` is in the checkout or submodule that would track the file.
    pub(crate) fn add_untracked(&mut self, folder: &Path, path: &Path) {
        match is_credential(path, &[]) {
            true => self.add(OmissionReason::Credentials, folder, path),
            false => self.add(OmissionReason::Untracked, folder, path),
        }
    }

    pub(crate) fn extend(&mut self, other: &Self) {
        for (key, paths) in &other.files {
            let own = self.files.entry(key.clone()).or_default();
            own.extend(paths.iter().cloned());
        }
        self.encrypted.extend(other.encrypted.iter().cloned());
    }

    /// Returns what may be released of the file at `path` below `top`, which has or begins with these bytes.
    pub(crate) fn screen<'b>(
        &mut self,
        top: &Path,
        path: &Path,
        bytes: &'b [u8],
        origin: FileOrigin,
    ) -> Option<Cow<'b, [u8]>> {
        let is_loose = origin == FileOrigin::Loose;
        let is_recognised = is_credential(path, bytes);
        let has_credentials = (is_recognised || origin == FileOrigin::Encrypted)
            && (is_loose || !is_public_env_file(path, bytes));
        let has_data = is_loose && (is_data(path, bytes) || is_of_server(top, path));
        if !has_credentials && !has_data || is_marked_public(top, path) {
            return Some(bytes.into());
        }
        if !has_credentials {
            self.add(OmissionReason::Data, top, path);
            return None;
        }
        // Symfony does not start without this file, which has its defaults.
        let is_needed = path.ends_with(".env")
            && folder_of(&top.join(path))
                .join("config/bundles.php")
                .is_file();
        if let Some(rest) = is_needed.then(|| without_secrets(bytes)).flatten() {
            self.add(OmissionReason::SecretValues, top, path);
            return Some(rest.into());
        }
        self.add(OmissionReason::Credentials, top, path);
        self.encrypted
            .extend((!is_recognised).then(|| path.display().to_string()));
        None
    }

    /// Why the file at this absolute path is left out, and the command that releases it.
    /// `clone` is as in `notes`.
    pub(crate) fn explain(&self, file: &Path, clone: Option<&Path>) -> Option<String> {
        self.files.iter().find_map(|((reason, folder), paths)| {
            let path = paths.get(file.strip_prefix(folder).ok()?.to_str()?)?;
            let why = match reason {
                OmissionReason::Untracked => "Git does not track",
                OmissionReason::Credentials => "may hold credentials",
                OmissionReason::Data => "may hold data",
                OmissionReason::SecretValues => return None,
            };
            let (own, place) = for_owner(folder, clone);
            let mut command = reason.correction(own, path);
            if *reason == OmissionReason::Credentials && is_in_checkout(folder) && !is_tracked(file) {
                command.push_str(" && ");
                command.push_str(&OmissionReason::Untracked.correction(own, path));
            }
            Some(format!("{path}, which {why}. If the cluster's repository may have it unencrypted, run `{command}`{place}"))
        })
    }

    /// `clone` is a scratch checkout, whose path means nothing to the owner.
    pub(crate) fn notes(&self, clone: Option<&Path>) -> Vec<Text> {
        let notes = self.files.iter().map(|((reason, folder), paths)| {
            let (folder, place) = for_owner(folder, clone);
            let [lead, advice] = reason.words();
            let mut advice = advice.replace("`{}`", &format!("`{{}}`{place}"));
            if *reason != OmissionReason::Untracked && paths.iter().any(|it| pattern_of(it) != *it) {
                advice.push_str(" In FILE, put a backslash before [, * and ?, and write a space as [[:space:]].");
            }
            Text::from(lead)
                .join(Text::list(paths, 10))
                .join(Text::fill(&advice, [reason.correction(folder, "FILE")]))
        });
        notes.collect()
    }
}

/// The pattern of .gitattributes that matches this path.
fn pattern_of(path: &str) -> String {
    String::from_iter(path.chars().map(|c| match c {
        ' ' | '\t' => "[[:space:]]".to_owned(),
        _ if WILDCARDS.contains(&c) => format!(r"\{c}"),
        _ => c.to_string(),
    }))
}

/// The folder as the owner has it, and the words that say where to run a command for it.
fn for_owner<'p>(folder: &'p Path, clone: Option<&Path>) -> (&'p Path, &'static str) {
    match clone.and_then(|it| folder.strip_prefix(it).ok()) {
        Some(inner) => (inner, " at the top of your checkout of the application"),
        None => (folder, ""),
    }
}

/// As much of a file as `screen` needs. It is empty for a file that cannot be read.
pub(crate) fn start_of(path: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    if path.is_file() {
        drop(File::open(path).and_then(|file| file.take(SEARCHED_BYTES).read_to_end(&mut bytes)));
    }
    bytes
}

fn is_marked_public(top: &Path, path: &Path) -> bool {
    // A virtualenv named `.env` has thousands of files, so Git is asked only if it could say yes.
    let may_be_marked = path.ancestors().skip(1).any(|folder| {
        let attributes = fs::read(top.join(folder).join(".gitattributes"));
        attributes.is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(PUBLIC))
    });
    let words = ["check-attr", PUBLIC, "--", &path.to_string_lossy()];
    may_be_marked && git_alone(top, &words).is_ok_and(|line| line.ends_with(": set"))
}

fn is_of_server(top: &Path, path: &Path) -> bool {
    let mut folders = path.ancestors().skip(1).map(|folder| top.join(folder));
    folders.any(|folder| SERVER_FILES.iter().any(|name| folder.join(name).is_file()))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_correction_releases_its_file_and_no_other() {
        let top = tempfile::tempdir().unwrap();
        let files = ["[id] *.db", "i a.db", "[id]x*.db", "[id] b.db"];
        for file in files {
            fs::write(top.path().join(file), "").unwrap();
        }
        let command = OmissionReason::Data.correction(top.path(), files[0]);
        let ended = Command::new("sh").args(["-c", &command]).status();
        assert!(ended.unwrap().success());
        let mut omitted = OmittedFiles::default();
        let released = files.map(|file| {
            omitted
                .screen(top.path(), Path::new(file), b"", FileOrigin::Loose)
                .is_some()
        });
        assert_eq!(released, [true, false, false, false]);
    }
}
