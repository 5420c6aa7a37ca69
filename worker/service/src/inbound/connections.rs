//! Accepts connections and passes each to the router, within limits: a client that sends a header
//! byte by byte or without end, or opens many silent connections, must not keep out the webhooks of
//! others.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use futures_util::FutureExt as _;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::GracefulShutdown;
use hyper_util::service::TowerToHyperService;
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// Request line and headers together. Forges send less than 4 KiB.
const MAX_HEADER_BYTES: usize = 16 * 1024;
const MAX_HEADERS: usize = 64;
/// Also how long a connection may be kept open between two requests.
const HEADER_TIME: Duration = Duration::from_secs(15);
pub(super) const MAX_CONNECTIONS: usize = 256;
/// For so long after it opens or sends a request, a connection is not closed for a new one.
const EVICTION_GRACE: Duration = Duration::from_secs(1);
const FULL_RETRY: Duration = Duration::from_millis(20);
/// How long running requests may still take when the worker stops.
const LAST_ANSWERS: Duration = Duration::from_secs(5);
/// The pause after a failure: if the process has no more file descriptors, one must become free.
const BREATH: Duration = Duration::from_secs(1);

/// An extension of each request: its connection.
#[derive(Debug, Clone)]
pub(super) struct Accepted {
    pub(super) peer: IpAddr,
    /// The worker's own.
    pub(super) port: Option<u16>,
    /// Cancelled when the worker stops.
    pub(super) stop: CancellationToken,
}

/// In the order of eviction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    Idle(Instant),
    Responding(Instant),
}

struct OpenConnection {
    activity: Arc<Mutex<Activity>>,
    task: JoinHandle<()>,
}

/// At the limit, closes the oldest idle connection, or else the oldest request. Meanwhile further
/// ones wait in the kernel's queue.
async fn make_room(connections: &mut Vec<OpenConnection>) {
    loop {
        connections.retain(|connection| !connection.task.is_finished());
        if connections.len() < MAX_CONNECTIONS {
            return;
        }
        let oldest = connections
            .iter()
            .enumerate()
            .map(|(index, connection)| (*connection.activity.lock(), index))
            .min();
        match oldest {
            Some((Activity::Idle(since) | Activity::Responding(since), index))
                if since.elapsed() >= EVICTION_GRACE =>
            {
                connections.swap_remove(index).task.abort();
            }
            _ => tokio::time::sleep(FULL_RETRY).await,
        }
    }
}

/// Serves until `stop`.
pub(crate) async fn serve(listener: TcpListener, router: Router, stop: CancellationToken) {
    let mut connections = Vec::new();
    let open = GracefulShutdown::new();
    loop {
        let next = async {
            let accepted = accept(&listener).await;
            make_room(&mut connections).await;
            accepted
        };
        let (stream, peer) = tokio::select! {
            () = stop.cancelled() => break,
            next = next => next,
        };
        let accepted = Accepted {
            peer: peer.ip().to_canonical(),
            port: stream.local_addr().ok().map(|own| own.port()),
            stop: stop.clone(),
        };
        let router = TowerToHyperService::new(router.clone());
        let activity = Arc::new(Mutex::new(Activity::Idle(Instant::now())));
        let shared = Arc::clone(&activity);
        let service = service_fn(move |mut request: Request<Incoming>| {
            *shared.lock() = Activity::Responding(Instant::now());
            request.extensions_mut().insert(accepted.clone());
            let shared = Arc::clone(&shared);
            router
                .call(request)
                .inspect(move |_| *shared.lock() = Activity::Idle(Instant::now()))
        });
        let connection = http1().serve_connection(TokioIo::new(stream), service);
        let connection = open.watch(connection);
        let task = tokio::spawn(async move {
            if let Err(error) = connection.await {
                tracing::debug!(%error, "connection failed");
            }
        });
        connections.push(OpenConnection { activity, task });
    }
    drop(listener);
    _ = tokio::time::timeout(LAST_ANSWERS, open.shutdown()).await;
}

fn http1() -> http1::Builder {
    let mut builder = http1::Builder::new();
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(HEADER_TIME)
        .max_header_size(MAX_HEADER_BYTES)
        .max_headers(MAX_HEADERS);
    builder
}

