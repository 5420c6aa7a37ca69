//! Plays histories of two followed applications on three nodes with three workers. The followers,
//! the choices and their verdicts, the record and the releases' outcomes are the real ones; Git,
//! the queue, the rolls and their reports are models.

mod branch;
mod checks;
mod nodes;
mod script;
mod tests;
mod world;
