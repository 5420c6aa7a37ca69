//! What a connection, a TLS handshake and an HTTP request show.

#[derive(Debug, Clone, Copy)]
pub struct OpenPort {
    /// The connection went to an address of the same machine. A loopback address does not count:
    /// whoever probes it means a local client.
    pub bypassed_firewall: bool,
}

#[derive(Debug, Clone)]
pub struct VerifiedCertificate {
    /// In hexadecimal digits.
    pub serial: String,
    /// `None` for an ordered certificate that has expired during the roll.
    pub days_left: Option<i64>,
}

/// Not `Debug`, because headers may hold a session's cookie.
pub struct ResponseHead {
    pub status: u16,
    /// The standard's phrase for the status, not the server's.
    pub reason: &'static str,
    pub headers: Vec<(String, String)>,
}

impl ResponseHead {
    pub fn values(&self, header: &'static str) -> impl DoubleEndedIterator<Item = &str> {
        self.headers
            .iter()
            .filter(move |(name, _)| name.eq_ignore_ascii_case(header))
            .map(|(_, value)| value.as_str())
    }
}
