//! Names from definitions as types: a value of one of these types is safe to put into a
//! configuration file, a path or a shell word, because its alphabet was checked when the file was
//! read.

use std::borrow::{Borrow, Cow};
use std::fmt;
use std::net::IpAddr;
use std::ops::Deref;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::spelling;

/// Editors know the alphabet only, because IDNA is no regular expression.
const DOTTED: &str = r"^([A-Za-z0-9_.-]|[^\x00-\x7f])+$";
const WITH_WILDCARD: &str = r"^(\*\.)?([A-Za-z0-9_.-]|[^\x00-\x7f])+$";
const WITH_ADDRESS: &str = r"^([A-Za-z0-9_.:-]|[^\x00-\x7f])+$";

/// What a check returns: nothing if the text is kept as it is written, else its usual spelling.
trait Checked {
    fn text(self, written: String) -> String;
}

impl Checked for () {
    fn text(self, written: String) -> String {
        written
    }
}

impl Checked for String {
    fn text(self, _: String) -> String {
        self
    }
}

macro_rules! checked_text {
    ($(#[$doc:meta])* $name:ident, $check:path, $pattern:expr) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(try_from = "String", into = "String")]
        pub struct $name(String);

        impl $name {
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }
        impl TryFrom<String> for $name {
            type Error = String;
            fn try_from(value: String) -> Result<Self, String> {
                Ok(Self($check(&value)?.text(value)))
            }
        }
        impl std::str::FromStr for $name {
            type Err = String;
            fn from_str(value: &str) -> Result<Self, String> {
                Self::try_from(value.to_owned())
            }
        }
        impl From<$name> for String {
            fn from(value: $name) -> Self {
                value.0
            }
        }
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&self.0)
            }
        }
        impl Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }
        impl JsonSchema for $name {
            fn inline_schema() -> bool {
                true
            }
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }
            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({ "type": "string", "pattern": $pattern })
            }
        }
    };
}

checked_text!(
    /// The name of a role, a network, a certificate, a site: a-z, 0-9 and, within, `-`.
    Label,
    check_label,
    "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"
);
checked_text!(
    /// A host's full name, kept in lower case and ASCII, without a dot at its end.
    HostName,
    check_host,
    DOTTED
);
checked_text!(
    /// A domain name; unlike a host's it may be a single label.
    DomainName,
    check_domain,
    DOTTED
);
checked_text!(
    /// A host name, also of a single label, or `*.` before one.
    CertName,
    check_cert_name,
    WITH_WILDCARD
);
checked_text!(
    /// An IP address or a host name.
    Host,
    check_address,
    WITH_ADDRESS
);
checked_text!(
    /// A user on a node.
    UserName,
    check_user,
    "^[a-z_][a-z0-9_-]{0,31}$"
);
checked_text!(
    /// The path of a URL: begins with `/`, no white space, no quotes.
    UrlPath,
    check_url_path,
    "^/[!#-&(-\\[\\]-~]*$"
);

fn shown(value: &str) -> String {
    format!("{:?}", value.chars().take(80).collect::<String>())
}

fn is_label(label: &str, also: &str) -> bool {
    let allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || also.contains(c);
    (1..=63).contains(&label.len()) && !label.starts_with('-') && label.chars().all(allowed)
}

fn check_label(value: &str) -> Result<(), String> {
    if is_label(value, "-") && !value.ends_with('-') {
        return Ok(());
    }
    Err(format!(
        "{} is not a valid name: write 1 to 63 of a-z, 0-9 and, within, `-`",
        shown(value)
    ))
}

/// The name as DNS has it. `prefix` may stand before its labels.
fn check_dotted(value: &str, prefix: &str, what: &str) -> Result<String, String> {
    let invalid = |why: &str| format!("{} is not a valid {what}: {why}", shown(value));
    let name = spelling::absolute(value);
    let name = name.ok_or_else(|| invalid("it has characters that no name may have"))?;
    let mut labels = name.strip_prefix(prefix).unwrap_or(&name).split('.');
    if name.len() > 253 {
        Err(invalid("it has more than 253 characters in its ASCII form"))
    } else if labels.clone().any(|label| label.len() > 63) {
        Err(invalid(
            "a label has more than 63 characters in its ASCII form",
        ))
    } else if !labels.all(|label| is_label(label, "-_")) || name.ends_with('-') {
        Err(invalid(
            "its labels may only have letters, digits, `_` and, within, `-`",
        ))
    } else {
        Ok(name)
    }
}

fn without_domain(value: &str) -> String {
    format!(
        "{} is not a full host name: its domain is missing",
        shown(value)
    )
}

