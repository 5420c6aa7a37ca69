//! Reads a response of HTTP/1, within limits: the server may be broken in any way.

use std::time::Duration;

use reqwest::StatusCode;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, BufReader};
use windlass_engine::probe::{ProbeError, ResponseHead};

use super::tcp::io_error;

const MAX_HEAD: usize = 408 * 1024;
const MAX_HEADERS: usize = 100;
const MAX_CHUNK_LINE: u64 = 16 * 1024;
const HEAD_TOO_LARGE: &str = "message head is too large";

type Incoming = Box<dyn AsyncRead + Send + Unpin>;

/// A response whose body has not been read.
pub(super) struct OpenResponse {
    pub(super) head: ResponseHead,
    framing: Framing,
    reader: BufReader<Incoming>,
}

#[derive(Clone, Copy)]
enum Framing {
    Length(u64),
    Chunked,
    UntilClosed,
}

impl OpenResponse {
    pub(super) async fn read(stream: Incoming) -> Result<Self, ProbeError> {
        let (mut reader, mut received) = (BufReader::new(stream), Vec::new());
        while received.len() < MAX_HEAD {
            let earlier = received.len();
            received.extend_from_slice(reader.fill_buf().await.map_err(io_error)?);
            if received.len() == earlier {
                return Err(closed("connection closed before message completed"));
            }
            let Some((head, length)) = parse_head(&received)? else {
                reader.consume(received.len() - earlier);
                continue;
            };
            reader.consume(length.saturating_sub(earlier));
            // After a status such as 103, another head follows.
            if head.status >= 200 || head.status == 101 {
                let framing = Framing::of(&head)?;
                return Ok(Self {
                    head,
                    framing,
                    reader,
                });
            }
            received.clear();
        }
        Err(malformed(HEAD_TOO_LARGE))
    }

    /// The body's first `most` bytes.
    pub(super) async fn body(&mut self, most: u64) -> Result<Vec<u8>, ProbeError> {
        let mut body = Vec::new();
        match self.framing {
            Framing::Length(length) => self.append_exactly(length.min(most), &mut body).await?,
            Framing::UntilClosed => {
                self.append(most, &mut body).await?;
            }
            Framing::Chunked => loop {
                let (size, room) = (self.chunk_size().await?, most - body.len() as u64);
                self.append_exactly(size.min(room), &mut body).await?;
                if size == 0 || size >= room {
                    break;
                }
                let mut end = Vec::new();
                self.append_exactly(2, &mut end).await?;
                if end != b"\r\n" {
                    return Err(malformed("Invalid chunk body CR"));
                }
            },
        }
        Ok(body)
    }

    /// What arrives of the body in this time. The sizes of chunks stay in it, as in the
    /// fingerprints of stored baselines.
    pub(super) async fn sample(&mut self, most: u64, time: Duration) -> Vec<u8> {
        let length = match self.framing {
            Framing::Length(length) => length.min(most),
            Framing::Chunked | Framing::UntilClosed => most,
        };
        let mut body = Vec::new();
        // A stream has no end, and many servers close TLS without notice.
        let _ = tokio::time::timeout(time, self.append(length, &mut body)).await;
        body
    }

    async fn append(&mut self, most: u64, body: &mut Vec<u8>) -> Result<u64, ProbeError> {
        let length = (&mut self.reader).take(most).read_to_end(body).await;
        Ok(length.map_err(io_error)? as u64)
    }

    async fn append_exactly(&mut self, length: u64, body: &mut Vec<u8>) -> Result<(), ProbeError> {
        if self.append(length, body).await? < length {
            return Err(closed("end of file before message length reached"));
        }
        Ok(())
    }

    async fn chunk_size(&mut self) -> Result<u64, ProbeError> {
        let (mut start, mut line) = ((&mut self.reader).take(MAX_CHUNK_LINE), Vec::new());
        start.read_until(b'\n', &mut line).await.map_err(io_error)?;
        match httparse::parse_chunk_size(&line) {
            Ok(httparse::Status::Partial) => Err(closed("unexpected EOF during chunk size line")),
            Ok(httparse::Status::Complete((_, size)))
                if line.first().is_some_and(u8::is_ascii_hexdigit) =>
            {
                Ok(size)
            }
            _ => Err(malformed("Invalid chunk size line: Invalid Size")),
        }
    }
}

impl Framing {
    /// As RFC 9112 says in section 6.3.
    fn of(head: &ResponseHead) -> Result<Self, ProbeError> {
        let list = |header| head.values(header).flat_map(|value| value.split(','));
        if matches!(head.status, 101 | 204 | 304) {
            return Ok(Self::Length(0));
        }
        match list("transfer-encoding").next_back() {
            Some(last) if last.trim().eq_ignore_ascii_case("chunked") => return Ok(Self::Chunked),
            Some(_) => return Ok(Self::UntilClosed),
            None => {}
        }
        let mut lengths = list("content-length").map(|value| value.trim().parse::<u64>().ok());
        match lengths.next() {
            None => Ok(Self::UntilClosed),
            Some(Some(first)) if lengths.all(|other| other == Some(first)) => {
                Ok(Self::Length(first))
            }
            Some(_) => Err(malformed("invalid content-length parsed")),
        }
    }
}

/// The head and its length, once it is complete.
fn parse_head(received: &[u8]) -> Result<Option<(ResponseHead, usize)>, ProbeError> {
    const BAD_STATUS: &str = "invalid HTTP status-code parsed";
    let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
    let mut parsed = httparse::Response::new(&mut headers);
    let length = match parsed.parse(received) {
        Ok(httparse::Status::Complete(length)) => length,
        Ok(httparse::Status::Partial) => return Ok(None),
        Err(httparse::Error::Version) => return Err(malformed("invalid HTTP version parsed")),
        Err(httparse::Error::Status) => return Err(malformed(BAD_STATUS)),
        Err(httparse::Error::TooManyHeaders) => return Err(malformed(HEAD_TOO_LARGE)),
        Err(_) => return Err(malformed("invalid HTTP header parsed")),
    };
    let status =
        StatusCode::from_u16(parsed.code.unwrap_or(0)).map_err(|_| malformed(BAD_STATUS))?;
    let headers = parsed.headers.iter().map(|header| {
        let value = String::from_utf8_lossy(header.value);
        (header.name.to_owned(), value.into_owned())
    });
    let head = ResponseHead {
        status: status.as_u16(),
        reason: status.canonical_reason().unwrap_or_default(),
        headers: headers.collect(),
    };
    if parsed.version == Some(0) && head.values("transfer-encoding").next().is_some() {
        return Err(malformed("unexpected transfer-encoding parsed"));
    }
    Ok(Some((head, length)))
}

fn malformed(why: &str) -> ProbeError {
    ProbeError::BadResponse(why.to_owned())
}

fn closed(detail: &str) -> ProbeError {
    let detail = Some(detail.to_owned());
    ProbeError::Closed { detail }
}
