//! The literals are the bytes that 0.7.0 stores. Changing one changes nodes, or confuses a worker
//! of that version.

use serde_json::{Value, json};

use super::release_digest;
use crate::gate::{Gate, HealthRequest, InstanceProbe, Probe, ValueUnit, WatchOptions};
use crate::model::definitions::Scheme;
use crate::release::{Directives, FormatVersion, ReleaseMeta, ReleaseStep, Script};

const RELEASE: &str = include_str!("release-0.7.0.json");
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

fn from_vps1(probe: Probe) -> Probe {
    let (node, probe) = ("vps1".parse().unwrap(), Box::new(probe));
    Probe::From { node, probe }
}

fn instance(scheme: Scheme, path: &str, statuses: &[u16]) -> Probe {
    let request = HealthRequest {
        scheme,
        host: "a.example.org".to_owned(),
        path: path.to_owned(),
        forwarded_https: scheme == Scheme::Https,
        statuses: statuses.to_vec(),
    };
    Probe::Instance(request.to("[2001:db8::1]:81".parse().unwrap()))
}

/// Reads a gate with this stored probe, and asserts that it is written back unchanged.
fn read_gate(stored: &Probe) -> Gate {
    let probe = json!(stored);
    let text = format!(
        r#"{{"label":"up","component":"mine","probe":{probe},"hold":0,"deadline":null,"scope":"node","needs":[],"before":false}}"#
    );
    let gate: Gate = serde_json::from_str(&text).unwrap();
    assert_eq!(serde_json::to_string(&gate).unwrap(), text);
    gate
}

fn written_and_read(probe: Probe) -> Probe {
    let mut gate = read_gate(&command("true", 30));
    gate.probe = probe;
    serde_json::from_value::<Gate>(json!(gate)).unwrap().probe
}

fn release() -> ReleaseMeta {
    serde_json::from_str(RELEASE).unwrap()
}

#[test]
fn probes_keep_their_stored_bytes() {
    let connect = "[2001:db8::1]:22".parse().unwrap();
    let closed = Probe::Closed { connect };
    let node = "vps1".parse().unwrap();
    for (probe, stored) in [
        (closed.clone(), closed.clone()),
        (command("true", 30), command("true", 30)),
        (from_vps1(closed), command(FROM, 6)),
        (Probe::Login { node }, command(LOGIN, 6)),
        (instance(Scheme::Http, "/", &[]), command(HTTP, 5)),
        (
            instance(Scheme::Https, "/it's", &[200, 302]),
            command(HTTPS, 5),
        ),
        (instance(Scheme::H2c, "/up", &[204]), command(H2C, 5)),
    ] {
        assert_eq!(read_gate(&stored).probe, probe);
    }
    assert!(HTTP.contains(&format!(" -m {} ", InstanceProbe::REQUEST_SECONDS)));
}

#[test]
fn an_instances_path_may_look_like_the_command_around_it() {
    for text in [HTTPS, "'", r"'\''", "' ü"] {
        let probe = instance(Scheme::Http, &format!("/{text}"), &[200]);
        assert_eq!(written_and_read(probe.clone()), probe);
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
        assert_eq!(read_gate(&stored).probe, stored);
    }
}

#[test]
fn no_command_is_sent_to_another_node() {
    let read = written_and_read(from_vps1(command("true", 30)));
    assert!(matches!(read, Probe::Command { run, .. } if run.ends_with("exit 1\n")));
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
        link: true,
        ..WatchOptions::default()
    };
    for (application, mut watch, stored) in [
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
        watch.application = application.map(str::to_owned);
        let gate = read_gate(&command(stored, 30));
        assert_eq!(gate.probe, command(&watch.wrap("true"), 30));
        assert_eq!(gate.watch, watch);
    }
}

#[test]
fn an_owners_comment_sets_no_key_of_a_watch_entry() {
    for run in [
        "# application: shop\nsystemctl is-active shop\n",
        "true\n# windlass watch: every minute\n",
        "true\n# windlass watch: {\"quiet\": true}\n",
        &format!("true{QUIET}true\n"),
    ] {
        assert_eq!(read_gate(&command(run, 30)).watch, WatchOptions::default());
    }
}

