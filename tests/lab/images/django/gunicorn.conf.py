"""On SIGTERM, gunicorn finishes the requests under way."""

wsgi_app = "notes.wsgi"
bind = "0.0.0.0:8000"
threads = 4
graceful_timeout = 20
