from django.conf import settings
from django.db import connection
from django.http import HttpResponse
from django.urls import path

from .queue import redis


def index(_request):
    cursor = connection.cursor()
    cursor.execute("SELECT name FROM posts")
    posts = [f"{name}={(settings.MEDIA_ROOT / name).read_text()}" for (name,) in cursor]
    return HttpResponse(f"release 1, debug {settings.DEBUG}, key of {len(settings.SECRET_KEY)}: {' '.join(posts)}")


def post(request, name):
    (settings.MEDIA_ROOT / name).write_bytes(request.body)
    return HttpResponse(redis(f"RPUSH posts {name}"))


urlpatterns = [path("", index), path("posts/<slug:name>", post)]
