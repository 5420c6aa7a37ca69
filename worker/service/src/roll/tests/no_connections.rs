//! What the fake nodes of rolls, deploys and membership checks have in common.

/// The methods of `NodeWriter` that concern SSH connections, for nodes in memory, which have none.
macro_rules! no_connections {
    () => {
        fn jumped(&self, _: std::net::IpAddr) -> Option<&windlass_model::model::JumpedAddress> {
            None
        }

        async fn log_in(&self, _: &NodeName) {}

        async fn disconnect(&self, _: &NodeName) {}

        async fn feed(
            &self,
            _: &NodeName,
            _: &str,
            _: &[&str],
            _: Option<std::fs::File>,
        ) -> std::io::Result<String> {
            Err(std::io::ErrorKind::Unsupported.into())
        }

        async fn connect(
            &self,
            name: &NodeName,
            _: std::net::SocketAddr,
        ) -> Result<tokio::io::DuplexStream, String> {
            Err(format!("{name} relays no connections"))
        }
    };
}

pub(crate) use no_connections;
