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

    let test_binary = env::current_exe().unwrap();
    let dependencies = test_binary.parent().unwrap();
    let library = newest_library(dependencies, facade);
    let output = Command::new(Path::new(env!("CARGO")).with_file_name("rustc"))
        .args(["--edition=2024", "--crate-type=lib", "--emit=metadata"])
        .arg("--allow=warnings")
        .arg(format!("-Ldependency={}", dependencies.display()))
        .arg(format!("--extern={facade}={}", library.display()))
        .arg("--out-dir")
        .args([folder.path(), &source])
        .output()
        .unwrap();
    (!output.status.success()).then(|| String::from_utf8_lossy(&output.stderr).into_owned())
}

/// Cargo keeps one for each set of features. The one in this test is current, so the newest is too.
fn newest_library(dependencies: &Path, name: &str) -> PathBuf {
    let prefix = format!("lib{name}-");
    let entries = fs::read_dir(dependencies).unwrap().map(Result::unwrap);
    let libraries = entries.filter(|entry| {
        let file = entry.file_name().to_string_lossy().into_owned();
        file.starts_with(&prefix) && file.ends_with(".rlib")
    });
    let newest = libraries.max_by_key(|entry| entry.metadata().unwrap().modified().unwrap());
    newest.expect("the library is beside the test").path()
}
