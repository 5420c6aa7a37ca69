//! Tests of the worker without machines. They are one binary, because each further one links the
//! whole worker again.

mod certificates;
mod daemon;
mod definitions;
mod endless;
mod manual;
mod page;
mod schemas;
mod starter_checks;
mod surface;
mod untrusted;
mod zones;
