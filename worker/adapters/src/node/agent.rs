//! The client of the agent: installs it on a node at first contact, calls its verbs, and turns its
//! answers into the ports' types. Every verb may be repeated, so a caller that does not know how a
//! call ended calls again.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::DuplexStream;
use windlass_engine::members::MembershipStep;
use windlass_engine::observed::{Found, NodeState, StateReply};
use windlass_engine::plan::Turn;
use windlass_model::ids::{ClusterName, ComponentName, Digest, NodeName, NodePath};
use windlass_model::model::{JumpedAddress, Model, jumped_addresses};
use windlass_model::release::{Questions, Release, ReleaseComponent};

use super::command_loop::Printed;
use super::pool::Pool;
use super::response::{AgentResponse, End, bytes_of, exit_of, misread, no_answer, text_of};
use super::script::{CALL, INSTALL, PATH, SUDO, TEXT};
use super::session::CommandError;
use super::ssh_config::{SshLogin, SshTarget};
use super::{archive, state};
use crate::ports::{CheckOutput, Claimed, Fence, NodeError, NodeReader, NodeWriter};

/// For calls that change nothing.
const READ_TIMEOUT: Duration = Duration::from_secs(60);
/// The agent itself waits up to a minute for its lock.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// Staging may download packages.
const STAGE_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// All nodes of a cluster.
pub struct Nodes {
    pub(super) pool: Pool,
    /// The cluster's former name: nodes that still have it accept the new one.
    renamed_from: Option<ClusterName>,
    jumped: BTreeMap<IpAddr, JumpedAddress>,
    releases: Mutex<BTreeMap<NodeName, state::KnownRelease>>,
}

/// One call of the agent.
struct Call<'a> {
    verb: &'a str,
    fence: Option<&'a Fence>,
    arguments: &'a [&'a str],
    stdin: &'a [u8],
    limit: Duration,
}

impl Nodes {
    pub fn new(login: SshLogin, targets: BTreeMap<NodeName, SshTarget>) -> io::Result<Self> {
        let pool = Pool::new(login, targets)?;
        Ok(Self {
            pool,
            renamed_from: None,
            jumped: BTreeMap::new(),
            releases: Mutex::default(),
        })
    }

    /// With what only the definitions say: the cluster's former name, and further jump nodes.
    pub fn from_model(
        model: &Model,
        login: SshLogin,
        targets: BTreeMap<NodeName, SshTarget>,
    ) -> io::Result<Self> {
        let before = model.cluster.renamed_from.as_ref();
        Ok(Self {
            pool: Pool::new(login, targets)?
                .with_further_jumps(model)
                .without_hairpin(model),
            renamed_from: before.map(|at| at.value.clone()),
            jumped: jumped_addresses(model),
            releases: Mutex::default(),
        })
    }

    /// Removes Windlass's own data from the node, but none of the files that it manages.
    pub async fn forget(&self, fence: &Fence, node: &NodeName) -> Result<(), NodeError> {
        self.change(node, fence, "forget", &[]).await.map(drop)
    }

    async fn change(
        &self,
        node: &NodeName,
        fence: &Fence,
        verb: &str,
        arguments: &[&str],
    ) -> Result<AgentResponse, NodeError> {
        self.run_verb(node, &Call::changing(verb, fence, arguments))
            .await
    }

    /// Only the caller knows how long a turn's actions may take. The agent enforces their timeouts,
    /// and SSH notices a dead link.
    async fn run_actions(
        &self,
        node: &NodeName,
        fence: &Fence,
        verb: &str,
        arguments: &[&str],
    ) -> Result<(), NodeError> {
        let call = Call {
            limit: Duration::MAX,
            ..Call::changing(verb, fence, arguments)
        };
        self.run_verb(node, &call).await.map(drop)
    }

    pub(super) async fn read(
        &self,
        node: &NodeName,
        verb: &str,
        arguments: &[&str],
        stdin: &[u8],
    ) -> Result<AgentResponse, NodeError> {
        let call = Call {
            verb,
            fence: None,
            arguments,
            stdin,
            limit: READ_TIMEOUT,
        };
        self.run_verb(node, &call).await
    }

    async fn run_verb(&self, node: &NodeName, call: &Call<'_>) -> Result<AgentResponse, NodeError> {
        let mut answer = self.run_verb_once(node, call).await?;
        if answer.end == End::Missing {
            self.install(node).await?;
            answer = self.run_verb_once(node, call).await?;
        }
        answer.into_result(node, call.verb)
    }