#[test]
fn scripts_keep_their_stored_bytes() {
    let additions: [fn(&mut Directives); 6] = [
        |directives| directives.first = true,
        |directives| directives.finding = Some(r"^E (?P<message>\S+)".to_owned()),
        |directives| directives.reapply = true,
        |directives| directives.parallel = true,
        |directives| directives.parallel_bootstrap = true,
        |directives| directives.always = true,
    ];
    let lines = [
        "# windlass: once first\n",
        "# windlass: finding \"^E (?P<message>\\\\S+)\"\n",
        "# windlass: reapply\n",
        "# windlass: parallel\n",
        "# windlass: parallel bootstrap\n",
        "# windlass: always\n",
    ];
    let mut script = Script::from("true\n");
    for (index, add) in additions.into_iter().enumerate() {
        add(&mut script.directives);
        let stored = Value::from(lines[..=index].concat() + "true\n");
        assert_eq!(json!(script), stored);
        assert_eq!(serde_json::from_value::<Script>(stored).unwrap(), script);
    }
}

#[test]
fn an_owners_script_has_no_directives() {
    for body in [
        "",
        "# always\ntrue",
        "true\n# windlass: always\n",
        "# windlass: restarts it\ntrue",
        "# windlass: finding  \"spaced\"\ntrue",
    ] {
        let script = Script::from(body);
        assert_eq!(script.directives, Directives::default());
        assert_eq!(script.to_string(), body);
    }
}

#[test]
fn a_release_keeps_its_stored_bytes_and_its_digest() {
    let release = release();
    assert_eq!(serde_json::to_string(&release).unwrap(), RELEASE.trim_end());
    assert_eq!(release_digest(&release, &release.files), release.digest);
}

#[test]
fn a_release_has_fields_for_all_that_it_stores() {
    let release = release();
    let names = Vec::from_iter(release.components.iter().map(|it| it.name.as_str()));
    assert_eq!(names, ["shop", "windlass-timers"]);
    assert!(release.components[0].apply[0].is_first());
    assert!(release.components[0].watch[0].watch.quiet);
    assert_eq!(release.tasks[0].id(), "shop.dump");
    assert_eq!(Vec::from_iter(release.sources.keys()), ["cluster.yaml"]);
    assert_eq!(release.format, FormatVersion::default());
    assert_eq!(release.application_files.0.len(), 1);
    assert_eq!(release.application_roll.unwrap().components.len(), 1);
    assert_eq!(release.request_counter.unwrap().command, "/bin/count");
    assert_eq!(release.rolled_files.unwrap().origin("stacks/wiki/a"), "old");
}

#[test]
fn a_review_hashes_the_stored_text_of_a_step() {
    let steps = ReleaseStep::all(&release());
    let texts = Vec::from_iter(steps.iter().map(|step| step.text.as_str()));
    let watch = format!("true{QUIET}");
    assert_eq!(
        texts,
        ["# windlass: once first\nmigrate", watch.as_str(), "dump"]
    );
}

#[test]
fn optional_data_of_a_later_version_is_ignored() {
    let mut stored: Value = serde_json::from_str(RELEASE).unwrap();
    stored["later"] = json!(1);
    stored["components"][0]["later"] = json!(1);
    stored["components"][0]["watch"][0]["later"] = json!(1);
    let entry = r#"{"name":"later","version":9,"required":false,"data":1,"more":true}"#;
    stored["sources"][format!("\0extension {entry}")] = stored["digest"].clone();
    let read: ReleaseMeta = serde_json::from_value(stored).unwrap();
    assert_eq!(read, release());
}

#[test]
fn a_newer_format_is_stored_as_what_0_7_0_refuses_and_is_refused() {
    let mut release = release();
    assert_eq!(release.format.check(), Ok(()));
    release.format = FormatVersion(2);
    let stored = json!(release);
    let entry = r#"{"name":"format","version":2,"required":true,"data":null}"#;
    assert!(stored["sources"][format!("\0extension {entry}")].is_string());
    let read: ReleaseMeta = serde_json::from_value(stored).unwrap();
    assert_eq!(read, release);
    let refusal = read.format.check().unwrap_err().to_string();
    assert!(refusal.ends_with("upgrade Windlass"), "{refusal}");
}
