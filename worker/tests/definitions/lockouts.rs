//! Lock-outs and unsafe permissions that the definitions alone show.

use crate::definitions::fixture::{Repository, lines};

/// Empty, or part of the only finding.
#[track_caller]
fn assert_finds(repository: &Repository, wanted: &str, case: &str) -> String {
    let found = lines(&repository.render().1);
    let found = String::from_iter(
        found
            .split_inclusive('\n')
            .filter(|line| line.contains(" WL27") || line.starts_with("error")),
    );
    assert_eq!(
        found.lines().count(),
        usize::from(!wanted.is_empty()),
        "{case}: {found}"
    );
    assert!(found.contains(wanted), "{case}: {found}");
    found
}

#[test]
fn deny_must_not_cover_everyone_or_an_allowed_source() {
    let starter =
        Repository::starter().edited("nodes/vps1.yaml", "roles: [", "roles: [windlass-worker, ");
    let (error, warning) = (
        "error WL270 nodes/vps1.yaml:1 ",
        "warning WL270 nodes/vps1.yaml:1 ",
    );
    for (vars, wanted) in [
        (
            "deny: [0.0.0.0/0], allow: [{ port: 22, from: 10.1.2.3 }]",
            error,
        ),
        ("deny+: [0.0.0.0/1, 128.0.0.0/1]", error),
        (
            "deny: 10.0.0.0/8, allow: [{ port: 22, from: 10.1.2.3 }]",
            error,
        ),
        (
            "deny: 10.0.0.0/8, allow: [{ protocol: all, from: 10.1.0.0/16 }]",
            error,
        ),
        (
            "deny: 10.0.0.0/8, allow: [{ port: 5432, from: 10.1.2.3 }]",
            warning,
        ),
        (
            "deny: 10.1.2.3, allow: [{ port: 22, from: [10.1.2.3, 10.1.2.4] }]",
            warning,
        ),
        ("deny: ['::/0']", warning),
        (
            "deny: 10.1.2.3, allow: [{ port: 22, from: 10.0.0.0/8 }]",
            "",
        ),
    ] {
        let node = format!(
            "vars: {{ firewall: {{ {vars} }} }}\n{}",
            starter.text("nodes/vps1.yaml")
        );
        assert_finds(
            &starter.clone().with(&[("nodes/vps1.yaml", &node)]),
            wanted,
            vars,
        );
    }
}

#[test]
fn modes_and_owners_that_do_harm_are_named() {
    let starter = Repository::starter();
    for (file, wanted) in [
        ("/srv/notes, mode: '0666'", "every user can change"),
        ("/etc/sudoers.d/x, owner: 'mia:mia'", "what root runs"),
        (
            "/usr/local/sbin/x, mode: '0775', owner: 'root:adm'",
            "what root runs",
        ),
        (
            "/etc/systemd/system/x.service, owner: 'www-data:root'",
            "what root runs",
        ),
        (
            "/etc/x, secret: true, mode: '0640', owner: 'root:users'",
            "read this secret",
        ),
        (
            "/etc/ssh/ssh_host_rsa_key, secret: true, mode: '0640'",
            "read this secret",
        ),
        (
            "/etc/ssh/authorized_keys.d/mia, mode: '0600'",
            "sshd ignores",
        ),
        (
            "/root/.ssh/authorized_keys2, owner: 'mia:mia'",
            "sshd ignores",
        ),
        ("/etc/cron.d/x, mode: '0664'", "cron ignores"),
        ("/etc/cron.daily/x", "cron ignores"),
        ("/etc/hosts, mode: '0600'", "cannot resolve"),
        (
            "/home/mia/.ssh/authorized_keys, mode: '0600', owner: 'mia:mia'",
            "",
        ),
        (
            "/etc/x, secret: true, mode: '0640', owner: 'root:www-data'",
            "",
        ),
        ("/srv/notes, mode: '0664', owner: 'mia:users'", ""),
    ] {
        let component = format!("name: own\non: all\nfiles: [{{ content: x, path: {file} }}]\n");
        let repository = starter
            .clone()
            .with(&[("components/own/component.yaml", &component)]);
        let found = assert_finds(&repository, wanted, file);
        assert!(
            found.is_empty() || found.starts_with("warning WL271 components/own/component.yaml:3 "),
            "{found}"
        );
    }
}
