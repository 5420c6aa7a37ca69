# What `windlass app add` knows about frameworks. The first entry whose `marker` is found applies, then those that it is `like`.
#   settings   the files that read the environment
#   rules      [TOPIC, PATH, TEXT, VALUE]. PATH and TEXT are regular expressions, and comment lines do not count.
#              ` && ` joins several TEXTs, and one after `!` must be absent. `$1` in VALUE is from the last
#              TEXT that must be present, or from PATH if TEXT is empty.
# frameworks.rs explains the topics. The table is frozen: what it lacks, an application declares in its Procfile, fly.toml or
# app.json. No rule may switch a feature on, load data or be able to delete it.

- name: Django
  marker: manage.py
  like: [any]
  settings: '(.*/)?settings(\w*|/\w+)\.py'
  rules:
    - [port, manage.py, '', '8000']
    - [health, '(config|core|project)/urls\.py', 'path\(\s*["'']((healthz?|up)/?)["'']', /$1]
    - [health, '\w+/urls\.py', '^urlpatterns = \[[^\]]*?^    path\(["'']admin/["''], admin\.site', /admin/login/]
    - [database, &django_settings '(.*/)?settings(\w*|/(base|common|prod\w*))\.py', 'backends\.(postgres|mysql)', $1]
    - [read, *django_settings, 'dj_database_url|heroku\.settings|env\.db\w*\(', DATABASE_URL]
    - [scheme, manage.py, '', mysql]
    - [scheme, manage.py, '', postgresql]
    - [migration, manage.py, '', 'python {root}manage.py migrate --noinput']
    - [sqlite, *django_settings, '[:,(] *["''](/[\w/]+)/\w+\.(sqlite3?|db)["'']', $1]
    - [sqlite, *django_settings, '["'']([a-z_]\w*)(["'']\s*[,/]\s*["'']|/)\w+\.sqlite3?["'']', '{base}$1']
    - [sqlite, *django_settings, 'backends\.sqlite3|sqlite://', .]
    - [sqlite_fallback, *django_settings, &python_file '(?:environ\.get|getenv|\benv(?:\.str)?|\bconfig)\(["''](\w+)["''],[^\n):]*["''](?:[\w.-]+/)*([\w-]+\.(?:db|sqlite3?))["'']', '${1}={folder}/$2']
    - [sqlite_fallback, *django_settings, '(dj_database_url\.config|env\.db\w*)\((\s*["'']DATABASE_URL["''],)?\s*(default=)?f?["'']sqlite:', 'DATABASE_URL=sqlite:///{folder}/db.sqlite3']
    - [variable, *django_settings, '^DEBUG = os\.(?:environ\.get|getenv)\(["''](\w+)["''][^)]*\) != ["''](\w+)["'']', '${1}=$2']
    - [uploads, *django_settings, '^MEDIA_ROOT = .*BASE_DIR\s*[,/]\s*["'']([\w/]+)["''](\s*[,/]\s*["''](\w+)["''])?\)*$', '{base}$1/$3']
    - [uploads, *django_settings, '^MEDIA_ROOT = .*PROJECT_DIR\s*[,/]\s*["'']([\w/]+)["'']', '{package}/$1']
    - [uploads, *django_settings, '^MEDIA_ROOT = ["''](/[\w/]+)["'']', $1]
    - [key, *django_settings, '^\s*SECRET_KEY = [\w.]+[(\[]\s*["'']([A-Z_]+)["'']', $1]
    - [variable, *django_settings, 'getenv\("SECURE_PROXY_SSL_HEADER"\).*\n.*split\(",', 'SECURE_PROXY_SSL_HEADER=HTTP_X_FORWARDED_PROTO,https']
    - [variable, '(\w+)/settings/(prod|production)\.py', '', 'DJANGO_SETTINGS_MODULE=${1}.settings.$2']
    - [warning, *django_settings, '^\s*SECURE_SSL_REDIRECT = True && !SECURE_PROXY_SSL_HEADER|import \*', 'redirects to HTTPS for ever behind the edge, until it sets SECURE_PROXY_SSL_HEADER']
    - [warning, '\w+/settings\.py', '^DEBUG = True', has DEBUG = True and so shows its settings to visitors]
    - [warning, '\w+/settings\.py', '^SECRET_KEY = ["'']', 'has a fixed SECRET_KEY: read it from the environment']
    - [warning, '\w+/settings\.py', '^ALLOWED_HOSTS = \[(["''](localhost|127.0.0.1)["''],? ?)*\]', 'refuses every visitor until its ALLOWED_HOSTS has the site''s hosts']

