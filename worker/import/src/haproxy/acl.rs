//! ACLs and the conditions made of them. An ACL that a site cannot express is assumed not to match,
//! so that `deny unless …` keeps a site closed.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::rc::Rc;

use ipnet::IpNet;

use super::pattern::{AclPattern, MatchMethod, RuleContext};
use super::sample::{SampleExpression, SimulatedRequest};
use crate::sources::InputLine;

const MAX_NETWORKS: usize = 200;

pub(super) enum AclTest {
    /// Without patterns: whether the expression has a value.
    Text(SampleExpression, Option<Vec<AclPattern>>),
    Source(Vec<IpNet>),
    Port(Vec<u16>),
    Tls,
    /// With the words that select the users.
    Password(String),
    Constant(bool),
    Unsupported {
        reason: String,
        assumed: bool,
    },
}

pub(super) struct Acl {
    pub(super) at: InputLine,
    pub(super) test: AclTest,
}

/// Several lines with one name are alternatives.
pub(super) type NamedAcls = BTreeMap<String, Vec<Rc<Acl>>>;

impl Acl {
    pub(super) fn parse(words: &[&str], at: &InputLine, context: &mut RuleContext<'_>) -> Rc<Self> {
        let test = test(words, at, context).unwrap_or_else(|reason| {
            let is_get = words.iter().any(|word| word.eq_ignore_ascii_case("get"));
            let assumed =
                matches!(words, ["METH_GET"]) || matches!(words, ["method", ..]) && is_get;
            AclTest::Unsupported { reason, assumed }
        });
        Rc::new(Self {
            at: at.clone(),
            test,
        })
    }

    fn matches(&self, request: &SimulatedRequest<'_>) -> bool {
        match &self.test {
            AclTest::Text(sample, patterns) => sample.value(request).is_some_and(|value| {
                patterns
                    .as_ref()
                    .is_none_or(|patterns| patterns.iter().any(|pattern| pattern.matches(&value)))
            }),
            AclTest::Source(networks) => networks.iter().any(|network| {
                network.prefix_len() == 0
                    || request
                        .client
                        .is_some_and(|client| network.contains(&client))
            }),
            AclTest::Port(ports) => request.port.is_some_and(|port| ports.contains(&port)),
            AclTest::Tls => request.is_tls,
            AclTest::Password(_) => request.has_password,
            AclTest::Constant(result)
            | AclTest::Unsupported {
                assumed: result, ..
            } => *result,
        }
    }
}

fn test(words: &[&str], at: &InputLine, context: &mut RuleContext<'_>) -> Result<AclTest, String> {
    Ok(match words {
        [] => return Err("the ACL is empty".to_owned()),
        ["TRUE" | "HTTP" | "WAIT_END" | "always_true"] => AclTest::Constant(true),
        ["FALSE" | "always_false"] => AclTest::Constant(false),
        ["LOCALHOST"] => test(&["src", "127.0.0.0/8"], at, context)?,
        ["ssl_fc" | "ssl_fc_has_sni"] | ["req.ssl_hello_type" | "req_ssl_hello_type", "1"] => {
            AclTest::Tls
        }
        [fetch, ..] if fetch.starts_with("http_auth(") || fetch.starts_with("http_auth_group(") => {
            AclTest::Password(words.join(" "))
        }
        ["dst_port", ports @ ..] => {
            let ports: Result<Vec<u16>, _> = ports
                .iter()
                .filter(|word| **word != "eq")
                .map(|port| port.parse())
                .collect();
            AclTest::Port(ports.map_err(|_| "port ranges are not supported")?)
        }
        ["src", rest @ ..] => {
            let networks: Option<Vec<IpNet>> = patterns(rest, MatchMethod::Exact, at, context)?
                .iter()
                .map(|pattern| network(&pattern.text))
                .collect();
            let networks = networks.filter(|networks| networks.len() <= MAX_NETWORKS);
            AclTest::Source(
                networks.ok_or_else(|| {
                    format!("`src` is limited to {MAX_NETWORKS} addresses or CIDRs")
                })?,
            )
        }
        [expression, "-m", "found"] => {
            AclTest::Text(SampleExpression::parse(expression, at, context)?, None)
        }
        [expression, rest @ ..] => {
            let mut sample = SampleExpression::parse(expression, at, context)?;
            let patterns = patterns(rest, sample.method, at, context)?;
            for pattern in &patterns {
                sample.register(pattern, context)?;
            }
            AclTest::Text(sample, Some(patterns))
        }
    })
}

