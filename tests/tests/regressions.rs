//! The comparison before and after each turn, on real machines.

mod cases;
mod fixture;
mod rolls;
