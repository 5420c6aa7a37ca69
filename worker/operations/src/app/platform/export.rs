//! Reads variables as Heroku, Dokku and Fly print them. No I/O, and errors never quote a value.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, anyhow, bail};
use serde_json::Value;

use super::ServerKind;
use crate::app::words::{find, is_match};

pub(crate) type Variables = BTreeMap<String, String>;

/// What a platform sets for itself. Some applications need a `HEROKU_API_KEY` of their own.
const OWN: &str = r"\A(DOKKU_\w+|FLY_(ALLOC_ID|APP_NAME|IMAGE_REF|MACHINE_\w+|PRIVATE_IP|PROCESS_GROUP|PUBLIC_IP|REGION|SSH|VM_MEMORY_MB)|HEROKU_(APP|BUILD|DYNO|POSTGRESQL|REDIS|RELEASE|SLUG)_\w+|DYNO|GIT_REV)\z";
/// What only has a meaning on the old machine.
const OF_MACHINE: &str =
    r"\A(PORT|PRIMARY_REGION|BUILDPACK_URL|NO_VHOST|CURL_(CONNECT_)?TIMEOUT)\z";
/// What `printenv` shows of the old image and of the shell.
const OF_IMAGE: &str = r"\A(_|BUNDLE_\w+|GEM_\w+|GPG_KEYS?|HOME|HOSTNAME|LD_PRELOAD|LOGNAME|OLDPWD|PATH|PHP(IZE)?_\w+|PWD|SHELL|SHLVL|SSH_(AUTH_SOCK|CLIENT|CONNECTION|DNS|LISTEN|TTY)|TERM|USER|VIRTUAL_ENV|(GOLANG|NODE|PYTHON\w*|RUBY|YARN)_(VERSION|MAJOR|SHA256|DOWNLOAD_\w+))\z";
/// The servers that end with the old application.
const OLD_HOST: &str = r"\A(dokku-[\w-]+|ec2-[\d-]+\.[\w.-]*compute[\w.-]*\.amazonaws\.com|[\w.-]+\.(flycast|internal|flympg\.net|cleardb\.(com|net)|redistogo\.com)|fly-[\w-]+\.upstash\.io)\z";
/// Heroku's databases in RDS differ from an owner's by their generated names.
const HEROKU_RDS: &str = r"\Apostgres://u[a-z0-9]{8,}:p[0-9a-f]{40,}@[\w.-]+\.rds\.amazonaws\.com";
const OF_ADDON: &str = r"\A(HEROKU_\w+|JAWSDB\w*|CLEARDB\w*|REDISCLOUD|REDISTOGO|OPENREDIS)_URL\z";
const NAME: &str = r"\A[A-Za-z_]\w*\z";

pub(crate) fn is_own(name: &str) -> bool {
    is_match(OWN, name) || is_match(OF_MACHINE, name)
}

/// Whether code can tell by this variable that it runs on the platform.
pub(crate) fn marks_platform(name: &str) -> bool {
    ["DYNO", "FLY_APP_NAME", "HEROKU_APP_NAME"].contains(&name)
}

/// Whether the variables themselves show that a platform has printed them.
pub(crate) fn is_from_platform(values: &Variables) -> bool {
    let mut all = values.iter();
    all.any(|(name, value)| {
        is_match(OWN, name) || !value.contains(".internal") && old_server(name, value).is_some()
    })
}

/// The kind of the platform's own server, if the value is the address of one.
pub(crate) fn old_server(name: &str, value: &str) -> Option<ServerKind> {
    let kind = match find(r"\A(postgres|mysql|mariadb|redis)[\w+]*://", value)?.as_str() {
        "postgres" => ServerKind::Postgres,
        "redis" => ServerKind::Redis,
        _ => ServerKind::MySql,
    };
    let host = host_of(value)?;
    let is_old = is_match(OLD_HOST, &host) && host != "host.docker.internal";
    (is_old || is_match(HEROKU_RDS, value) || is_match(OF_ADDON, name)).then_some(kind)
}

pub(crate) fn host_of(url: &str) -> Option<String> {
    find(r"\A[\w+]+://(?:[^/]*@)?([\w.-]+)", url)
}

/// The variables of a file that only a platform's command writes like this. `None` for any other file.
pub(crate) fn parse_evident(path: &str, text: &str) -> Result<Option<Variables>> {
    let start = text.trim_start();
    if start.starts_with('{') {
        return json(path, text).map(Some);
    }
    if start.starts_with("===") {
        bail!(
            "{path}:1: this table cannot show every value exactly: export the variables with `heroku config --json` or `dokku config:export --format json`"
        );
    }
    if is_match(r"\ANAME\s+(│ )?DIGEST", start) {
        bail!(
            "{path}:1: this list has no values: export them with `fly ssh console --quiet --command printenv`"
        );
    }
    let is_printenv = is_match("^FLY_(ALLOC|MACHINE)_ID=", text);
    is_printenv.then(|| printenv(path, text)).transpose()
}

fn json(path: &str, text: &str) -> Result<Variables> {
    let entries: BTreeMap<String, Value> = serde_json::from_str(text)
        .map_err(|error| anyhow!("{path}:{}: this is no valid JSON object", error.line()))?;
    let values = entries.into_iter().map(|(name, value)| {
        let text = match value {
            Value::String(text) => Some(text),
            Value::Null => Some(String::new()),
            Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
            _ => None,
        };
        let text = text.filter(|_| is_match(NAME, &name)).with_context(|| {
            format!(
                "{path}: {name} must have a single value, and a name of letters, digits and `_`"
            )
        })?;
        Ok((name, text))
    });
    values.collect()
}

