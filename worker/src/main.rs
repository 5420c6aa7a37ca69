//! The program `windlass`.

use std::process::ExitCode;

use windlass::cli::BuiltInFiles;

#[path = "cli/embedded_files.rs"]
mod embedded_files;

fn main() -> ExitCode {
    windlass::cli::main_with(&embedded_files::FILES)
}
