//! Owns an OpenSSH master and ends it through its control socket. `openssh` would start an `ssh` for
//! that and wait for it, in every turn and for each node at the end of a command.

use std::io::{self, Write as _};
use std::ops::Deref;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use openssh::Session;

/// Two messages of OpenSSH's PROTOCOL.mux: length, type and one number each.
const HELLO: [u32; 3] = [8, 0x0000_0001, 4];
const TERMINATE: [u32; 3] = [8, 0x1000_0005, 0];
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Master(Session);

impl Master {
    pub(super) fn new(session: Session) -> Self {
        let (socket, log) = session.detach();
        Self(Session::resume(socket, log))
    }

    fn terminate(&self) -> io::Result<()> {
        let mut control = UnixStream::connect(self.0.control_socket())?;
        control.set_read_timeout(Some(EXIT_TIMEOUT))?;
        let numbers = HELLO.into_iter().chain(TERMINATE);
        control.write_all(&Vec::from_iter(numbers.flat_map(u32::to_be_bytes)))?;
        // The master ignores a client that has left.
        io::copy(&mut control, &mut io::sink()).map(drop)
    }
}

impl Deref for Master {
    type Target = Session;

    fn deref(&self) -> &Session {
        &self.0
    }
}

impl Drop for Master {
    fn drop(&mut self) {
        // If this fails, the master is gone already or ends when it is idle.
        let _ = self.terminate();
        if let Some(dir) = self.0.control_socket().parent() {
            let _ = std::fs::remove_dir_all(dir);
        }
    }
}
