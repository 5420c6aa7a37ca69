//! An HTTP server that records requests, and answers as a test says.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::Instant;

use parking_lot::Mutex;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::Value;

use crate::daemon::fixture::wait;

#[derive(Debug, Clone)]
pub(super) struct Request {
    /// Method and path.
    pub(super) line: String,
    pub(super) headers: BTreeMap<String, String>,
    pub(super) body: String,
    pub(super) at: Instant,
}

impl Request {
    pub(super) fn json(&self) -> Value {
        assert_eq!(self.headers["content-type"], "application/json");
        serde_json::from_str(&self.body).unwrap()
    }
}

/// The status with further headers, and the body. An empty status: it never answers.
pub(super) type Answer = (&'static str, String);

pub(super) fn answer(status: &'static str, body: &str) -> Answer {
    (status, body.to_owned())
}

pub(super) struct Receiver {
    pub(super) url: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl Receiver {
    pub(super) fn accepting() -> Self {
        Self::start(None, |_, _| answer("200 OK", "{}"))
    }

    /// `tls`: a folder with `server.pem` and `server.key`. `answers` gets the number of earlier
    /// requests.
    pub(super) fn start(
        tls: Option<&Path>,
        answers: impl Fn(usize, &Request) -> Answer + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let scheme = if tls.is_some() { "https" } else { "http" };
        let url = format!("{scheme}://{}", listener.local_addr().unwrap());
        let (tls, requests) = (tls.map(server_config), Arc::new(Mutex::new(Vec::new())));
        let seen = Arc::clone(&requests);
        let handle = Arc::new(move |request: Request| {
            let mut seen = seen.lock();
            seen.push(request.clone());
            answers(seen.len() - 1, &request)
        });
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let (tls, handle) = (tls.clone(), Arc::clone(&handle));
                thread::spawn(move || match tls.map(ServerConnection::new) {
                    Some(tls) => serve(StreamOwned::new(tls.unwrap(), stream), &*handle),
                    None => serve(stream, &*handle),
                });
            }
        });
        Self { url, requests }
    }

    pub(super) fn requests(&self) -> Vec<Request> {
        self.requests.lock().clone()
    }

    pub(super) fn wait_for(&self, count: usize) -> Vec<Request> {
        wait(&format!("request {count}"), || {
            self.requests().len() >= count
        });
        self.requests()
    }
}

fn server_config(dir: &Path) -> Arc<ServerConfig> {
    let chain = vec![CertificateDer::from_pem_file(dir.join("server.pem")).unwrap()];
    let key = PrivateKeyDer::from_pem_file(dir.join("server.key")).unwrap();
    let provider = Arc::new(windlass_adapters::tls_client::crypto_provider());
    let builder = ServerConfig::builder_with_provider(provider);
    let builder = builder.with_safe_default_protocol_versions().unwrap();
    Arc::new(
        builder
            .with_no_client_auth()
            .with_single_cert(chain, key)
            .unwrap(),
    )
}

fn serve(stream: impl Read + Write, handle: &dyn Fn(Request) -> Answer) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let lines = stream.by_ref().lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let Some((line, headers)) = head.split_first() else {
        return Ok(());
    };
    let headers = headers.iter().filter_map(|line| line.split_once(": "));
    let headers = headers.map(|(name, value)| (name.to_lowercase(), value.to_owned()));
    let headers: BTreeMap<_, _> = headers.collect();
    let mut body = vec![
        0;
        headers
            .get("content-length")
            .map_or(0, |own| own.parse().unwrap())
    ];
    stream.read_exact(&mut body)?;
    let (status, body) = handle(Request {
        line: line.trim_end_matches(" HTTP/1.1").to_owned(),
        headers,
        body: String::from_utf8(body).unwrap(),
        at: Instant::now(),
    });
    if status.is_empty() {
        return stream.read_to_end(&mut Vec::new()).map(drop);
    }
    let (length, stream) = (body.len(), stream.get_mut());
    write!(
        stream,
        "HTTP/1.1 {status}\r\nContent-Length: {length}\r\n\r\n{body}"
    )?;
    stream.flush()
}
