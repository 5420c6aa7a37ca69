//! Compose stacks on real machines, deployed by a worker while visitors write.

mod data;
mod everyday;
mod fixture;
mod forwards;
mod isolation;
mod main_job;
mod one_node;
mod recovery;
mod releases;
mod visitors;
