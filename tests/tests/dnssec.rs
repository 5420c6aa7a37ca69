//! Signed zones on real machines, judged by a validating Unbound below a signed root.

mod dnssec {
    mod fixture;
    mod keys;
    mod signed;
}
