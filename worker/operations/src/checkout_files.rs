//! Replaces `embedded_files` in unit tests: it reads the same files at run time.

use std::path::Path;
use std::sync::LazyLock;
use std::{fs, io};

use include_dir::{Dir, DirEntry, File};

use super::BuiltInFiles;

pub static FILES: LazyLock<BuiltInFiles> = LazyLock::new(|| {
    let root = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."));
    read(root).unwrap_or_else(|error| panic!("cannot read {}: {error}", root.display()))
});

fn read(root: &Path) -> io::Result<BuiltInFiles> {
    Ok(BuiltInFiles::new(
        read_dir(&root.join("repo-template"), "")?,
        read_dir(&root.join("catalog"), "")?,
        read_dir(&root.join("docs"), "")?,
        [
            File::new("changelog.md", fs::read(root.join("CHANGELOG.md"))?.leak()),
            File::new("security.md", fs::read(root.join("SECURITY.md"))?.leak()),
        ],
    ))
}

fn read_dir(root: &Path, relative: &'static str) -> io::Result<Dir<'static>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(root.join(relative))? {
        let entry = entry?;
        let path = Path::new(relative).join(entry.file_name());
        let path = path.display().to_string().leak();
        entries.push(if entry.path().is_dir() {
            DirEntry::Dir(read_dir(root, path)?)
        } else {
            DirEntry::File(File::new(path, fs::read(entry.path())?.leak()))
        });
    }
    entries.sort_by(|a, b| a.path().cmp(b.path()));
    Ok(Dir::new(relative, entries.leak()))
}
