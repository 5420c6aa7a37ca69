//! Starts the rendered HAProxy of vps1, unchanged, in namespaces of its own. A second HAProxy plays
//! the applications, and a `named` knows the target that is a name.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use tempfile::TempDir;
use windlass_model::release::Bundle;
use windlass_tests::lab::wait_until;

pub(crate) const OFFICE: &str = "198.51.100.7";
pub(crate) const STRANGER: &str = "203.0.113.99";
const SOON: Duration = Duration::from_secs(60);

/// The shell is the first process of its PID namespace: all end with it.
const START: &str = r#"
set -e
ip link set lo up
for address in "$@"; do ip address add "$address" dev lo; done
mount -t tmpfs none /run
mkdir /run/haproxy
mount --bind etc/haproxy /etc/haproxy
mount --bind resolv.conf "$(readlink -f /etc/resolv.conf)"
named -g -c "$PWD/named.conf" &
haproxy -db -f applications.cfg &
echo $$ >started
haproxy -db -f /etc/haproxy/haproxy.cfg &
wait
"#;

const NAMED: &str = r#"
options { directory "."; pid-file none; session-keyfile none; listen-on { 127.0.0.1; }; listen-on-v6 { none; }; recursion no; dnssec-validation no; };
controls { };
zone "example.net" { type primary; file "example.net"; };
"#;
const ZONE: &str =
    "@ 60 SOA ns root 1 60 60 60 60\n@ 60 NS ns\nns 60 A 127.0.0.1\nhome 60 A 10.8.0.22\n";

/// Each answers with where it listens and what it was asked.
const APPLICATIONS: &str = r#"
global
    tune.bufsize 65536
defaults
    mode http
    timeout client 30s
    timeout connect 5s
    timeout server 30s
frontend applications
    bind *:8081,*:8090-8096,*:8098-8100
    bind *:8097 proto h2
    bind 10.8.0.21:8006 ssl crt application.pem alpn h2,http/1.1
    bind 203.0.113.50:25,203.0.113.50:465 accept-proxy
    bind 10.8.0.22:6000-6010
    http-request redirect scheme https code 301 if { dst_port 8090 } !{ req.hdr(x-forwarded-proto) https }
    http-request redirect location /login if { dst_port 8096 } { path / }
    http-request return status 200 content-type text/plain lf-string "%[req.hdrs]" if { path /headers }
    http-request return status 404 if { dst_port 8092 } { path /api }
    http-request return status 200 content-type text/plain lf-string "%fi:%fp %[pathq] HTTP/%[req.ver] from=%ci sni=%[ssl_fc_sni] prefix=%[req.hdr(x-forwarded-prefix)] login=%[req.hdr(authorization)];"
"#;

pub(crate) struct Edge {
    dir: TempDir,
    unshare: Child,
}

/// Writes `<name>.pem` with certificate and key, and returns the certificate.
pub(crate) fn self_signed(dir: &Path, name: &str) -> String {
    let request =
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key -days 2";
    let mut openssl = Command::new("openssl");
    openssl
        .args(request.split(' '))
        .args(["-subj", &format!("/CN={name}")]);
    let certificate = String::from_utf8(openssl.current_dir(dir).output().unwrap().stdout).unwrap();
    let key = fs::read_to_string(dir.join("key")).unwrap();
    fs::write(
        dir.join(format!("{name}.pem")),
        format!("{certificate}{key}"),
    )
    .unwrap();
    certificate
}

impl Edge {
    pub(crate) fn start(dir: TempDir, bundle: &Bundle, addresses: &[&str]) -> Self {
        let write = |path: &str, content: &[u8]| {
            let path = dir.path().join(path.trim_start_matches('/'));
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        };
        for (path, content) in &bundle.releases["vps1"].contents {
            write(path.as_str(), content);
        }
        write("applications.cfg", APPLICATIONS.as_bytes());
        write("named.conf", NAMED.as_bytes());
        write("example.net", ZONE.as_bytes());
        write("resolv.conf", b"nameserver 127.0.0.1\n");
        self_signed(dir.path(), "application");
        let log = fs::File::create(dir.path().join("log")).unwrap();
        let unshare = Command::new("unshare")
            .args([
                "--net",
                "--mount",
                "--pid",
                "--kill-child",
                "sh",
                "-c",
                START,
                "start",
            ])
            .args([OFFICE, STRANGER, "203.0.113.50", "10.8.0.21", "10.8.0.22"])
            .args(addresses)
            .current_dir(dir.path())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .unwrap();
        let edge = Self { dir, unshare };
        let started = wait_until(SOON, || edge.path("started").exists());
        assert!(started.is_ok(), "{}", edge.log());
        edge
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap()
    }

    fn inside(&self, program: &str) -> Command {
        let mut command = Command::new("nsenter");
        let pid = self.unshare.id().to_string();
        command.args(["--net", "--mount", "--target", &pid, program]);
        command
    }

    /// The body, the status and where a redirect leads. The last argument is the URL.
    pub(crate) fn get(&self, from: &str, arguments: &[&str]) -> String {
        let to = if from.contains(':') {
            "::[::1]:"
        } else {
            "::127.0.0.1:"
        };
        let mut curl = self.inside("curl");
        curl.args([
            "--silent",
            "--insecure",
            "--path-as-is",
            "--noproxy",
            "*",
            "--max-time",
            "20",
        ])
        .args([
            "--write-out",
            " %{http_code} %{redirect_url}",
            "--interface",
            from,
        ])
        .args(["--connect-to", to])
        .args(arguments);
        String::from_utf8(curl.output().unwrap().stdout).unwrap()
    }

    /// Waits until the answer has all these parts, because instances come up one by one.
    #[track_caller]
    pub(crate) fn answers(&self, from: &str, arguments: &[&str], parts: &[&str]) {
        let mut seen = String::new();
        let held = wait_until(SOON, || {
            seen = self.get(from, arguments);
            parts.iter().all(|part| seen.contains(part))
        });
        assert!(
            held.is_ok(),
            "{arguments:?}: {seen:?} lacks {parts:?}\n{}",
            self.log()
        );
    }

    /// A command at HAProxy's socket.
    pub(crate) fn admin(&self, command: &str) -> String {
        let script = r#"echo "$0" | socat - /run/haproxy/admin.sock"#;
        let output = self.inside("sh").args(["-c", script, command]).output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    }

    /// Waits until the last check of every server of a site has passed.
    pub(crate) fn has_checked(&self, site: &str) {
        let mut seen = String::new();
        let held = wait_until(SOON, || {
            seen = self.admin(&format!("show stat site-{site} 4 -1"));
            let mut servers = seen
                .lines()
                .skip(1)
                .filter(|line| !line.is_empty())
                .peekable();
            servers.peek().is_some() && servers.all(|line| line.contains(",L7OK,"))
        });
        assert!(held.is_ok(), "{site}: {seen}\n{}", self.log());
    }
}

impl Drop for Edge {
    fn drop(&mut self) {
        drop(self.unshare.kill());
        drop(self.unshare.wait());
    }
}
