# What `windlass app add` knows about frameworks. The first entry whose `marker` is found applies, then those that it is `like`.
#   settings   the files that read the environment
#   rules      [TOPIC, PATH, TEXT, VALUE]. PATH and TEXT are regular expressions, and comment lines do not count.
#              A TEXT after `!` must be absent. `$1` in VALUE is from TEXT, or from PATH if TEXT is empty.
# frameworks.rs explains the topics.

- name: Django
  marker: manage.py
  like: [any]
  dockerfile: Django has no generator of its own; Docker Desktop's `docker init` writes one
  settings: '(.*/)?settings(\w*|/\w+)\.py'
  rules:
    - [port, manage.py, '', '8000']
    - [health, '(config|core|project)/urls\.py', 'path\(\s*["'']((healthz?|up)/?)["'']', /$1]
    - [health, '\w+/urls\.py', '^urlpatterns = \[[^\]]*?^    path\(["'']admin/["''], admin\.site', /admin/login/]
    - [database, &django_settings '(.*/)?settings(\w*|/(base|common|prod\w*))\.py', 'backends\.(postgres|mysql)', $1]
    - [migration, manage.py, '', 'python {root}manage.py migrate --noinput']
    - [sqlite, *django_settings, '["''](\w+)(["'']\s*[,/]\s*["'']|/)\w+\.sqlite3?["'']', '{base}$1']
    - [sqlite, *django_settings, 'backends\.sqlite3|sqlite://', .]
    - [uploads, *django_settings, '^MEDIA_ROOT = .*BASE_DIR\s*[,/]\s*["'']([\w/]+)["''](\s*[,/]\s*["''](\w+)["''])?\)*$', '{base}$1/$3']
    - [uploads, *django_settings, '^MEDIA_ROOT = .*PROJECT_DIR\s*[,/]\s*["'']([\w/]+)["'']', '{package}/$1']
    - [uploads, *django_settings, '^MEDIA_ROOT = ["''](/[\w/]+)["'']', $1]
    - [key, *django_settings, '^\s*SECRET_KEY = [\w.]+[(\[]\s*["'']([A-Z_]+)["'']', $1]
    - [variable, *django_settings, 'getenv\("SECURE_PROXY_SSL_HEADER"\).*\n.*split\(",', 'SECURE_PROXY_SSL_HEADER=HTTP_X_FORWARDED_PROTO,https']
    - [variable, '(\w+)/settings/(prod|production)\.py', '', 'DJANGO_SETTINGS_MODULE=${1}.settings.$2']
    - [warning, '\w+/settings\.py', '^DEBUG = True', has DEBUG = True and so shows its settings to visitors]
    - [warning, '\w+/settings\.py', '^SECRET_KEY = ["'']', 'has a fixed SECRET_KEY: read it from the environment']
    - [warning, '\w+/settings\.py', '^ALLOWED_HOSTS = \[(["''](localhost|127.0.0.1)["''],? ?)*\]', 'refuses every visitor until its ALLOWED_HOSTS has the site''s hosts']

- name: Rails
  marker: config/(application\.rb|database\.yml)
  dockerfile: Rails 7.1 and later write one with `rails new`; for an older application, see the gem dockerfile-rails
  settings: 'config/(\w+|environments/production|initializers/\w+)\.(rb|yml)'
  reads: [DATABASE_URL, SECRET_KEY_BASE]
  rules:
    - [port, config/application.rb, '', '3000']
    - [health, config/routes.rb, '^  get ["'']/?([\w/]+)["''].*rails/health#show', /$1]
    - [database, config/database.yml, '^production:(\n.*)*?\n\s+adapter: (postg|mysql2|trilogy|sqlite)', $2]
    - [database, config/database.yml, 'adapter: (postg|mysql2|trilogy|sqlite)', $1]
    - [scheme, config/database.yml, 'adapter: (mysql2|trilogy|postgis)', $1]
    - [further_database, config/database.yml, '^  (cache|queue|cable|errors):', $1]
    - [migration, bin/rails, '', '{root}bin/rails db:prepare']
    - [sqlite, config/database.yml, '^production:(\n.*)*?\n\s+database: (\w+|/[\w/]+)/.*sqlite', $2]
    - [uploads, config/environments/production.rb, 'active_storage\.service = .*local', storage]
    - [variable, config/puma.rb, SOLID_QUEUE_IN_PUMA, SOLID_QUEUE_IN_PUMA=true]
    - [variable, config/environments/production.rb, '(RAILS_SERVE_STATIC_FILES|RAILS_LOG_TO_STDOUT)', '${1}=true']
    - [required, 'config/credentials(/production)?\.yml\.enc', '', RAILS_MASTER_KEY]

