//! Probes gates that involve another node than their own. Where that node does not answer, the
//! gate fails, a `closed` one too.

use std::net::SocketAddr;

use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::plan::PortProbe;
use windlass_model::gate::{Gate, Probe, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_model::reason::CommandEnd;

use super::jumped_gates::Probes;

const LOGIN_SECONDS: u32 = 10;

impl<N: NodeWriter, P: Prober> Probes<'_, N, P> {
    pub(super) async fn probe_login(&self, node: &NodeName) -> ProbeResult {
        let answer = self.nodes.run(node, "true", LOGIN_SECONDS).await;
        ProbeResult {
            ok: answer.is_ok(),
            seen: answer
                .err()
                .map(|error| error.to_string())
                .unwrap_or_default(),
        }
    }

    pub(super) async fn probe_from(
        &self,
        node: &NodeName,
        gate: &Gate,
        probe: &Probe,
    ) -> ProbeResult {
        if let Some(port) = PortProbe::of(probe)
            && let Some(result) = self.probe_ports(node, &[port]).await.pop()
        {
            return result;
        }
        let route = |to: SocketAddr| Some((node.clone(), to, format!("{to}, probed from {node}")));
        let gate = Gate {
            probe: probe.clone(),
            ..gate.clone()
        };
        self.probe_relayed(gate, route).await
    }

    /// A result for each probe.
    pub(super) async fn probe_ports(
        &self,
        from: &NodeName,
        probes: &[PortProbe],
    ) -> Vec<ProbeResult> {
        let mut results = Vec::new();
        for batch in probes.chunks(PortProbe::BATCH) {
            let script = PortProbe::script(batch);
            match self
                .nodes
                .run(from, &script, PortProbe::BATCH_SECONDS)
                .await
            {
                Ok((Some(_), output)) => results.extend(PortProbe::results(batch, &output)),
                Ok((None, _)) => {
                    let seen = CommandEnd::GateTimeout(PortProbe::BATCH_SECONDS).to_string();
                    results.extend(vec![ProbeResult { ok: false, seen }; batch.len()]);
                }
                Err(error) => {
                    let seen = error.to_string();
                    results.extend(vec![ProbeResult { ok: false, seen }; batch.len()]);
                }
            }
        }
        results
    }
}
