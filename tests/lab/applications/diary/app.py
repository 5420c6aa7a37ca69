"""Keeps entries in SQLite, and copies in a second database whose path no reader of this file's text would find."""

import sqlite3
from pathlib import Path

databases = []
for file in (Path("data/diary.sqlite3"), Path.home() / "archive" / "copies"):
    file.parent.mkdir(exist_ok=True)
    databases.append(sqlite3.connect(file, isolation_level=None))
    databases[-1].executescript("PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS entries (text)")


def diary(request, respond):
    if "HTTP_COOKIE" not in request:
        respond("302 Found", [("Location", "/login")])
        return []
    for database in databases if request["REQUEST_METHOD"] == "POST" else []:
        database.execute("INSERT INTO entries VALUES (?)", [request["PATH_INFO"]])
    counts = [database.execute("SELECT count(*) FROM entries").fetchone()[0] for database in databases]
    respond("200 OK", [])
    return [f"release 1: {counts[0]} entries, {counts[1]} copies".encode()]
