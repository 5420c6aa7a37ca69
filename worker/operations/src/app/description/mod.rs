//! What an application is, as far as options can say it. No file stores this: `read` takes it from
//! the definitions, `change` applies options to it, and `derive` writes a difference back. No I/O.

mod change;
mod read;
mod types;

pub(crate) use types::{AppDescription, AppSite, DescribedRedis, FurtherSite, HealthPath};
