//! The directives that decide what happens to a request.

use super::acl::{AclCondition, AclTest, NamedAcls};
use super::config::CfgLine;
use super::pattern::RuleContext;
use super::rewrite::stripped_prefix;
use super::sample::SampleFormat;
use crate::sources::InputLine;

/// HAProxy evaluates rules in this order, whatever their order in the file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RulePhase {
    Connection,
    Session,
    Content,
    HttpRequest,
    /// `reqrep`, before HAProxy 2.1.
    RequestLine,
    Redirect,
    UseBackend,
}

pub(super) enum RuleAction {
    /// Skips the rest of its phase.
    Accept,
    Deny,
    AskPassword,
    StripPrefix(String),
    Redirect {
        to: SampleFormat,
        keeps_path: bool,
        code: u16,
    },
    UseBackend(SampleFormat),
    /// Answers the request in a way that no site can.
    Unsupported(String),
}

pub(super) struct ProxyRule {
    pub(super) at: InputLine,
    pub(super) phase: RulePhase,
    pub(super) action: RuleAction,
    pub(super) condition: AclCondition,
}

impl ProxyRule {
    pub(super) fn parse(
        line: &CfgLine,
        acls: &NamedAcls,
        context: &mut RuleContext<'_>,
    ) -> Option<Self> {
        let (words, at) = (line.words(), &line.at);
        let end = words
            .iter()
            .position(|word| matches!(*word, "if" | "unless"));
        let (words, condition) = words.split_at(end.unwrap_or(words.len()));
        let (phase, words) = match words {
            ["tcp-request", "connection", rest @ ..] => (RulePhase::Connection, rest),
            ["tcp-request", "session", rest @ ..] => (RulePhase::Session, rest),
            ["tcp-request", "content", rest @ ..] => (RulePhase::Content, rest),
            ["http-request", rest @ ..] => (RulePhase::HttpRequest, rest),
            ["block"] => (RulePhase::HttpRequest, words),
            ["reqrep" | "reqirep", ..] => (RulePhase::RequestLine, words),
            ["redirect", ..] => (RulePhase::Redirect, words),
            ["use_backend", _] => (RulePhase::UseBackend, words),
            _ => return None,
        };
        let action = match words {
            ["accept" | "allow"] => Ok(RuleAction::Accept),
            ["deny" | "reject" | "tarpit" | "silent-drop" | "block", ..] => Ok(RuleAction::Deny),
            ["auth", ..] => Ok(RuleAction::AskPassword),
            ["redirect", options @ ..] => redirect(options, at, context),
            ["use_backend", name] => {
                SampleFormat::parse(name, at, context).map(RuleAction::UseBackend)
            }
            ["return" | "use-service", ..] => Err("HAProxy itself answers the request".to_owned()),
            _ => Ok(RuleAction::StripPrefix(stripped_prefix(words)?)),
        };
        let action = action.unwrap_or_else(|reason| {
            context.notes.push(at.not_imported(reason.as_str()));
            RuleAction::Unsupported(reason)
        });
        let condition = AclCondition::parse(condition, at, acls, context);
        for acl in condition.acls() {
            if let AclTest::Unsupported { reason, .. } = &acl.test {
                let effect = match action {
                    RuleAction::Redirect { .. }
                    | RuleAction::UseBackend(_)
                    | RuleAction::StripPrefix(_) => "the rule's condition is lost",
                    _ => "this ACCESS RULE is not fully enforced",
                };
                context
                    .notes
                    .push(at.not_imported(format!("{effect}: {reason}")));
            }
        }
        Some(Self {
            at: at.clone(),
            phase,
            action,
            condition,
        })
    }
}

fn redirect(
    options: &[&str],
    at: &InputLine,
    context: &mut RuleContext<'_>,
) -> Result<RuleAction, String> {
    const WHOLE_PATH: [&str; 5] = [
        "%[capture.req.uri]",
        "%[pathq]",
        "%[url]",
        "%[path]?%[query]",
        "%HU",
    ];
    let (mut to, mut keeps_path, mut code) = (String::new(), true, 302_u16);
    for option in options.chunks(2) {
        match *option {
            ["code", number] => {
                code = number
                    .parse()
                    .map_err(|_| "the redirect's code is not a number")?
            }
            ["scheme", scheme] => to = format!("{scheme}://%[hdr(host)]"),
            ["prefix", url] => url.clone_into(&mut to),
            ["location", url] => {
                let prefix = WHOLE_PATH.iter().find_map(|path| url.strip_suffix(*path));
                keeps_path = prefix.is_some();
                prefix.unwrap_or(url).clone_into(&mut to);
            }
            _ => return Err(format!("a site's redirect has no `{}`", option[0])),
        }
    }
    let to = SampleFormat::parse(&to, at, context)?;
    Ok(RuleAction::Redirect {
        to,
        keeps_path,
        code,
    })
}