- name: Laravel
  marker: artisan
  dockerfile: Laravel Sail is only for development; the package fly-apps/dockerfile-laravel writes one for production
  settings: 'config/app\.php'
  reads: [APP_KEY, APP_URL, DB_CONNECTION, DB_HOST, DB_PORT, DB_DATABASE, DB_USERNAME, DB_PASSWORD]
  rules:
    - [health, bootstrap/app.php, 'health: ''(/\w+)''', $1]
    - [database, '\.env\.example', '^DB_CONNECTION=(\w+)', $1]
    - [migration, artisan, '', 'php {root}artisan migrate --force']
    - [sqlite, '\.env\.example', '^DB_CONNECTION=sqlite', storage/app]
    - [sqlite_variable, artisan, '', 'DB_DATABASE={folder}/database.sqlite']
    - [uploads, artisan, '', storage/app]
    - [variable, artisan, '', 'APP_ENV=production APP_DEBUG=false LOG_CHANNEL=stderr ASSET_URL={url}']
    - [warning, bootstrap/app.php, '!trustProxies|Http\\Kernel', 'does not call trustProxies, so its links and forms use http://']

- name: Phoenix
  marker: mix.exs
  dockerfile: '`mix phx.gen.release --docker` writes one'
  settings: 'config/(runtime|releases)\.exs'
  reads: [SECRET_KEY_BASE]
  rules:
    - [port, mix.exs, '', '4000']
    - [database, mix.exs, '\{:(postgrex|myxql)', $1]
    - [migration, rel/overlays/bin/migrate, '', bin/migrate]
    - [sqlite, mix.exs, ecto_sqlite3, /data]
    - [sqlite_variable, config/runtime.exs, DATABASE_PATH, 'DATABASE_PATH={folder}/app.db']
    - [variable, config/runtime.exs, PHX_SERVER, PHX_SERVER=true]

- name: Next.js
  marker: 'next\.config\.\w+'
  like: [Node, any]
  dockerfile: 'copy it from the example with-docker of Next.js, and set `output: "standalone"` in next.config'
  rules:
    - [health, '(src/)?(app|pages)/(api/(health\w*|heartbeat))(/route|/index)?\.[jt]s', '', /$3]
    - [variable, 'next\.config\.\w+', standalone, HOSTNAME=0.0.0.0]
    - [variable, package.json, '"next-auth"', 'NEXTAUTH_URL={url} AUTH_TRUST_HOST=true']
    - [key, package.json, '"next-auth"', NEXTAUTH_SECRET]

- name: Node
  marker: package.json
  like: [any]
  dockerfile: Node has no generator of its own; the package @flydotio/dockerfile and Docker Desktop's `docker init` write one
  settings: '((src|server|lib|config|start|db)/){0,2}(app|config|database|db|env|index|knexfile|main|server|\w+\.config)\.[cm]?[jt]s|prisma/schema\.prisma'
  rules:
    - [port, &node_main '((src|server)/)?(app|index|main|server)\.[cm]?[jt]s', '(listen\(|PORT\)? *(\|\||\?\?) *)["'']?(\d{2,5})', $3]
    - [port, package.json, '', '3000']
    - [health, *node_main, '(app\.get\(|url ===? )["''](/(api/)?health\w*)["'']', $2]
    - [database, prisma/schema.prisma, 'provider\s*= "(postgres|mysql|sqlite)', $1]
    - [database, package.json, '"(pg|postgres|mysql)2?":', $1]
    - [source_migration, package.json, '"((db:)?migrate(:deploy|:latest|:prod)?)": *"[^"]*(deploy|latest|migrate|up|\.[cm]?js)"', npm run $1]
    - [source_migration, 'prisma/migrations/migration_lock\.toml', '', npx prisma migrate deploy]
    - [sqlite, prisma/schema.prisma, '"sqlite"\s+url\s*= env', /data]
    - [sqlite_variable, prisma/schema.prisma, '"sqlite"\s+url\s*= env\("(\w+)', '${1}=file:{folder}/app.db']
    - [sqlite, '\w+\.[cm]?[jt]s', '(__dirname|cwd\(\)) ?[+,] ?["'']/?(\w+)(/|["''], ?["''])\w+\.(sqlite3?|db)["'']', $2]
    - [sqlite, *node_main, '[(=:|?] ?["''](\./)?([\w/]+)/\w+\.(sqlite3?|db)["'']', $2]
    - [sqlite, package.json, '"(better-)?sqlite3":', .]
    - [uploads, *node_main, 'dest(ination)?: ["''](\./)?([\w/]+)["'']', $3]

- name: any
  marker: 'requirements\.txt|pyproject\.toml|go\.mod|Gemfile|composer\.json|Cargo\.toml'
  dockerfile: Docker Desktop's `docker init` writes one
  settings: '(\w+/)?(app|config|main|server|settings)\.(go|py|rb)'
  rules:
    - [database, &python_packages 'requirements(/\w+)?\.txt|pyproject\.toml|Pipfile', '(?i)(psycopg|asyncpg|mysql)', $1]
    - [variable, *python_packages, 'gunicorn|uvicorn', 'FORWARDED_ALLOW_IPS=*']
    - [sqlite, '(\w+/)?(app|config|db|main|server)\.(go|py|rb)', '[(=] ?["''](\./)?([\w/]+)/\w+\.(sqlite3?|db)["'']', $2]
    - [uploads, '((\w+/)?uploads)/\.(git)?(keep|ignore)', '', $1]
