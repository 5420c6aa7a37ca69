//! What the name of an image tells without a registry.

use windlass_model::model::compose_syntax::{ImageName, is_backend, is_proxy};

pub(crate) fn is_reference(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-/:@".contains(c);
    text.starts_with(char::is_alphanumeric)
        && !text.ends_with(['/', ':', '@'])
        && text.chars().all(is_allowed)
        && !ImageName::parse(text).base.contains(char::is_uppercase)
}

/// Whether it usually runs beside an application.
pub(crate) fn is_companion(image: &str) -> bool {
    is_backend(image) || is_proxy(image)
}

/// Whether it is for developers and administrators, and must not become a site by a guess.
pub(crate) fn is_tool(image: &str) -> bool {
    const TOOLS: &str = "adminer cadvisor flower grafana mailcatcher maildev mailhog mailpit minio mongo-express \
                         pgadmin pgadmin4 phpmyadmin prometheus redis-commander";
    TOOLS
        .split(' ')
        .any(|name| name == ImageName::parse(image).base)
}

/// Whether a service of this name answers no visitors.
pub(crate) fn is_background(name: &str) -> bool {
    super::words::is_match(
        "worker|celery|beat|cron|clock|migrat|prestart|queue|schedul|sidekiq",
        name,
    )
}
