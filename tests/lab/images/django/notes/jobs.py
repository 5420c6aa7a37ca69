"""The queue in Redis, and the work that it carries."""

from functools import cache
from pathlib import Path

from django.conf import settings
from redis import Redis
from rq import Queue

from . import release
from .models import Note


@cache
def queue() -> Queue:
    return Queue(connection=Redis.from_url(settings.REDIS_URL, socket_connect_timeout=5))


def process(note_id: int) -> None:
    note = Note.objects.get(id=note_id)
    Path(settings.MEDIA_ROOT, f"{note_id}.txt").write_text(note.text)
    note.words = len(note.text.split())
    note.processed_by = release.NAME
    note.save(update_fields=["words", "processed_by"])
