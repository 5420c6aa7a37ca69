//! What a node reports from its logs after a failure: the reason, and nothing about visitors.

use windlass_adapters::ports::{NodeError, NodeReader, NodeWriter};

use super::bench::{Bench, OLD, command, fence, release, turn};

const EXPLAINS: &str = r#"
[ALERT]    (12) : Binding [/etc/haproxy/haproxy.cfg:12] for frontend http: cannot bind socket (Address already in use) for [0.0.0.0:80]
zone example.org/IN: loading from master file /etc/bind/zones/example.org.db failed: file not found
transfer of 'example.org/IN' from 10.0.0.3#53: failed while receiving responses: REFUSED
Error: connect ECONNREFUSED 127.0.0.1:5432
    at TCPConnectWrap.afterConnect [as oncomplete] (node:net:1555:16)
    at Client.connect (/app/node_modules/pg/lib/client.js:54:17)
  File "/srv/app/main.py", line 200, in get
{"level":"error","msg":"cannot open the database","path":"/var/lib/app/db","code":13}
12:30:45 error: ended after 500 lines
failed to get /etc/app.conf: no such file
listening on http://0.0.0.0:3000
"#;

/// The common and the combined format, HAProxy's, JSON and what frameworks print.
const VISITS: &str = r#"
203.0.113.9 - bob [22/Dec/2026:00:27:56 +0000] "GET /secret HTTP/1.1" 200 2326
203.0.113.9 - - [22/Dec/2026:00:27:56 +0000] "GET /secret HTTP/1.1" 200 2326 "https://x/?t=1" "Mozilla/5.0"
203.0.113.9:51622 [22/Dec/2026:00:27:56.123] https~ blog/vps1 0/0/1/2/3 200 512 - - ---- 1/1/0/0/0 0/0 "GET https://x/secret HTTP/2.0"
203.0.113.9:51622 [22/Dec/2026:00:27:56.123] forward-ssh forward-ssh/home 1/0/100 3 -- 1/1/0/0/0 0/0
203.0.113.9:51622 [22/Dec/2026:00:27:56.123] https/1: SSL handshake failure
2026/12/22 00:27:56 [error] 12#12: *1 connect() failed (111: Connection refused), client: 203.0.113.9, server: x, request: "GET /secret HTTP/1.1"
[Tue Dec 22 00:27:56.1 2026] [core:error] [pid 1] [client 203.0.113.9:555] File does not exist: /var/www/secret
203.0.113.9 - - [22/Dec/2026 00:27:56] "GET /secret HTTP/1.1" 200 -
INFO:     203.0.113.9:53211 - "POST /secret HTTP/1.1" 200 OK
{"level":"info","msg":"handled request","request":{"remote_ip":"203.0.113.9","method":"GET","uri":"/secret"},"status":200}
{"ClientAddr":"203.0.113.9:1","RequestMethod":"GET","RequestPath":"/secret","DownstreamStatus":200}
{"req":{"id":1,"method":"GET","url":"/secret","remoteAddress":"::1"},"res":{"statusCode":200}}
{"status":200,"url":"/secret?token=b","ms":3}
method=GET path=/secret format=html status=200 duration=3
Started GET "/secret" for 203.0.113.9 at 2026-12-22
[GIN] 2026/12/22 - 00:27:56 | 200 |  1ms | 203.0.113.9 | GET      "/secret"
GET /secret?token=b 200 12.3 ms - 5
203.0.113.9 blog.example.org /secret 404 12
client @0x7f1 203.0.113.9#53211 (secret.example.org): zone transfer 'secret.example.org/AXFR/IN' denied
error: maximum authentication attempts exceeded for root from 203.0.113.9 port 22 ssh2
lost connection after AUTH from unknown[203.0.113.9]
"#;

const EDGE: &str = "global
    log /dev/log local0
    log /dev/log local1 notice
defaults
    mode http
    log global
    option httplog
    timeout client 5s
    timeout server 5s
    timeout connect 1s
frontend web
    bind 127.0.0.1:80
    default_backend site-blog
backend site-blog
    server vps1 127.0.0.1:9 check inter 100ms fall 2
";

fn messages(lines: &[String]) -> Vec<&str> {
    let after = |line| str::split_once(line, "]: ").map_or(line, |(_, text)| text);
    lines.iter().map(|line| after(line.as_str())).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn lines_that_explain_leave_the_node_and_lines_about_visitors_do_not() {
    let bench = Bench::boot();
    let (explains, visits) = (EXPLAINS.trim_start_matches('\n'), VISITS.trim());
    std::fs::write(bench.path("/root/said"), format!("{explains}{visits}\n")).unwrap();
    bench.sh("systemd-run --wait -q --unit=app sh -c 'cat /root/said; exec cat /root/said'");
    let log = bench
        .nodes
        .logs(&bench.name, "app.service", 60)
        .await
        .unwrap();
    let reported = messages(&log);
    assert!(!log.join("\n").contains("secret"), "{log:#?}");
    assert!(!log.join("\n").contains("203.0.113.9"), "{log:#?}");
    for line in explains.lines() {
        let twice = format!("{line} (2 times)");
        assert!(
            reported.contains(&twice.as_str()),
            "{line:?} is not in {log:#?}"
        );
    }

    // The report has what a step prints, too.
    let one = release(&[(OLD, "old\n")]);
    let mut first = turn(None, &one);
    first.forward = vec![command("cat /root/said; exit 1")];
    bench
        .nodes
        .stage(&fence(1), "1-a", &one, &first)
        .await
        .unwrap();
    let Err(NodeError::Failed { log, .. }) = bench.activate("1-a", 60).await else {
        panic!("the step did not fail");
    };
    assert_eq!(log.join("\n").trim(), explains.trim());
    // Nothing from before the turn is reported.
    let log = bench
        .nodes
        .logs(&bench.name, "app.service", 60)
        .await
        .unwrap();
    assert!(log.is_empty(), "{log:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_proxy_tells_which_server_is_down_and_not_who_came() {
    let bench = Bench::boot();
    std::fs::write(bench.path("/etc/haproxy/haproxy.cfg"), EDGE).unwrap();
    bench.sh("systemctl start haproxy
         tries=0
         until journalctl --sync && journalctl -u haproxy | grep -q 'is DOWN'; do
             tries=$((tries + 1)); [ $tries -lt 100 ]; sleep 0.1
         done
         for n in $(seq 30); do curl -s -o /dev/null http://127.0.0.1/secret$n; done
         until journalctl --sync && journalctl -u haproxy | grep -q 'GET /secret30'; do
             tries=$((tries + 1)); [ $tries -lt 200 ]; sleep 0.1
         done");
    let log = bench.nodes.logs(&bench.name, "haproxy", 20).await.unwrap();
    let log = log.join("\n");
    let down = "Server site-blog/vps1 is DOWN, reason: Layer4 connection problem, info: \"Connection refused\"";
    assert!(log.contains(down), "{log}");
    assert!(!log.contains("GET") && !log.contains("secret"), "{log}");
    assert!(
        !log.contains("times)"),
        "one event of two log files is one: {log}"
    );
}
