//! The examples of docs/access.md in a real HAProxy, before a running worker.

use std::fs;
use std::net::TcpStream;
use std::process::Command;

use super::fixture::{DaemonFixture, Worker, wait};

const HOLD: &str = "/clusters/example/confirm/hold";

/// The block of the manual that has this text.
fn example(with: &str) -> String {
    let manual = windlass_tests::manual::page("access");
    let mut blocks = manual.split("```").skip(1).step_by(2);
    let block = blocks.find(|block| block.contains(with)).unwrap();
    block.split_once('\n').unwrap().1.to_owned()
}

struct Proxied {
    _programs: [Worker; 2],
    world: DaemonFixture,
    address: String,
}

impl Proxied {
    fn start(frontend: &str) -> Self {
        let world = DaemonFixture::new();
        let config = fs::read_to_string(world.path("worker.yaml")).unwrap();
        fs::write(world.path("worker.yaml"), config + &example("user_header")).unwrap();
        let worker = world.start();
        let address = format!("127.0.0.1:{}", windlass_tests::port::free().unwrap());
        let config = format!(
            "defaults\nmode http\ntimeout connect 60s\ntimeout client 60s\ntimeout server 60s
userlist operators\nuser ann insecure-password secret
listen page\nbind {address}\n{frontend}server worker 127.0.0.1:{}\n",
            world.port
        );
        fs::write(world.path("haproxy.cfg"), config).unwrap();
        let haproxy = Command::new("/usr/sbin/haproxy")
            .args(["-db", "-n", "32", "-f"])
            .arg(world.path("haproxy.cfg"))
            .spawn();
        let programs = [worker, Worker(haproxy.unwrap())];
        wait("HAProxy", || TcpStream::connect(&address).is_ok());
        Self {
            _programs: programs,
            world,
            address,
        }
    }

    fn curl(&self, path: &str, arguments: &[&str]) -> (u16, String) {
        let output = Command::new("curl")
            .args(["-s", "--path-as-is", "--max-time", "60"])
            .args(["-w", "\n%{http_code}"])
            .args(arguments)
            .arg(format!("http://{}{path}", self.address))
            .output();
        let output = String::from_utf8(output.unwrap().stdout).unwrap();
        let (body, status) = output.rsplit_once('\n').unwrap();
        (status.parse().unwrap(), body.to_owned())
    }
}

#[test]
fn the_world_reaches_hooks_and_previews_and_nothing_else() {
    let proxied = Proxied::start(&example("path_beg"));
    assert_eq!(proxied.curl("/previews/style.css", &[]).0, 200);
    let (_, gone) = proxied.curl("/previews/0123", &[]);
    assert!(gone.contains("no such preview"), "{gone}");
    // The worker's answer to a webhook without a signature.
    assert_eq!(proxied.curl("/hooks/git", &["-d", "{}"]).0, 401);

    let named = ["-H", "Remote-User: ann"];
    for closed in ["/", HOLD, "/metrics", "/api/v1/rolls"] {
        assert_eq!(proxied.curl(closed, &named).0, 403, "{closed}");
        for way in ["/previews/..", "/hooks/%2e%2e", "/previews/x/../.."] {
            let path = format!("{way}{closed}");
            assert_eq!(proxied.curl(&path, &named).0, 404, "{path}");
        }
    }
}

#[test]
fn a_button_is_pressed_in_the_name_that_the_proxy_has_checked() {
    let proxied = Proxied::start(&example("http_auth_user"));
    let claimed = ["-H", "Remote-User: bob"];
    assert_eq!(proxied.curl(HOLD, &claimed).0, 401);

    let ann = [&claimed[..], &["-u", "ann:secret"]].concat();
    let (status, page) = proxied.curl(HOLD, &ann);
    assert_eq!(status, 200, "{page}");
    let form = super::buttons::hidden_fields(&page) + "&reason=the+move";
    let press = |origin: &str| {
        let origin = format!("Origin: http://{origin}");
        let arguments = [&ann[..], &["-H", &origin, "-d", &form]].concat();
        proxied.curl(HOLD, &arguments).0
    };
    // A browser sends the password along with another site's form too.
    assert_eq!(press("blog.example.org"), 403);
    assert_eq!(press(&proxied.address), 303);
    let now = proxied.world.start_page();
    assert!(now.contains("held by <bdi>ann</bdi>"), "{now}");
}
