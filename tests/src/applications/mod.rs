//! A cluster that runs applications, for tests and the benchmark: its repository, its images, and
//! visitors that write.

mod images;
mod platform;
mod writers;

pub use platform::{PATIENCE, Platform, VPSS};
pub use writers::Writers;
