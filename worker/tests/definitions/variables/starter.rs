//! The variables of the starter's components, as people write them who know other tools.

use windlass_adapters::check::CheckCache;

use super::{assert_one, in_cluster, on_vps1, only, said};
use crate::definitions::fixture::{Repository, lines};

const GALERA_CNF: &str = "/etc/mysql/mariadb.conf.d/91-windlass-galera.cnf";

/// The starter with this component and those before it. The VPSs have its role, and a mesh.
fn with(component: &str, vars: &str) -> Repository {
    let kept = only(&[
        "base",
        "netfilter",
        "firewall",
        "hello",
        "python-library",
        component,
    ]);
    let mut repository = kept.edited(
        "cluster.yaml",
        "\nnetworks:\n",
        "\nnetworks:\n  mesh: 10.8.0.0/24\n",
    );
    for number in 1..=3 {
        let file = format!("nodes/vps{number}.yaml");
        let address = format!("\naddresses:\n  mesh: 10.8.0.{number}\n");
        repository = repository.edited(&file, "\naddresses:\n", &address).edited(
            &file,
            "roles: [",
            &format!("roles: [{component}, "),
        );
    }
    in_cluster(repository, component, vars)
}

#[track_caller]
fn assert_refused(component: &str, cases: &[(&str, &str)]) {
    for (vars, words) in cases {
        assert_one(&with(component, vars), "error WL230 cluster.yaml:1 ", words);
    }
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
}

#[test]
fn only_a_yes_gives_sudo() {
    let has_sudo = |sudo: &str| {
        let bundle = with("base", &format!("users: {{ name: ida, sudo: {sudo} }}")).bundle();
        let mut files = bundle.releases["vps1"].contents.values();
        files.any(|text| String::from_utf8_lossy(text).contains("ida ALL="))
    };
    for sudo in ["no", "off", "'false'", "0", "null"] {
        assert!(!has_sudo(sudo), "{sudo}");
    }
    assert!(has_sudo("yes") && has_sudo("true"));
}

#[test]
fn people_and_kernel_settings_of_another_shape_are_refused() {
    assert_refused(
        "base",
        &[
            (
                "users: [{ name: ida, sudo: 'ALL=(root) /bin/ls' }]",
                "`sudo: false`",
            ),
            (
                "users: [{ name: ida, state: absent }]",
                "delete the whole entry",
            ),
            (
                "users: [{ name: ida, uid: 7 }]",
                "allowed: name, groups, shell, ssh_keys, sudo",
            ),
            (
                "users: [{ name: ida, group: adm }]",
                "did you mean `groups`?",
            ),
            ("users: [ida]", "`users: [{ name: mia }]`"),
            ("users: [{ name: ida }, { name: ida }]", "two items"),
            ("users: [{ name: ALL, sudo: true }]", "another name"),
            ("users: [{ name: ../ida }]", "`name: mia`"),
            ("users: [{ name: ida, shell: bash }]", "`shell: /bin/sh`"),
            (
                "users: [{ name: ida, ssh_keys: ~/.ssh/id.pub }]",
                "one public key",
            ),
            ("sysctl+: { vm: { swappiness: 1 } }", "written whole"),
            ("sysctl+: { net.ipv4.ip_forward: true }", "`1` and `0`"),
            (
                "sysctl+: { vm.swappiness: \"1\\nkernel.x = 1\" }",
                "one line",
            ),
        ],
    );
}

#[test]
fn one_more_kernel_setting_keeps_the_defaults_or_names_them() {
    let added = with("base", "sysctl+: { fs.file-max: 99999 }");
    let file = added.file("vps1", "/etc/sysctl.d/60-windlass.conf");
    assert_has(&file, &["tcp_syncookies = 1\n", "fs.file-max = 99999\n"]);
    let replaced = with("base", "sysctl: { fs.file-max: 99999 }");
    assert_one(
        &replaced,
        "warning WL231 cluster.yaml:1 ",
        "`net.ipv4.tcp_syncookies`",
    );
}