    async fn run_verb_once(
        &self,
        node: &NodeName,
        call: &Call<'_>,
    ) -> Result<AgentResponse, NodeError> {
        let number = call.fence.map(|fence| fence.number.to_string());
        let mut argv = vec![PATH.as_str(), call.verb];
        if let (Some(fence), Some(number)) = (call.fence, &number) {
            argv.extend(["--fence", number, "--holder", &fence.holder]);
            argv.extend(["--cluster", fence.cluster.as_str()]);
            let before = self.renamed_from.iter();
            argv.extend(before.flat_map(|name| ["--was", name.as_str()]));
        }
        argv.extend(call.arguments);
        self.shell(node, CALL, &argv, call.stdin, call.limit).await
    }

    async fn install(&self, node: &NodeName) -> Result<(), NodeError> {
        let answer = self
            .shell(node, INSTALL, &[&PATH], TEXT.as_bytes(), READ_TIMEOUT)
            .await?;
        answer.into_result(node, "installing the agent").map(drop)
    }

    /// The command that runs a shell text as root.
    pub(super) fn as_root<'a>(
        &self,
        node: &NodeName,
        script: &'a str,
        arguments: &[&'a str],
    ) -> Result<Vec<&'a str>, NodeError> {
        let mut argv = vec!["sh", "-c"];
        if self.pool.target(node)?.sudo {
            argv.extend([SUDO, "windlass"]);
        }
        argv.extend([script, "windlass"]);
        argv.extend(arguments);
        Ok(argv)
    }

    /// Runs a shell text as root and parses its answer.
    async fn shell(
        &self,
        node: &NodeName,
        script: &str,
        arguments: &[&str],
        stdin: &[u8],
        limit: Duration,
    ) -> Result<AgentResponse, NodeError> {
        let argv = self.as_root(node, script, arguments)?;
        let output = self.run_through(node, &argv, stdin, limit).await?;
        AgentResponse::parse(&output.stdout)
            .ok_or_else(|| no_answer(node, String::from_utf8_lossy(&output.stderr).trim_end()))
    }

    /// Replaces once a connection that broke since its last use, and reports nothing, because every
    /// command may be repeated.
    async fn run_through(
        &self,
        node: &NodeName,
        argv: &[&str],
        stdin: &[u8],
        limit: Duration,
    ) -> Result<Printed, NodeError> {
        loop {
            let (connection, new) = self.pool.connection(node).await?;
            match connection.run(argv, stdin, limit).await {
                Ok(output) => return Ok(output),
                Err(CommandError::Broken(_)) if !new => self.pool.retire(node).await,
                Err(error) => {
                    self.pool.retire(node).await;
                    return Err(NodeError::Unreachable {
                        node: node.clone(),
                        why: error.to_string(),
                    });
                }
            }
        }
    }
}

impl<'a> Call<'a> {
    fn changing(verb: &'a str, fence: &'a Fence, arguments: &'a [&'a str]) -> Self {
        Self {
            verb,
            fence: Some(fence),
            arguments,
            stdin: &[],
            limit: CHANGE_TIMEOUT,
        }
    }
}

impl Nodes {
    async fn state(&self, node: &NodeName, verb: &str) -> Result<NodeState, NodeError> {
        let mut known = self.releases.lock().get(node).cloned();
        let digest = known.as_ref().map(|known| known.digest.to_string());
        let arguments = Vec::from_iter(digest.as_deref());
        let answer = self.read(node, verb, &arguments, &[]).await?;
        let state = state::parse(&answer, &mut known).map_err(|why| misread(node, why))?;
        if let Some(known) = known {
            self.releases.lock().insert(node.clone(), known);
        }
        Ok(state)
    }

    async fn stored(
        &self,
        node: &NodeName,
        verb: &str,
        paths: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        let list: String = paths.iter().map(|path| format!("{path}\n")).collect();
        let answer = self.read(node, verb, &[], list.as_bytes()).await?;
        let Some(packed) = answer.one("tar") else {
            return Ok(BTreeMap::new());
        };
        let packed =
            bytes_of(packed).ok_or_else(|| misread(node, "the line `tar` is not base64"))?;
        archive::unpack(&packed).map_err(|error| misread(node, error.to_string()))
    }
}

