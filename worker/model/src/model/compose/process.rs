//! What a service runs and how: image, command, health check, and the settings of its process.

use std::net::IpAddr;
use std::sync::LazyLock;

use regex::Regex;

use super::environment::options;
use super::image_name::ImageName;
use super::keys;
use super::reader::{StackReader, items, short};
use super::stack::{ExtraHost, Healthcheck, Logging, Service, Ulimit};
use super::text::{Interpolated, PRIVATE};
use super::units::{COUNT, LIMIT, MILLISECONDS, SWITCH, Unit, Unsplittable, is_name, words};
use crate::codes::definitions as codes;
use crate::yaml::{At, Written};

static REFERENCE: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let registry = r"[a-zA-Z0-9][a-zA-Z0-9.-]*(:[0-9]+)?/";
    let part = r"[a-z0-9]+([._-]+[a-z0-9]+)*";
    let version = r"(:[a-zA-Z0-9_][a-zA-Z0-9_.-]{0,127})?(@sha256:[0-9a-f]{64})?";
    Regex::new(&format!("^({registry})?{part}(/{part})*{version}$")).ok()
});

const IMAGE: Unit<String> = Unit {
    parse: |text| (text.len() < 512 && REFERENCE.as_ref()?.is_match(text)).then(|| text.to_owned()),
    hint: "write an image in lower case with its tag, e.g. `nginx:1.27` or `ghcr.io/me/shop:1.4.2`",
};

const EXTRA_HOST: Unit<ExtraHost> = Unit {
    parse: |text| {
        let (host, address) = text.split_once(['=', ':'])?;
        let address = address.trim().trim_matches(['[', ']']);
        let is_address = address == "host-gateway" || address.parse::<IpAddr>().is_ok();
        (is_address && host.split('.').all(|label| is_name(label, "_-"))).then(|| ExtraHost {
            host: host.to_owned(),
            address: address.to_owned(),
        })
    },
    hint: "write `HOST=ADDRESS`",
};

const ADDRESS: Unit<String> = Unit {
    parse: |text| text.parse::<IpAddr>().ok().map(|it| it.to_string()),
    hint: "write an IP address",
};

const WORD: Unit<String> = Unit {
    parse: |text| is_name(text, "_-.:+").then(|| text.to_owned()),
    hint: "write one name, without spaces",
};

pub(super) fn read(reader: &mut StackReader<'_>, node: &Written, service: &mut Service) {
    service.entrypoint = node.get("entrypoint").and_then(|it| command(reader, it));
    service.command = node.get("command").and_then(|it| command(reader, it));
    let check = reader.section(node, "healthcheck", &keys::HEALTHCHECK);
    service.healthcheck = check.map(|check| healthcheck(reader, check));
    [service.user, service.working_dir, service.hostname] =
        ["user", "working_dir", "hostname"].map(|key| reader.field(node, key).map(|it| it.value));
    [
        service.init,
        service.read_only,
        service.tty,
        service.stdin_open,
    ] = ["init", "read_only", "tty", "stdin_open"].map(|key| reader.value(node, key, &SWITCH));
    service.stop_signal = reader.value(node, "stop_signal", &WORD);
    service.stop_grace_period = reader.value(node, "stop_grace_period", &MILLISECONDS);
    [
        service.group_add,
        service.cap_add,
        service.cap_drop,
        service.dns_opt,
    ] = ["group_add", "cap_add", "cap_drop", "dns_opt"].map(|key| each(reader, node, key, &WORD));
    service.dns = each(reader, node, "dns", &ADDRESS);
    let domains = reader.list(node, "dns_search").into_iter();
    service.dns_search = domains.map(|domain| domain.value).collect();
    service.sysctls = options(reader, node, "sysctls");
    service.extra_hosts = extra_hosts(reader, node);
    let limits = reader.entries(node.get("ulimits")).iter();
    service.ulimits = limits
        .filter_map(|(name, it)| ulimit(reader, name, it))
        .collect();
    service.logging = reader
        .section(node, "logging", &keys::LOGGING)
        .map(|it| Logging {
            driver: reader.field(it, "driver").map(|driver| driver.value),
            options: options(reader, it, "options"),
        });
    for option in reader.list(node, "security_opt") {
        service.no_new_privileges |= forbids_new_privileges(reader, &option);
    }
}

fn each<T>(reader: &mut StackReader<'_>, node: &Written, key: &str, unit: &Unit<T>) -> Vec<T> {
    let texts = reader.list(node, key);
    texts
        .iter()
        .filter_map(|it| reader.parse(it, unit))
        .collect()
}

pub(super) fn image(
    reader: &mut StackReader<'_>,
    node: &Written,
    service: &At<String>,
) -> Option<String> {
    let Some(written) = node.get("image") else {
        let message = format!("the service `{}` has no `image`", short(service));
        let hint = "add `image: REGISTRY/NAME:TAG`, or `build: ./FOLDER`";
        reader.error(codes::MISSING_KEY, service, &message, hint);
        return None;
    };
    let mut image = reader.value(node, "image", &IMAGE)?;
    if let Some(build) = node.get("build")
        && ImageName::parse(&image).owner.is_none()
    {
        let message = format!(
            "with `image`, Windlass builds nothing, so `{image}` would come from Docker Hub's official images"
        );
        let hint =
            "to build it, add `pull_policy: build`; if the official image is meant, remove `build`";
        reader.warn(codes::STACK_IGNORED, build, &message, hint);
    }
    let ImageName { tag, digest, .. } = ImageName::parse(&image);
    if digest.is_none() && tag.is_none_or(|tag| tag == "latest") {
        if tag.is_none() {
            image.push_str(":latest");
        }
        let message = format!("`{image}` stays at the version of its first deployment");
        reader.warn(
            codes::STACK_FLOATING_TAG,
            written,
            &message,
            "name a version as the tag, and change it to upgrade",
        );
    }
    Some(image)
}