fn check_host(value: &str) -> Result<String, String> {
    let name = check_cert_name(value).and_then(|_| check_dotted(value, "", "host name"))?;
    if !name.contains('.') {
        return Err(without_domain(value));
    }
    Ok(name)
}

/// Whether a name is that of a reverse zone of less than 256 addresses, `0/27.2.0.192.in-addr.arpa`
/// (RFC 2317). Its file is in the folder `zones/0`.
pub(super) fn is_classless(name: &str) -> bool {
    let is_number = |text: &str| text.parse::<u8>().is_ok() && !text.starts_with('+');
    let rest = name.strip_suffix(".in-addr.arpa");
    let parts = rest.and_then(|rest| rest.split_once('/'));
    parts.is_some_and(|(first, rest)| is_number(first) && rest.split('.').all(is_number))
}

fn check_domain(value: &str) -> Result<String, String> {
    if is_classless(value) && value.len() <= 253 {
        return Ok(value.to_owned());
    }
    check_dotted(value, "", "domain name")
}

fn check_cert_name(value: &str) -> Result<String, String> {
    let name = check_dotted(value, "*.", "host name")?;
    let base = name.trim_start_matches("*.");
    if base.parse::<IpAddr>().is_ok() {
        return Err(format!("{} is an address, not a host name", shown(value)));
    }
    // No browser asks DNS for these.
    if name == "localhost" || !base.contains('.') && spelling::ends_in_number(base) {
        return Err(without_domain(value));
    }
    Ok(name)
}

fn check_address(value: &str) -> Result<String, String> {
    if value.parse::<IpAddr>().is_ok() {
        return Ok(value.to_owned());
    }
    check_dotted(value, "", "host name")
        .map_err(|_| format!("{} is neither an IP address nor a host name", shown(value)))
}

fn check_user(value: &str) -> Result<(), String> {
    let first = |c: char| c.is_ascii_lowercase() || c == '_';
    let rest = |c: char| first(c) || c.is_ascii_digit() || c == '-';
    if value.starts_with(first) && value.len() <= 32 && value.chars().all(rest) {
        return Ok(());
    }
    Err(format!("{} is not a valid user name", shown(value)))
}

fn check_url_path(value: &str) -> Result<(), String> {
    let allowed = |c: char| c.is_ascii_graphic() && !"\"'\\".contains(c);
    if value.starts_with('/') && value.len() <= 1024 && value.chars().all(allowed) {
        return Ok(());
    }
    Err(format!(
        "{} is not a valid URL path: it begins with `/` and has no white space or quotes",
        shown(value)
    ))
}

impl HostName {
    /// Whether the name is in the zone (or is its apex).
    pub fn is_in(&self, zone: &DomainName) -> bool {
        is_under(&self.0, zone.as_str())
    }
}

/// Whether `name` is `zone` or ends in `.zone`.
pub fn is_under(name: &str, zone: &str) -> bool {
    name.strip_suffix(zone)
        .is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

impl From<&HostName> for CertName {
    fn from(host: &HostName) -> Self {
        Self(host.0.clone())
    }
}

impl CertName {
    /// The name itself; `None` for a wildcard.
    pub fn host(&self) -> Option<HostName> {
        (!self.0.starts_with("*.")).then(|| HostName(self.0.clone()))
    }

    /// The name without `*.`, which is validated through DNS.
    pub fn base(&self) -> HostName {
        HostName(self.0.trim_start_matches("*.").to_owned())
    }

    /// Whether a certificate with this name covers the host (RFC 6125: `*` stands for exactly one
    /// label).
    pub fn covers(&self, host: &HostName) -> bool {
        match self.0.strip_prefix("*.") {
            None => self.0 == host.0,
            Some(parent) => host
                .0
                .split_once('.')
                .is_some_and(|(_, host_parent)| host_parent == parent),
        }
    }
}

/// What stands for `*` where a request needs a name.
const ANY_LABEL: &str = "windlass-check";

/// A name of a site: a host's, or `*.` before one for exactly one label. Zones and certificates
/// write a wildcard in the same way, so it is a `HostName` to them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "CertName", into = "String")]
pub struct HostPattern(HostName);

impl HostPattern {
    pub fn is_wildcard(&self) -> bool {
        self.0.0.starts_with("*.")
    }

    /// Whether some name belongs to both.
    pub fn meets(&self, other: &Self) -> bool {
        CertName::from(&self.0).covers(other) || CertName::from(&other.0).covers(self)
    }

    /// A name that it stands for.
    pub fn example(&self) -> Cow<'_, str> {
        match self.0.0.strip_prefix('*') {
            Some(rest) if ANY_LABEL.len() + rest.len() > 253 => format!("w{rest}").into(),
            Some(rest) => format!("{ANY_LABEL}{rest}").into(),
            None => self.as_str().into(),
        }
    }
}

