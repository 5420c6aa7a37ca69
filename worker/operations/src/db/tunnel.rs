//! `windlass db tunnel`: a local port for a database's GUI. Each connection finds the database anew,
//! so a client that reconnects follows a failover, or a container that has been replaced.

use std::cell::RefCell;
use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use serde::Deserialize;
use tokio::net::{TcpListener, TcpStream};
use windlass_adapters::node::Nodes;
use windlass_engine::members::Machines;
use windlass_report::report::escape::{clean, clean_lines};

use super::DatabaseChoice;
use crate::checkout::Checkout;
use crate::task::{TaskOptions, TaskStream, cancel_on_signals, candidates};

/// sshd allows ten sessions for a login, and starting a task needs a second one.
const CONNECTIONS_PER_LOGIN: usize = 4;

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Engine {
    Postgresql,
    Mariadb,
}

/// The first line of the task `connect`.
#[derive(Deserialize)]
struct Endpoint {
    engine: Engine,
    database: String,
    user: String,
    password: String,
}

impl Endpoint {
    /// Not the usual ports, so that a development tool does not reach production by mistake.
    fn default_port(&self) -> u16 {
        match self.engine {
            Engine::Postgresql => 15432,
            Engine::Mariadb => 13306,
        }
    }

    fn settings(&self, port: u16, shows_password: bool) -> String {
        let server = match self.engine {
            Engine::Postgresql => "PostgreSQL",
            Engine::Mariadb => "MariaDB or MySQL",
        };
        let password = match shows_password {
            true => clean(&self.password),
            false => "(--show-password prints it)".to_owned(),
        };
        format!(
            "Server:    {server}\nHost:      127.0.0.1\nPort:      {port}\nDatabase:  {}\nUser:      {}\nPassword:  {password}\n",
            clean(&self.database),
            clean(&self.user)
        )
    }
}

struct Tunnel<'a> {
    session: &'a Checkout,
    options: TaskOptions,
    lacking: String,
    /// The node that worked last comes first, so that one that is down delays only one connection.
    machines: RefCell<Machines>,
}

impl Tunnel<'_> {
    async fn open(&self, nodes: &Arc<Nodes>) -> Result<TaskStream> {
        let machines = self.machines.borrow().clone();
        let opening =
            TaskStream::open(self.session, nodes, &machines, &self.options, &self.lacking);
        let stream = Box::pin(opening).await?;
        let order = &mut self.machines.borrow_mut().order;
        order.sort_by_key(|node| *node != stream.node);
        Ok(stream)
    }

    async fn serve(&self, mut client: TcpStream, nodes: Arc<Nodes>) {
        let mut stream = match self.open(&nodes).await {
            Ok(stream) => stream,
            Err(error) => {
                let text = format!("A connection failed: {error:#}");
                return self.session.console().error(&clean_lines(&text));
            }
        };
        drop(client.set_nodelay(true));
        let (mut from_client, mut to_client) = client.split();
        tokio::select! {
            _ = tokio::io::copy(&mut from_client, &mut stream.input) => {}
            _ = tokio::io::copy_buf(&mut stream.output, &mut to_client) => {}
            () = self.session.cancel.cancelled() => {}
        }
        // First, because the node may be down.
        drop(client);
        stream.close().await;
    }
}

/// Runs until it is interrupted. Port 0 chooses a free one.
#[tokio::main]
pub async fn run(
    session: &Checkout,
    choice: &DatabaseChoice,
    port: Option<u16>,
    shows_password: bool,
) -> Result<()> {
    let (model, options) = choice.task(session, "connect")?;
    let tunnel = Tunnel {
        session,
        options,
        lacking: choice.unreachable(),
        machines: RefCell::new(candidates(&model, choice.node.as_ref())?),
    };
    cancel_on_signals(session)?;
    let mut logins = vec![session.nodes(&model)?];
    let first = tunnel.open(&logins[0]).await?;
    let endpoint = serde_json::from_str::<Endpoint>(&first.header).ok();
    first.close().await;
    let endpoint = endpoint.context("the node's answer cannot be read")?;

    let port = port.unwrap_or_else(|| endpoint.default_port());
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
    let listener =
        listener.with_context(|| format!("cannot listen on port {port}: give another --port"))?;
    let console = session.console();
    console.text(&endpoint.settings(listener.local_addr()?.port(), shows_password));
    console.note("This is the live database. Ctrl-C closes the tunnel.");

    let mut connections = FuturesUnordered::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let has_room = |nodes: &&Arc<Nodes>| Arc::strong_count(nodes) <= 2 * CONNECTIONS_PER_LOGIN;
                let nodes = match logins.iter().find(has_room) {
                    Some(nodes) => Arc::clone(nodes),
                    None => Arc::clone(logins.push_mut(session.nodes(&model)?)),
                };
                connections.push(Box::pin(tunnel.serve(accepted?.0, nodes)));
            }
            Some(()) = connections.next() => {}
            () = session.cancel.cancelled() => break,
        }
    }
    connections.count().await;
    Ok(())
}
