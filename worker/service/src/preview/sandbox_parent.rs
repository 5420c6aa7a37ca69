//! The worker's side of the sandbox: sends a snapshot in, and reads the response as untrusted data.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use windlass_adapters::check::{Program, ProgramError, RunningProgram, Sandbox};
use windlass_model::codes::components::ENDLESS;
use windlass_model::finding::Finding;
use windlass_model::ids::Digest;
use windlass_model::snapshot::Snapshot;
use windlass_render::render::component_test_runner;

use super::sandbox_child::COMMAND;
use super::sandbox_protocol::{self, RenderResponse};
use super::stand_ins::StandIns;

/// Rendering a thousand sites on three nodes takes a fifth of a second.
const CPU_SECONDS: u32 = 10;
const WALL: Duration = Duration::from_secs(60);
/// Rendering five thousand sites on three nodes takes a fourth of it.
const DATA_BYTES: u64 = 512 << 20;
const PROCESSES: u32 = 64;
/// Files that nodes share are sent once.
const OUTPUT_BYTES: u64 = 64 << 20;

/// Renders pull requests, which may come from strangers.
#[derive(Debug, Clone)]
pub struct SandboxedRenderer {
    program: PathBuf,
    sandbox: Sandbox,
    /// The inputs with which all component tests last passed. Unlike parking_lot's, this mutex
    /// keeps the type `UnwindSafe`.
    tested: Arc<Mutex<Option<Digest>>>,
}

impl SandboxedRenderer {
    /// Uses the running program's own file, even if an upgrade has replaced it on disk.
    pub fn of_this_program(sandbox: Sandbox) -> Self {
        let program = PathBuf::from(format!("/proc/{}/exe", std::process::id()));
        Self::with(program, sandbox)
    }

    pub fn with(program: PathBuf, sandbox: Sandbox) -> Self {
        Self {
            program,
            sandbox,
            tested: Arc::default(),
        }
    }

    /// Checks that the sandbox works on this machine; else says why not.
    pub(super) async fn available(&self) -> Result<(), String> {
        self.sandbox.available().await
    }

    /// Starts the process before the pull request is at hand, which saves time. A stranger's data
    /// reaches it only with `render`.
    pub(super) async fn start(&self) -> Result<RunningProgram, ProgramError> {
        let program = Program {
            file: self.program.clone(),
            argument: COMMAND,
            cpu_seconds: CPU_SECONDS,
            wall: WALL,
            data_bytes: DATA_BYTES,
            processes: PROCESSES,
            output_bytes: OUTPUT_BYTES,
        };
        self.sandbox.begin(program).await
    }

    pub(super) async fn render(
        &self,
        begun: RunningProgram,
        snapshot: &Snapshot,
        stand_ins: &StandIns,
    ) -> Result<RenderResponse, ProgramError> {
        let broken = |error: std::io::Error| ProgramError::Broken(error.to_string());
        let test_inputs = Some(component_test_runner::fixed_inputs(snapshot));
        let have_passed = self.tested.lock().is_ok_and(|last| *last == test_inputs);
        let question =
            sandbox_protocol::encode_request(snapshot, stand_ins, have_passed).map_err(broken)?;
        match self.sandbox.run_with_input(begun, &question).await {
            Ok(bytes) => {
                let response = sandbox_protocol::decode_response(&bytes).map_err(broken)?;
                if response.bundle.is_some()
                    && !response.findings.has_errors()
                    && let Ok(mut last) = self.tested.lock()
                {
                    *last = test_inputs;
                }
                Ok(response)
            }
            Err(ProgramError::Limit(limit)) => Ok(endless(&limit)),
            Err(error) => Err(error),
        }
    }
}

fn endless(limit: &str) -> RenderResponse {
    let message = format!("rendering its templates takes more than {limit}, and was ended");
    let finding = Finding::error(ENDLESS, message).hint(
        "check what the pull request changes for nested loops, and for a `set` that doubles its own text",
    );
    RenderResponse {
        findings: [finding].into_iter().collect(),
        bundle: None,
    }
}
