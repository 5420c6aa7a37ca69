from django.db import models

from . import release


class Note(models.Model):
    text = models.TextField()
    # Both are null until the worker has processed the note.
    words = models.IntegerField(null=True)
    processed_by = models.CharField(max_length=128, null=True)
    if release.HAS_STARS:
        stars = models.IntegerField(db_default=0)
