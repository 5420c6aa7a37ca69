//! Tests of the core against the starter, the manual and the schemas in the checkout.

mod components_doc;
mod regressions;
mod schemas;
mod template;
