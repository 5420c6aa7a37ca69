//! Each option of `app set`.

use serde_json::json;
use windlass_model::model::stack::ServiceKind;

use super::cluster::{COMPOSE, Cluster, IMAGE, LARAVEL, Outcome};
use crate::app::{AppDatabase, AppRedis, AppSettings, AppVolume, DatabaseOption};

const SITE: &str = "sites/shop.yaml";
const TWO_IMAGES: &str = "services:
  web:   # the shop itself
    image: acme/shop:1
    ports: [\"8000:8000\"]
    environment: { APP_URL: \"http://localhost\", PORT: 8000, LIMIT: 8000 }
  search:
    image: acme/search:1
    environment: { SHOP: \"http://web:8000/api\" }
";

fn settings(change: impl FnOnce(&mut AppSettings)) -> AppSettings {
    let mut settings = AppSettings::default();
    change(&mut settings);
    settings
}

fn set(cluster: &Cluster, change: impl FnOnce(&mut AppSettings)) -> Outcome {
    cluster.set(&settings(change)).unwrap()
}

fn refusal(cluster: &Cluster, change: impl FnOnce(&mut AppSettings)) -> String {
    format!("{:#}", cluster.set(&settings(change)).unwrap_err())
}

fn volume(source: &str, path: &str) -> Vec<AppVolume> {
    vec![AppVolume {
        source: source.to_owned(),
        path: path.to_owned(),
    }]
}

#[test]
fn a_host_changes_in_the_variables_and_comments_stay() {
    let cluster = Cluster::with(&[("compose.yaml", TWO_IMAGES)]);
    set(&cluster, |it| {
        it.hosts = vec!["new.example.org".parse().unwrap()]
    });
    assert_eq!(cluster.data(SITE)["hosts"], json!(["new.example.org"]));
    assert_eq!(
        cluster.variable("web", "APP_URL").unwrap(),
        "https://new.example.org"
    );
    assert!(cluster.text(COMPOSE).contains("# the shop itself"));
}

#[test]
fn a_port_changes_where_it_names_the_application() {
    let cluster = Cluster::with(&[("compose.yaml", TWO_IMAGES)]);
    set(&cluster, |it| it.port = Some(3000));
    assert_eq!(cluster.stack().services["web"].ports[0].target, 3000);
    let values = [("web", "PORT"), ("web", "LIMIT"), ("search", "SHOP")];
    let values = values.map(|(service, name)| cluster.variable(service, name).unwrap());
    assert_eq!(values, ["3000", "8000", "http://web:3000/api"]);
}

#[test]
fn a_health_path_changes_only_the_site() {
    let cluster = Cluster::with(IMAGE);
    assert_eq!(
        set(&cluster, |it| it.health = Some("/up".into())).files,
        [SITE]
    );
    assert_eq!(cluster.data(SITE)["health"], json!({ "path": "/up" }));
}

#[test]
fn a_password_is_encrypted_and_required() {
    let cluster = Cluster::with(IMAGE);
    let outcome = set(&cluster, |it| it.password = true);
    assert_eq!(outcome.files, ["secrets/shop_users.age", SITE]);
    assert_eq!(cluster.data(SITE)["auth"]["users"], "shop_users");
}

#[test]
fn a_password_needs_certificates() {
    let cluster = Cluster::new(IMAGE);
    cluster.write(
        "cluster.yaml",
        &cluster.text("cluster.yaml").replace("acme:", "# acme:"),
    );
    let error = cluster.add(settings(|it| it.password = true)).unwrap_err();
    assert!(error.to_string().contains("windlass help certificates"));
    cluster.add(AppSettings::default()).unwrap();
    assert!(refusal(&cluster, |it| it.password = true).contains("windlass help certificates"));
}

#[test]
fn a_password_turns_on_https() {
    let cluster = Cluster::with(IMAGE);
    cluster.write(SITE, &cluster.text(SITE).replace("tls: true", ""));
    cluster.assign(&[
        ("APP_URL", "http://shop.example.org/a"),
        (
            "OTHERS",
            "http://shop.example.org:81 http://shop.example.org.uk",
        ),
    ]);
    set(&cluster, |it| {
        it.password = true;
        it.hosts = vec!["new.example.org".parse().unwrap()];
    });
    assert!(cluster.text(SITE).contains("tls: true"));
    let values = ["APP_URL", "OTHERS"].map(|it| cluster.variable("web", it).unwrap());
    assert_eq!(
        values,
        [
            "https://new.example.org/a",
            "http://new.example.org:81 http://shop.example.org.uk"
        ]
    );
}

#[test]
fn new_servers_replace_only_the_addresses_that_lead_nowhere() {
    let cluster = Cluster::with(IMAGE);
    cluster.assign(&[
        ("DATABASE_URL", "mysql+pymysql://localhost/shop"),
        ("BROKER", "redis://localhost:6379/2"),
        ("CACHE", "redis://cache.example.net"),
    ]);
    set(&cluster, |it| {
        it.database = Some(DatabaseOption::Any);
        it.redis = Some(AppRedis::Valkey);
        it.migrate = Some("up".into());
    });
    let variables = &cluster.stack().services["migrate"].environment;
    let expected = [
        "mysql+pymysql://shop:${shop_db}@db/shop",
        "redis://redis:6379/2",
        "redis://cache.example.net",
    ];
    assert_eq!(
        ["DATABASE_URL", "BROKER", "CACHE"].map(|it| variables[it].as_str()),
        expected
    );
    assert!(cluster.text("nodes/vps1.yaml").contains("galera"));
    assert_eq!(cluster.text(COMPOSE).matches("<<: *app").count(), 2);
    let postgres = DatabaseOption::Kind(AppDatabase::PostgresCluster);
    assert!(refusal(&cluster, |it| it.database = Some(postgres)).contains("Change the engine"));
    assert!(
        refusal(&cluster, |it| it.database = Some(DatabaseOption::None))
            .contains("removes no database")
    );
}

#[test]
fn a_database_brings_the_variables_and_the_migration_of_the_framework() {
    let cluster = Cluster::with(LARAVEL);
    let [mariadb, postgres] =
        [AppDatabase::MariaDb, AppDatabase::Postgres].map(DatabaseOption::Kind);
    set(&cluster, |it| it.database = Some(mariadb));
    for service in ["web", "migrate"] {
        let values =
            ["DB_CONNECTION", "DB_HOST", "DB_DATABASE"].map(|it| cluster.variable(service, it));
        assert_eq!(values.map(Option::unwrap), ["mysql", "db", "shop"]);
    }
    assert_eq!(cluster.secret_of("web", "DB_PASSWORD"), "shop_db");
    assert!(cluster.text(COMPOSE).contains("artisan migrate"));
    assert!(refusal(&cluster, |it| it.database = Some(postgres)).contains("would start empty"));
}

#[test]
fn a_database_takes_no_variables_from_one_that_may_have_data() {
    let settings =
        "import os\nDATABASES = [os.environ.get('SQL_HOST'), os.environ.get('SQL_PASSWORD')]\n";
    let sources = [
        (
            "Dockerfile",
            "FROM python:3.13\nCOPY . .\nEXPOSE 80\nCMD [\"serve\"]\n",
        ),
        ("manage.py", "import django\n"),
        ("shop/settings.py", settings),
    ];
    for (name, value, is_kept) in [
        ("SQL_HOST", "rows.example.net", true),
        ("POSTGRES_SERVER", "rows.example.net", true),
        ("SQL_PASSWORD", "first", true),
        ("SQL_HOST", "localhost", false),
    ] {
        let cluster = Cluster::new(&sources);
        let without = AppSettings {
            database: Some(DatabaseOption::None),
            ..AppSettings::default()
        };
        cluster.add(without).unwrap();
        cluster.assign(&[(name, value)]);
        let postgres = DatabaseOption::Kind(AppDatabase::Postgres);
        let remarks = set(&cluster, |it| it.database = Some(postgres)).remarks;
        let seen = [
            cluster.variable("web", name).unwrap() == value,
            cluster.variable("web", "SQL_HOST").as_deref() != Some("db"),
            !cluster.stack().services.contains_key("migrate"),
            remarks.contains("SQL_HOST=db"),
        ];
        assert_eq!(seen, [is_kept; 4], "{name}={value}: {remarks}");
    }
}

#[test]
fn a_further_variable_gets_the_database_s_password() {
    let cluster = Cluster::with(IMAGE);
    set(&cluster, |it| {
        it.database = Some(DatabaseOption::Kind(AppDatabase::Postgres));
        it.database_password = Some("SQL_PASSWORD".into());
    });
    let password = cluster.variable("db", "POSTGRES_PASSWORD").unwrap();
    assert_eq!(cluster.variable("web", "SQL_PASSWORD").unwrap(), password);
}

#[test]
fn redis_is_added_once() {
    let cluster = Cluster::with(IMAGE);
    set(&cluster, |it| it.redis = Some(AppRedis::Valkey));
    assert!(cluster.stack().services["redis"].image.contains("valkey"));
    assert_eq!(
        cluster.variable("web", "REDIS_URL").unwrap(),
        "redis://redis:6379/0"
    );
    assert!(
        refusal(&cluster, |it| it.redis = Some(AppRedis::Redis)).contains("may not read its data")
    );
}

#[test]
fn a_migration_is_added_and_replaced() {
    let cluster = Cluster::with(IMAGE);
    for (line, words) in [
        ("up && seed", json!(["sh", "-c", "up && seed"])),
        ("up --all", json!(["up", "--all"])),
    ] {
        set(&cluster, |it| it.migrate = Some(line.into()));
        let stack = cluster.stack();
        assert_eq!(stack.services["migrate"].kind, ServiceKind::Job);
        assert_eq!(json!(stack.services["migrate"].command), words);
        assert!(stack.dependencies["web"].contains("migrate"));
    }
}

#[test]
fn a_volume_is_on_the_chosen_node_and_hides_no_other() {
    let cluster = Cluster::with(IMAGE);
    cluster.write(
        "nodes/vps2.yaml",
        &cluster
            .text("nodes/vps2.yaml")
            .replace("edge", "edge, swarm"),
    );
    set(&cluster, |it| {
        it.volumes = volume("data", "/data");
        it.node = "vps2".parse().ok();
    });
    let web = &cluster.stack().services["web"];
    assert_eq!(web.persistent_paths(), ["/data"]);
    assert_eq!(web.only_node().unwrap().as_str(), "vps2");
    assert!(
        refusal(&cluster, |it| it.volumes = volume("inner", "/data/inner"))
            .contains("already keeps")
    );
    assert!(
        refusal(&cluster, |it| it.volumes = volume("other", "/data")).contains("would start empty")
    );
}

#[test]
fn a_volume_does_not_hide_copied_files_silently() {
    let dockerfile = "FROM node:22 AS build\nCOPY . /src\nFROM node:22\nWORKDIR /app\nCOPY --from=build /src /app\nEXPOSE 3000\nCMD [\"node\", \".\"]\n";
    let cluster = Cluster::with(&[
        ("Dockerfile", dockerfile),
        ("lib/main.js", ""),
        ("files/.gitkeep", ""),
    ]);
    assert!(
        refusal(&cluster, |it| it.volumes = volume("code", "/app")).contains("would hide the code")
    );
    for (source, path, has_files) in [("my_files", "/app/files", false), ("lib", "/app/lib", true)]
    {
        let remarks = set(&cluster, |it| it.volumes = volume(source, path)).remarks;
        assert_eq!(remarks.contains("puts files into"), has_files, "{remarks}");
    }
}

#[test]
fn a_service_limits_the_other_options() {
    let cluster = Cluster::with(&[("compose.yaml", TWO_IMAGES)]);
    set(&cluster, |it| {
        it.service = Some("search".into());
        it.volumes = volume("index", "/index");
    });
    let services = cluster.stack().services;
    assert_eq!(services["search"].persistent_paths(), ["/index"]);
    assert!(services["web"].mounts.is_empty());
    assert!(refusal(&cluster, |it| it.service = Some("web".into())).contains("give an option"));
}
