//! Secrets that definitions and offers name.

use super::{COMPONENT, SCHEMA, component, findings, repository};
use crate::definitions::copies::checkout::Checkout;
use crate::definitions::fixture::lines;

const RULES: &str = r##"{
  "$defs": { "given": { "type": "string", "refers_to": "secrets" } },
  "properties": {
    "password": { "type": "string", "refers_to": "secrets", "make": "password" },
    "logins": { "type": "array", "items": { "properties": { "token": { "$ref": "#/$defs/given" } } } }
  }
}"##;
const SHOP: (&str, &str) = (
    "apps/shop.yaml",
    "logins: [{ token: shop_token }]\npassword: shop_db\n",
);

fn seeing(entries: &str) -> String {
    format!(
        "secrets: [{entries}]\nfiles: [{{ path: /etc/x, secret: true, content: '{{{{ secrets | json }}}}' }}]\n"
    )
}

#[test]
fn a_component_sees_the_secrets_of_the_keys_that_it_lists() {
    for (entries, expected) in [
        ("apps.password", r#"{"shop_db":"one"}"#),
        ("apps.logins.token", r#"{"shop_token":"two"}"#),
        ("apps.*", r#"{"shop_db":"one","shop_token":"two"}"#),
        (
            "databases.password, stacks.*, offers.registries.secret",
            "{}",
        ),
    ] {
        let repository = repository(RULES, &seeing(entries), &[SHOP])
            .with_secret("shop_db", "one")
            .with_secret("shop_token", "two");
        let json = |text: &str| serde_json::from_str::<serde_json::Value>(text).unwrap();
        assert_eq!(
            json(&repository.file("vps1", "/etc/x")),
            json(expected),
            "{entries}"
        );
    }
}

#[test]
fn a_missing_one_is_reported_at_the_definition() {
    let bundle = repository(RULES, &seeing("apps.*, apps.password"), &[SHOP]).bundle();
    let missing = lines(&bundle.incomplete.into_iter().collect());
    for expected in [
        "apps/shop.yaml:2 the secret `shop_db` is missing here | run `windlass secret make`",
        "apps/shop.yaml:1 the secret `shop_token` is missing here | run `windlass secret set shop_token`",
    ] {
        assert_eq!(missing.matches(expected).count(), 1, "{missing}");
    }
}

#[test]
fn an_offer_may_name_a_secret() {
    let other = "name: other\non: all\noffers: { registries: [{ secret: login }, { secret: '' }] }";
    let other = [("components/other/component.yaml", other)];
    let repository = repository("{}", &seeing("offers.registries.secret"), &other);
    let missing = lines(&repository.bundle().incomplete.into_iter().collect());
    assert!(
        missing.contains("apps/component.yaml:3 the secret `login` is missing"),
        "{missing}"
    );
    let seen = repository
        .with_secret("login", "one")
        .file("vps1", "/etc/x");
    assert_eq!(seen, r#"{"login":"one"}"#);
}

#[test]
fn mistakes_are_errors_that_quote_no_password() {
    let found = findings(&repository(RULES, "", &[(SHOP.0, "password: hunter-2!")]));
    assert!(
        found.contains("shop.yaml:1 this is not the name of a secret"),
        "{found}"
    );
    assert!(!found.contains("hunter"), "{found}");
    let found = findings(&repository(
        &RULES.replace(r#": "password""#, r#": "pin""#),
        "",
        &[],
    ));
    assert!(found.contains("is `password` or `random`"), "{found}");
    for entry in ["sites.hosts", "apps.", "offers.registries"] {
        let found = findings(&repository(RULES, &seeing(entry), &[]));
        assert!(
            found.contains("is not a name for a secret"),
            "{entry}: {found}"
        );
    }
}

#[test]
fn passwords_are_made_of_letters_and_digits() {
    let checkout = Checkout::today();
    let recipient = checkout.sh("mkdir -p apps components/apps/kinds; age-keygen -o ../key 2>/dev/null; age-keygen -y ../key");
    let cluster = checkout.read("cluster.yaml");
    checkout.write(
        "cluster.yaml",
        &format!("{cluster}\nsecrets:\n  recipients:\n    - {recipient}"),
    );
    checkout.write(SCHEMA, RULES);
    let entries = "apps.*, { name: admin, make: password }, { name: gossip, make: random }";
    checkout.write(COMPONENT, &component(&seeing(entries)));
    checkout.write(SHOP.0, SHOP.1);
    let said = checkout.run("secret check", 1);
    assert!(
        said.contains("there is no secret `shop_db`") && said.contains("apps/shop.yaml:2"),
        "{said}"
    );
    checkout.run("secret make", 0);
    let secret = |name: &str| checkout.sh(&format!("age -d -i ../key secrets/{name}.age"));
    let [first, admin, gossip] = ["shop_db", "admin", "gossip"].map(secret);
    for password in [first.trim(), admin.trim()] {
        assert!(password.len() == 32 && password.chars().all(|c| c.is_ascii_alphanumeric()));
    }
    assert_ne!(first, admin);
    assert!(gossip.trim().ends_with('='));
    let said = checkout.run("secret check", 1);
    assert!(
        said.contains("`shop_token`") && !said.contains("`shop_db`"),
        "{said}"
    );
    checkout.run("secret make", 0);
    assert_eq!(secret("shop_db"), first);
    checkout.run("secret renew shop_db", 0);
    assert_ne!(secret("shop_db"), first);
}