#[test]
fn haproxy_gets_every_duration_with_its_unit() {
    let vars = "timeout: 120, check_interval: 3, hard_stop_after: 2 min, prometheus: 'no'";
    let config = with("haproxy", vars).file("vps1", "/etc/haproxy/haproxy.cfg");
    assert_has(
        &config,
        &[
            "timeout server 120s\n",
            "inter 3s ",
            "hard-stop-after 120s\n",
        ],
    );
    assert!(!config.contains("prometheus-exporter"));
}

#[test]
fn the_other_components_refuse_what_their_programs_would_misread() {
    assert_refused(
        "haproxy",
        &[
            ("timeout: 30000", "`timeout: 30000s` or `timeout: 30000ms`"),
            ("check_interval: 500", "`check_interval: 500ms`"),
            ("redirect_code: 200", "`301`"),
            (
                "acme_server: 'http://10.0.0.1:8402'",
                "an address with a port",
            ),
            ("listen+: ['0.0.0.0:80']", "an IP address"),
        ],
    );
    assert_refused(
        "sshd",
        &[("allow_users: [\"a\\nPermitRootLogin yes\"]", "one line")],
    );
    assert_refused("hello", &[("text: 'a \"b\"'", "backslash")]);
    assert_refused(
        "netfilter",
        &[("services+: ufw.service", "without `.service`")],
    );
    assert_refused(
        "bind-primary",
        &[("allow_query=: 'any; }; x {'", "network")],
    );
    assert_refused("bind-secondary", &[("rate_limit: off", "a whole number")]);
    assert_refused("wireguard", &[("via: publik", "did you mean `public`?")]);
    assert_refused("tinc", &[("udp: sometimes", "`udp: false`")]);
}

#[tokio::test]
async fn iptables_takes_rules_with_lists_and_without_ports() {
    let vars = "open: [gre, 53/UDP], allow: [\
        { port: [9100, 9200-9210], from: [192.0.2.70, '2001:db8::70'] }, \
        { port: 53, protocol: [tcp, UDP], from: '192.0.2.71,192.0.2.72' }, \
        { protocol: [vrrp, esp, ipip, 89], from: 192.0.2.73 }, { protocol: all, from: 192.0.2.74 }]";
    let firewall = only(&["base", "netfilter", "firewall"]);
    let repository = on_vps1(firewall, "firewall", vars);
    assert_has(
        &repository.file("vps1", "/etc/windlass/firewall.v4"),
        &[
            "-A WINDLASS-IN -p gre -j ACCEPT",
            "-A WINDLASS-IN -p udp --dport 53 -j ACCEPT",
            "-s 192.0.2.70 -p tcp --dport 9200:9210 -j ACCEPT",
            "-s 192.0.2.72 -p udp --dport 53 -j ACCEPT",
            "-s 192.0.2.73 -p vrrp -j ACCEPT",
            "-s 192.0.2.73 -p 4 -j ACCEPT",
            "-s 192.0.2.74 -p all -j ACCEPT",
        ],
    );
    let v6 = repository.file("vps1", "/etc/windlass/firewall.v6");
    assert_has(&v6, &["-s 2001:db8::70 -p tcp --dport 9100 -j ACCEPT"]);
    let findings = repository.check(&CheckCache::default()).await;
    assert!(!findings.has_errors(), "{}", lines(&findings));
}

#[test]
fn a_firewall_rule_that_is_not_whole_opens_nothing() {
    assert_refused(
        "firewall",
        &[
            ("allow: [{ from: 192.0.2.7 }]", "needs the key `port`"),
            (
                "allow: [{ from: 192.0.2.7, protocol: udp }]",
                "needs the key `port`",
            ),
            ("allow: [{ port: 22 }]", "needs the key `from`"),
            (
                "allow: [{ port: 22, form: 192.0.2.7 }]",
                "did you mean `from`?",
            ),
            (
                "allow: [{ port: 22, from: 192.0.2.7, protocol: gre }]",
                "has no `port`",
            ),
            (
                "allow: [{ from: 192.0.2.7, protocol: vrp }]",
                "did you mean `protocol: vrrp`?",
            ),
            (
                "allow: [{ port: 53/udp, from: 192.0.2.7 }]",
                "`protocol: udp`",
            ),
            ("open: [70000]", "`open: [51820/udp]`"),
            ("open: [{ port: 25 }]", "`open: [51820/udp]`"),
            ("deny: ['192.0.2.7 -j ACCEPT']", "network"),
            ("networks: [pubilc]", "did you mean `public`?"),
        ],
    );
}

