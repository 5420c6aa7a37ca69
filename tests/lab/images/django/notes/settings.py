"""Production settings, from the environment."""

import os
from urllib.parse import unquote, urlsplit

SECRET_KEY = os.environ["SECRET_KEY"]
ALLOWED_HOSTS = os.environ["ALLOWED_HOSTS"].split(",")
# Without it, notes are only stored.
REDIS_URL = os.environ.get("REDIS_URL")

_database = urlsplit(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends." + ("mysql" if _database.scheme == "mysql" else "postgresql"),
        "HOST": _database.hostname,
        "PORT": _database.port or "",
        "NAME": _database.path.removeprefix("/"),
        "USER": _database.username,
        "PASSWORD": unquote(_database.password or ""),
    }
}
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"

INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions", "notes"]
MIDDLEWARE = ["django.middleware.security.SecurityMiddleware", "django.middleware.common.CommonMiddleware"]
ROOT_URLCONF = "notes.views"
MEDIA_ROOT = "/app/media"
MEDIA_URL = "/media/"
# Any other zone than UTC needs the database's time zone tables.
TIME_ZONE = "Europe/Berlin"

SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
SECURE_SSL_REDIRECT = "PLAIN_HTTP" not in os.environ
SECURE_REDIRECT_EXEMPT = ["^health$"]

LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "root": {"handlers": ["console"], "level": "INFO"},
}
