//! Decides what a copy may keep of the original's settings. No I/O.

use std::collections::BTreeSet;

use windlass_model::model::compose_syntax::is_password;

use crate::app::compose::secrets::is_secret;
use crate::app::derive::stack_values::{host_of, is_loopback};
use crate::app::proposal::values::{self, VariableRole};
use crate::app::words::{find, has_token, has_word, is_match};

const SQL_WORDS: &str = "DATABASE DATASOURCE DB MARIADB MYSQL PG PGHOST POSTGRES POSTGRESQL SQL";
/// Servers that keep data or send messages, with or without a login.
const OTHER_SERVER_WORDS: &str = "AMQP BROKER CLICKHOUSE ELASTIC ELASTICSEARCH EMAIL IMAP KAFKA MAIL MEILI MEILISEARCH \
    MEMCACHE MEMCACHED MONGO MONGODB OPENSEARCH RABBITMQ SMTP SOLR TYPESENSE";
const KEY_WORDS: &str =
    "AUTH CERT CREDENTIAL CREDENTIALS KEY KEYS LOGIN PASS PASSWORD PIN SECRET SECRETS TOKEN TOKENS";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SettingVerdict {
    Kept,
    /// A random value will do.
    OwnKey,
    /// The address of an SQL database outside the stack.
    Database,
    /// The address of a Redis outside the stack.
    Redis,
    /// Any other key, server or bucket, which only the owner can replace.
    Outside,
}

#[derive(Default)]
pub(super) struct CopySurroundings {
    pub(super) stack: String,
    /// The names of the copy's services and sites.
    pub(super) own_hosts: BTreeSet<String>,
    /// Whether the host `db` leads to the cluster's server, which has the original's database too.
    pub(super) has_cluster_database: bool,
    pub(super) has_object_store: bool,
}

pub(super) fn scheme(value: &str) -> Option<String> {
    find(r"\A((?:jdbc:)?[\w+]+)://", value)
}

/// A URL's host, or the value of a variable that is named after one.
fn is_address(name: &str, value: &str) -> bool {
    scheme(value).is_some_and(|it| !is_match("^(sqlite|file|unix)", &it))
        || is_match("(?i)(HOSTS?|HOSTNAME|SERVERS?|ADDR|BROKERS)$", name)
            && !value.starts_with('/')
            && !is_match("(?i)ALLOWED", name)
}

impl CopySurroundings {
    pub(super) fn is_inside(&self, address: &str) -> bool {
        host_of(address).is_some_and(|host| match host.as_str() {
            "db" if self.has_cluster_database => !is_password("", address),
            host => is_loopback(host) || self.own_hosts.contains(host),
        })
    }

    /// `value` is decrypted, and lacks the secrets that are generated for the copy.
    pub(super) fn judge(&self, name: &str, value: &str, is_encrypted: bool) -> SettingVerdict {
        let is_switch =
            !is_password("PASSWORD", value) || is_match(r"(?i)\A(on|off|null)\z", value);
        if is_switch || !is_encrypted && is_match(r"\A\.?/[\w.-]+/", value) {
            return SettingVerdict::Kept;
        }
        if is_address(name, value) {
            if self.is_inside(value) {
                return SettingVerdict::Kept;
            }
            if let Some(verdict) = outside_server(name, value) {
                return verdict;
            }
        }
        if self.is_own_key(name, value) {
            return SettingVerdict::OwnKey;
        }
        let is_bucket = is_match("(?i)BUCKET(_NAME)?$", name) && !self.has_object_store;
        let may_grant = is_encrypted || values::is_foreign(name) || has_word(KEY_WORDS, name);
        let is_url = scheme(value).is_some() && host_of(value).is_some();
        let is_key = is_secret(name, value)
            || has_token(value) && (may_grant || is_url)
            || is_url && is_match("(?i)HOOK|DSN", name)
            || is_encrypted
                && (values::is_foreign(name) || has_word(KEY_WORDS, name))
                && value.parse::<u32>().is_err();
        match is_bucket || is_key {
            true => SettingVerdict::Outside,
            false => SettingVerdict::Kept,
        }
    }

