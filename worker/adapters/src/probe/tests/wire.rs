//! What the HTTP client sends, and how it reads responses that haproxy would not give.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::JoinHandle;
use windlass_engine::regression::{PageAnswer, PageClient, ProbeRequest};
use windlass_model::gate::{HttpLeeway, HttpProbe};

use super::*;

const OK: &str = "HTTP/1.1 200 Fine\r\n";
const CHUNKED: &str = "Transfer-Encoding: chunked\r\n\r\n";
const CHUNKS: &str = "3\r\nhel\r\n2;a=b\r\nlo\r\n0\r\n\r\n";

/// Responds once. The task returns the request.
async fn serve(response: String) -> (SocketAddr, JoinHandle<String>) {
    let listener = tokio::net::TcpListener::bind(local(0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    let serving = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut request = String::new();
        while !request.ends_with("\r\n\r\n") {
            request.push(stream.read_u8().await.unwrap().into());
        }
        let _ = stream.write_all(response.as_bytes()).await;
        request
    });
    (address, serving)
}

async fn find_hello(url: &str, connect: SocketAddr) -> ProbeResult {
    let wanted = HttpProbe {
        leeway: HttpLeeway::default(),
        url: url.to_owned(),
        connect,
        status: vec![200],
        body: Some("hello".to_owned()),
        verify: true,
    };
    probe(None, Probe::Http(wanted)).await
}

#[tokio::test]
async fn a_gate_reads_every_framing_and_refuses_broken_ones() {
    let (long, huge) = ("x".repeat(20_000), "x".repeat(500_000));
    let sized = |length: &str| format!("{OK}Content-Length: {length}\r\n\r\nhello");
    let passing = [
        sized("5"),
        sized("900000") + &huge,
        format!("{OK}\r\nhello"),
        format!("{OK}{CHUNKED}{CHUNKS}"),
        format!("{OK}{CHUNKED}ffffffffffffffff\r\nhello{huge}"),
        format!("{OK}Long: {long}\r\n{CHUNKED}{CHUNKS}"),
        format!("HTTP/1.1 103 Early Hints\r\n\r\n{OK}\r\nhello"),
    ];
    for response in passing {
        let (address, _) = serve(response).await;
        assert_seen(&find_hello("http://a.test/", address).await, true, "200 OK");
    }
    for (response, words) in [
        (sized("4"), "the body lacks"),
        (sized("6"), "end of file"),
        (sized("5, 6"), "invalid content-length"),
        (format!("{OK}{CHUNKED}5\r\nhello\r\n"), "unexpected EOF"),
        (format!("{OK}{CHUNKED}2\r\nhello\r\n"), "Invalid chunk"),
        (format!("{OK}Huge: {huge}\r\n\r\nhello"), "too large"),
        (format!("HTTP/1.1 503 No\r\n{CHUNKED}?"), "503 Service"),
        ("SSH-2.0-OpenSSH".to_owned(), "invalid HTTP version"),
        (String::new(), "closed before message completed"),
    ] {
        let (address, _) = serve(response).await;
        assert_seen(&find_hello("http://a.test/", address).await, false, words);
    }
}

#[tokio::test]
async fn a_gate_sends_all_of_its_url_but_the_fragment() {
    let (address, request) = serve(String::new()).await;
    find_hello("http://me:p%40ss@a.test:81/a b?c=d#e", address).await;
    assert_eq!(
        request.await.unwrap(),
        "GET /a%20b?c=d HTTP/1.1\r\nHost: a.test:81\r\nAuthorization: Basic bWU6cEBzcw==\r\n\
         User-Agent: windlass\r\nAccept: */*\r\n\r\n"
    );
}

#[tokio::test]
async fn a_comparison_keeps_the_path_and_the_chunks_as_they_are() {
    let response = format!("{OK}date: now\r\nLocation: /in?token=1\r\n{CHUNKED}{CHUNKS}");
    let (to, request) = serve(response).await;
    let query = ProbeQuery {
        from: None,
        node: "vps1".parse().unwrap(),
        to,
        request: ProbeRequest::Page {
            url: "http://a.test/x/../y".to_owned(),
            client: PageClient::Slow,
        },
    };
    let page = ProbeAnswer::Page(PageAnswer {
        status: 200,
        location: Some("/in?".to_owned()),
        has_date: true,
        fingerprint: PageAnswer::fingerprint(CHUNKS.as_bytes()),
    });
    let prober = NetProber::new(None).unwrap();
    assert_eq!(prober.observe(&query, PATIENCE).await, page);
    let start = "GET /x/../y HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\nCookie: windlass=xx";
    assert!(request.await.unwrap().starts_with(start));
}
