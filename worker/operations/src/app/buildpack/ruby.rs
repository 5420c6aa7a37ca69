//! Ruby, with Bundler.

use anyhow::Result;
use serde_json::json;

use super::node::NodeBuild;
use super::project::{ProjectDir, placeholders};
use super::toolchain::Toolchain;
use super::version;
use crate::app::words::is_match;

const VERSIONS: [&str; 7] = ["3.4", "3.3", "3.2", "3.1", "3.0", "2.7", "4.0"];
/// Bundler refuses any other version than the Gemfile's exact one.
const PINS: [(&str, &str); 5] = [
    ("Gemfile", r#"^ruby[ (]+["'](\d[\d.]*)["']"#),
    (".ruby-version", r"^\s*(?:ruby-)?([^#@\s]+)"),
    (".tool-versions", r"^ruby +(\S+)"),
    ("Gemfile.lock", r"^RUBY VERSION\s+ruby (\d+\.\d+\.\d+)"),
    ("Gemfile", r#"^ruby[ (]+["']([^"']+)["']"#),
];
const SETTINGS: &str = r"config/(\w+|environments/production|initializers/\w+)\.(rb|yml)";
const REQUIRED: &str = r#"ENV\.fetch\(["']([A-Z][A-Z0-9_]*)["']\) *(?:[^ {d]|$)"#;

pub(super) fn toolchain(project: &ProjectDir<'_>) -> Result<Toolchain> {
    let pin = project.first_of(&PINS);
    let version = version::choose(pin.as_ref(), &VERSIONS)?;
    let (gemfile, lock) = (project.text("Gemfile"), project.text(r"Gemfile\.lock"));
    let has_gem = |names: &str| {
        is_match(&format!(r"^    ({names}) \("), &lock)
            || is_match(&format!(r#"^\s*gem ["']({names})["']"#), &gemfile)
    };
    let is_rails = project.has("config/application.rb");
    let has_assets = is_rails
        && has_gem("propshaft|sprockets-rails|webpacker|shakapacker|vite_rails")
        && !is_match(
            r"^\s*config\.api_only = true",
            &project.text(r"config/application\.rb"),
        );
    let needs_node = project.has("package.json") || has_gem("execjs") && !has_gem("mini_racer");
    let node = needs_node.then(|| NodeBuild::of(project)).transpose()?;
    // Bundler must add Linux to a lock file that was made for a Mac only.
    let is_locked = is_match(r"^PLATFORMS\n(  .*\n)*?  (ruby|x86_64-linux.*)$", &lock);
    let needs_sources = !is_locked
        || is_match(r"^PATH$", &lock)
        || is_match("eval_gemfile|require_relative", &gemfile)
        || project.find("vendor/cache/.*").is_some();
    let manifests = project.all(r"Gemfile(\.lock)?|\.ruby-version|\.tool-versions");
    let mut always = vec!["SECRET_KEY_BASE"];
    always.extend((!project.has("config/database.yml")).then_some("DATABASE_URL"));
    let start = match is_rails {
        true => Some("bundle exec rails server --binding 0.0.0.0"),
        false => (project.has("config.ru") && has_gem("puma")).then_some("bundle exec puma"),
    };
    Ok(Toolchain {
        template: "ruby",
        summary: format!("Ruby {version}{}", NodeBuild::beside(node.as_ref())),
        pinned_by: pin.map(|(_, file)| file),
        start: start.map(str::to_owned),
        values: json!({
            "version": version,
            "is_locked": is_locked,
            "manifests": if needs_sources { String::new() } else { manifests.join(" ") },
            "packages": Vec::from_iter(has_gem("ruby-vips").then_some("libvips")),
            "has_programs": project.find("bin/.*").is_some(),
            "has_assets": has_assets,
            "has_package": project.has("package.json"),
            "placeholders": has_assets.then(|| placeholders(REQUIRED, &project.text(SETTINGS), &always)),
            "node": node,
        }),
    })
}