    fn is_own_key(&self, name: &str, value: &str) -> bool {
        // A key in Base64, such as Fernet's, needs a length that is not generated.
        let has_format = value.ends_with('=') && name.contains("ENCRYPTION");
        !has_format
            && match values::role(name, &self.stack) {
                VariableRole::OwnKey | VariableRole::Login => true,
                VariableRole::OtherKey => has_word("COOKIE ENCRYPTION JWT SALT SESSION", name),
                _ => false,
            }
    }
}

fn outside_server(name: &str, value: &str) -> Option<SettingVerdict> {
    match scheme(value) {
        Some(scheme) if is_match("^(jdbc:)?(postg|pgsql|mysql|mariadb|trilogy)", &scheme) => {
            Some(SettingVerdict::Database)
        }
        Some(scheme) if is_match("^(rediss?|valkey)$", &scheme) => Some(SettingVerdict::Redis),
        Some(scheme) if !is_match("^(http|ws)s?$", &scheme) => Some(SettingVerdict::Outside),
        _ if has_word(OTHER_SERVER_WORDS, name) => Some(SettingVerdict::Outside),
        Some(_) => has_word("DATABASE DB REDIS", name).then_some(SettingVerdict::Outside),
        None if has_word("REDIS VALKEY", name) => Some(SettingVerdict::Redis),
        None => has_word(SQL_WORDS, name).then_some(SettingVerdict::Database),
    }
}

/// What the names of an address's other parts begin with: `DB_` for `DB_HOST`.
pub(super) fn prefix(name: &str) -> Option<String> {
    find(r"\A(\w+?)(?:HOST|HOSTNAME|SERVER|URL|URI|DSN)\z", name)
}

#[cfg(test)]
mod tests {
    use super::SettingVerdict::*;
    use super::*;

    #[test]
    fn a_copy_keeps_only_what_reaches_nothing_of_the_original() {
        let surroundings = CopySurroundings {
            stack: "staging".into(),
            own_hosts: ["redis".into(), "staging.example.org".into()].into(),
            has_cluster_database: true,
            has_object_store: false,
        };
        // A `*` marks an encrypted value.
        for (expected, settings) in [
            (
                Kept,
                "TZ=UTC DB=postgres *THEME_COLOUR=blue DB_HOST=db DATABASE_URL=mysql://staging:@db/staging \
                 *REDIS_URL=redis://:pw@redis/0 SITE_URL=https://staging.example.org API_URL=https://api.stripe.com \
                 DATABASE_URL=sqlite:////data/a.db API_TOKEN= *EMAIL_USE_TLS=True *AWS_MAX_ATTEMPTS=5 \
                 DB_PASSWORD_FILE=/run/secrets/db EMAIL_FROM=shop@example.org ALLOWED_HOSTS=*",
            ),
            (
                OwnKey,
                "*SECRET_KEY=abc *APP_KEY=base64:abc= *HASH_SALT=abc *ADMIN_PASSWORD=abc",
            ),
            (
                Database,
                "*DATABASE_URL=postgres://u:p@pg.example.net/shop *DATABASE_URL=mysql://shop:pw@db/shop \
                 DB_HOST=10.0.0.9 PGHOST=shop_db SPRING_DATASOURCE_URL=jdbc:mysql://a.example.net/shop",
            ),
            (
                Redis,
                "CELERY_BROKER_URL=redis://10.0.0.9/1 REDIS_HOST=cache.example.net",
            ),
            (
                Outside,
                "*STRIPE_SECRET_KEY=abc *RAILS_MASTER_KEY=abc AWS_ACCESS_KEY_ID=AKIA1234567890AB S3_BUCKET=photos \
                 EMAIL_HOST=smtp.example.net *EMAIL_HOST_USER=shop *MONGO=mongodb://a,b/shop *ENCRYPTION_KEY=abc= \
                 SLACK_WEBHOOK_URL=https://hooks.example.net/a *SENTRY=https://a81b2c93d4e5@example.net/1 \
                 ELASTICSEARCH_URL=http://10.0.0.9:9200 *OTHER=a81b2c93d4e5f6 API_TOKEN=abc",
            ),
        ] {
            for setting in settings.split_whitespace() {
                let (name, value) = setting.trim_start_matches('*').split_once('=').unwrap();
                let verdict = surroundings.judge(name, value, setting.starts_with('*'));
                assert_eq!(verdict, expected, "{setting}");
            }
        }
    }
}
