"""Settings, from the environment. Logins would also need a SECRET_KEY that all nodes share, and Django's CSRF middleware."""

import os
from urllib.parse import unquote, urlsplit

import pymysql

# Unlike mysqlclient, it installs without a compiler.
pymysql.install_as_MySQLdb()

# The connection ends at the node's own proxy, and the mesh encrypts the rest.
MARIADB = {"ENGINE": "django.db.backends.mysql", "OPTIONS": {"ssl_disabled": True}}
POSTGRESQL = {"ENGINE": "django.db.backends.postgresql", "OPTIONS": {"sslmode": "disable"}}

database = urlsplit(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {
        **(POSTGRESQL if database.scheme.startswith("postgres") else MARIADB),
        "HOST": database.hostname,
        "PORT": database.port,
        "NAME": database.path.removeprefix("/"),
        "USER": database.username,
        "PASSWORD": unquote(database.password or ""),
    }
}

RELEASE = os.environ.get("RELEASE", "unknown")
NODE = os.environ.get("WINDLASS_NODE", "this computer")
# A folder for a file about each order. Without it, only the database has data.
RECEIPTS = os.environ.get("RECEIPTS")

# HAProxy passes on only the site's own host names.
ALLOWED_HOSTS = ["*"]
INSTALLED_APPS = ["shop"]
MIDDLEWARE = ["django.middleware.security.SecurityMiddleware", "django.middleware.common.CommonMiddleware"]
ROOT_URLCONF = "shop.views"
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}]
TIME_ZONE = "UTC"
USE_I18N = False

# By default, Django logs no errors in production.
LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "root": {"handlers": ["console"], "level": "ERROR"},
}