impl NodeReader for Nodes {
    async fn status(&self, node: &NodeName) -> Result<NodeState, NodeError> {
        self.state(node, "status").await
    }

    async fn glance(&self, node: &NodeName) -> Result<NodeState, NodeError> {
        self.state(node, "glance").await
    }

    async fn read_files(
        &self,
        node: &NodeName,
        paths: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        self.stored(node, "read", paths).await
    }

    async fn logs(
        &self,
        node: &NodeName,
        unit: &str,
        lines: u32,
    ) -> Result<Vec<String>, NodeError> {
        let count = lines.to_string();
        let answer = self.read(node, "logs", &[unit, &count], &[]).await?;
        let text = answer.one("log").and_then(text_of).unwrap_or_default();
        Ok(text.lines().map(str::to_owned).collect())
    }

    async fn listening(&self, node: &NodeName) -> Result<BTreeSet<u16>, NodeError> {
        let answer = self.read(node, "listening", &[], &[]).await?;
        let ports = answer
            .all("port")
            .map(|values| values.first()?.parse::<u16>().ok());
        ports
            .collect::<Option<_>>()
            .ok_or_else(|| misread(node, "a line `port` is malformed"))
    }
}

impl NodeWriter for Nodes {
    fn jumped(&self, address: IpAddr) -> Option<&JumpedAddress> {
        self.jumped.get(&address)
    }

    async fn log_in(&self, node: &NodeName) {
        let _ = self.pool.connection(node).await;
    }

    async fn feed(
        &self,
        node: &NodeName,
        script: &str,
        arguments: &[&str],
        input: Option<std::fs::File>,
    ) -> io::Result<String> {
        let argv = self
            .as_root(node, script, arguments)
            .map_err(io::Error::other)?;
        let (connection, _) = self.pool.connection(node).await.map_err(io::Error::other)?;
        connection.feed(&argv, input).await
    }

    async fn disconnect(&self, node: &NodeName) {
        self.pool.retire(node).await;
    }

