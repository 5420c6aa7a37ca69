//! A connection that ends when it is dropped. lapin's own stays open after an interrupted
//! subscription, whose consumer would then hold a lock or take messages for ever.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use lapin::Connection;
use tokio::runtime::Handle;

const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct OwnedConnection {
    connection: Arc<Connection>,
    runtime: Handle,
}

impl OwnedConnection {
    pub(super) fn new(connection: Connection) -> Self {
        Self {
            connection: Arc::new(connection),
            runtime: Handle::current(),
        }
    }
}

impl Deref for OwnedConnection {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.connection
    }
}

impl Drop for OwnedConnection {
    fn drop(&mut self) {
        let connection = Arc::clone(&self.connection);
        self.runtime.spawn(async move {
            // It may be closed or lost already.
            let _ = tokio::time::timeout(CLOSE_TIMEOUT, connection.close(200, "done".into())).await;
        });
    }
}