- name: Rails
  marker: config/(application\.rb|database\.yml)
  settings: 'config/(\w+|environments/production|initializers/\w+)\.(rb|yml)'
  reads: [DATABASE_URL, SECRET_KEY_BASE]
  rules:
    - [port, config/application.rb, '', '3000']
    - [health, config/routes.rb, '^  get ["'']/?([\w/]+)["''].*rails/health#show', /$1]
    - [database, Gemfile, '^\s*gem ["'']pg["''] && !mysql2|trilogy|^gem ["'']sqlite3', postg]
    - [database, config/database.yml, '^production:(\n.*)*?\n\s+adapter: (postg|mysql2|trilogy|sqlite)', $2]
    - [database, config/database.yml, 'adapter: (postg|mysql2|trilogy|sqlite)', $1]
    - [scheme, config/database.yml, 'adapter: (mysql2|trilogy|postgis)', $1]
    - [further_database, config/database.yml, '^  (cache|queue|cable|errors):', $1]
    - [migration, bin/rails, '', '{root}bin/rails db:migrate']
    - [sqlite, config/database.yml, '^production:(\n.*)*?\n\s+database: (\w+|/[\w/]+)/.*sqlite', $2]
    - [sqlite_fallback, config/database.yml, '!^  (cache|queue|cable): && adapter: sqlite3', 'DATABASE_URL=sqlite3://{folder}/production.sqlite3']
    - [uploads, config/environments/production.rb, 'active_storage\.service = .*local', storage]
    - [variable, config/application.rb, '', RAILS_ENV=production]
    - [variable, config/environments/production.rb, '(RAILS_SERVE_STATIC_FILES|RAILS_LOG_TO_STDOUT)', '${1}=true']
    - [first_page, config/routes.rb, '^\s*root\b', '']
    - [redis, Gemfile, '^gem ["''](sidekiq|resque)["'']', $1]
    - [required, 'config/credentials(/production)?\.yml\.enc', '', RAILS_MASTER_KEY]

- name: Laravel
  marker: artisan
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
    - [warning, bootstrap/app.php, '!trustProxies|Http\\Kernel', 'does not call trustProxies, so it takes the edge for each visitor, and its links may use http://']

- name: Symfony
  marker: 'config/bundles\.php'
  reads: [APP_SECRET]
  rules:
    - [read, config/packages/doctrine.yaml, DATABASE_URL, DATABASE_URL]
    - [database, '\.env', '^DATABASE_URL=["'']?(postg|mysql|sqlite)', $1]
    - [migration, 'migrations/Version\w+\.php', '', 'php {root}bin/console doctrine:migrations:migrate --no-interaction']
    - [sqlite, '\.env', '^DATABASE_URL=["'']?sqlite:///%kernel.project_dir%/([\w/]+)/', $1]
    - [variable, '\.env', '^APP_ENV=dev', APP_ENV=prod]

- name: Spring
  marker: 'src/main/resources/application\.(properties|ya?ml)'
  reads: [SPRING_DATASOURCE_URL, SPRING_DATASOURCE_USERNAME, SPRING_DATASOURCE_PASSWORD]
  rules:
    - [port, &spring_settings 'src/main/resources/application\.(properties|ya?ml)', '^(server\.port ?= ?|server:\s+port: )(\$\{\w+:)?(\d+)', $3]
    - [port, *spring_settings, '', '8080']
    - [health, &java_packages 'pom\.xml|build\.gradle(\.kts)?', starter-actuator, /actuator/health]
    - [database, *spring_settings, 'jdbc:(postg|mysql|maria)', $1]
    - [sqlite, *spring_settings, 'jdbc:sqlite:([\w./]+)/', $1]
    - [sqlite, *spring_settings, 'jdbc:sqlite:[\w.-]+\s*$', .]
    - [sqlite_fallback, *spring_settings, '^(?:spring\.datasource\.url ?=|\s+url:) ?jdbc:sqlite:(?:\./)?([\w.-]+)\s*$', 'SPRING_DATASOURCE_URL=jdbc:sqlite:{folder}/$1']
    - [own_migration, *java_packages, 'flyway|liquibase', '']
    - [own_migration, *spring_settings, 'ddl-auto ?[=:] ?update', '']
    - [warning, *spring_settings, &fixed_key '(?i)^\s*[\w.-]*(secret|secret.?key|encryption.?key|signing.?key)["'']? *[=:] *["'']?[\w+/!]{3}', &read_it 'has a fixed key, which its readers know: set it from the environment']
    - [variable, *spring_settings, '!forward-headers-strategy', SERVER_FORWARD_HEADERS_STRATEGY=native]
    - [warning, *java_packages, '(h2</artifactId>\s*<scope>runtime|runtimeOnly.*:h2)', 'has the database H2, whose data each restart loses unless a profile selects a server']

