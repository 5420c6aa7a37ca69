//! The key `redirect` of a site.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::model::names::{Host, HostName, UrlPath};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Redirect {
    /// Whether http leads to https.
    ToHttps(bool),
    /// The site has no application.
    To(RedirectUrl),
}

/// An address of the web whose alphabet is safe in a configuration file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RedirectUrl {
    pub https: bool,
    pub host: Host,
    pub port: Option<u16>,
    /// With query and fragment. Without it the visitor's is kept.
    pub path: Option<UrlPath>,
}

impl Default for Redirect {
    fn default() -> Self {
        Self::ToHttps(true)
    }
}

impl Redirect {
    pub fn to_https(&self) -> bool {
        *self == Self::ToHttps(true)
    }

    pub fn url(&self) -> Option<&RedirectUrl> {
        match self {
            Self::To(url) => Some(url),
            Self::ToHttps(_) => None,
        }
    }
}

impl RedirectUrl {
    fn parse(text: &str) -> Result<Self, String> {
        let shown: String = text.chars().take(80).collect();
        let (https, rest) = match text.split_once("://") {
            Some(("https", rest)) => (true, rest),
            Some(("http", rest)) => (false, rest),
            _ => return Err(without_scheme(&shown)),
        };
        if let Some((before, _)) = rest.split_once(['$', '{']) {
            let authority = before.split('/').next().unwrap_or_default();
            let authority: String = authority.chars().take(80).collect();
            return Err(format!(
                "a redirect has no variables: write `redirect: {}{authority}`, which keeps path and query",
                scheme(https)
            ));
        }
        let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        let (host, port) = match authority.split_once(':') {
            Some((host, port)) => (host, Some(port)),
            None => (authority, None),
        };
        let no_port = |_| format!("{shown:?} has no port number after its `:`");
        let path = match path {
            "" => None,
            _ if path.starts_with('/') => Some(path.parse()?),
            _ => Some(format!("/{path}").parse()?),
        };
        Ok(Self {
            https,
            host: host.parse()?,
            port: port.map(str::parse).transpose().map_err(no_port)?,
            path,
        })
    }
}

/// A bare name may be meant in either direction.
fn without_scheme(text: &str) -> String {
    if text.parse::<HostName>().is_ok() {
        return format!(
            "`{text}` is not a URL: write `redirect: https://{text}` to redirect there, or `redirect_from: {text}` to redirect from there to this site"
        );
    }
    format!("{text:?} is not a URL: write `true`, `false`, or one that begins with `https://`")
}

fn scheme(https: bool) -> &'static str {
    if https { "https://" } else { "http://" }
}

impl fmt::Display for RedirectUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", scheme(self.https), self.host)?;
        if let Some(port) = self.port {
            write!(f, ":{port}")?;
        }
        f.write_str(self.path.as_ref().map_or("", UrlPath::as_str))
    }
}

impl Serialize for Redirect {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::ToHttps(is_on) => serializer.serialize_bool(*is_on),
            Self::To(url) => serializer.collect_str(url),
        }
    }
}

impl<'de> Deserialize<'de> for Redirect {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;
        impl Visitor<'_> for Either {
            type Value = Redirect;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("`true`, `false` or a URL")
            }
            fn visit_bool<E: de::Error>(self, value: bool) -> Result<Redirect, E> {
                Ok(Redirect::ToHttps(value))
            }
            fn visit_str<E: de::Error>(self, value: &str) -> Result<Redirect, E> {
                RedirectUrl::parse(value)
                    .map(Redirect::To)
                    .map_err(E::custom)
            }
        }
        deserializer.deserialize_any(Either)
    }
}

impl JsonSchema for Redirect {
    fn inline_schema() -> bool {
        true
    }
    fn schema_name() -> Cow<'static, str> {
        "Redirect".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [{ "type": "boolean" }, { "type": "string", "pattern": "^https?://" }] })
    }
}
