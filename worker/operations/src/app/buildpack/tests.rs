//! What each kind of project gets. The suite `frameworks` builds and runs such Dockerfiles.

use std::fs;

use super::*;
use crate::app::platform;

type Files<'a> = &'a [(&'a str, &'a str)];

#[track_caller]
fn assert_written(files: Files<'_>, expected: &[&str]) {
    let dir = tempfile::tempdir().unwrap();
    for (path, text) in files {
        fs::create_dir_all(dir.path().join(path).parent().unwrap()).unwrap();
        fs::write(dir.path().join(path), text).unwrap();
    }
    let declaration = platform::read(dir.path()).unwrap();
    let arguments = BTreeSet::from(["VITE_URL".to_owned()]);
    let text = write(dir.path(), &declaration, &arguments).unwrap().text;
    let mut rest = text.as_str();
    for part in expected {
        let found = rest.split_once(part);
        rest = found
            .unwrap_or_else(|| panic!("no {part} in order in\n{text}"))
            .1;
    }
    assert!(is_match(r"^USER (app|node|nginx)$", &text), "{text}");
}

#[test]
fn python_installs_from_its_lock_file_before_it_copies_the_sources() {
    let flask = ("app.py", "site = Flask(__name__)");
    assert_written(
        &[
            flask,
            ("requirements.txt", "-r requirements/base.txt"),
            ("requirements/base.txt", "flask"),
            ("runtime.txt", "python-3.11.9\r\n"),
        ],
        &[
            "python:3.11.9\n",
            "requirements requirements",
            "-r requirements.txt",
            "-dir gunicorn",
            " . .",
            r#"["gunicorn", "app:site"]"#,
        ],
    );
    assert_written(
        &[
            ("main.py", "app = FastAPI()"),
            ("pyproject.toml", ""),
            ("uv.lock", "requires-python = \">=3.9, <3.13\""),
        ],
        &[
            "python:3.12\n",
            "uv.lock ./",
            "uv sync --frozen",
            " . .",
            "EXPOSE 8000",
            "main:app",
        ],
    );
    assert_written(
        &[
            flask,
            ("pyproject.toml", "python = \"~3.10\""),
            ("poetry.lock", "gunicorn"),
        ],
        &["python:3.10\n", "poetry install", " . ."],
    );
    assert_written(
        &[
            ("requirements.txt", "-e .\ngunicorn"),
            ("src/manage.py", ""),
            ("src/site/wsgi.py", ""),
            (
                "src/site/settings.py",
                "STATIC_ROOT = 's'\nA = env('MAIL_URL')\nB = env('SIZE', default=2)",
            ),
        ],
        &[
            " . .",
            "pip install",
            "|| MAIL_URL=https://localhost/ SECRET_KEY=1 python src/manage.py collectstatic",
            r#""src/", "site.wsgi""#,
        ],
    );
}

#[test]
fn node_uses_the_manager_of_its_lock_file() {
    let package = (
        "package.json",
        r#"{ "scripts": { "build": "next build", "start": "next start" } }"#,
    );
    assert_written(
        &[
            package,
            ("pnpm-lock.yaml", "lockfileVersion: '6.0'"),
            (".nvmrc", "lts/iron"),
        ],
        &[
            "node:20\n",
            "pnpm@8",
            "--frozen-lockfile",
            "NODE_ENV=production",
            "ARG VITE_URL",
            "pnpm run build",
        ],
    );
    assert_written(
        &[package, ("yarn.lock", "# v1")],
        &["yarn@1", "--frozen-lockfile", r#"["yarn", "start"]"#],
    );
    assert_written(
        &[package, ("yarn.lock", "__metadata:\n  version: 8")],
        &["cli-dist@4", "--immutable"],
    );
    assert_written(
        &[
            (
                "package.json",
                r#"{ "scripts": { "build": "tsc && vite build" } }"#,
            ),
            ("index.html", ""),
        ],
        &[
            "npm install",
            "npm run build",
            "FROM nginx",
            "/index.html;",
            "/app/dist /site",
        ],
    );
}

#[test]
fn another_language_gets_node_only_for_its_assets() {
    let package = (
        "package.json",
        r#"{ "scripts": { "build": "vite build" } }"#,
    );
    assert_written(
        &[
            package,
            ("Gemfile", "ruby '3.2.2'\ngem 'propshaft'"),
            ("Gemfile.lock", "PLATFORMS\n  arm64-darwin\n"),
            ("config/application.rb", ""),
        ],
        &[
            "ruby:3.2.2\n",
            "--from=node:",
            "development:test\n",
            "bundle install",
            "SECRET_KEY_BASE=1 bundle exec rake assets:precompile",
        ],
    );
    assert_written(
        &[
            package,
            ("Procfile", "web: heroku-php-nginx -C nginx.conf web/"),
            ("composer.json", r#"{ "require": { "php": "^8.1" } }"#),
            (
                "composer.lock",
                r#"{ "packages": [{ "require": { "php": "8.0 - 8.3", "ext-intl": "*" } }] }"#,
            ),
        ],
        &[
            "php:8.3-apache",
            "libicu-dev",
            " intl ",
            "DocumentRoot /app/web'",
            "npm run build",
        ],
    );
    assert_written(
        &[
            package,
            ("Procfile", "web: node server.js"),
            ("requirements.txt", ""),
        ],
        &["FROM node:"],
    );
}

#[test]
fn an_old_webpack_gets_an_old_node_unless_one_is_pinned() {
    let package = (
        "package.json",
        r#"{ "scripts": { "build": "react-scripts build" }, "dependencies": { "react-scripts": "^4.0.3" } }"#,
    );
    assert_written(&[package], &["node:16 "]);
    assert_written(&[package, (".nvmrc", "20")], &["node:20 "]);
}

#[test]
fn a_server_beside_its_pages_is_no_static_site() {
    for scripts in ["{}", r#"{ "build": "vite build" }"#] {
        let package = format!(
            r#"{{ "main": "app.js", "scripts": {scripts}, "dependencies": {{ "express": "5" }} }}"#
        );
        assert_written(
            &[
                ("package.json", &package),
                ("app.js", ""),
                ("public/index.html", ""),
            ],
            &[r#"["node", "app.js"]"#],
        );
    }
}

#[test]
fn go_starts_the_program_that_is_named_like_a_server() {
    let (module, main) = (
        ("go.mod", "module example.org/shop/v2\ngo 1.23.4"),
        "package main\nfunc main() {}",
    );
    assert_written(
        &[module, ("main.go", main)],
        &["golang:1.23 ", "go mod download", "bin/shop"],
    );
    assert_written(
        &[
            module,
            ("cmd/seed/main.go", main),
            ("cmd/api/main.go", main),
        ],
        &["bin/api"],
    );
    assert_written(
        &[("go.mod", "module shop\ngo 1.12"), ("main.go", main)],
        &["golang:1.25 "],
    );
}
