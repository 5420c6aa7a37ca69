//! The process inside the sandbox: loads, cross-checks and renders a pull request, and runs its
//! component tests. It has no secrets, no network and no files, so a stranger's templates can reach
//! nothing.

use std::io::{Read, Write};

use anyhow::Context as _;
use windlass_model::model;
use windlass_render::component;
use windlass_render::render::{self, component_test_runner};

use super::sandbox_protocol::{self, RenderRequest, RenderResponse};
use crate::pipeline::prepare::worker_findings;

/// The hidden command that renders a pull request.
pub const COMMAND: &str = "render-request";

pub fn run(input: impl Read, output: impl Write) -> anyhow::Result<()> {
    let RenderRequest {
        snapshot,
        stand_ins,
        have_tests_passed,
    } = sandbox_protocol::decode_request(input).context("cannot read the request's snapshot")?;
    let mut response = RenderResponse::default();
    let (loaded, (components, wrong)) =
        rayon::join(|| model::load(&snapshot), || component::load(&snapshot));
    response.findings = loaded.findings;
    response.findings.extend(wrong);
    response.findings.extend(worker_findings(&snapshot));
    if let Some(model) = loaded.model.filter(|_| !response.findings.has_errors()) {
        let materials = stand_ins.materials(&model, &snapshot);
        let inputs = render::Inputs {
            snapshot: &snapshot,
            model: &model,
            components: &components,
            materials: &materials,
        };
        let rendered = render::render(inputs, &mut render::RenderCache::default());
        response.findings.extend(rendered.findings);
        response.bundle = rendered.bundle;
        if response.bundle.is_some() {
            response.findings.extend(component_test_runner::run_pending(
                &snapshot,
                &components,
                &|_| have_tests_passed,
            ));
        }
    }
    response.findings = response.findings.sorted();
    sandbox_protocol::encode_response(&response, output).context("cannot write the response")
}
