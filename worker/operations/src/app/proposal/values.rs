//! Judges a variable by its name and value. No I/O.

use windlass_model::model::compose_syntax::is_password;

use crate::app::words::{find, has_word, is_match};

/// Words of variables whose values another service hands out.
const FOREIGN: &str = "ACCESS API AWS AZURE CAPTCHA CLERK CLIENT CONSUMER EMAIL GITHUB GOOGLE HCAPTCHA IMAP LDAP LICENSE MAIL \
    MAILGUN MASTER MINIO OAUTH OIDC PRIVATE PUBLIC PUSHER RECAPTCHA S3 SENTRY SLACK SMTP STRIPE TURNSTILE TWILIO VAPID WEBHOOK";
const OWN_KEY: &str = r"^(SECRET_KEY(_BASE)?|APP_KEY|SECRET|ENCRYPTION_(KEY|SECRET)|JWT_KEY|(AUTH|BETTER_AUTH|COOKIE|JWT(_\w+)?|NEXTAUTH|PAYLOAD|(ACCESS|REFRESH)_TOKEN|SESSION|UTILS)_SECRET(_KEY)?)$";
/// Words that an owner's own passphrase may have too.
pub(super) const WEAK: &str = "(?i)example|random|secret|passw(or)?d";
const PLACEHOLDER: &str = r"(?i)change.?(me|this|it)|replace|fix.?me|insecure|placeholder|dummy|generate|please|^your|^todo|^<.*>$|^(-+|x+|\.+|\*+|1234\d*|admin|dev|foo|guest|mysql|pass|password|secret|postgres|root|test)$";
const LOCAL_HOST: &str = r"(\.?localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1\]|host\.docker\.internal|([\w-]*\.)*(example\.(com|org|net)|(your|my)-?domain\.\w+|[\w-]+\.(example|invalid|localhost|test|tld)))";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum VariableRole {
    /// The application signs with it, and cannot do without.
    OwnKey,
    /// The application probably signs with it too, but it may be optional.
    OtherKey,
    /// A person logs in with it.
    Login,
    /// A server must have the same value.
    Password,
    ForeignSecret,
    PublicUrl,
    PublicHost,
    /// Probably the site's host too, but it may be optional.
    OtherHost,
    AllowedHosts,
    Other,
}

/// `stack` may begin the name, as in `SHOP_URL`.
pub(crate) fn role(name: &str, stack: &str) -> VariableRole {
    let name = name.to_ascii_uppercase();
    let prefixes = format!("APP DJANGO FLASK NEXT PHX {}", stack.replace('-', " "));
    let bare = name
        .split_once('_')
        .filter(|(first, _)| has_word(&prefixes, first))
        .map_or(&*name, |(_, rest)| rest);
    let is = |pattern| is_match(pattern, &name) || is_match(pattern, bare);
    if is(OWN_KEY) {
        VariableRole::OwnKey
    } else if is_password(&name, "text") {
        match name {
            _ if has_word(FOREIGN, &name) => VariableRole::ForeignSecret,
            _ if has_word("ADMIN FLOWER SUPERUSER", &name)
                && !has_word("DB MONGODB POSTGRESQL", &name) =>
            {
                VariableRole::Login
            }
            _ if is("(SECRET|SALT|(SECRET|ENCRYPTION|JWT|SIGNING)_KEY)$") => VariableRole::OtherKey,
            _ if is("(KEY|TOKEN)$") => VariableRole::ForeignSecret,
            _ => VariableRole::Password,
        }
    } else if is(
        "^(PUBLIC_)?(APP_|BASE_|BETTER_AUTH_|EXTERNAL_|NEXTAUTH_|ROOT_|SITE_)?URL$|^(SITE_ROOT|ORIGIN|FRONTEND_(HOST|URL))$|TRUSTED_ORIGINS$",
    ) {
        VariableRole::PublicUrl
    } else if is("^(DEFAULT_|PUBLIC_|SITE_)?DOMAIN(_NAME)?$|^PHX_HOST$") {
        VariableRole::PublicHost
    } else if is("_DOMAIN$") && !has_word(FOREIGN, &name) {
        VariableRole::OtherHost
    } else if is("(ALLOWED|APPLICATION)_HOSTS$") && !name.contains("CORS") {
        VariableRole::AllowedHosts
    } else {
        VariableRole::Other
    }
}

/// Whether a word of the name tells of another service.
pub(crate) fn is_foreign(name: &str) -> bool {
    has_word(FOREIGN, name)
}

/// A random part makes a value real, as in Django's `django-insecure-…`.
pub(super) fn is_placeholder(value: &str) -> bool {
    is_match(PLACEHOLDER, value) && !is_match(r"\d\D+\d\D+\d", value) && !value.starts_with('/')
}

/// Whether the host or list of hosts leaves out everything that visitors could use.
pub(super) fn is_local(hosts: &str) -> bool {
    is_match(&format!(r"\A({LOCAL_HOST}(:\d+)?[ ,;]*)*\z"), hosts)
}

/// `localhost:8000` for `http://localhost:8000/a`.
pub(super) fn local_authority(url: &str) -> Option<String> {
    find(r"\Ahttps?://([^/,\s]+)[^,\s]*\z", url).filter(|host| is_local(host))
}

pub(super) fn url_password(url: &str) -> Option<String> {
    find(r"\A[\w+]+://[^:/@]*:([^@/]+)@", url)
}

/// The value for production, if this one is for development.
pub(super) fn for_production(name: &str, value: &str) -> Option<&'static str> {
    let is_switch = is_match("(^|_)(DEBUG|RELOAD)$", name);
    match value {
        "1" if is_switch => Some("0"),
        "on" if is_switch => Some("off"),
        "true" if is_switch => Some("false"),
        "True" if is_switch => Some("False"),
        "local" | "development" if is_match("(^|_)(ENV|ENVIRONMENT)$", name) => Some("production"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::VariableRole::*;
    use super::*;

    #[test]
    fn only_the_application_s_own_values_can_be_made_up() {
        for (expected, names) in [
            (
                OwnKey,
                "SECRET_KEY SHOP_SECRET_KEY APP_KEY APP_SECRET JWT_SECRET",
            ),
            (OtherHost, "INSTANCE_DOMAIN COOKIE_DOMAIN"),
            (OtherKey, "HASH_SALT PADDLE_SECRET_KEY"),
            (
                ForeignSecret,
                "STRIPE_SECRET_KEY RAILS_MASTER_KEY mail__pass BOT_TOKEN",
            ),
            (Login, "ADMIN_PASSWORD"),
            (Password, "DB_PASSWORD DB_ADMIN_PASSWORD"),
            (
                PublicUrl,
                "SHOP_URL NEXT_PUBLIC_SITE_URL X_CSRF_TRUSTED_ORIGINS",
            ),
            (
                Other,
                "HOST HOSTNAME DJANGO_ADMIN_URL OLLAMA_BASE_URL MAIL_DOMAIN CORS_ALLOWED_HOSTS",
            ),
        ] {
            for name in names.split(' ') {
                assert_eq!(role(name, "my-shop"), expected, "{name}");
            }
        }
        let values = [
            "change-me",
            "---",
            "<key>",
            "insecure-3k9a1x",
            "Zk3m9Qp1Lx",
            "/run/secrets/a",
        ];
        assert_eq!(
            values.map(is_placeholder),
            [true, true, true, false, false, false]
        );
    }
}
