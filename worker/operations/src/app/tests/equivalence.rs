//! An option has the same result in `app add` and in a later `app set`.

use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::test_runner::{RngSeed, TestRunner};

use super::cluster::{Cluster, IMAGE, LARAVEL, Sources};
use crate::app::{AppDatabase, AppRedis, AppSettings, AppVolume, DatabaseOption};

const NODE: &Sources = &[
    (
        "Dockerfile",
        "FROM node:22\nWORKDIR /app\nCOPY . .\nUSER node\nEXPOSE 3000\nCMD [\"node\", \".\"]\n",
    ),
    ("package.json", "{}\n"),
    (
        "index.js",
        "serve(process.env.DB_HOST, process.env.DB_PASSWORD)\n",
    ),
];
const WITH_WORKER: &Sources = &[
    (
        "Dockerfile",
        "FROM python:3.13\nWORKDIR /app\nCOPY . .\nEXPOSE 8000\nCMD [\"serve\"]\n",
    ),
    ("alembic.ini", "[alembic]\n"),
    ("requirements.txt", "alembic\n"),
    (
        "compose.yaml",
        "services:
  web: { build: ., environment: [\"APP_URL=http://localhost\"] }
  worker: { build: ., command: work }
",
    ),
];

fn any_settings() -> impl Strategy<Value = AppSettings> {
    let maybe = |words: &'static [&str]| prop::option::of(select(words).prop_map(str::to_owned));
    let hosts = subsequence(&["club.example.org", "shop.example.net"][..], 0..=2);
    let site = (
        hosts,
        prop::option::of(select(&[80, 8080][..])),
        maybe(&["/up", "/"]),
        any::<bool>(),
    );
    let databases = &[
        AppDatabase::MariaDb,
        AppDatabase::Postgres,
        AppDatabase::PostgresCluster,
    ][..];
    let servers = (
        prop::option::of(select(databases)),
        maybe(&["SQL_PASSWORD"]),
        prop::option::of(select(&[AppRedis::Redis, AppRedis::Valkey][..])),
    );
    let volumes = subsequence(
        &[
            ("state", "/state"),
            ("uploads", "/uploads"),
            ("./exports", "/exports"),
        ][..],
        0..=2,
    );
    (site, servers, maybe(&["up", "up && seed $ALL"]), volumes).prop_map(
        |(site, servers, migrate, volumes)| {
            let ((hosts, port, health, password), (database, variable, redis)) = (site, servers);
            let volume = |(source, path): (&str, &str)| AppVolume {
                source: source.to_owned(),
                path: path.to_owned(),
            };
            AppSettings {
                hosts: hosts.iter().map(|host| host.parse().unwrap()).collect(),
                service: None,
                port,
                health,
                database: database.map(DatabaseOption::Kind),
                database_password: database.and(variable),
                redis,
                migrate,
                volumes: volumes.into_iter().map(volume).collect(),
                node: None,
                password,
            }
        },
    )
}

fn check(sources: &Sources, seed: u64) {
    let cases = std::env::var("PROPTEST_CASES").map_or(4, |cases| cases.parse().unwrap());
    let mut runner = TestRunner::new(ProptestConfig {
        cases,
        rng_seed: RngSeed::Fixed(seed),
        failure_persistence: None,
        max_shrink_iters: 20,
        ..ProptestConfig::default()
    });
    let result = runner.run(&any_settings(), |settings| {
        prop_assume!(settings.concerns_site() || settings.concerns_services());
        let (at_once, later) = (Cluster::new(sources), Cluster::with(sources));
        at_once.add(settings.clone()).unwrap();
        later.set(&settings).unwrap();
        prop_assert_eq!(
            differences("", &at_once.meaning(), &later.meaning()),
            [""; 0]
        );
        for cluster in [&at_once, &later] {
            prop_assert_eq!(cluster.set(&settings).unwrap().files, [""; 0]);
        }
        prop_assert!(at_once.add(settings).is_err());
        Ok(())
    });
    result.unwrap_or_else(|error| panic!("{error}"));
}

fn differences(path: &str, left: &serde_json::Value, right: &serde_json::Value) -> Vec<String> {
    match left.as_object().zip(right.as_object()) {
        Some((own, theirs)) => {
            let keys = own
                .keys()
                .chain(theirs.keys().filter(|key| !own.contains_key(*key)));
            keys.flat_map(|key| differences(&format!("{path}.{key}"), &left[key], &right[key]))
                .collect()
        }
        None => Vec::from_iter((left != right).then(|| format!("{path}: {left} and {right}"))),
    }
}

#[test]
fn for_an_image() {
    check(IMAGE, 1);
}

#[test]
fn for_a_dockerfile_without_root() {
    check(NODE, 2);
}

#[test]
fn for_a_framework() {
    check(LARAVEL, 3);
}

#[test]
fn for_a_compose_file() {
    check(WITH_WORKER, 4);
}
