//! The compiler confirms the released paths, which the other files only read from the sources.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// Compiles a crate that imports the paths, and returns the compiler's errors, if any.
pub(super) fn import_errors(facade: &str, paths: &BTreeSet<&str>) -> Option<String> {
    let folder = tempfile::tempdir().unwrap();
    let source = folder.path().join("imports.rs");
    let imports = paths.iter().map(|path| format!("use {path} as _;\n"));
    fs::write(&source, imports.collect::<String>()).unwrap();

    let folders = output_folders();
    let library = newest_library(&folders, facade);
    let output = Command::new(Path::new(env!("CARGO")).with_file_name("rustc"))
        .args(["--edition=2024", "--crate-type=lib", "--emit=metadata"])
        .arg("--allow=warnings")
        .args(
            folders
                .iter()
                .map(|it| format!("-Ldependency={}", it.display())),
        )
        .arg(format!("--extern={facade}={}", library.display()))
        .arg("--out-dir")
        .args([folder.path(), &source])
        .output()
        .unwrap();
    (!output.status.success()).then(|| String::from_utf8_lossy(&output.stderr).into_owned())
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten();
    entries.map(|entry| entry.unwrap().path())
}

/// Cargo builds each crate, and this test, in its own `build/PACKAGE/HASH/out`.
fn output_folders() -> Vec<PathBuf> {
    let test = env::current_exe().unwrap();
    let packages = entries(test.ancestors().nth(4).unwrap());
    let builds = packages.flat_map(|package| entries(&package));
    builds.map(|build| build.join("out")).collect()
}

/// Cargo keeps one for each set of features. The one in this test is current, so the newest is too.
fn newest_library(folders: &[PathBuf], name: &str) -> PathBuf {
    let prefix = format!("lib{name}-");
    let files = folders.iter().flat_map(|folder| entries(folder));
    let libraries = files.filter(|path| {
        let file = path.file_name().unwrap().to_string_lossy();
        file.starts_with(&prefix) && file.ends_with(".rlib")
    });
    let newest = libraries.max_by_key(|path| path.metadata().unwrap().modified().unwrap());
    let newest = newest.expect("the library was built with the test");
    newest.with_extension("rmeta")
}
