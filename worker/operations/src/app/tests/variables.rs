//! `app env`, and what else has the value that it replaces.

use windlass_model::secrets::SecretText;

use super::cluster::{COMPOSE, Cluster, IMAGE, Sources};
use crate::app::env::VariableChanges;

const SHARED_VALUES: &Sources = &[
    (".env", "SIGNING_KEY=pear-window-7\nDB_PASSWORD=changeme\n"),
    (
        "compose.yaml",
        "services:
  web:
    image: acme/shop:1
    ports: [\"3000:3000\"]
    environment:
      SHOP_SIGNING_KEY: ${SIGNING_KEY}
      DATABASE_URL: postgres://postgres:${DB_PASSWORD}@db/postgres
  db:
    image: postgres:17
    environment: { POSTGRES_PASSWORD: \"${DB_PASSWORD}\" }
    volumes: [\"rows:/var/lib/postgresql/data\"]
volumes: { rows: {} }
",
    ),
];

fn secret(service: Option<&str>, name: &str, value: &str) -> VariableChanges {
    let mut changes = VariableChanges {
        service: service.map(str::to_owned),
        ..VariableChanges::default()
    };
    changes
        .set
        .secrets
        .push((name.to_owned(), SecretText::new(value)));
    changes
}

#[test]
fn a_variable_is_set_once_and_removed() {
    let cluster = Cluster::with(IMAGE);
    cluster.assign(&[("TITLE", "Sale")]);
    assert_eq!(cluster.variable("web", "TITLE").unwrap(), "Sale");
    assert!(cluster.assign(&[("TITLE", "Sale")]).files.is_empty());
    let removal = VariableChanges {
        unset: vec!["TITLE".into()],
        ..VariableChanges::default()
    };
    cluster.env(&removal).unwrap();
    assert_eq!(cluster.variable("web", "TITLE"), None);
    assert!(cluster.env(&removal).is_err());
}

#[test]
fn a_variable_of_the_env_file_reaches_the_settings_that_use_it() {
    let cluster = Cluster::with(SHARED_VALUES);
    cluster.env(&secret(None, "SIGNING_KEY", "former")).unwrap();
    assert_eq!(
        cluster.variable("web", "SHOP_SIGNING_KEY").unwrap(),
        "former"
    );
    assert_eq!(cluster.variable("web", "SIGNING_KEY"), None);
}

#[test]
fn the_clients_follow_their_server_s_password() {
    let cluster = Cluster::with(SHARED_VALUES);
    for (service, name, value) in [
        (Some("db"), "POSTGRES_PASSWORD", "first"),
        (None, "DB_PASSWORD", "second"),
    ] {
        cluster.env(&secret(service, name, value)).unwrap();
        assert_eq!(cluster.variable("db", "POSTGRES_PASSWORD").unwrap(), value);
        let url = format!("postgres://postgres:{value}@db/postgres");
        assert_eq!(cluster.variable("web", "DATABASE_URL").unwrap(), url);
    }
    let error = cluster
        .env(&secret(Some("db"), "POSTGRES_PASSWORD", "a/b"))
        .unwrap_err();
    assert!(error.to_string().contains("DATABASE_URL of web"), "{error}");
}

#[test]
fn another_application_that_keeps_the_former_secret_is_named() {
    let cluster = Cluster::with(IMAGE);
    cluster.env(&secret(None, "API_TOKEN", "first")).unwrap();
    let name = cluster.secret_of("web", "API_TOKEN");
    let other = format!(
        "services: {{ bot: {{ image: \"acme/bot:1\", environment: [\"TOKEN=${{{name}}}\"] }} }}\n"
    );
    cluster.write("stacks/bot/compose.yaml", &other);
    let remarks = cluster
        .env(&secret(None, "API_TOKEN", "second"))
        .unwrap()
        .remarks;
    assert!(
        remarks.contains("is still in stacks/bot/compose.yaml"),
        "{remarks}"
    );
    assert!(
        remarks.contains(&format!("windlass secret edit {name}")),
        "{remarks}"
    );
}

#[test]
fn a_password_that_is_also_a_key_changes_only_for_the_server() {
    let cluster = Cluster::with(SHARED_VALUES);
    let compose = cluster
        .text(COMPOSE)
        .replace("${SIGNING_KEY}", "${DB_PASSWORD}");
    cluster.write(COMPOSE, &compose);
    let key = cluster.variable("web", "SHOP_SIGNING_KEY");
    let outcome = cluster
        .env(&secret(Some("db"), "POSTGRES_PASSWORD", "new"))
        .unwrap();
    assert_eq!(cluster.variable("db", "POSTGRES_PASSWORD").unwrap(), "new");
    assert_eq!(cluster.variable("web", "SHOP_SIGNING_KEY"), key);
    let users = "is still in DATABASE_URL of web and SHOP_SIGNING_KEY of web";
    assert!(outcome.remarks.contains(users), "{}", outcome.remarks);
}

#[test]
fn the_env_file_changes_for_a_build_too_and_other_users_are_named() {
    let compose = "services:
  web: { build: { context: ., args: { NAME: \"${TITLE}\" } }, environment: [\"HEADING=${TITLE}\"] }
  mailer: { image: \"acme/mailer:1\", environment: [\"MAILER_MODE=${MODE}\"] }
";
    let cluster = Cluster::with(&[
        ("compose.yaml", compose),
        ("Dockerfile", "FROM node:22\nARG NAME\nEXPOSE 80\n"),
        (".env", "TITLE=Old\nMODE=slow\n"),
    ]);
    let remarks = cluster
        .assign(&[("TITLE", "New"), ("MODE", "fast")])
        .remarks;
    assert_eq!(cluster.variable("web", "HEADING").unwrap(), "New");
    assert!(
        cluster
            .stack()
            .builds
            .values()
            .all(|it| it.settings.args["NAME"] == "New")
    );
    assert_eq!(cluster.variable("mailer", "MAILER_MODE").unwrap(), "slow");
    assert!(
        remarks.contains("own value of MODE, for MAILER_MODE of mailer"),
        "{remarks}"
    );
}

#[test]
fn a_value_that_comes_from_a_file_is_not_set_beside_it() {
    let compose = "services:
  web: { image: \"acme/shop:1\", ports: [\"80:80\"], secrets: [token], environment: [TOKEN_FILE=/run/secrets/token] }
secrets: { token: { file: token.txt } }
";
    let cluster = Cluster::with(&[("compose.yaml", compose), ("token.txt", "first\n")]);
    let error = cluster.env(&secret(None, "TOKEN", "second")).unwrap_err();
    assert!(
        error
            .to_string()
            .contains("windlass secret edit shop_token"),
        "{error}"
    );
}
