"""What gunicorn loads. Its port is open meanwhile, but nothing answers."""

import importlib
import os
import time

from django.core.wsgi import get_wsgi_application

from . import release

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "notes.settings")
application = get_wsgi_application()
if release.CRASHES:
    importlib.import_module("payments")
# Stands for the imports and caches of a large site.
time.sleep(float(os.environ.get("STARTUP_SECONDS", "3")))
