//! The literals are the bytes that 0.3.0 stores. Changing one changes nodes, or confuses a worker
//! of that version.

use super::{
    Directives, HealthRequest, InstanceProbe, ProbeView, ScriptView, ValueUnit, WatchOptions,
    WatchView,
};
use crate::gate::{Gate, GateScope, Probe};
use crate::model::definitions::Scheme;

const FROM: &str = r#"# remote probe: {"from":{"node":"vps1","probe":{"closed":{"connect":"[2001:db8::1]:22"}}}}
echo 'this gate needs a newer worker'; exit 1
"#;
const LOGIN: &str = r#"# remote probe: {"login":{"node":"vps1"}}
echo 'this gate needs a newer worker'; exit 1
"#;
const HTTP: &str = r"curl -q -sg -m 4 -o /dev/null --noproxy '*' --path-as-is --connect-to '::[2001:db8::1]:81' 'http://a.example.org/' -w '%{http_code}' | grep -Ex '[1-4]..'";
const HTTPS: &str = r"curl -q -sg -m 4 -o /dev/null --noproxy '*' --path-as-is -k --http1.1 -H 'X-Forwarded-Proto: https' --connect-to '::[2001:db8::1]:81' 'https://a.example.org/it'\''s' -w '%{http_code}' | grep -Ex '200|302'";
const H2C: &str = r"curl -q -sg -m 4 -o /dev/null --noproxy '*' --path-as-is --http2-prior-knowledge --connect-to '::[2001:db8::1]:81' 'http://a.example.org/up' -w '%{http_code}' | grep -Ex '204'";
const APPLICATION: &str = r#"# application: shop
probe() (
set -e
true
)
set +e
output=$(probe)
status=$?
[ -z "$output" ] || printf '\nversion %s\n' "$(printf '%s\n' "$output" | tail -n 1)"
exit "$status"
"#;
const QUIET: &str = r#"
# windlass watch: {"value":null,"unit":"count","impact":null,"advice":null,"quiet":true,"link":false}
"#;
const VALUE: &str = r#"probe() (
set -e
true
)
set +e
output=$(probe)
status=$?
[ "$status" != 75 ] || { printf '\nnothing to report on this node\n'; exit 0; }
[ -z "$output" ] || printf '\nvalue %s\n' "$(printf '%s\n' "$output" | tail -n 1)"
exit "$status"
# windlass watch: {"value":"lag","unit":"seconds","impact":"Reads are stale.","advice":"uptime","quiet":false,"link":true}
"#;

fn command(run: &str, timeout: u32) -> Probe {
    let run = run.to_owned();
    Probe::Command { run, timeout }
}

fn from_vps1(probe: Probe) -> ProbeView<'static> {
    let node = "vps1".parse().unwrap();
    ProbeView::From { node, probe }
}

fn instance(scheme: Scheme, path: &str, statuses: &[u16]) -> ProbeView<'static> {
    let request = HealthRequest {
        scheme,
        host: "a.example.org".to_owned(),
        path: path.to_owned(),
        forwarded_https: scheme == Scheme::Https,
        statuses: statuses.to_vec(),
    };
    ProbeView::Instance(request.to("[2001:db8::1]:81".parse().unwrap()))
}

fn watch_entry(run: &str) -> Gate {
    Gate {
        label: String::new(),
        component: "mine".parse().unwrap(),
        probe: command(run, 30),
        hold: 0,
        deadline: None,
        scope: GateScope::Node,
        needs: Vec::new(),
        before: false,
    }
}

#[test]
fn probes_keep_their_stored_bytes() {
    let connect = "[2001:db8::1]:22".parse().unwrap();
    let closed = Probe::Closed { connect };
    let (node, run) = ("vps1".parse().unwrap(), "true");
    for (view, stored) in [
        (ProbeView::Network(&closed), closed.clone()),
        (ProbeView::Command { run, timeout: 30 }, command(run, 30)),
        (from_vps1(closed.clone()), command(FROM, 6)),
        (ProbeView::Login { node }, command(LOGIN, 6)),
        (instance(Scheme::Http, "/", &[]), command(HTTP, 5)),
        (
            instance(Scheme::Https, "/it's", &[200, 302]),
            command(HTTPS, 5),
        ),
        (instance(Scheme::H2c, "/up", &[204]), command(H2C, 5)),
    ] {
        assert_eq!(ProbeView::of(&stored), view);
        assert_eq!(view.stored(), stored);
    }
    assert!(HTTP.contains(&format!(" -m {} ", InstanceProbe::REQUEST_SECONDS)));
}