async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok(accepted) => return accepted,
            Err(error) if is_of_the_client(&error) => {}
            Err(error) => {
                tracing::error!(%error, "cannot accept a connection");
                tokio::time::sleep(BREATH).await;
            }
        }
    }
}

fn is_of_the_client(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::ConnectionAborted | ErrorKind::ConnectionReset | ErrorKind::ConnectionRefused
    )
}

#[cfg(test)]
mod tests {
    use axum::routing::get;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    struct Server {
        address: SocketAddr,
        stop: CancellationToken,
        serving: JoinHandle<()>,
    }

    async fn server() -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let stop = CancellationToken::new();
        let router = Router::new().route("/", get(|| async { "hello" }));
        let serving = tokio::spawn(serve(listener, router, stop.clone()));
        Server {
            address,
            stop,
            serving,
        }
    }

    impl Server {
        async fn connect(&self) -> TcpStream {
            TcpStream::connect(self.address).await.unwrap()
        }

        /// What the server sends until it closes.
        async fn ask(&self, request: &str) -> String {
            let mut stream = self.connect().await;
            // It may close before it has read everything.
            _ = stream.write_all(request.as_bytes()).await;
            rest(stream).await
        }
    }

    async fn rest(mut stream: TcpStream) -> String {
        let mut response = Vec::new();
        _ = stream.read_to_end(&mut response).await;
        String::from_utf8(response).unwrap()
    }

    fn request(more: &str) -> String {
        format!("GET / HTTP/1.1\r\nhost: worker\r\nconnection: close\r\n{more}\r\n")
    }

    #[tokio::test]
    async fn what_is_within_the_limits_is_answered() {
        let server = server().await;
        let long = format!("x-long: {}\r\n", "a".repeat(MAX_HEADER_BYTES / 2));
        let response = server.ask(&request(&long)).await;
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }

    #[tokio::test]
    async fn headers_that_are_too_long_or_too_many_are_refused() {
        let server = server().await;
        let long = format!("x-long: {}\r\n", "a".repeat(MAX_HEADER_BYTES));
        let many: String = (0..=MAX_HEADERS).map(|n| format!("x-{n}: a\r\n")).collect();
        for more in [long, many] {
            let response = server.ask(&request(&more)).await;
            assert!(response.starts_with("HTTP/1.1 431"), "{response}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn who_never_ends_a_header_is_cut_off() {
        let server = server().await;
        let mut stream = server.connect().await;
        stream.write_all(b"GET / HTTP/1.1\r\nhost: ").await.unwrap();
        assert_eq!(rest(stream).await, "");
    }

    #[tokio::test]
    async fn the_oldest_idle_connection_makes_room() {
        let server = server().await;
        let oldest = server.connect().await;
        let mut idle = Vec::new();
        for _ in 0..MAX_CONNECTIONS {
            idle.push(server.connect().await);
            // Lets the server accept it, so that the kernel's queue never overflows.
            tokio::task::yield_now().await;
        }
        let both = async { (server.ask(&request("")).await, rest(oldest).await) };
        let (response, _) = tokio::time::timeout(HEADER_TIME / 2, both).await.unwrap();
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_running_request_outlasts_younger_idle_connections() {
        let open = |activity| OpenConnection {
            activity: Arc::new(Mutex::new(activity)),
            task: tokio::spawn(std::future::pending()),
        };
        let mut all = vec![open(Activity::Responding(Instant::now()))];
        tokio::time::advance(EVICTION_GRACE).await;
        all.resize_with(MAX_CONNECTIONS, || open(Activity::Idle(Instant::now())));
        make_room(&mut all).await;
        assert_eq!(all.len(), MAX_CONNECTIONS - 1);
        assert!(matches!(*all[0].activity.lock(), Activity::Responding(_)));
    }

    #[tokio::test]
    async fn a_stop_waits_for_no_silent_connection() {
        let server = server().await;
        let _silent = server.connect().await;
        let _answered = server.ask(&request("")).await;
        server.stop.cancel();
        let ended = tokio::time::timeout(Duration::from_secs(30), server.serving).await;
        ended.unwrap().unwrap();
    }
}
