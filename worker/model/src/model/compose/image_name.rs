//! Takes an image's name apart.

const HUB: &str = "docker.io";

/// `[REGISTRY[:PORT]/]PATH[:TAG][@DIGEST]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ImageName<'a> {
    /// The registry and the path, as they are written.
    pub repository: &'a str,
    pub registry: &'a str,
    /// What stands directly before `base`, such as `bitnami`.
    pub owner: Option<&'a str>,
    /// The last part of the path, such as `postgres`.
    pub base: &'a str,
    pub tag: Option<&'a str>,
    pub digest: Option<&'a str>,
}

impl<'a> ImageName<'a> {
    /// Accepts any text, and does not check its characters.
    pub fn parse(text: &'a str) -> Self {
        let (tagged, digest) = text
            .split_once('@')
            .map_or((text, None), |(tagged, digest)| (tagged, Some(digest)));
        let (repository, tag) = match tagged.rsplit_once(':') {
            Some((repository, tag)) if !tag.contains('/') => (repository, Some(tag)),
            _ => (tagged, None),
        };
        let registry = match repository.split_once('/') {
            Some((host, _)) if host.contains(['.', ':']) || host == "localhost" => host,
            _ => HUB,
        };
        let mut parts = repository.rsplit('/');
        let base = parts.next().unwrap_or(repository);
        Self {
            repository,
            registry,
            owner: parts.next(),
            base,
            tag,
            digest,
        }
    }

    /// Whether it is one of Docker Hub's official images.
    pub(super) fn is_official(self) -> bool {
        self.registry == HUB && matches!(self.owner, None | Some(HUB | "library"))
    }

    /// The tag, or else the beginning of the digest.
    pub(super) fn version(self) -> Option<&'a str> {
        self.tag
            .or_else(|| self.digest?.strip_prefix("sha256:")?.get(..12))
    }
}

/// Whether the image is a database, cache or queue.
pub fn is_backend(image: &str) -> bool {
    const BACKENDS: &str = "clickhouse-server elasticsearch keydb mariadb meilisearch memcached mongo mysql opensearch \
                            pgvector postgis postgres postgresql rabbitmq redis redis-stack-server timescaledb valkey";
    super::keys::has(BACKENDS, ImageName::parse(image).base)
}

pub fn is_proxy(image: &str) -> bool {
    const PROXIES: &str = "caddy caddy-docker-proxy haproxy httpd https-portal nginx nginx-proxy nginx-unprivileged swag traefik varnish";
    super::keys::has(PROXIES, ImageName::parse(image).base)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_registry_s_port_is_no_tag() {
        for (text, expected) in [
            ("redis", "docker.io redis redis - true"),
            (
                "docker.io/library/pg:17",
                "docker.io docker.io/library/pg pg 17 true",
            ),
            ("me/pg:17@sha256:ab", "docker.io me/pg pg 17 false"),
            (
                "r:5000/pg@sha256:0123456789abcd",
                "r:5000 r:5000/pg pg 0123456789ab false",
            ),
            (
                "localhost/library/pg",
                "localhost localhost/library/pg pg - false",
            ),
        ] {
            let name = ImageName::parse(text);
            let version = name.version().unwrap_or("-");
            let parts = [name.registry, name.repository, name.base, version].join(" ");
            assert_eq!(format!("{parts} {}", name.is_official()), expected);
        }
    }
}
