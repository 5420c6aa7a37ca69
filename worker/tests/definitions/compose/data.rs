//! Databases, storage and backups.

use serde_json::json;

use super::{FILE, assert_only, findings, rendered, shop, web};
use crate::definitions::fixture::Repository;

/// The service `db` on line 3, with its mounts on line 4.
fn compose(image: &str, mounts: &str, keys: &str) -> String {
    format!(
        "x-node: vps1\nservices:\n  db: {{ image: '{image}',\n    volumes: [{mounts}], {keys} }}\nvolumes: {{ v: {{}} }}\n"
    )
}

fn database(image: &str, mounts: &str, keys: &str) -> Repository {
    shop(&compose(image, mounts, keys))
}

fn backed_up(repository: Repository) -> Repository {
    repository.with(&[("components/backups/component.yaml", "on: all\n")])
}

/// Image, target of the volume, other keys; engine, major version, data folder below the target.
#[rustfmt::skip]
const SERVERS: &[[&str; 6]] = &[
    ["docker.io/library/postgres:16-alpine", "/var/lib/postgresql/data", "", "postgres", "16", ""],
    ["mirror.example.org:5000/postgres:18.1", "/var/lib/postgresql", "", "postgres", "18", "/18/docker"],
    ["postgres:alpine", "/var/lib/postgresql", "", "postgres", "null", ""],
    ["postgres:18", "/var/lib/postgresql/data", "environment: [PGDATA=/var/lib/postgresql/data/]", "postgres", "18", ""],
    ["postgres:17", "/srv", "command: postgres -D /srv/pg", "postgres", "17", "/pg"],
    ["timescale/timescaledb:2.17.2-pg16", "/var/lib/postgresql/data", "", "postgres", "16", ""],
    ["bitnamilegacy/postgresql:18", "/bitnami/postgresql", "", "postgres", "18", "/data"],
    ["lscr.io/linuxserver/mariadb:11.4.5", "/config", "", "mariadb", "11", "/databases"],
    ["mysql:8.4", "/srv", "command: --datadir=/srv/my", "mysql", "8", "/my"],
    ["mongo:7", "/data/db", "entrypoint: /start.sh", "mongo", "7", ""],
    ["influxdb:1.8", "/var/lib/influxdb", "", "influxdb", "1", ""],
    ["valkey/valkey:8", "/data", "", "redis", "8", ""],
];

#[test]
fn well_known_images_are_servers_with_a_data_folder() {
    for [image, target, keys, engine, major, below] in SERVERS {
        let repository = database(image, &format!("'v:{target}'"), keys);
        assert_eq!(findings(&repository), "", "{image}");
        let server = &rendered(&repository)["servers"]["db"];
        assert_eq!(server["engine"], *engine, "{image}");
        assert_eq!(server["major"].to_string(), *major, "{image}");
        assert_eq!(server["data"], format!("{target}{below}"), "{image}");
    }
    let configured = database("mariadb:11", "'v:/srv', './my.cnf:/etc/my.cnf:ro'", "")
        .with(&[("stacks/shop/my.cnf", "# datadir = /old\ndatadir = /srv\n")]);
    assert_eq!(findings(&configured), "");
}

#[test]
fn clients_and_caches_need_no_data_folder() {
    let client = database(
        "postgres:17",
        "'v:/out'",
        "command: sh -c 'pg_dump -U postgres; sleep 1d'",
    );
    assert_eq!(findings(&client), "");
    assert_eq!(rendered(&client)["servers"], json!({}));
    assert_eq!(findings(&database("redis:7", "", "")), "");
}

#[test]
fn redis_beside_a_background_worker_needs_a_volume() {
    let beside = |other: &str, mounts: &str, keys: &str| {
        let text = compose("valkey/valkey:8", mounts, keys);
        shop(&text.replace("\nvolumes:", &format!("\n  {other}\nvolumes:")))
    };
    for worker in [
        "worker: { image: 'a:1' }",
        "mail: { image: 'a:1', command: bundle exec sidekiq }",
        "mail: { image: 'a:1' }\n  web: { image: 'a:1', ports: ['9001:80'] }",
    ] {
        let advice = "--service db --volume db-data:/data";
        assert_only(&beside(worker, "", ""), "warning WL187", advice);
        assert_eq!(findings(&beside(worker, "'v:/data'", "")), "");
        let cache = r#"command: valkey-server --save """#;
        assert_eq!(findings(&beside(worker, "", cache)), "");
    }
    assert_eq!(findings(&beside("search: { image: 'b:1' }", "", "")), "");
}

/// Image, mounts, other keys; the finding's line, and the target that it advises.
#[rustfmt::skip]
const LOSSES: &[[&str; 5]] = &[
    ["postgres:16", "'v:/var/lib/postgresql'", "", "4", "/var/lib/postgresql/data"],
    ["postgres:18", "'v:/var/lib/postgresql/data'", "", "4", "/var/lib/postgresql"],
    ["postgres:alpine", "'v:/var/lib/postgresql/data'", "", "4", "/var/lib/postgresql"],
    ["postgres:17", "'v:/var/lib/postgresql/data'", "environment: [PGDATA=/pg]", "4", "/pg"],
    ["postgres:17", "", "shm_size: 1g", "3", "/var/lib/postgresql/data"],
    ["mariadb:11", "'/etc/localtime:/etc/localtime:ro', 'v:/backups'", "", "3", "/var/lib/mysql"],
    ["mariadb:11", "'v:/var/lib/mysql:ro'", "", "4", "/var/lib/mysql"],
    ["bitnami/mariadb:11", "'v:/var/lib/mysql'", "", "4", "/bitnami/mariadb"],
    ["mongo:7", "'v:/data'", "", "4", "/data/db"],
    ["redis:7", "", "command: redis-server --appendonly yes", "3", "/data"],
];