- name: Phoenix
  marker: mix.exs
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
  rules:
    - [health, '(src/)?(app|pages)/(api/(health\w*|heartbeat))(/route|/index)?\.[jt]s', '', /$3]
    - [variable, 'next\.config\.\w+', standalone, HOSTNAME=0.0.0.0]
    - [variable, package.json, '"next-auth"', 'NEXTAUTH_URL={url} AUTH_TRUST_HOST=true']
    - [key, package.json, '"next-auth"', NEXTAUTH_SECRET]

- name: Node
  marker: package.json
  like: [any]
  settings: &node_settings '((src|server|lib|config|start|db)/){0,2}(app|config|database|db|env|index|knexfile|main|server|\w+\.config)\.[cm]?[jt]s|prisma/schema\.prisma'
  rules:
    - [port, &node_main '((src|server)/)?(app|index|main|server)\.[cm]?[jt]s', '(listen\(|PORT\)? *(\|\||\?\?) *)["'']?(\d{2,5})', $3]
    - [port, package.json, '', '3000']
    - [variable, package.json, '', NODE_ENV=production]
    - [health, *node_main, '(app\.get\(|url ===? )["''](/(api/)?health\w*)["'']', $2]
    - [database, prisma/schema.prisma, 'provider\s*= "(postgres|mysql|sqlite)', $1]
    - [database, package.json, '"(pg|postgres|mysql)2?":', $1]
    - [source_migration, package.json, '"((db:)?migrate(:deploy|:latest|:prod)?)": *"[^"]*(deploy|latest|migrate|up|\.[cm]?js)"', npm run $1]
    - [source_migration, 'prisma/migrations/migration_lock\.toml', '', npx prisma migrate deploy]
    - [sqlite, prisma/schema.prisma, '"sqlite"\s+url\s*= env', /data]
    - [sqlite_variable, prisma/schema.prisma, '"sqlite"\s+url\s*= env\("(\w+)', '${1}=file:{folder}/app.db']
    - [sqlite, prisma/schema.prisma, 'url\s*= "file:[\w.]', prisma]
    - [sqlite, '\w+\.[cm]?[jt]s', '(__dirname|cwd\(\)) ?[+,] ?["'']/?(\w+)(/|["''], ?["''])\w+\.(sqlite3?|db)["'']', $2]
    - [sqlite, *node_settings, '[(=:|?] ?["''](\./)?([\w/]+)/\w+\.(sqlite3?|db)["'']', $2]
    - [sqlite, *node_settings, '[(=:|?] ?["''](\./)?\w+\.(sqlite3?|db)["'']\)', .]
    - [sqlite, *node_settings, '(__dirname ?[+,] ?["'']/?|(storage|filename): ["''](\./)?|SQLITE_PATH \|\| ["''](\./)?)\w+\.(sqlite3?|db)["'']', .]
    - [sqlite_fallback, *node_settings, 'process\.env\.(\w+) *(?:\|\||\?\?) *(?:path\.\w+\([^\n)]*|__dirname \+ )?["'']/?(?:[\w.-]+/)*([\w-]+\.(?:db|sqlite3?))["'']', '${1}={folder}/$2']
    - [sqlite, package.json, '"(better-)?sqlite3":', '']
    - [own_migration, package.json, '"(pre)?start": *"[^"]*(migrat|db push)', '']
    - [redis, package.json, '"(bull|bullmq|connect-redis)":', $1]
    - [warning, *node_main, 'session\(\{\s*secret: ["'']', *read_it]
    - [uploads, *node_main, 'dest(ination)?: ["''](\./)?([\w/]+)["'']', $3]

