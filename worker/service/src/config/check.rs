//! The checks of `worker.yaml` that its types cannot express. All mistakes are reported at once.

use std::collections::BTreeSet;

#[cfg(feature = "rabbitmq")]
use windlass_adapters::queue::amqp::Settings;
use windlass_model::codes::git as codes;
use windlass_model::finding::{Finding, Findings};
use windlass_model::model::git_address::is_near;
use windlass_model::yaml::At;

use super::{AcmeConfig, ClusterConfig, Config, RepositoryConfig};

pub(super) fn findings(config: &Config, file: &str) -> Findings {
    let mut findings = Findings::default();
    check_worker(config, file, &mut findings);
    check_web_ui(config, file, &mut findings);
    if let Some(notify) = &config.notify {
        super::notify::check(notify, file, &mut findings);
    }
    let mut names = BTreeSet::new();
    for cluster in &config.clusters {
        if !names.insert(&cluster.name) {
            let message = format!("the cluster {} is listed twice", cluster.name);
            findings.push(
                Finding::error(codes::CONFIG_CLUSTERS, message)
                    .at(cluster.location(file))
                    .hint("give each cluster a name of its own, the same as in its cluster.yaml"),
            );
        }
        check_cluster(cluster, file, &mut findings);
    }
    findings.sorted()
}

fn check_worker(config: &Config, file: &str, findings: &mut Findings) {
    if config.clusters.is_empty() {
        findings.push(
            Finding::error(codes::CONFIG_CLUSTERS, "no cluster is watched")
                .at(windlass_model::finding::Location::file(file))
                .hint("add one below `clusters:`"),
        );
    }
    if let Err((message, hint)) = queue(config) {
        findings.push(
            Finding::error(codes::CONFIG_QUEUE, message)
                .at(config.queue.location(file))
                .hint(hint),
        );
    }
    if let Some(url) = &config.public_url
        && let Some((message, hint)) = check_public_url(config, &url.value)
    {
        findings.push(
            Finding::error(codes::CONFIG_PUBLIC, message)
                .at(url.location(file))
                .hint(hint),
        );
    }
    if let Some(acme) = &config.acme {
        certificates(config, acme, file, findings);
    }
    if let (Some(api), None) = (&config.api, &config.listen) {
        findings.push(
            Finding::error(codes::CONFIG_API, "the API has no address to listen on")
                .at(api.location(file))
                .hint("add `listen: 127.0.0.1:8320`, or remove `api`"),
        );
    }
    let Some(hook) = &config.hook else { return };
    if config.listen.is_none() {
        findings.push(
            Finding::error(codes::CONFIG_HOOK, "the hook has no address to listen on")
                .at(hook.location(file))
                .hint("add `listen: 127.0.0.1:8320`, or remove `hook`"),
        );
    }
    let secrets = hook.secret_files.len();
    if !(1..=2).contains(&secrets) {
        let message = format!("the hook needs one secret or two, but has {secrets}");
        findings.push(
            Finding::error(codes::CONFIG_HOOK, message)
                .at(hook.location(file))
                .hint("list one file, and a second only while the secret is being replaced"),
        );
    }
}

fn check_web_ui(config: &Config, file: &str, findings: &mut Findings) {
    let Some(web_ui) = &config.web_ui else { return };
    let unheard = config.listen.is_none().then_some((
        "the web UI has no address to listen on",
        "add `listen: 127.0.0.1:8320`, or remove `page`",
    ));
    if let Some((message, hint)) = unheard.or_else(|| web_ui.mistake()) {
        let finding = Finding::error(codes::CONFIG_API, message);
        findings.push(finding.at(web_ui.location(file)).hint(hint));
    }
}

