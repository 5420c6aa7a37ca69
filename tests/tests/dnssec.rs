//! Signed zones on real machines, judged by a validating Unbound below a signed root.

mod fixture;
mod keys;
mod signed;
