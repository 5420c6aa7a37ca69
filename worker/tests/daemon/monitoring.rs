//! The metrics of real workers, and all of `packaging/monitoring` against them, with a real Prometheus.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;

use super::fixture::{DaemonFixture, Worker, wait};

/// Metrics, each with its labels.
type Labelled = BTreeMap<String, BTreeSet<String>>;

const HISTOGRAM_PARTS: [&str; 3] = ["_bucket", "_sum", "_count"];
/// What Grafana fills in.
const VARIABLES: [(&str, &str); 3] = [
    ("$cluster", ".*"),
    ("$instance", ".*"),
    ("$__interval", "1h"),
];

fn shipped(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../packaging/monitoring");
    folder.join(name)
}

fn promtool(command: impl FnOnce(&mut Command) -> &mut Command) -> (bool, String) {
    let output = command(&mut Command::new("promtool")).output().unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.success(), said)
}

/// The texts under this key, at any depth.
fn texts(value: &Value, key: &str) -> Vec<String> {
    let own = value.get(key).and_then(Value::as_str).map(str::to_owned);
    let fields = value.as_object().into_iter().flat_map(|all| all.values());
    let inner = fields.chain(value.as_array().into_iter().flatten());
    let inner = inner.flat_map(|value| texts(value, key));
    own.into_iter().chain(inner).collect()
}

/// YAML, or JSON.
fn read(name: &str) -> Value {
    serde_yaml::from_str(&fs::read_to_string(shipped(name)).unwrap()).unwrap()
}

fn queries() -> Vec<String> {
    let mut queries = texts(&read("rules.yml"), "expr");
    for file in fs::read_dir(shipped("dashboards")).unwrap() {
        let dashboard: Value =
            serde_json::from_slice(&fs::read(file.unwrap().path()).unwrap()).unwrap();
        let panels = texts(&dashboard, "expr");
        assert_eq!(panels.len(), dashboard["panels"].as_array().unwrap().len());
        queries.extend(panels);
        for variable in texts(&dashboard, "query") {
            if let Some(values) = variable.strip_prefix("label_values(") {
                let (series, label) = values.trim_end_matches(')').rsplit_once(", ").unwrap();
                queries.push(format!("count by ({label}) ({series})"));
            }
        }
    }
    let filled = |query: String| {
        let variables = VARIABLES.iter();
        variables.fold(query, |query, (name, value)| query.replace(name, value))
    };
    queries.into_iter().map(filled).collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    words.filter(|word| !word.is_empty())
}

fn unquoted(text: &str) -> String {
    text.split('"').step_by(2).collect()
}

/// Those in matchers, and after `by` and `on`.
fn labels(text: &str) -> BTreeSet<String> {
    let text = unquoted(text);
    let lists = [("{", '}'), (" by (", ')'), (" on (", ')')].map(|(begin, end)| {
        let lists = text.split(begin).skip(1);
        lists.map(move |rest| rest.split(end).next().unwrap())
    });
    let lists = lists.into_iter().flatten();
    lists.flat_map(words).map(str::to_owned).collect()
}

fn family(name: &str) -> &str {
    let mut parts = HISTOGRAM_PARTS.iter();
    parts
        .find_map(|part| name.strip_suffix(part))
        .unwrap_or(name)
}

/// The first cells of the manual's tables.
fn documented() -> Labelled {
    let manual = windlass_tests::manual::page("monitoring");
    let cells = manual
        .lines()
        .filter_map(|line| line.strip_prefix("| `windlass_"));
    let cells = cells.map(|rest| format!("windlass_{}", rest.split('`').next().unwrap()));
    cells
        .map(|cell| (words(&cell).next().unwrap().to_owned(), labels(&cell)))
        .collect()
}

/// The metrics that the worker declares, once promtool and the manual agree with all that it serves.
fn served(world: &DaemonFixture) -> BTreeSet<String> {
    let (_, text) = world.get("/metrics").unwrap();
    fs::write(world.path("metrics"), &text).unwrap();
    let file = File::open(world.path("metrics")).unwrap();
    let (is_good, said) = promtool(|it| it.args(["check", "metrics"]).stdin(file));
    assert!(is_good, "{said}\n{text}");
    let documented = documented();
    for sample in text.lines().filter(|line| !line.starts_with('#')) {
        let mut labels = labels(sample);
        labels.remove("le");
        let name = family(words(sample).next().unwrap());
        assert_eq!(documented.get(name), Some(&labels), "{sample}");
    }
    let heads = text.lines().filter_map(|line| line.strip_prefix("# TYPE "));
    heads
        .flat_map(|head| words(head).next())
        .map(str::to_owned)
        .collect()
}

