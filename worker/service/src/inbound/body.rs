//! Reads the body of a request that is not authenticated yet: bounded in size, in time, and in how
//! many large ones are read at once.

use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::StatusCode;
use futures_util::StreamExt as _;
use tokio::sync::Semaphore;

/// How long a sender may take for its body.
const DEADLINE: Duration = Duration::from_secs(10);
/// Up to this size the limit on connections bounds the memory well enough. Such bodies need no
/// permit, so slow senders cannot keep them out.
const SMALL_BYTES: usize = 64 * 1024;
const MAX_LARGE_BODIES: usize = 8;

/// Status and text for the sender.
pub(super) type Reply = (StatusCode, String);

/// Reads bodies of at most `most` bytes.
#[derive(Debug)]
pub(super) struct Reader {
    most: usize,
    large: Semaphore,
}

impl Reader {
    pub(super) fn new(most: usize) -> Self {
        Self {
            most,
            large: Semaphore::new(MAX_LARGE_BODIES),
        }
    }

    pub(super) async fn read(&self, body: Body) -> Result<Bytes, Reply> {
        tokio::time::timeout(DEADLINE, self.collect(body))
            .await
            .map_err(|_| refuse(StatusCode::REQUEST_TIMEOUT, "the body took too long"))?
    }

    async fn collect(&self, body: Body) -> Result<Bytes, Reply> {
        let mut chunks = body.into_data_stream();
        let mut bytes: Vec<u8> = Vec::new();
        let mut permit = None;
        while let Some(chunk) = chunks.next().await {
            let Some(chunk) = chunk.ok().filter(|it| bytes.len() + it.len() <= self.most) else {
                let words = format!("the body ended early or has more than {} bytes", self.most);
                return Err(refuse(StatusCode::PAYLOAD_TOO_LARGE, &words));
            };
            if permit.is_none() && bytes.len() + chunk.len() > SMALL_BYTES {
                let busy = |_| refuse(StatusCode::TOO_MANY_REQUESTS, "too many requests at once");
                permit = Some(self.large.try_acquire().map_err(busy)?);
            }
            bytes.extend_from_slice(&chunk);
        }
        Ok(Bytes::from(bytes))
    }
}

pub(super) fn refuse(status: StatusCode, words: &str) -> Reply {
    (status, format!("{words}\n"))
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt as _, stream};

    use super::*;

    fn stalled_after(bytes: usize) -> Body {
        let first = stream::iter([Ok::<_, std::io::Error>(vec![0_u8; bytes])]);
        Body::from_stream(first.chain(stream::pending()))
    }

    #[tokio::test]
    async fn stalled_bodies_keep_out_only_large_ones() {
        const LARGE: usize = SMALL_BYTES + 1;
        let reader = Reader::new(LARGE);
        let mut stalled = Vec::new();
        for bytes in [1; 100].into_iter().chain([LARGE; MAX_LARGE_BODIES]) {
            let mut reading = Box::pin(reader.read(stalled_after(bytes)));
            assert!(reading.as_mut().now_or_never().is_none());
            stalled.push(reading);
        }
        let read = |bytes: usize| reader.read(Body::from(vec![0_u8; bytes]));
        assert_eq!(read(SMALL_BYTES).await.unwrap().len(), SMALL_BYTES);
        assert_eq!(
            read(LARGE).await.unwrap_err().0,
            StatusCode::TOO_MANY_REQUESTS
        );
        drop(stalled);
        assert_eq!(read(LARGE).await.unwrap().len(), LARGE);
    }
}
