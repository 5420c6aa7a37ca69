//! The comparison before and after each turn, on real machines.

mod regressions {
    mod cases;
    mod fixture;
    mod rolls;
}