impl From<CertName> for HostPattern {
    fn from(name: CertName) -> Self {
        Self(HostName(name.0))
    }
}

impl From<HostPattern> for String {
    fn from(pattern: HostPattern) -> Self {
        pattern.0.0
    }
}

impl Deref for HostPattern {
    type Target = HostName;
    fn deref(&self) -> &HostName {
        &self.0
    }
}

impl fmt::Display for HostPattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl JsonSchema for HostPattern {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "HostPattern".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        CertName::json_schema(generator)
    }
}

/// A path with all below it. `/api`, `/api/` and `/api/*` are the same, and kept as the first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct PathPrefix(String);

impl PathPrefix {
    /// Empty for `/`.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn is_root(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a request for this path belongs to it, in whatever case it is written.
    pub fn contains(&self, path: &str) -> bool {
        path.split_at_checked(self.0.len())
            .is_some_and(|(begin, rest)| {
                begin.eq_ignore_ascii_case(&self.0)
                    && (rest.is_empty() || rest.starts_with(['/', '?', '#', ';']))
            })
    }
}

impl TryFrom<String> for PathPrefix {
    type Error = String;
    fn try_from(value: String) -> Result<Self, String> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-._~@+=:".contains(c);
        let is_segment = |own: &str| !matches!(own, "" | "." | "..") && own.chars().all(is_allowed);
        let is_path = |own: &str| {
            own.len() <= 255
                && own
                    .strip_prefix('/')
                    .is_some_and(|own| own.split('/').all(is_segment))
        };
        let path = value
            .strip_suffix("/*")
            .or_else(|| value.strip_suffix('/'))
            .unwrap_or(&value);
        if is_path(path) || path.is_empty() && !value.is_empty() {
            return Ok(Self(path.to_owned()));
        }
        let bare = value.trim_start_matches(['^', '~', '=', ' ', '/']);
        let meant = format!("/{}", bare.trim_end_matches(['*', '.', '$', '/', '(', ')']));
        let why = match is_path(&meant) {
            true => format!("write `{meant}`, which takes all below it too"),
            false => "it begins with `/`, has letters, digits and `-._~@+=:`, and is not a pattern"
                .to_owned(),
        };
        Err(format!("{} is not a valid path: {why}", shown(&value)))
    }
}

impl fmt::Display for PathPrefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl JsonSchema for PathPrefix {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "PathPrefix".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "pattern": "^/[A-Za-z0-9._~@+=:/-]*\\*?$" })
    }
}

impl Host {
    /// `None` for a name.
    pub fn ip(&self) -> Option<IpAddr> {
        self.0.parse().ok()
    }
}

impl UserName {
    pub fn root() -> Self {
        Self("root".to_owned())
    }
}

impl UrlPath {
    pub fn root() -> Self {
        Self("/".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_refuse_what_a_configuration_file_could_misread() {
        for bad in [
            "", "a", "a..b", "-a.b", "a.b-", "a b.c", "a.b\n", "a.b;c", "a.b..", "*.a.b", "ä；.b",
            "1.2.3.4",
        ] {
            assert!(bad.parse::<HostName>().is_err(), "{bad:?}");
        }
        assert!("_acme.example.org".parse::<DomainName>().is_ok());
        assert!("a.*.b".parse::<CertName>().is_err());
        for bad in ["-oProxyCommand=x", "a b", "a\nb", "$x"] {
            assert!(bad.parse::<Host>().is_err(), "{bad:?}");
        }
        for bad in ["root;", "-x", "", "Root", "a b"] {
            assert!(bad.parse::<UserName>().is_err(), "{bad:?}");
        }
        for bad in ["x", "/a b", "/\"", "/a\n", "/\\"] {
            assert!(bad.parse::<UrlPath>().is_err(), "{bad:?}");
        }
    }

    #[test]
    fn columns_of_tables_stay_apart() {
        let (name, host): (Label, HostName) =
            ("shop".parse().unwrap(), "a.example".parse().unwrap());
        assert_eq!(
            format!("{name:<6}|{host:>11}|{host}"),
            "shop  |  a.example|a.example"
        );
    }

    #[test]
    fn a_wildcard_covers_exactly_one_label() {
        let wildcard: CertName = "*.example.org".parse().unwrap();
        for (host, covered) in [
            ("www.example.org", true),
            ("example.org", false),
            ("a.b.example.org", false),
            ("wwwexample.org", false),
        ] {
            assert_eq!(wildcard.covers(&host.parse().unwrap()), covered, "{host}");
        }
    }
}
