//! The commands' logic, in process and without rendering. `worker/tests/definitions/app.sh` has the
//! cases that need the program.

mod cluster;
mod equivalence;
mod instances;
mod settings;
mod variables;