- name: any
  marker: 'requirements\.txt|pyproject\.toml|go\.mod|Gemfile|composer\.json|Cargo\.toml'
  settings: &any_settings '(\w+/){0,3}(app|config|database|db|main|server|settings)\.(go|py|rb)'
  rules:
    - [database, &python_packages 'requirements(/\w+)?\.txt|pyproject\.toml|Pipfile', '(?i)(psycopg|asyncpg|mysql)', $1]
    - [database, Dockerfile, 'pip install.*(psycopg|mysql)', $1]
    - [database, go.mod, '(pgx|lib/pq|mysql)\S* v\S+$', $1]
    - [scheme, 'requirements(/\w+)?\.txt|pyproject\.toml|Pipfile|Dockerfile', '(?i)pymysql && !mysqlclient', mysql+pymysql]
    - [scheme, *python_packages, '(?i)sqlalchemy|sqlmodel && !psycopg2|databases && asyncpg', postgresql+asyncpg]
    - [scheme, *python_packages, '(?i)sqlalchemy|sqlmodel && !psycopg2 && psycopg', postgresql+psycopg]
    - [source_migration, 'migrations/alembic\.ini', '', flask db upgrade]
    - [source_migration, 'alembic\.ini', '', alembic upgrade head]
    - [own_migration, *any_settings, 'AutoMigrate\(|goose\.Up|migrate\.New|\.create_all\(', '']
    - [read, *any_settings, 'BaseSettings\) && !env_prefix && ^    (\w+): .* = ', $1]
    - [required, *any_settings, 'BaseSettings\) && !env_prefix && ^    (\w+): \w+$', $1]
    - [health, *any_settings, '(app\.(get|route)|HandleFunc|\b[er]\.GET)\(["''](GET )?(/(api/)?(health\w*|ping))["'']', $4]
    - [first_page, &any_main '(\w+/){0,3}(app|index|main|routes?|server|urls|views)\.(go|[cm]?[jt]s|py|rb)', '\(["''](GET )?/["'']|path\(["'']{2}|createServer\(\(|static\(', '']
    - [health, *any_main, '= FastAPI\( && !FastAPI\(\*|docs_url|openapi_url|\(["'']/["'']', /docs]
    - [redis, *python_packages, '(?i)^\W*(rq|django-rq|celery\[redis\])\b', $1]
    - [warning, *any_settings, '(secret_key|SECRET_KEY["'']\]) = ["'']\w', *read_it]
    - [warning, '(config/)?(config|default|prod|production|settings)\.(ini|json|toml|ya?ml)', *fixed_key, *read_it]
    - [variable, *python_packages, 'gunicorn|uvicorn', 'FORWARDED_ALLOW_IPS=*']
    - [sqlite, '(\w+/)?(app|config|db|main|server)\.(go|py|rb)', '[(=] ?["''](\./)?([\w/]+)/\w+\.(sqlite3?|db)["'']', $2]
    - [sqlite, *any_settings, 'Open\(.*["''](/[\w/]+)/\w+\.(sqlite3?|db)["'']', $1]
    - [sqlite, *any_settings, 'get(env)?\(["'']DATABASE_URL["''].*\n?.*sqlite:///', /data]
    - [sqlite_variable, *any_settings, 'get(env)?\(["'']DATABASE_URL["''].*\n?.*(sqlite):///', 'DATABASE_URL=sqlite:///{folder}/app.db']
    - [sqlite, *any_settings, 'sqlite[\w+]*:///(\./)?([\w/]+)/\w', $2]
    - [sqlite, *any_settings, 'sqlite[\w+]*:///|(connect|Open)\(.*["''](\./)?\w+\.(sqlite3?|db)["'']', .]
    - [sqlite, *any_settings, '^import sqlite3|SQLite3::Database && ["''](\./)?\w+\.(sqlite3?|db)["'']', .]
    - [sqlite_fallback, *any_settings, *python_file, '${1}={folder}/$2']
    - [sqlite_fallback, *any_settings, 'ENV\.fetch\(["''](\w+)["''], *["''](?:[\w.-]+/)*([\w-]+\.(?:db|sqlite3?))["'']', '${1}={folder}/$2']
    - [sqlite_fallback, *any_settings, '(?:environ\.get|getenv)\(["''](\w+)["''], *["''](sqlite[\w+]*):///(?:[\w.-]+/)*([\w.-]+)["'']', '${1}=${2}:///{folder}/$3']
    - [sqlite, 'Cargo\.toml|Dockerfile', 'rusqlite|pdo_sqlite', '']
    - [required, *any_settings, '(?i:require|must)\w*(?i:env)\w*\(["''](\w+)["'']\)', $1]
    - [sqlite, go.mod, 'sqlite3? v\S+$', '']
    - [uploads, '\.gitignore', '^/?((\w+/)?uploads)/?\*?$', $1]
    - [uploads, '((\w+/)?uploads)/\.(git)?(keep|ignore)', '', $1]
