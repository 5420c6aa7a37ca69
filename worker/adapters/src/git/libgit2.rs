//! Process-wide settings of libgit2. Without them, a remote that accepts a connection and then
//! stays silent would block a fetch for ever.

use std::env;
use std::ffi::{CStr, CString};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::sync::Once;

use super::known_hosts;

const CONNECT_TIMEOUT_MS: i32 = 10_000;
/// Limits silence on an open connection, not the length of a transfer.
const SILENCE_TIMEOUT_MS: i32 = 30_000;

const CA_BUNDLE_VARIABLE: &str = "SSL_CERT_FILE";

static SET: Once = Once::new();

/// At its start libgit2 has OpenSSL parse every trusted CA, which takes longer than most commands.
/// Only the environment can prevent that, so call this before the program starts a thread.
#[expect(
    unsafe_code,
    reason = "changes the environment while there is one thread"
)]
pub fn start_without_ca_bundle() {
    let bundle = env::var_os(CA_BUNDLE_VARIABLE);
    // SAFETY: no other thread reads the environment yet.
    unsafe {
        env::set_var(CA_BUNDLE_VARIABLE, "/dev/null");
        libgit2_sys::init();
        match bundle {
            Some(bundle) => env::set_var(CA_BUNDLE_VARIABLE, bundle),
            None => env::remove_var(CA_BUNDLE_VARIABLE),
        }
    }
}

/// Must be called before each HTTPS connection, and after `apply`, in which git2 finds the bundle
/// and sets the variable.
#[expect(
    unsafe_code,
    reason = "a process-global setting; the Once runs it before any HTTPS connection"
)]
pub(super) fn load_ca_bundle() {
    static LOADED: Once = Once::new();
    LOADED.call_once(|| {
        // SAFETY: only HTTPS connections read the CAs, and they wait here.
        if let Some(bundle) = env::var_os(CA_BUNDLE_VARIABLE)
            && let Err(error) = unsafe { git2::opts::set_ssl_cert_file(bundle) }
        {
            tracing::warn!(%error, "cannot read this machine's CA bundle");
        }
    });
}

/// Sets the timeouts, once. Must be called before libgit2 is used.
pub(super) fn apply() {
    apply_with(None);
}

/// The same for a process that fetches into mirrors, which needs a home folder only for the host
/// keys.
pub(super) fn apply_for(mirror: &Path) {
    apply_with(Some(mirror));
}

fn apply_with(mirror: Option<&Path>) {
    SET.call_once(|| {
        // If this fails, libgit2's defaults stay, which are worse but work.
        if let Err(error) = set() {
            tracing::warn!(%error, "libgit2 refused a setting; keeping its default");
        }
        let home = mirror.map(known_hosts::home);
        if let Some(home) = home.and_then(|home| CString::new(home.as_os_str().as_bytes()).ok()) {
            set_home(&home);
        }
    });
}

#[expect(
    unsafe_code,
    reason = "a process-global setting that git2 does not offer; the Once runs it before any other use of libgit2"
)]
fn set_home(home: &CStr) {
    // SAFETY: `set` has initialized libgit2, and libgit2 copies the text. As in `set`, nothing else
    // uses it yet.
    unsafe {
        libgit2_sys::git_libgit2_opts(
            libgit2_sys::GIT_OPT_SET_HOMEDIR as libc::c_int,
            home.as_ptr(),
        );
    }
}

#[expect(
    unsafe_code,
    reason = "process-global settings; the Once runs them before any other use of libgit2"
)]
fn set() -> Result<(), git2::Error> {
    // SAFETY: these write plain globals of libgit2. Every entry of this module calls `apply` first,
    // and the Once makes other threads wait until they are written.
    unsafe {
        git2::opts::set_server_connect_timeout_in_milliseconds(CONNECT_TIMEOUT_MS)?;
        git2::opts::set_server_timeout_in_milliseconds(SILENCE_TIMEOUT_MS)?;
        // Git checks ownership because a foreign repository's configuration can name programs to
        // run. libgit2 runs none, and a bare repository usually belongs to the user `git`.
        git2::opts::set_verify_owner_validation(false)
    }
}
