"""Stores the queued posts in the database."""

import django
from board.queue import redis
from django.db import connection

django.setup()
while True:
    if len(reply := redis("BLPOP posts 5")) > 1:
        connection.cursor().execute("INSERT INTO posts VALUES (%s)", [reply[-1]])
