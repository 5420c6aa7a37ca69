//! Parses `.env` and the files of `env_file` as Compose does.

pub(super) struct Assignment<'a> {
    pub(super) line: u32,
    pub(super) name: &'a str,
    /// Without quotes and escapes, and still to be interpolated. `None` for a name alone.
    pub(super) value: Option<String>,
}

/// Each assignment, or the number of a line that is none. `raw` takes values as they stand.
pub(super) fn assignments(text: &str, raw: bool) -> Vec<Result<Assignment<'_>, u32>> {
    let mut found = Vec::new();
    let mut lines = (1..).zip(text.lines());
    while let Some((line, content)) = lines.next() {
        let content = content.trim_start();
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        let content = content.strip_prefix("export ").unwrap_or(content);
        let split = content.split_once(['=', ':']);
        let name = split.map_or(content, |(name, _)| name).trim();
        let allowed = |c: char| c.is_alphanumeric() || "_.-[]".contains(c);
        if name.is_empty() || !name.chars().all(allowed) {
            found.push(Err(line));
            continue;
        }
        let value = match split {
            None => Ok(None),
            Some((_, value)) if raw => Ok(Some(value.replace('$', "$$"))),
            Some((_, value)) => {
                let mut following = lines.by_ref().map(|(_, content)| content);
                unquoted(value, &mut following).map(Some).ok_or(line)
            }
        };
        found.push(value.map(|value| Assignment { line, name, value }));
    }
    found
}

fn unquoted<'a>(written: &'a str, following: &mut dyn Iterator<Item = &'a str>) -> Option<String> {
    let mut chars = written.trim_start().chars();
    let Some(quote @ ('"' | '\'')) = chars.next() else {
        let comment = [" #", "\t#"].iter().filter_map(|it| written.find(it)).min();
        return Some(
            written[..comment.unwrap_or(written.len())]
                .trim()
                .to_owned(),
        );
    };
    let mut value = String::new();
    loop {
        match chars.next() {
            None => {
                chars = following.next()?.chars();
                value.push('\n');
            }
            Some(c) if c == quote => break,
            Some('$') if quote == '\'' => value.push_str("$$"),
            Some('\\') => match escaped(quote, chars.clone().next()) {
                Some(meant) => {
                    value.push_str(meant);
                    chars.next();
                }
                None => value.push('\\'),
            },
            Some(c) => value.push(c),
        }
    }
    let rest = chars.as_str().trim_start();
    (rest.is_empty() || rest.starts_with('#')).then_some(value)
}

fn escaped(quote: char, next: Option<char>) -> Option<&'static str> {
    Some(match (quote, next?) {
        ('\'', '\'') => "'",
        ('"', '"') => "\"",
        ('"', '\\') => "\\",
        ('"', '$') => "$$",
        ('"', 'n') => "\n",
        ('"', 'r') => "\r",
        ('"', 't') => "\t",
        _ => return None,
    })
}
