//! From a push to the targets, through the worker's outbox. The commits are refused, which needs no
//! node.

use std::fs::{self, File};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rusqlite::Connection;

use super::fixture::{PAGE, SECRET};
use super::receiver::{Receiver, answer};
use crate::daemon::fixture::{DaemonFixture, Worker, wait};

fn webhook(name: &str, server: &Receiver) -> String {
    format!("name: {name}, webhook: {{ url: '{}' }}", server.url)
}

fn started(world: &DaemonFixture) -> Worker {
    world.install_hook();
    world.start()
}

fn number(world: &DaemonFixture, query: &str) -> i64 {
    let database = Connection::open(world.path("state/windlass.db")).unwrap();
    database.query_row(query, [], |row| row.get(0)).unwrap()
}

fn count(world: &DaemonFixture, target: &str, result: &str) -> i64 {
    let rows = format!("notification_count WHERE target = '{target}' AND result = '{result}'");
    number(
        world,
        &format!("SELECT coalesce(sum(count), 0) FROM {rows}"),
    )
}

/// The commits that a webhook was told of, in order.
fn subjects(server: &Receiver) -> Vec<String> {
    let bodies = server.requests().into_iter().map(|own| own.json());
    bodies
        .map(|body| body["subject"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn a_refused_commit_reaches_each_target_whatever_the_others_do() {
    let world = DaemonFixture::new();
    let (good, silent) = (
        Receiver::accepting(),
        Receiver::start(None, |_, _| answer("", "")),
    );
    let limiting = Receiver::start(None, |earlier, request| match earlier {
        0 => answer("429 Slow\r\nRetry-After: 3", ""),
        1 => answer("429 Slow", r#"{"ok":false,"parameters":{"retry_after":3}}"#),
        2 => answer("502 Bad", &format!(r#"{{"error":"{}"}}"#, request.line)),
        _ => answer("200 OK", "ok"),
    });
    let matrix = Receiver::start(None, |earlier, _| match earlier {
        0 => answer(
            "429 Slow",
            r#"{"errcode":"M_LIMIT_EXCEEDED","retry_after_ms":2500}"#,
        ),
        _ => answer("200 OK", r#"{"event_id":"$1"}"#),
    });
    let refusing = Receiver::start(None, |_, _| answer("400 Bad", ""));
    world.write("url", &format!("{}/{SECRET}", limiting.url));
    let targets = [
        webhook("silent", &silent),
        webhook("refusing", &refusing),
        "slack: { url_file: url }".to_owned(),
        format!(
            "matrix: {{ url: '{}', room: '!a:b', token_file: token }}",
            matrix.url
        ),
        webhook("good", &good),
    ];
    world.notify(&targets, "log: { filter: trace }");
    let (commit, _) = world.push("<!channel> @all [a](b) root@vps1");
    let log = File::create(world.path("log")).unwrap();
    let _worker = Worker(world.command().stderr(log).spawn().unwrap());

    let body = good.wait_for(1)[0].json();
    assert_eq!(count(&world, "silent", "failed"), 0);
    let found = ["change", "kind", "subject", "cluster"].map(|key| &body[key]);
    assert_eq!(found, ["opened", "refused", &commit, "example"]);
    assert_eq!(body["link"], format!("{PAGE}/clusters/example/rolls/1"));

    let limited = limiting.wait_for(4);
    for pair in limited.windows(2) {
        assert!(pair[1].at - pair[0].at >= Duration::from_secs(3));
    }
    let escaped = "&lt;!channel&gt; @\u{200b}all [a]\u{200b}(b) root@vps1";
    assert!(limited[3].body.contains(escaped), "{}", limited[3].body);
    let sent = matrix.wait_for(2);
    assert_eq!(sent[0].line, sent[1].line);
    assert!(sent[1].at - sent[0].at >= Duration::from_millis(2500));
    wait("the counters", || {
        count(&world, "slack", "sent") == 1 && count(&world, "refusing", "dropped") == 1
    });
    assert_eq!(count(&world, "slack", "failed"), 3);
    assert_eq!([good.requests().len(), refusing.requests().len()], [1, 3]);
    let log = fs::read_to_string(world.path("log")).unwrap();
    assert!(log.contains("cannot send a notification") && !log.contains(SECRET));
}

#[test]
fn a_failure_behind_apprise_is_retried_and_blocks_no_later_notification() {
    let world = DaemonFixture::new();
    let (first, _) = world.push("first");
    let apprise = Receiver::start(None, move |_, request| {
        let fails = request.body.contains(&first[..7]);
        answer(if fails { "424 Failed" } else { "200 OK" }, "")
    });
    world.notify(
        &[format!("apprise: {{ url: '{}/notify/ops' }}", apprise.url)],
        "",
    );
    let _worker = started(&world);
    let attempts = apprise.wait_for(2);
    assert!(attempts[1].at - attempts[0].at >= Duration::from_secs(5));
    world.push("second");
    wait("the later one", || count(&world, "apprise", "sent") == 1);
    assert_eq!(count(&world, "apprise", "dropped"), 0);
    assert_eq!(number(&world, "SELECT count(*) FROM notification"), 1);
}

#[test]
fn a_dropped_notification_stops_the_heartbeat_until_one_arrives() {
    let (world, heart) = (DaemonFixture::new(), Receiver::accepting());
    let server = Receiver::start(None, |earlier, _| {
        answer(if earlier < 9 { "400 Bad" } else { "200 OK" }, "")
    });
    world.write("url", &heart.url);
    let heartbeat = "  heartbeat: { url_file: url, every: 1s, despite_concerns: true }";
    world.notify(&[webhook("hook", &server)], heartbeat);
    world.push("first");
    let _worker = started(&world);
    let beats = [1, 2, 3].map(|dropped| {
        wait("the drop", || count(&world, "hook", "dropped") == dropped);
        let beats = heart.requests().len();
        assert!(
            world
                .start_page()
                .contains("to hook could not be delivered")
        );
        world.push(&format!("after {dropped}"));
        beats
    });
    assert_eq!(beats[1], beats[2]);
    heart.wait_for(beats[2] + 1);
}

#[test]
fn the_hourly_limit_is_announced_and_shown() {
    let (world, server) = (DaemonFixture::new(), Receiver::accepting());
    world.notify(&[webhook("hook", &server)], "  per_hour: 1");
    world.push("first");
    let _worker = started(&world);
    server.wait_for(1);
    assert!(!world.start_page().contains("hourly limit"));
    world.push("second");
    assert!(server.wait_for(2)[1].body.contains("are muted until"));
    assert!(world.start_page().contains("hourly limit mutes"));
}

#[test]
fn a_crash_between_outbox_and_target_neither_loses_nor_repeats() {
    let world = DaemonFixture::new();
    let is_back = Arc::new(AtomicBool::new(false));
    let seen = Arc::clone(&is_back);
    let away = Receiver::start(None, move |_, _| match seen.load(Ordering::SeqCst) {
        true => answer("200 OK", ""),
        false => answer("", ""),
    });
    let good = Receiver::accepting();
    world.notify(&[webhook("good", &good), webhook("away", &away)], "");
    let (first, _) = world.push("first");
    let worker = started(&world);
    let unanswered = away.wait_for(1)[0].json();
    wait("one target to have it", || {
        count(&world, "good", "sent") == 1
    });
    drop(worker);

    let before = away.requests().len();
    is_back.store(true, Ordering::SeqCst);
    let _worker = world.start();
    assert_eq!(away.wait_for(before + 1)[before].json(), unanswered);
    // The outbox keeps the order, so a repetition would come before this one.
    let (second, _) = world.push("second");
    wait("the second commit", || {
        subjects(&away).contains(&second) && subjects(&good).contains(&second)
    });
    assert_eq!(subjects(&good), [first, second]);
    assert_eq!(subjects(&away)[before..], subjects(&good));
}

#[test]
fn a_worker_that_begins_to_notify_announces_what_is_open_and_no_history() {
    let (world, server) = (DaemonFixture::new(), Receiver::accepting());
    let worker = started(&world);
    let commits = ["first", "second"].map(|text| {
        let (commit, _) = world.push(text);
        world.wait_for_report_of(&commit);
        commit
    });
    drop(worker);
    world.notify(&[webhook("hook", &server)], "");
    let _worker = world.start();
    let open = server.wait_for(1)[0].json();
    assert_eq!(open["kind"], "refused");
    assert!(
        open["title"].as_str().unwrap().contains(&commits[1][..7]),
        "{open}"
    );
    let (third, _) = world.push("third");
    wait("the third commit", || subjects(&server).contains(&third));
    assert_eq!(server.requests().len(), 2);
}

#[test]
fn the_heartbeat_is_called_only_while_all_is_well() {
    let world = DaemonFixture::new();
    let (server, heart) = (Receiver::accepting(), Receiver::accepting());
    world.write("url", &format!("{}/ping/{SECRET}", heart.url));
    let targets = [webhook("hook", &server)];
    world.notify(&targets, "  heartbeat: { url_file: url, every: 1s }");
    // An empty repository is refused, whereas a missing one only postpones the sweep.
    world.install_hook();
    let (repository, aside) = (world.path("cluster.git"), world.path("aside"));
    fs::rename(&repository, &aside).unwrap();
    let worker = world.start();
    assert_eq!(heart.wait_for(2)[0].line, format!("GET /ping/{SECRET}"));
    fs::rename(aside, repository).unwrap();
    // Each notification shows that another poll has ended.
    let mut beats = Vec::new();
    for text in ["first", "second", "third", "fourth"] {
        let (commit, _) = world.push(text);
        wait("the notification", || subjects(&server).contains(&commit));
        beats.push(heart.requests().len());
    }
    assert_eq!(beats[1], beats[3]);
    drop(worker);
    world.notify(
        &targets,
        "  heartbeat: { url_file: url, every: 1s, despite_concerns: true }",
    );
    let _worker = world.start();
    heart.wait_for(beats[3] + 2);
}

#[cfg(feature = "rabbitmq")]
#[test]
fn of_two_workers_at_one_broker_only_one_sends() {
    use windlass_tests::broker::{Broker, PASSWORD, USER};

    let (broker, server) = (Broker::start().unwrap(), Receiver::accepting());
    let worlds = [DaemonFixture::new(), DaemonFixture::new()];
    let [own, other] = worlds.each_ref().map(|world| world.path("cluster.git"));
    fs::remove_dir_all(&other).unwrap();
    std::os::unix::fs::symlink(own, other).unwrap();
    let queue = format!("queue: amqp://{USER}@{}/v1", broker.node(0).address());
    let _workers = worlds.each_ref().map(|world| {
        world.write("password", PASSWORD);
        let more = format!("{queue}\nbroker: {{ password_file: password }}");
        world.notify(&[webhook("hook", &server)], &more);
        world.start()
    });
    worlds[0].install_hook();
    let commits = ["first", "second"].map(|text| {
        let (commit, _) = worlds[0].push(text);
        for world in &worlds {
            world.wait_for_report_of(&commit);
            let done = "SELECT count(*) FROM notification_state
                WHERE json_extract(state, '$.clusters.example.report') = (SELECT max(id) FROM report)
                AND NOT EXISTS (SELECT 1 FROM notification)";
            wait("the worker to have read the report", || number(world, done) == 1);
        }
        commit
    });
    // Each worker's first sweep may add a report: of the empty repository, or of the same commit.
    for commit in commits {
        let sent = subjects(&server).into_iter().filter(|own| *own == commit);
        let reports = format!("SELECT count(*) FROM report WHERE \"commit\" = '{commit}'");
        let reports = usize::try_from(number(&worlds[0], &reports)).unwrap();
        assert!(
            (1..=reports).contains(&sent.count()),
            "{:?}",
            subjects(&server)
        );
    }
}

#[test]
fn a_git_server_that_is_away_is_announced_and_so_is_its_return() {
    let (world, server) = (DaemonFixture::new(), Receiver::accepting());
    world.notify(&[webhook("hook", &server)], "");
    let config = fs::read_to_string(world.path("worker.yaml")).unwrap();
    world.write("worker.yaml", &config.replace("poll: 1h", "poll: 1s"));
    let (repository, aside) = (world.path("cluster.git"), world.path("aside"));
    fs::rename(&repository, &aside).unwrap();
    let _worker = world.start();
    let changes = || {
        let bodies = server.requests().into_iter().map(|own| own.json());
        let bodies = bodies.filter(|body| body["kind"] == "repository-away");
        bodies
            .map(|body| body["change"].clone())
            .collect::<Vec<_>>()
    };
    wait("the notification", || changes() == ["opened"]);
    let page = world.start_page();
    assert!(
        page.contains("The Git server has been unreachable since"),
        "{page}"
    );
    fs::rename(aside, repository).unwrap();
    wait("its end", || changes() == ["opened", "resolved"]);
}

#[tokio::test]
async fn a_worker_that_was_offline_does_not_blame_the_git_server() {
    // A listener whose queue is full ignores further connections, as a broken line does.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let full = socket.listen(1).unwrap();
    let address = full.local_addr().unwrap();
    let connect = || TcpStream::connect_timeout(&address, Duration::from_millis(500)).ok();
    let _queued: Vec<_> = std::iter::from_fn(connect).take(16).collect();

    let (world, server) = (DaemonFixture::new(), Receiver::accepting());
    world.write("url", &format!("http://{address}"));
    let target = "webhook: { url_file: url }".to_owned();
    world.notify(&[target], "log: { filter: debug }");
    let config = fs::read_to_string(world.path("worker.yaml")).unwrap();
    world.write("worker.yaml", &config.replace("poll: 1h", "poll: 1s"));
    fs::rename(world.path("cluster.git"), world.path("aside")).unwrap();
    let log = File::create(world.path("log")).unwrap();
    let _worker = Worker(world.command().stderr(log).spawn().unwrap());
    // The Git server's alert is certain before the second test begins.
    wait("two tests of the line", || {
        let log = fs::read_to_string(world.path("log")).unwrap();
        log.matches("no notification target answers").count() >= 2
    });

    world.write("url", &server.url);
    let first = server.wait_for(1)[0].json();
    assert_eq!(first["change"], "summary", "{first}");
    assert_eq!(first["title"], "[example] The worker was probably offline.");
}