/// Scrapes the workers, and has the rules loaded.
fn prometheus(workers: [&DaemonFixture; 2]) -> (Worker, String) {
    let [first, second] = workers.map(|world| format!("\"127.0.0.1:{}\"", world.port));
    let config = format!(
        "global: {{ scrape_interval: 2s }}\nrule_files: [{}]\n\
         scrape_configs: [{{ job_name: windlass, static_configs: [{{ targets: [{first}, {second}] }}] }}]\n",
        shipped("rules.yml").display()
    );
    fs::write(workers[0].path("prometheus.yml"), config).unwrap();
    let address = format!("127.0.0.1:{}", windlass_tests::port::free().unwrap());
    let child = Command::new("prometheus")
        .args(["--config.file=prometheus.yml", "--storage.tsdb.path=series"])
        .arg(format!("--web.listen-address={address}"))
        .current_dir(workers[0].dir.path())
        .stderr(Stdio::null())
        .spawn();
    (Worker(child.unwrap()), format!("http://{address}"))
}

/// Its port on the loopback address is closed.
fn push_a_node_that_is_away(world: &DaemonFixture) {
    let port = windlass_tests::port::free().unwrap();
    let key = format!("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI{}", "A".repeat(43));
    let node = format!(
        "roles: [web]\naddresses: {{ public: 127.0.0.1 }}\n\
         ssh: {{ network: public, user: root, port: {port}, host_keys: [{key}] }}\n"
    );
    let component = "name: app\ndescription: One file.\non: all\nfiles: [{ path: /etc/app.conf, content: one }]\n";
    for (folder, file, text) in [
        ("nodes", "vps1.yaml", &*node),
        ("components/app", "component.yaml", component),
    ] {
        let folder = world.path("work").join(folder);
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join(file), text).unwrap();
    }
    world.push(
        "name: example\ndomain: example.org\nnetworks: { public: 127.0.0.0/8 }\norder: [vps1]\n\
         edge: { role: web, network: public }\n",
    );
}

#[test]
fn every_alert_fires_when_it_should() {
    let (is_good, said) = promtool(|it| it.args(["test", "rules"]).arg(shipped("rules_test.yml")));
    assert!(is_good, "{said}");
    let tested = BTreeSet::from_iter(texts(&read("rules_test.yml"), "alertname"));
    assert_eq!(
        tested,
        BTreeSet::from_iter(texts(&read("rules.yml"), "alert"))
    );
    let manual = windlass_tests::manual::page("monitoring");
    for alert in tested {
        assert!(manual.contains(&format!("`{alert}`")), "{alert}");
    }
}

#[test]
fn rules_and_dashboards_ask_for_what_workers_serve() {
    let (alone, cut_off) = (DaemonFixture::new(), DaemonFixture::new());
    push_a_node_that_is_away(&alone);
    let _first = alone.start();
    let metrics = || alone.get("/metrics").unwrap().1;
    wait("the health check", || {
        metrics().contains("windlass_node_info{")
    });
    let away = "windlass_node_info{cluster=\"example\",node=\"vps1\",state=\"away\",commit=\"\"} 1";
    assert!(metrics().contains(away), "{}", metrics());
    assert!(!metrics().contains("windlass_drifted_files{"));
    // Only a worker with a broker has all metrics. This one's is away.
    let closed = windlass_tests::port::free().unwrap();
    let config = fs::read_to_string(cut_off.path("worker.yaml")).unwrap();
    let queue = format!(
        "queue: amqp://windlass@127.0.0.1:{closed}/%2f\nbroker: {{ password_file: hook.secret }}\n"
    );
    fs::write(cut_off.path("worker.yaml"), config + &queue).unwrap();
    let _second = Worker(cut_off.command().spawn().unwrap());
    wait("the second worker", || cut_off.get("/healthz").is_some());

    let documented = documented();
    let served = &served(&alone) | &served(&cut_off);
    assert_eq!(served, documented.keys().cloned().collect());

    let (_prometheus, address) = prometheus([&alone, &cut_off]);
    let ask = |query: &str| promtool(|it| it.args(["query", "instant", &address, query]));
    wait("both to be scraped", || ask("sum(up)").1.contains("=> 2 @"));
    let rolls = "sum(windlass_rolls_total) == sum(windlass_rolls) > 0";
    wait("the rolls to be counted", || ask(rolls).1.contains("=>"));
    for query in queries() {
        let (is_good, said) = ask(&query);
        assert!(is_good, "{query}: {said}");
        let bare = unquoted(&query);
        let names = words(&bare).filter(|word| word.starts_with("windlass_"));
        let mut known = BTreeSet::from(["job", "instance", "le"].map(str::to_owned));
        for name in names.map(family) {
            assert!(served.contains(name), "{name} in {query}");
            known.extend(documented[name].iter().cloned());
        }
        assert!(labels(&query).is_subset(&known), "{query}: {known:?}");
    }
}

#[test]
fn a_killed_worker_goes_on_counting_where_it_was() {
    let world = DaemonFixture::new();
    for (text, count) in [("name: [", 1), ("name: ]", 2)] {
        let (commit, _) = world.push(text);
        let _worker = world.start();
        world.wait_for_report_of(&commit);
        let (_, metrics) = world.get("/metrics").unwrap();
        for (outcome, count) in [("refused", count), ("stuck", 0)] {
            let labels = format!("cluster=\"example\",outcome=\"{outcome}\"");
            let sample = format!("windlass_rolls_total{{{labels}}} {count}\n");
            assert!(metrics.contains(&sample), "{sample}{metrics}");
        }
    }
}
