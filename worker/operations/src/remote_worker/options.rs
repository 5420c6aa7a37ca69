//! What the owner has chosen for a worker's installation.

use std::path::PathBuf;

use crate::setup::host_key::HostKeyTrust;

pub struct InstallOptions {
    /// Nodes, or `USER@HOST`. Empty: the installed workers, else the first node.
    pub machines: Vec<String>,
    /// `None`: a bare repository on the worker's machine.
    pub repository: Option<String>,
    pub token_file: Option<PathBuf>,
    pub repository_host_key: Vec<String>,
    pub acme_directory: Option<String>,
    pub acme_resolver: Option<String>,
    pub no_acme: bool,
    /// A program, a release's tarball, or a folder of release files. `None`: this program.
    pub program: Option<PathBuf>,
    pub yes: bool,
    pub trust: HostKeyTrust,
}
