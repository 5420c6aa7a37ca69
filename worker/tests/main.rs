//! Tests of the worker without machines. They are one binary, because each further one links the
//! whole worker again.

mod certificates;
mod components_doc;
mod daemon;
mod definitions;
#[cfg(test)]
mod digests;
mod endless;
mod manual;
mod preview_page;
mod regressions;
mod schemas;
mod starter_checks;
mod surface;
mod template;
mod untrusted;
mod zones;