fn network(text: &str) -> Option<IpNet> {
    if let Some((address, mask)) = text.split_once('/')
        && let Ok(mask) = mask.parse::<IpAddr>()
    {
        return Some(
            IpNet::with_netmask(address.parse().ok()?, mask)
                .ok()?
                .trunc(),
        );
    }
    let network = text
        .parse::<IpAddr>()
        .map(IpNet::from)
        .or_else(|_| text.parse::<IpNet>());
    Some(network.ok()?.trunc())
}

fn patterns(
    mut words: &[&str],
    mut method: MatchMethod,
    at: &InputLine,
    context: &mut RuleContext<'_>,
) -> Result<Vec<AclPattern>, String> {
    let mut patterns = Vec::new();
    let mut ignores_case = false;
    loop {
        words = match words {
            [] => return Ok(patterns),
            ["-n" | "--", rest @ ..] | ["-u", _, rest @ ..] | ["-m", "ip", rest @ ..] => rest,
            ["-i", rest @ ..] => {
                ignores_case = true;
                rest
            }
            ["-m", name, rest @ ..] if patterns.is_empty() => {
                method = MatchMethod::named(name)
                    .ok_or_else(|| format!("`-m {name}` is not supported"))?;
                rest
            }
            ["-f", path, rest @ ..] => {
                for (at, entry) in context.entries(path, at)? {
                    patterns.push(AclPattern::new(at, &entry, method, ignores_case)?);
                }
                rest
            }
            ["-M", ..] => return Err("`-M` is not supported".to_owned()),
            // A common mistake: HAProxy takes these for patterns, which match nothing.
            ["or" | "OR" | "||", rest @ ..] => rest,
            [text, rest @ ..] => {
                patterns.push(AclPattern::new(at.clone(), text, method, ignores_case)?);
                rest
            }
        };
    }
}

struct Term {
    is_negated: bool,
    acls: Vec<Rc<Acl>>,
}

impl Term {
    fn matches(&self, request: &SimulatedRequest<'_>) -> bool {
        self.acls.iter().any(|acl| acl.matches(request)) != self.is_negated
    }

    fn is_of_host(&self) -> bool {
        self.acls
            .iter()
            .all(|acl| matches!(&acl.test, AclTest::Text(sample, _) if sample.is_of_host()))
    }
}

pub(super) struct AclCondition {
    is_unless: bool,
    alternatives: Vec<Vec<Term>>,
}

impl AclCondition {
    /// `words` is empty, or begins with `if` or `unless`.
    pub(super) fn parse(
        words: &[&str],
        at: &InputLine,
        named: &NamedAcls,
        context: &mut RuleContext<'_>,
    ) -> Self {
        let mut words = words.iter().copied();
        let is_unless = words.next() == Some("unless");
        let (mut alternatives, mut terms) = (Vec::new(), Vec::new());
        let mut is_negated = false;
        while let Some(word) = words.next() {
            let name = word.trim_start_matches('!');
            is_negated ^= (word.len() - name.len()) % 2 == 1;
            let acls = match name {
                "" => continue,
                "or" | "OR" | "||" => {
                    alternatives.push(std::mem::take(&mut terms));
                    continue;
                }
                "{" => {
                    let inline: Vec<&str> =
                        words.by_ref().take_while(|word| *word != "}").collect();
                    vec![Acl::parse(&inline, at, context)]
                }
                _ => named
                    .get(name)
                    .cloned()
                    .unwrap_or_else(|| vec![Acl::parse(&[name], at, context)]),
            };
            terms.push(Term {
                is_negated: std::mem::take(&mut is_negated),
                acls,
            });
        }
        alternatives.push(terms);
        Self {
            is_unless,
            alternatives,
        }
    }

    pub(super) fn matches(&self, request: &SimulatedRequest<'_>) -> bool {
        self.alternatives
            .iter()
            .any(|terms| terms.iter().all(|term| term.matches(request)))
            != self.is_unless
    }

    /// False if the request's host alone rules it out.
    pub(super) fn concerns_host(&self, request: &SimulatedRequest<'_>) -> bool {
        self.is_unless
            || self.alternatives.iter().any(|terms| {
                terms
                    .iter()
                    .all(|term| !term.is_of_host() || term.matches(request))
            })
    }

    pub(super) fn acls(&self) -> impl Iterator<Item = &Rc<Acl>> {
        self.alternatives
            .iter()
            .flatten()
            .flat_map(|term| &term.acls)
    }
}
