//! PHP, with Apache and Composer.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::node::NodeBuild;
use super::project::ProjectDir;
use super::toolchain::Toolchain;
use super::version;
use crate::app::words::{find, is_match};

const VERSIONS: [&str; 7] = ["8.4", "8.3", "8.2", "8.1", "8.0", "7.4", "8.5"];
/// The group is the program with its arguments.
pub(super) const HEROKU_SERVER: &str =
    r"((?:\$\(composer config bin-dir\)/|[\w./]*/)?heroku-php-(?:apache2|nginx)[^&;|]*)";
/// The extensions that the image lacks, with the Debian packages that their build needs.
const EXTENSIONS: [(&str, &str); 12] = [
    ("calendar", ""),
    ("exif", ""),
    ("gd", "libfreetype-dev libjpeg-dev libpng-dev libwebp-dev"),
    ("gettext", ""),
    ("gmp", "libgmp-dev"),
    ("intl", "libicu-dev"),
    ("mysqli", ""),
    ("pgsql", ""),
    ("soap", "libxml2-dev"),
    ("sockets", ""),
    ("xsl", "libxslt1-dev"),
    ("zip", "libzip-dev"),
];

pub(super) fn toolchain(project: &ProjectDir<'_>, web: Option<&str>) -> Result<Toolchain> {
    let (composer, lock) = (
        project.json("composer.json")?,
        project.json("composer.lock")?,
    );
    let locked = lock["packages"].as_array().into_iter().flatten();
    let needs = Vec::from_iter(locked.chain([&composer]).map(|it| &it["require"]));
    let requires = |name: &str| needs.iter().any(|it| it.get(name).is_some());
    // The locked packages often exclude the newest version that composer.json allows.
    let mut known = VERSIONS.to_vec();
    known.sort_by_key(|tag| {
        let mut ranges = needs.iter().filter_map(|it| it["php"].as_str());
        ranges.any(|range| version::allows(range, tag) == Some(false))
    });
    let pin = composer["require"]["php"].as_str();
    let pin = pin.map(|range| (range.to_owned(), "composer.json".to_owned()));
    let version = version::choose(pin.as_ref(), &known)?;
    // Heroku has these without a request, so applications omit them.
    let is_wanted =
        |name: &str| requires(&format!("ext-{name}")) || ["mysqli", "pgsql", "zip"].contains(&name);
    let (extensions, packages): (Vec<_>, Vec<_>) =
        EXTENSIONS.into_iter().filter(|it| is_wanted(it.0)).unzip();
    let packages = packages.iter().flat_map(|it| it.split_whitespace());
    let is_laravel = project.has("artisan");
    let node = NodeBuild::for_assets(project)?;
    let has_local = composer["repositories"].to_string().contains(r#""path""#);
    Ok(Toolchain {
        template: "php",
        summary: format!(
            "PHP {version} with Apache{}",
            NodeBuild::beside(node.as_ref())
        ),
        pinned_by: pin.map(|(_, file)| file),
        start: Some("apache2-foreground".to_owned()),
        values: json!({
            "version": version,
            "extensions": extensions,
            "packages": BTreeSet::from_iter(packages.chain(["git", "libpq-dev", "unzip"])),
            "has_redis": requires("ext-redis") || is_laravel && !requires("predis/predis"),
            "has_composer": composer != Value::Null,
            "manifests": if has_local { String::new() } else { project.all(r"composer\.(json|lock)").join(" ") },
            "root": document_root(project, web)?,
            "is_laravel": is_laravel,
            "is_symfony": project.has("config/bundles.php"),
            "has_asset_map": project.has("importmap.php"),
            "node": node,
        }),
    })
}

/// The folder that Apache serves, as the end of its path.
fn document_root(project: &ProjectDir<'_>, web: Option<&str>) -> Result<String> {
    let Some(server) = web.and_then(|line| find(HEROKU_SERVER, line)) else {
        let index = project.find(r"(public|public_html|web|webroot|www)/index\.php");
        let folder = index.and_then(|path| path.split('/').next());
        return Ok(folder.map(|it| format!("/{it}")).unwrap_or_default());
    };
    let arguments = server.split_once("heroku-php-").unwrap_or_default().1;
    let (mut words, mut folder) = (arguments.split_whitespace().skip(1), "");
    while let Some(word) = words.next() {
        match word {
            "-C" | "-c" | "-F" | "-f" | "-i" | "-l" | "-p" => drop(words.next()),
            _ if word.starts_with('-') => {}
            _ => {
                folder = word
                    .trim_matches(['"', '\''])
                    .trim_start_matches("./")
                    .trim_matches('/')
            }
        }
    }
    ensure!(
        is_match(r"\A(\.?|\w[\w.-]*(/\w[\w.-]*)*)\z", folder),
        "the web process must serve a folder of the application, such as public/"
    );
    Ok(match folder {
        "" | "." => String::new(),
        _ => format!("/{folder}"),
    })
}