/// `printenv` quotes nothing, so a line without a name continues a value, and so does a PEM block.
fn printenv(path: &str, text: &str) -> Result<Variables> {
    let mut all = Vec::<(String, String)>::new();
    for (index, line) in text.trim().lines().enumerate() {
        let is_open =
            |value: &str| value.matches("-----BEGIN ").count() > value.matches("-----END ").count();
        let entry = line
            .split_once('=')
            .filter(|(name, _)| is_match(NAME, name));
        match (entry, all.last_mut()) {
            (Some((name, value)), last) if last.as_ref().is_none_or(|it| !is_open(&it.1)) => {
                all.push((name.to_owned(), value.to_owned()));
            }
            (None, _) if is_match(r"\A\w+[.-][\w.-]*=", line) => {
                bail!(
                    "{path}:{}: a variable's name has only letters, digits and `_`",
                    index + 1
                )
            }
            (_, Some((_, value))) => value.extend(["\n", line]),
            (_, None) if line.starts_with("Connecting to ") => {}
            (_, None) => bail!("{path}:{}: write NAME=value", index + 1),
        }
    }
    all.retain(|(name, _)| !is_match(OF_IMAGE, name));
    Ok(all.into_iter().collect())
}

/// The variables of `heroku config --shell`, or of Dokku's formats `envfile`, `exports` and `shell`.
/// `None` if the text has anything that these never write, such as a reference to a variable.
pub(crate) fn parse_quoted(text: &str) -> Option<Variables> {
    let (mut all, mut rest) = (Variables::new(), text.trim_start());
    // Only Heroku doubles a backslash in single quotes, and it writes each variable bare on its own line.
    let is_shell = rest.starts_with("export ") || is_match(r"\A\w+='[^']*' \w+='", rest);
    while !rest.is_empty() {
        if rest.starts_with('#') {
            rest = rest.split_once('\n').unwrap_or_default().1.trim_start();
            continue;
        }
        let (name, after) = rest.trim_start_matches("export ").split_once('=')?;
        let (value, after) = match after.chars().next() {
            Some('"') => escaped(&after[1..], '"', "\\\"$`!nr")?,
            Some('\'') if is_shell => shell_quoted(&after[1..])?,
            Some('\'') => escaped(&after[1..], '\'', "\\")?,
            _ => {
                let (value, after) = after.split_at(after.find('\n').unwrap_or(after.len()));
                let value = value.trim_end();
                (!is_match(r#"["'\s#$\\]"#, value)).then(|| (value.to_owned(), after))?
            }
        };
        if !is_match(NAME, name) || after.starts_with(|c: char| !c.is_whitespace()) {
            return None;
        }
        all.insert(name.to_owned(), value);
        rest = after.trim_start();
    }
    Some(all)
}

/// The value up to the closing quote, and the text after that.
fn escaped<'t>(text: &'t str, quote: char, escapes: &str) -> Option<(String, &'t str)> {
    let (mut value, mut chars) = (String::new(), text.chars());
    loop {
        value.push(match chars.next()? {
            '\\' => match chars.next().filter(|c| escapes.contains(*c))? {
                'n' => '\n',
                'r' => '\r',
                other => other,
            },
            '$' if quote == '"' => return None,
            end if end == quote => return Some((value, chars.as_str())),
            other => other,
        });
    }
}

fn shell_quoted(mut text: &str) -> Option<(String, &str)> {
    let mut value = String::new();
    loop {
        let (part, rest) = text.split_once('\'')?;
        value += part;
        let Some(further) = rest.strip_prefix(r"\''") else {
            return Some((value, rest));
        };
        value.push('\'');
        text = further;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_format_gives_the_same_values() {
        let expected = [("A", "it's $1!\n`x` \"y\""), ("B", r"a\b $c"), ("C", "7")];
        let expected = Variables::from(expected.map(|(a, b)| (a.to_owned(), b.to_owned())));
        let escaped = r#"A="it's \$1\!\n\`x\` \"y\"""#;
        let quoted = "A='it'\\''s $1!\n`x` \"y\"'";
        for text in [
            format!("{escaped}\nB='a\\\\b $c'\nC=7\n"),
            format!("{escaped}\nB=\"a\\\\b \\$c\"\nC=\"7\""),
            format!("export {quoted}\nexport B='a\\b $c'\nexport C='7'\n"),
            format!("C='7' {quoted} B='a\\b $c'\n"),
        ] {
            assert_eq!(parse_quoted(&text).as_ref(), Some(&expected), "{text}");
        }
        let json = serde_json::to_string(&expected).unwrap();
        let printed = "A=it's $1!\n`x` \"y\"\nPATH=/bin\nB=a\\b $c\nC=7\nFLY_MACHINE_ID=1\n";
        for text in [&json, printed] {
            let mut values = parse_evident("", text).unwrap().unwrap();
            values.retain(|name, _| !is_own(name));
            assert_eq!(values, expected);
        }
        let printed = "SSH_TTY=/dev/pts/0\nSSH_KEY=k\nFLY_MACHINE_ID=1\n";
        let values = parse_evident("", printed).unwrap().unwrap();
        assert!(values.contains_key("SSH_KEY") && !values.contains_key("SSH_TTY"));
        for text in ["A=\"${B}\"", "A=$B", r"A='a\b'", "A=\"a", "A = b", "A='a'b"] {
            assert_eq!(parse_quoted(text), None, "{text}");
        }
    }
}
