"""A note is a row in the table of sessions, which Django's own migration creates."""

import os

import django
from celery import Celery
from django.apps import apps
from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.urls import path
from django.utils import timezone

django.setup()
notes = apps.get_model("sessions", "Session").objects
app = Celery(broker=os.environ["REDIS_URL"])


@app.task
def finish(text: str) -> None:
    notes.filter(session_key=text).update(session_data="done")


def index(request: HttpRequest) -> HttpResponse:
    if request.method == "POST":
        notes.create(session_key=request.POST["text"], session_data="new", expire_date=timezone.now())
        finish.delay(request.POST["text"])
    rows = notes.order_by("session_key").values_list("session_key", "session_data")
    return HttpResponse("release 1:" + "".join(f" {text}={state}" for text, state in rows))


urlpatterns = [path("", index), path("key", lambda _: HttpResponse(settings.SECRET_KEY))]
