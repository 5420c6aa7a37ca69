//! Sends a request to exactly one address, whatever DNS answers and whatever proxy this machine's
//! environment names, and follows no redirect. It writes HTTP itself, because no client library
//! pauses within the head of a request.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _};
use windlass_engine::probe::ProbeError;

use super::http_response::OpenResponse;
use super::tcp;
use super::tls::TlsClient;

pub(super) struct PageRequest<'a> {
    pub(super) to: SocketAddr,
    pub(super) tls: Option<TlsClient>,
    pub(super) host: &'a str,
    /// With the query.
    pub(super) path: String,
    pub(super) headers: Vec<(&'static str, String)>,
    /// After the `Host` header.
    pub(super) pause: Duration,
}

trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

impl PageRequest<'_> {
    pub(super) async fn send(mut self) -> Result<OpenResponse, ProbeError> {
        let stream = tcp::connect(self.to).await?;
        stream.set_nodelay(true).map_err(tcp::io_error)?;
        let mut stream: Box<dyn Transport> = match self.tls.take() {
            Some(tls) => Box::new(tls.handshake(stream).await?),
            None => Box::new(stream),
        };
        self.write(&mut stream).await.map_err(tcp::io_error)?;
        OpenResponse::read(Box::new(stream)).await
    }

    async fn write(&self, stream: &mut Box<dyn Transport>) -> std::io::Result<()> {
        let mut head = format!("GET {} HTTP/1.1\r\nHost: {}\r\n", self.path, self.host);
        if !self.pause.is_zero() {
            stream.write_all(head.as_bytes()).await?;
            stream.flush().await?;
            head.clear();
            tokio::time::sleep(self.pause).await;
        }
        for (name, value) in &self.headers {
            head += &format!("{name}: {value}\r\n");
        }
        head += "User-Agent: windlass\r\nAccept: */*\r\n\r\n";
        stream.write_all(head.as_bytes()).await?;
        stream.flush().await
    }
}
