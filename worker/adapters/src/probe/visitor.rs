//! Requests a page as different visitors would. It writes HTTP itself, because no client library
//! pauses within the head of a request.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::try_join_all;
use rustls::pki_types::ServerName;
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use windlass_engine::regression::{PageAnswer, PageClient};

use super::trust::Current;
use super::{tcp, tls};

/// A lost packet on a mobile network costs about as much.
const PAUSE: Duration = Duration::from_millis(500);
const COOKIE_BYTES: usize = 3000;
const IDLE_CONNECTIONS: usize = 5;
const MAX_RESPONSE: u64 = 128 * 1024;

pub(super) async fn visit(
    to: SocketAddr,
    url: &str,
    client: PageClient,
    trust: &Current,
    limit: Duration,
) -> Result<PageAnswer, String> {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let (host, path) = rest.split_once('/').unwrap_or_default();
    let start = format!("GET /{path} HTTP/1.1\r\nHost: {host}\r\n");
    let visiting = async {
        let idle = if client == PageClient::Parallel {
            IDLE_CONNECTIONS
        } else {
            0
        };
        let _idle = try_join_all((0..idle).map(|_| TcpStream::connect(to))).await?;
        let stream = TcpStream::connect(to).await?;
        stream.set_nodelay(true)?;
        if scheme != "https" {
            return exchange(stream, &start, client).await;
        }
        let server = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let connector = TlsConnector::from(trust.verified.clone());
        exchange(connector.connect(server, stream).await?, &start, client).await
    };
    let pause = if client == PageClient::Slow {
        PAUSE
    } else {
        Duration::ZERO
    };
    timeout(limit + pause, Box::pin(visiting))
        .await
        .map_err(|_| tcp::no_answer(limit))?
        .map_err(|error| tls::handshake(&error))
}

async fn exchange(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    start: &str,
    client: PageClient,
) -> io::Result<PageAnswer> {
    stream.write_all(start.as_bytes()).await?;
    let header = match client {
        PageClient::Slow => {
            stream.flush().await?;
            sleep(PAUSE).await;
            format!("Cookie: windlass={}\r\n", "x".repeat(COOKIE_BYTES))
        }
        PageClient::Claiming(address) => format!("X-Forwarded-For: {address}\r\n"),
        PageClient::Plain | PageClient::Parallel => String::new(),
    };
    let rest = format!("{header}User-Agent: windlass\r\nAccept: */*\r\nConnection: close\r\n\r\n");
    stream.write_all(rest.as_bytes()).await?;
    stream.flush().await?;
    response(stream).await
}

async fn response(stream: impl AsyncRead + Unpin) -> io::Result<PageAnswer> {
    let mut reader = BufReader::new(stream.take(MAX_RESPONSE));
    let mut page = PageAnswer::default();
    let mut length = PageAnswer::COMPARED_BYTES as u64;
    loop {
        let mut line = Vec::new();
        if reader.read_until(b'\n', &mut line).await? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        let line = String::from_utf8_lossy(&line);
        let (name, value) = line.split_once([':', ' ']).unwrap_or_default();
        let value = value.split_whitespace().next().unwrap_or_default();
        match name.to_ascii_lowercase().as_str() {
            // After a status such as 103, another head follows.
            "" if page.status >= 200 => break,
            "http/1.1" | "http/1.0" => page.status = value.parse().map_err(io::Error::other)?,
            "content-length" => length = length.min(value.parse().unwrap_or(length)),
            "date" => page.has_date = true,
            "location" => {
                page.location = value
                    .split_inclusive(['?', ';', '#'])
                    .next()
                    .map(str::to_owned)
            }
            _ => {}
        }
    }
    let mut body = Vec::new();
    // A stream has no end, and many servers close TLS without notice.
    let _ = timeout(PAUSE, reader.take(length).read_to_end(&mut body)).await;
    page.fingerprint = PageAnswer::fingerprint(&body);
    Ok(page)
}