#[test]
fn a_database_beside_its_volume_is_told_the_path() {
    for [image, mounts, keys, line, target] in LOSSES {
        let start = format!("warning WL187 {FILE}:{line} ");
        assert_only(
            &database(image, mounts, keys),
            &start,
            &format!("{target}`"),
        );
        assert_eq!(
            findings(&database(image, &format!("'v:{target}'"), keys)),
            ""
        );
    }
}

#[test]
fn a_database_on_glusterfs_or_with_a_blank_password_is_reported() {
    let with = |keys| database("mariadb:11", "'v:/var/lib/mysql'", keys);
    assert_only(
        &with("environment: [MYSQL_PASSWORD=]"),
        "warning WL184",
        "is empty",
    );
    let shared = with("").edited(FILE, "v: {}", "v: { x-shared: true }");
    assert!(findings(&shared).contains("`db` is on GlusterFS"));
    assert_only(
        &with("environment: [MYSQL_ROOT_PASSWORD=]"),
        "warning WL184",
        "is empty",
    );
    assert_eq!(
        findings(&with(
            "environment: [MYSQL_ROOT_PASSWORD=, MYSQL_RANDOM_ROOT_PASSWORD=1]"
        )),
        ""
    );
}

#[test]
fn two_databases_do_not_share_their_files() {
    let original =
        compose("mariadb:11", "'v:/var/lib/mysql'", "").replace("v: {}", "v: { name: books }");
    let with_copy = |copy: &str| shop(&original).with(&[("stacks/staging/compose.yaml", copy)]);
    assert_only(&with_copy(&original), "error WL187", "the same files");
    assert_eq!(findings(&with_copy(&original.replace("vps1", "vps2"))), "");
    assert_eq!(findings(&with_copy(&original.replace("books", "copy"))), "");
    let beside = |keys| {
        shop(&original.replace(
            "services:",
            &format!("services:\n  a: {{ extends: db, {keys} }}"),
        ))
    };
    assert_only(&beside(""), "error WL187", "the same files");
    assert_eq!(findings(&beside("entrypoint: /backup.sh")), "");
    assert_eq!(findings(&beside("command: --datadir /var/lib/mysql/a")), "");
}

#[test]
fn a_path_that_is_not_in_git_is_not_silently_an_empty_folder() {
    let mounting = |mounts| web(&format!("x-node: vps1, volumes: [{mounts}]"));
    for (mounts, words) in [
        ("'./rules:/rules:ro'", "stays an empty folder"),
        ("'./state.sqlite3:/a/state.sqlite3'", "looks like a file"),
        ("'./Corefile:/Corefile'", "looks like a file"),
    ] {
        assert_only(&mounting(mounts), "warning WL186", words);
    }
    let folders = "'./state.db/:/state.db', './conf.d:/conf.d', './example.de:/example.de', './.ssh:/.ssh', './a:/a', './a/b:/b:ro'";
    assert_eq!(findings(&mounting(folders)), "");
}

#[test]
fn a_project_name_that_would_name_the_volumes_is_reported() {
    let plain = compose("a:1", "'v:/v'", "");
    let named = || shop(&format!("name: ${{NAME:-store}}\n{plain}"));
    assert_only(&named(), "warning WL183", "`shop_v` instead of `store_v`");
    assert_eq!(
        findings(&named().edited(FILE, "v: {}", "v: { name: store_v }")),
        ""
    );
    let overridden = named().with(&[("stacks/shop/.env", "COMPOSE_PROJECT_NAME=old\n")]);
    assert_only(
        &overridden,
        "warning WL183 stacks/shop/.env:1",
        "`name: old_v`",
    );
    for name in ["shop", "$UNSET"] {
        assert_eq!(findings(&shop(&format!("name: {name}\n{plain}"))), "");
    }
}

#[test]
fn a_database_in_a_volume_needs_no_dump_of_its_own() {
    let mongo = backed_up(database("mongo:7", "'v:/data/db'", ""));
    assert_eq!(findings(&mongo), "");
    assert_eq!(
        findings(&backed_up(database("mysql:8", "'v:/var/lib/mysql'", ""))),
        ""
    );
}

#[test]
fn a_mount_that_no_backup_contains_is_reported() {
    let mounting = |mounts| backed_up(database("a:1", mounts, ""));
    let nfs = mounting("'v:/v'").edited(FILE, "v: {}", "v: { driver_opts: { type: nfs } }");
    assert_only(&nfs, "warning WL167", "no backup will contain `v`");
    assert_only(
        &mounting("'/tmp/uploads:/v'"),
        "warning WL167",
        "system path",
    );
    assert_eq!(
        findings(&mounting("'/etc/app:/a', '/run/dbus:/b', '/tmp/c:/c:ro'")),
        ""
    );
}
