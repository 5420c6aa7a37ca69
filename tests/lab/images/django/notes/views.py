"""GET /, /health, /notes and /slow/SECONDS; POST /notes with the field `text`."""

import time

from django.conf import settings
from django.db import connection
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


def slow(request: HttpRequest, seconds: int) -> HttpResponse:
    time.sleep(seconds)
    return home(request)


urlpatterns = [path("", home), path("health", health), path("notes", notes), path("slow/<int:seconds>", slow)]