    async fn connect(&self, node: &NodeName, to: SocketAddr) -> Result<DuplexStream, String> {
        loop {
            let (connection, new) = self
                .pool
                .connection(node)
                .await
                .map_err(|error| error.to_string())?;
            let error = match connection.relay(to).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(line)) => {
                    return Err(line.rsplit(": ").next().unwrap_or_default().to_owned());
                }
                Err(error) => error,
            };
            self.pool.retire(node).await;
            if new {
                return Err(format!("{node} cannot be reached: {error}"));
            }
        }
    }

    async fn read_secrets(
        &self,
        node: &NodeName,
        paths: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        self.stored(node, "read-secret", paths).await
    }

    async fn inspect(&self, node: &NodeName, questions: &Questions) -> Result<Found, NodeError> {
        let packed =
            archive::pack_questions(questions).map_err(|error| misread(node, error.to_string()))?;
        let limits = questions.commands.iter().map(|own| own.command.timeout);
        let call = Call {
            verb: "inspect",
            fence: None,
            arguments: &[],
            stdin: &packed,
            limit: READ_TIMEOUT + Duration::from_secs(limits.map(u64::from).sum()),
        };
        let answer = self.run_verb(node, &call).await?;
        state::found(&answer, questions).map_err(|what| misread(node, what))
    }

    async fn member_state(
        &self,
        node: &NodeName,
        of: &ReleaseComponent,
    ) -> Result<StateReply, NodeError> {
        let state = of.members.as_ref().map(|own| own.state.to_string());
        let state = state.unwrap_or_default();
        let mut arguments = vec![of.name.as_str()];
        arguments.extend(of.units.iter().map(String::as_str));
        let answer = self.read(node, "state", &arguments, state.as_bytes());
        Ok(state::reply(&answer.await?))
    }

    async fn write_record(
        &self,
        node: &NodeName,
        of: &ComponentName,
        (seen, record): (Option<Digest>, &[u8]),
    ) -> Result<(), NodeError> {
        let seen = seen.map_or_else(|| "-".to_owned(), |seen| seen.to_string());
        let arguments = [of.as_str(), &seen];
        self.read(node, "note", &arguments, record).await.map(drop)
    }

    async fn carry_out(&self, step: &MembershipStep, input: &[u8]) -> Result<Vec<u8>, NodeError> {
        let node = &step.node;
        let packed = archive::pack_membership_step(step, input)
            .map_err(|error| misread(node, error.to_string()))?;
        let limits = step.commands.iter().map(|own| u64::from(own.timeout));
        let call = Call {
            verb: "job",
            fence: None,
            arguments: &[],
            stdin: &packed,
            limit: CHANGE_TIMEOUT + Duration::from_secs(limits.sum()),
        };
        let answer = self.run_verb(node, &call).await?;
        Ok(answer.one("printed").and_then(bytes_of).unwrap_or_default())
    }

    async fn claim(&self, fence: &Fence, node: &NodeName) -> Result<Claimed, NodeError> {
        let answer = self.change(node, fence, "claim", &[]).await?;
        let before = state::before(&answer)
            .ok_or_else(|| misread(node, "the line `before` is missing or malformed"))?;
        let state = state::parse(&answer, &mut None).map_err(|what| misread(node, what))?;
        Ok(Claimed { before, state })
    }

    async fn stage(
        &self,
        fence: &Fence,
        token: &str,
        release: &Release,
        turn: &Turn,
    ) -> Result<(), NodeError> {
        let packed = archive::pack(release, turn).map_err(|error| NodeError::Refused {
            node: turn.node.clone(),
            why: error.to_string(),
            drift: Vec::new(),
        })?;
        let arguments = [token];
        let call = Call {
            stdin: &packed,
            limit: STAGE_TIMEOUT,
            ..Call::changing("stage", fence, &arguments)
        };
        self.run_verb(&turn.node, &call).await.map(drop)
    }

    async fn check(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
    ) -> Result<Vec<CheckOutput>, NodeError> {
        let answer = self.change(node, fence, "check", &[token]).await?;
        let outputs = answer.all("check").map(|values| {
            let [index, exit, output] = values else {
                return None;
            };
            Some(CheckOutput {
                index: index.parse().ok()?,
                exit: exit_of(exit),
                output: text_of(output)?,
            })
        });
        outputs
            .collect::<Option<Vec<_>>>()
            .ok_or_else(|| misread(node, "a line `check` is malformed"))
    }

    async fn drain(&self, fence: &Fence, token: &str, node: &NodeName) -> Result<(), NodeError> {
        self.run_actions(node, fence, "drain", &[token]).await
    }

    async fn undrain(&self, fence: &Fence, token: &str, node: &NodeName) -> Result<(), NodeError> {
        self.run_actions(node, fence, "undrain", &[token]).await
    }

    async fn activate(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
        seconds: u32,
    ) -> Result<(), NodeError> {
        let seconds = seconds.to_string();
        let answer = self
            .run_actions(node, fence, "activate", &[token, &seconds])
            .await;
        // The next call must prove that the node accepts new connections.
        self.pool.retire(node).await;
        answer
    }

    async fn extend(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
        seconds: u32,
    ) -> Result<(), NodeError> {
        // Another worker may have activated while this worker's connection was open already.
        self.pool.retire(node).await;
        let seconds = seconds.to_string();
        self.change(node, fence, "extend", &[token, &seconds])
            .await
            .map(drop)
    }

    async fn confirm(&self, fence: &Fence, token: &str, node: &NodeName) -> Result<(), NodeError> {
        self.change(node, fence, "confirm", &[token])
            .await
            .map(drop)
    }

    async fn rollback(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
        reason: &str,
    ) -> Result<(), NodeError> {
        let reason: String = reason
            .chars()
            .filter(|c| !c.is_control())
            .take(500)
            .collect();
        self.run_actions(node, fence, "rollback", &[token, &reason])
            .await
    }

    async fn run(
        &self,
        node: &NodeName,
        script: &str,
        timeout: u32,
    ) -> Result<(Option<i32>, String), NodeError> {
        let seconds = timeout.max(1).to_string();
        let call = Call {
            verb: "run",
            fence: None,
            arguments: &[&seconds],
            stdin: script.as_bytes(),
            limit: Duration::from_secs(u64::from(timeout)) + READ_TIMEOUT,
        };
        let answer = self.run_verb(node, &call).await?;
        match answer.all("exit").next() {
            Some([exit, output]) => Ok((exit_of(exit), text_of(output).unwrap_or_default())),
            _ => Err(misread(node, "the line `exit` is missing or malformed")),
        }
    }
}
