//! The program `windlass`.

use std::process::ExitCode;

mod embedded_files;

fn main() -> ExitCode {
    windlass_cli::main(&embedded_files::files())
}