#[test]
fn galera_adds_no_keepalive_to_the_owners_timing() {
    let vars = "settings: { wsrep_provider_options: evs.suspect_timeout=PT3S }";
    let file = with("galera", vars).file("vps1", GALERA_CNF);
    assert_has(&file, &[":4567; evs.suspect_timeout=PT3S\"\n"]);
}

#[test]
fn galera_joins_provider_options_and_writes_flags() {
    let vars = "memory: 2 GB, settings: { wsrep-provider-options: '\"gcache.size=2G;gcs.fc_limit=64;\"', \
        skip-name-resolve: true, log_bin: true, slow_query_log: yes, long_query_time: 0.5, binlog_format: row }, \
        live+: { wait_timeout: 10m, max_allowed_packet: 64MB }";
    let repository = with("galera", vars);
    assert_eq!(said(&repository), "");
    let file = repository.file("vps1", GALERA_CNF);
    assert_has(
        &file,
        &[
            "innodb_buffer_pool_size = 2G\n",
            "\"gmcast.listen_addr=tcp://10.8.0.1:4567; gcache.size=2G; gcs.fc_limit=64; evs.keepalive_period=PT1.5S\"\n",
            "\nskip-name-resolve\nlog_bin\nslow_query_log = ON\nlong_query_time = 0.5\n",
        ],
    );
    assert_eq!(file.matches("options").count(), 1, "{file}");
    let live = repository.file("vps1", "/etc/mysql/mariadb.conf.d/93-windlass-live.cnf");
    assert_has(
        &live,
        &["max_connections = 151\nwait_timeout = 600\nmax_allowed_packet = 64M\n"],
    );
}

#[test]
fn settings_that_galera_relies_on_are_refused_in_every_spelling() {
    assert_refused(
        "galera",
        &[
            ("memory: 512", "`memory: 512M`"),
            (
                "settings: { skip-name-resolve: }",
                "write `skip-name-resolve: true`",
            ),
            ("settings: { datadir: x }", "loses sight of its data"),
            ("settings: { loose-DataDir: x }", "loses sight of its data"),
            ("settings: { datad: x }", "loses sight of its data"),
            ("settings: { skip-wsrep-on: true }", "remove it"),
            ("settings: { wsrep_new_cluster: true }", "bootstraps"),
            ("settings: { bind-address: 0.0.0.0 }", "listens"),
            ("settings: { binlog_format: MIXED }", "rows only"),
            (
                "settings: { wsrep_provider_options: pc.ignore_sb=true }",
                "quorum",
            ),
            ("settings: { log_error: \"x\\ndatadir = /y\" }", "one line"),
            ("live+: { wsrep-cluster-address: x }", "remove it"),
            (
                "live+: { wsrep_provider_options: gcs.fc_limit=9 }",
                "move it to `settings`",
            ),
        ],
    );
}

/// A line that is added to the template must be kept from being overridden too.
#[test]
fn no_setting_of_galeras_template_is_overridden_silently() {
    let file = with("galera", "").file("vps1", GALERA_CNF);
    let names = Vec::from_iter(
        file.lines()
            .filter_map(|line| Some(line.split_once(" = ")?.0)),
    );
    assert!(names.len() > 10, "{file}");
    for name in names
        .into_iter()
        .filter(|name| *name != "wsrep_provider_options")
    {
        let vars = format!("settings: {{ {name}: other }}");
        assert_one(&with("galera", &vars), "error WL230 cluster.yaml:1 ", name);
    }
}