fn command(reader: &mut StackReader<'_>, node: &Written) -> Option<Vec<Interpolated>> {
    if node.text().is_none() {
        return Some(arguments(reader, node));
    }
    let line = arguments(reader, node).pop()?;
    let (message, hint) = match words(&line.0) {
        Ok(words) => return Some(words.into_iter().map(Interpolated).collect()),
        Err(Unsplittable::OpenQuote) => (
            "a quote is not closed".to_owned(),
            "close it, or write the words as a list",
        ),
        Err(Unsplittable::Operator(sign)) => (
            format!("`{sign}` needs a shell, and this command has none"),
            "write `[sh, -c, 'THE COMMAND']`, or put the word in quotes",
        ),
    };
    reader.error(codes::WRONG_VALUE, node, &message, hint);
    None
}

fn arguments(reader: &mut StackReader<'_>, node: &Written) -> Vec<Interpolated> {
    let words = node.items().iter().filter_map(|item| {
        let word = reader.interpolated(item)?;
        if let Some(secret) = word.references().find(|name| !name.starts_with(PRIVATE)) {
            let message = format!("the secret `{secret}` will show in the node's process list");
            reader.warn(
                codes::STACK_EXPOSURE,
                item,
                &message,
                "pass it in `environment` or `secrets`",
            );
        }
        Some(word)
    });
    words.collect()
}

fn healthcheck(reader: &mut StackReader<'_>, node: &Written) -> Healthcheck {
    let mut test = node.get("test").map(|test| {
        let mut words = arguments(reader, test);
        let is_whole = words.len() == test.items().len();
        if test.text().is_some() {
            words.insert(0, Interpolated::literal("CMD-SHELL"));
        }
        match (words.first().map(|word| word.0.as_str()), words.len()) {
            (Some("NONE"), _) | (Some("CMD" | "CMD-SHELL"), 2..) => {}
            _ if !is_whole => {}
            _ => {
                let hint = "write `[CMD, PROGRAM, ARGUMENT]`, `[CMD-SHELL, 'COMMAND']` or `[NONE]`";
                reader.error(
                    codes::WRONG_VALUE,
                    test,
                    "this is not a health check's test",
                    hint,
                );
            }
        }
        words
    });
    if reader.value(node, "disable", &SWITCH) == Some(true) {
        test = Some(vec![Interpolated::literal("NONE")]);
    }
    Healthcheck {
        test,
        interval: reader.value(node, "interval", &MILLISECONDS),
        timeout: reader.value(node, "timeout", &MILLISECONDS),
        start_period: reader.value(node, "start_period", &MILLISECONDS),
        retries: reader.value(node, "retries", &COUNT),
    }
}

pub(super) fn extra_hosts(reader: &mut StackReader<'_>, node: &Written) -> Vec<ExtraHost> {
    let [map] = items(node, "extra_hosts") else {
        return each(reader, node, "extra_hosts", &EXTRA_HOST);
    };
    if !map.is_map() {
        return each(reader, node, "extra_hosts", &EXTRA_HOST);
    }
    let mut hosts = Vec::new();
    for (host, addresses) in map.entries() {
        for address in addresses.items() {
            let entry = reader
                .text(address)
                .map(|it| it.with(format!("{host}={it}")));
            hosts.extend(entry.and_then(|entry| reader.parse(&entry, &EXTRA_HOST)));
        }
    }
    hosts
}

fn ulimit(reader: &mut StackReader<'_>, name: &At<String>, node: &Written) -> Option<Ulimit> {
    let [soft, hard] = if node.is_map() {
        reader.check_keys(node, &keys::ULIMIT);
        ["soft", "hard"].map(|key| reader.required(node, key))
    } else {
        let both = reader.text(node);
        [both.clone(), both]
    };
    Some(Ulimit {
        name: reader.parse(name, &WORD)?,
        soft: reader.parse(&soft?, &LIMIT)?,
        hard: reader.parse(&hard?, &LIMIT)?,
    })
}

fn forbids_new_privileges(reader: &mut StackReader<'_>, option: &At<String>) -> bool {
    match option.split_once([':', '=']).unwrap_or((option, "true")) {
        ("no-new-privileges", "true") => {
            let message = "`no-new-privileges` needs Docker 25 in a service, so it has no effect on Debian 12";
            reader.warn(
                codes::STACK_IGNORED,
                option,
                message,
                "`cap_drop: [ALL]` works on every node",
            );
            return true;
        }
        // Debian does not use SELinux.
        ("no-new-privileges", "false") | ("label", _) => {}
        ("seccomp" | "apparmor", "unconfined") => {
            let message =
                format!("`{option}` has no effect: the service keeps Docker's default profile");
            reader.warn(codes::STACK_IGNORED, option, &message, "remove this entry");
        }
        _ => {
            let message = format!("`{}` is not supported", short(option));
            let hint = "remove this entry: a service has Docker's default profiles";
            reader.error(codes::STACK_UNSUPPORTED, option, &message, hint);
        }
    }
    false
}
