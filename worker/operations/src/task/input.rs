//! Standard input for a task that may run on several nodes. What one node was sent is kept, so that
//! the next node gets the input from its beginning.

use std::io::{ErrorKind, Read as _};

use tokio::io::AsyncWriteExt as _;
use tokio::process::ChildStdin;
use tokio::sync::mpsc;

/// Far more than SSH buffers for a task that reads nothing.
const MOST_KEPT: usize = 64 * 1024 * 1024;
pub(super) const CHUNK: usize = 64 * 1024;

pub(super) type Chunk = std::io::Result<Vec<u8>>;

#[derive(Default)]
pub(super) struct ReplayedInput {
    /// `None` until the first task starts, because a question may need the terminal before.
    chunks: Option<mpsc::Receiver<Chunk>>,
    kept: Vec<u8>,
    overflowed: bool,
    /// Whether a command runs the task as one of its steps, without the owner's input.
    pub(super) is_of_step: bool,
}

impl ReplayedInput {
    /// Takes the place of standard input, and ends when the sender is dropped.
    pub(super) fn channel() -> (mpsc::Sender<Chunk>, Self) {
        let (sender, receiver) = mpsc::channel(1);
        let input = Self {
            chunks: Some(receiver),
            is_of_step: true,
            ..Self::default()
        };
        (sender, input)
    }

    pub(super) fn of_bytes(bytes: &[u8]) -> Self {
        let (_, mut input) = Self::channel();
        input.kept = bytes.to_vec();
        input
    }

    pub(super) fn can_replay(&self) -> bool {
        !self.overflowed
    }

    /// Writes all input to the pipe. Returns only if the input cannot be read, and then with the
    /// pipe still open: the task must not take a part for the whole.
    pub(super) async fn feed(&mut self, pipe: &mut Option<ChildStdin>) -> std::io::Error {
        if let Some(open) = pipe
            && let Err(error) = self.copy(open).await
        {
            return error;
        }
        *pipe = None;
        std::future::pending().await
    }

    /// A task may end without reading, so a failed write is no error.
    async fn copy(&mut self, pipe: &mut ChildStdin) -> std::io::Result<()> {
        let chunks = self.chunks.get_or_insert_with(read_in_background);
        let mut written = pipe.write_all(&self.kept).await;
        while written.is_ok()
            && let Some(chunk) = chunks.recv().await
        {
            let chunk = chunk?;
            self.overflowed |= self.kept.len() + chunk.len() > MOST_KEPT;
            if !self.overflowed {
                self.kept.extend_from_slice(&chunk);
            }
            written = pipe.write_all(&chunk).await;
        }
        Ok(())
    }
}

/// Not on a thread of the runtime, which would wait for the read when the program ends.
fn read_in_background() -> mpsc::Receiver<Chunk> {
    let (sender, receiver) = mpsc::channel(1);
    std::thread::spawn(move || {
        let mut buffer = vec![0; CHUNK];
        loop {
            let chunk = match std::io::stdin().read(&mut buffer) {
                Ok(0) => return,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                read => read.map(|length| buffer[..length].to_vec()),
            };
            if sender.blocking_send(chunk).is_err() {
                return;
            }
        }
    });
    receiver
}
