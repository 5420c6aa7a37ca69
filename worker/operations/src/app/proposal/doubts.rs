//! Variables that the owner must look at. Those that one command corrects share one warning.

use std::collections::{BTreeMap, BTreeSet};

use windlass_report::report::message::Text;

use super::values;
use super::values::VariableRole;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum VariableDoubt {
    /// A secret that stays as Git or a sample has it.
    Published,
    PublishedInUrl,
    /// It names a host that is neither the site, a service nor a real name.
    Unreachable,
    /// It should be the site's address, but has another real one.
    OtherSite,
    /// The application would write links with `http://`. This and the next have the better value.
    PlainHttp(&'static str),
    Development(&'static str),
    EmptySecret,
    /// The code has no default for it.
    RequiredSecret,
    Required,
    /// app.json requires it.
    DeclaredSecret,
    Declared,
    /// It named a server of the old platform, for which the stack has none.
    OldServer,
}

impl VariableDoubt {
    /// What precedes the names.
    fn words(self) -> &'static str {
        match self {
            Self::Published => "Everyone who can read the application's files knows ",
            Self::PublishedInUrl => {
                "Everyone who can read the application's files knows the password in "
            }
            Self::Unreachable => {
                "There is an example or a host that the container cannot reach in "
            }
            Self::OtherSite => "Another address than the site's is in ",
            Self::PlainHttp(_) => "The site has HTTPS, but plain HTTP is set in ",
            Self::Development(_) => "A value for development is set in ",
            Self::EmptySecret => "The application gets an empty value for ",
            Self::RequiredSecret | Self::Required => "The code has no default for ",
            Self::DeclaredSecret | Self::Declared => "app.json requires a value for ",
            Self::OldServer => "No server replaces the old platform's in ",
        }
    }

    /// The option that corrects the variable.
    fn option(self, name: &str) -> String {
        match self {
            // A key may need a format, and a token may come from another service.
            Self::Published if values::role(name, "") == VariableRole::Password => {
                format!("--generate {name}")
            }
            Self::Published
            | Self::PublishedInUrl
            | Self::EmptySecret
            | Self::RequiredSecret
            | Self::DeclaredSecret
            | Self::OldServer => {
                format!("--secret {name}")
            }
            Self::PlainHttp(value) | Self::Development(value) => format!("{name}={value}"),
            Self::Unreachable | Self::OtherSite | Self::Required | Self::Declared => {
                format!("{name}=VALUE")
            }
        }
    }
}

/// `target_for` returns what `app env` needs to find a variable's services.
pub(super) fn warnings(
    doubts: &BTreeMap<VariableDoubt, BTreeSet<String>>,
    target_for: impl Fn(&str) -> String,
) -> Vec<Text> {
    let mut all = Vec::new();
    let (mut reasons, mut commands) = (Text::default(), BTreeMap::<_, BTreeMap<_, _>>::new());
    for (doubt, names) in doubts {
        let reason = Text::from(doubt.words()).join(Text::list(names, usize::MAX));
        if *doubt == VariableDoubt::Published {
            // Other services and other values may use it too, which `app env` would not change.
            let words = ". Add the application again with `{}`. --secret asks for a value, and --generate makes one up.";
            let own = Vec::from_iter(names.iter().map(|name| doubt.option(name)));
            all.push(reason.join(Text::fill(words, [own.join(" ")])));
            continue;
        }
        reasons = reasons.join(reason).words(". ");
        if *doubt == VariableDoubt::PublishedInUrl {
            reasons = reasons.words("Change that password at its server. ");
        }
        for name in names {
            let options = commands.entry(target_for(name)).or_default();
            options.entry(name).or_insert_with(|| doubt.option(name));
        }
    }
    for (index, (target, options)) in commands.iter().enumerate() {
        let mut options = Vec::from_iter(options.values().map(String::as_str));
        options.sort_by_key(|option| option.starts_with('-'));
        let words = match index {
            0 => "Run `windlass app env {} {}`, without any variable that is not used.",
            _ => " Also run `windlass app env {} {}`.",
        };
        reasons = reasons.join(Text::fill(words, [target, &options.join(" ")]));
    }
    all.extend((!commands.is_empty()).then_some(reasons));
    all
}
