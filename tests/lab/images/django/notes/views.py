"""GET /, /health, /notes, /new-year and /slow/SECONDS; POST /notes with the field `text`."""

import time
from datetime import UTC, datetime

from django.conf import settings
from django.db import connection
from django.db.models import Value
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path

from . import jobs, release
from .models import Note


def home(_request: HttpRequest) -> HttpResponse:
    return HttpResponse(f"notes {release.NAME}")


def health(_request: HttpRequest) -> HttpResponse:
    connection.ensure_connection()
    if settings.REDIS_URL:
        jobs.queue().connection.ping()
    return HttpResponse("ok")


def notes(request: HttpRequest) -> HttpResponse:
    if request.method != "POST":
        return JsonResponse(list(Note.objects.order_by("id").values()), safe=False)
    note = Note.objects.create(text=request.POST["text"])
    if settings.REDIS_URL:
        jobs.queue().enqueue(jobs.process, note.id)
    return HttpResponse(str(note.id), status=201)


def new_year(_request: HttpRequest) -> HttpResponse:
    """Counts all notes, if the database knows that the year begins earlier in Berlin."""
    dated = Note.objects.annotate(at=Value(datetime(2026, 12, 31, 23, 30, tzinfo=UTC)))
    return HttpResponse(str(dated.filter(at__date="2027-01-01").count()))


def slow(request: HttpRequest, seconds: int) -> HttpResponse:
    time.sleep(seconds)
    return home(request)


urlpatterns = [
    path("", home),
    path("health", health),
    path("notes", notes),
    path("new-year", new_year),
    path("slow/<int:seconds>", slow),
]
