//! Forwards on real machines, as a client on the internet sees them.

mod forwards {
    mod fixture;
    mod nat;
    mod xinetd;
}
