//! Backups and restores on real machines.

#[path = "members/fixture.rs"]
#[expect(dead_code, reason = "it also serves the tests of members")]
mod machines;

mod backups {
    mod fixture;
    mod galera;
    mod stacks;
    mod store;
}
