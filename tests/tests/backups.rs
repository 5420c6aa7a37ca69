//! Backups and restores on real machines.

#[path = "home/fixture.rs"]
#[expect(dead_code, reason = "it also serves the tests of the home lab")]
mod home;
#[path = "members/fixture.rs"]
#[expect(dead_code, reason = "it also serves the tests of members")]
mod machines;

mod backups {
    mod fixture;
    mod galera;
    mod nat;
    mod stacks;
    mod store;
}