/// The worker publishes this address in comments, where the operator cannot correct it.
fn check_public_url(config: &Config, url: &str) -> Option<Wrong> {
    if config.listen.is_none() {
        return Some((
            "`public_url` has no effect, because the worker has no address to listen on",
            "add `listen: 127.0.0.1:8320`, or remove `public_url`",
        ));
    }
    let Ok(parsed) = reqwest::Url::parse(url) else {
        return Some((
            "`public_url` is not a URL",
            "write `https://windlass.example.org`",
        ));
    };
    let login = !parsed.username().is_empty() || parsed.password().is_some();
    if login || parsed.query().is_some() || parsed.fragment().is_some() {
        return Some((
            "`public_url` has more than host and path",
            "write `https://windlass.example.org`, without user, `?` or `#`",
        ));
    }
    let local = matches!(parsed.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"));
    match parsed.scheme() {
        "https" => None,
        "http" if local => None,
        _ => Some((
            "previews would be sent unencrypted",
            "write `https://…`, and have a proxy with a certificate forward the requests to `listen`",
        )),
    }
}

fn queue(config: &Config) -> Result<(), (String, &'static str)> {
    let (url, broker) = (config.queue.value.as_str(), &config.broker);
    let wrong = |message: &str, hint| Err((message.to_owned(), hint));
    let tls = broker.ca_file.is_some() || broker.certificate_file.is_some();
    if url == "embedded" {
        return if tls || broker.password_file.is_some() || !broker.hosts.is_empty() {
            let hint = "write `queue: amqp://…`, or remove `broker`";
            wrong("`broker` is set, but the queue is embedded", hint)
        } else {
            Ok(())
        };
    }
    let Some((scheme @ ("amqp" | "amqps"), rest)) = url.split_once("://") else {
        let hint = "write `queue: embedded`, `queue: amqp://user@host/vhost` or `queue: amqps://…`";
        return wrong(
            "`queue` is neither `embedded` nor the URL of a broker",
            hint,
        );
    };
    let authority = rest.split('/').next().unwrap_or_default();
    let login = authority.rsplit_once('@').map(|(login, _)| login);
    if login.is_some_and(|login| login.contains(':')) {
        let hint = "put the password into a file and name it as `broker.password_file`";
        return wrong(
            "the URL carries a password, which would end up in logs",
            hint,
        );
    }
    broker_addresses(url, &broker.hosts)?;
    if tls && scheme == "amqp" {
        let hint = "write `amqps://`, or remove them";
        return wrong(
            "`broker.ca_file` and `broker.certificate_file` are for amqps only",
            hint,
        );
    }
    if login.is_some() && broker.password_file.is_none() {
        let hint = "name a file with the user's password as `broker.password_file`";
        return wrong("the URL names a user without a password", hint);
    }
    Ok(())
}

#[cfg(feature = "rabbitmq")]
fn broker_addresses(url: &str, hosts: &[String]) -> Result<(), (String, &'static str)> {
    let mut settings = match Settings::new(url) {
        Ok(settings) => settings,
        Err(error) => {
            let hint = "write `amqp://user@host:port/vhost`; the vhost `/` is written `%2f`";
            return Err((format!("`queue` is not a broker's URL: {error}"), hint));
        }
    };
    for host in hosts {
        if let Err(error) = settings.also_at(host) {
            let hint = "write `hosts: [broker2.example.org, broker3.example.org:5671]`";
            return Err((format!("`broker.hosts`: {error}"), hint));
        }
    }
    Ok(())
}

#[cfg(not(feature = "rabbitmq"))]
fn broker_addresses(_: &str, _: &[String]) -> Result<(), (String, &'static str)> {
    let hint = "write `queue: embedded`, or build it with its default features";
    Err(("this program was built without RabbitMQ".to_owned(), hint))
}

fn certificates(config: &Config, acme: &At<AcmeConfig>, file: &str, findings: &mut Findings) {
    let mut wrong = |message: &str, hint: &str| {
        let finding = Finding::error(codes::CONFIG_ACME, message).at(acme.location(file));
        findings.push(finding.hint(hint));
    };
    if config.listen.is_none() && acme.listen.is_none() {
        let hint = "add `listen: 0.0.0.0:8402` below `acme`, or `listen` above";
        wrong(
            "the worker has no address to listen on for HTTP-01 requests",
            hint,
        );
    }
    if config.queue.value != "embedded" && config.age_identities.is_empty() {
        let hint = "create one with `age-keygen -o FILE`, and name it in `age_identities` of every worker of the cluster; or write `queue: embedded`";
        wrong(
            "workers share private keys through the broker, but there is no age identity to encrypt them to",
            hint,
        );
    }
}

fn check_cluster(cluster: &At<ClusterConfig>, file: &str, findings: &mut Findings) {
    if cluster.poll.get() == 0 {
        findings.push(
            Finding::error(codes::CONFIG_CLUSTERS, "`poll` must be longer than 0 s")
                .at(cluster.location(file))
                .hint("write `poll: 60s`"),
        );
    }
    if let Some(forge) = &cluster.forge
        && let Some((message, hint)) = forge.mistake()
    {
        findings.push(
            Finding::error(codes::CONFIG_FORGE, message)
                .at(forge.project.location(file))
                .hint(hint),
        );
    }
    let repository = &cluster.repository;
    let wrong = transport(&repository.url)
        .and_then(|transport| access(repository, transport))
        .and_then(|()| folder(&repository.path));
    if let Err((message, hint)) = wrong {
        findings.push(
            Finding::error(codes::CONFIG_REPOSITORY, message)
                .at(repository.url.location(file))
                .hint(hint),
        );
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Transport {
    Https,
    /// Plain http that stays on this machine.
    Near,
    Ssh,
    Local,
}

/// The message and the hint of a finding.
type Wrong = (&'static str, &'static str);

fn transport(url: &str) -> Result<Transport, Wrong> {
    if let Some((scheme, rest)) = url.split_once("://") {
        let host = rest.split('/').next().unwrap_or_default();
        let login = host.rsplit_once('@').map(|(login, _)| login);
        return match (scheme, login) {
            ("https", Some(_)) => Err((
                "the URL carries a user or password, which would end up in logs",
                "put the token into a file and name it as `token_file`",
            )),
            ("ssh", Some(login)) if login.contains(':') => Err((
                "the URL carries a password, which would end up in logs",
                "use a deploy key: `key_file` and `host_keys`",
            )),
            ("https", None) => Ok(Transport::Https),
            ("ssh", _) => Ok(Transport::Ssh),
            ("file", _) => Ok(Transport::Local),
            ("http", None) if is_near(host) => Ok(Transport::Near),
            ("http", _) => Err((
                "http neither encrypts nor proves which server answers",
                "use https, ssh, or a path on this machine; plain http only to this machine (127.0.0.1)",
            )),
            _ => Err((
                "the worker cannot fetch from a URL with this scheme",
                "use https, ssh, or a path on this machine",
            )),
        };
    }
    match url.split_once(':') {
        _ if url.starts_with('/') => Ok(Transport::Local),
        Some((host, path)) if !host.contains('/') && !path.is_empty() => Ok(Transport::Ssh),
        _ => Err((
            "`url` is neither a URL nor an absolute path",
            "write `https://…`, `ssh://…`, `user@host:path`, or an absolute path",
        )),
    }
}

fn access(repository: &RepositoryConfig, transport: Transport) -> Result<(), Wrong> {
    let takes_token = matches!(transport, Transport::Https | Transport::Near);
    if repository.token_file.is_some() && !takes_token {
        return Err((
            "`token_file` is for https only",
            "remove it, or use an https URL",
        ));
    }
    if repository.ca_file.is_some() && transport != Transport::Https {
        return Err((
            "`repository.ca_file` is for https only",
            "remove it, or use an https URL",
        ));
    }
    let key = repository.key_file.is_some() || !repository.host_keys.is_empty();
    if key && transport != Transport::Ssh {
        return Err((
            "`key_file` and `host_keys` are for ssh only",
            "remove them, or use an ssh URL",
        ));
    }
    if transport == Transport::Ssh && repository.key_file.is_none() {
        return Err((
            "an ssh URL needs a deploy key",
            "name the private key's file as `key_file`",
        ));
    }
    let usable = |key: &String| key.split_ascii_whitespace().count() >= 2;
    if transport == Transport::Ssh
        && (repository.host_keys.is_empty() || !repository.host_keys.iter().all(usable))
    {
        return Err((
            "an ssh URL needs the server's host keys",
            "run `ssh-keyscan HOST`, compare its keys with those that the server's owner publishes, and list them in `host_keys` without the host name",
        ));
    }
    Ok(())
}

fn folder(path: &str) -> Result<(), Wrong> {
    let outside = path.starts_with('/') || path.split('/').any(|part| part == "..");
    if outside {
        return Err((
            "`path` must be a folder within the repository",
            "write `path` without a leading `/` and without `..`",
        ));
    }
    Ok(())
}
