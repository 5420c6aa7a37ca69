//! Plays seeded traffic against the code that a worker runs. docs/failed-requests.md states the rates, which
//! the tests print.

mod proxy;
mod roll;
mod tests;
mod trial;
mod world;