#[test]
fn an_instances_path_may_look_like_the_command_around_it() {
    for text in [HTTPS, "'", r"'\''", "' ü"] {
        let view = instance(Scheme::Http, &format!("/{text}"), &[200]);
        assert_eq!(ProbeView::of(&view.clone().stored()), view);
    }
}

#[test]
fn neither_the_text_nor_the_timeout_alone_changes_a_commands_meaning() {
    for (run, timeout) in [
        (FROM, 30),
        (LOGIN, 30),
        (HTTP, 30),
        (LOGIN, 5),
        (HTTP, 6),
        ("curl -q http://a.example.org/", 5),
        ("# remote probe: the gateway\ntrue", 6),
    ] {
        let stored = command(run, timeout);
        assert_eq!(ProbeView::of(&stored), ProbeView::Command { run, timeout });
    }
}

#[test]
fn no_command_is_sent_to_another_node() {
    let stored = from_vps1(command("true", 30)).stored();
    assert!(matches!(ProbeView::of(&stored), ProbeView::Command { .. }));
}

#[test]
fn watch_entries_keep_their_stored_bytes() {
    let quiet = WatchOptions {
        quiet: true,
        ..WatchOptions::default()
    };
    let value = WatchOptions {
        value: Some("lag".to_owned()),
        unit: ValueUnit::Seconds,
        impact: Some("Reads are stale.".to_owned()),
        advice: Some("uptime".to_owned()),
        quiet: false,
        link: true,
        summary: false,
    };
    for (application, options, stored) in [
        (None, WatchOptions::default(), "true"),
        (None, quiet.clone(), format!("true{QUIET}").as_str()),
        (None, value, VALUE),
        (Some("shop"), WatchOptions::default(), APPLICATION),
        (
            Some("shop"),
            quiet,
            format!("{APPLICATION}{QUIET}").as_str(),
        ),
    ] {
        let application = application.map(str::to_owned);
        let view = WatchView {
            application,
            options,
        };
        assert_eq!(view.script("true"), stored);
        assert_eq!(WatchView::of(&watch_entry(stored)), view);
    }
}

#[test]
fn an_owners_comment_sets_no_key_of_a_watch_entry() {
    for run in [
        "# application: shop\nsystemctl is-active shop\n",
        "true\n# windlass watch: every minute\n",
        &format!("true{QUIET}true\n"),
    ] {
        assert_eq!(WatchView::of(&watch_entry(run)), WatchView::default());
    }
}

#[test]
fn scripts_keep_their_stored_bytes() {
    let additions: [fn(&mut Directives); 5] = [
        |directives| directives.first = true,
        |directives| directives.finding = Some(r"^E (?P<message>\S+)".to_owned()),
        |directives| directives.reapply = true,
        |directives| directives.parallel = true,
        |directives| directives.always = true,
    ];
    let lines = [
        "# windlass: once first\n",
        "# windlass: finding \"^E (?P<message>\\\\S+)\"\n",
        "# windlass: reapply\n",
        "# windlass: parallel\n",
        "# windlass: always\n",
    ];
    let mut view = ScriptView::of("true\n");
    for (index, add) in additions.into_iter().enumerate() {
        add(&mut view.directives);
        let stored = lines[..=index].concat() + "true\n";
        assert_eq!(view.stored(), stored);
        assert_eq!(ScriptView::of(&stored), view);
    }
}

#[test]
fn an_owners_script_has_no_directives() {
    for body in ["", "# always\ntrue", "true\n# windlass: always\n"] {
        let directives = Directives::default();
        let view = ScriptView { directives, body };
        assert_eq!(view.stored(), body);
        assert_eq!(ScriptView::of(body), view);
    }
}
