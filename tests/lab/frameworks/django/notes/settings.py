import os

import dj_database_url

SECRET_KEY = os.environ["SECRET_KEY"]
ALLOWED_HOSTS = os.environ["ALLOWED_HOSTS"].split(",")
DATABASES = {"default": dj_database_url.config(conn_max_age=60, ssl_require=True)}
INSTALLED_APPS = ["django.contrib.staticfiles", "django.contrib.sessions", "notes"]
MIDDLEWARE = ["whitenoise.middleware.WhiteNoiseMiddleware"]
ROOT_URLCONF = "notes.site"
STATIC_URL = "/static/"
STATIC_ROOT = "collected"
