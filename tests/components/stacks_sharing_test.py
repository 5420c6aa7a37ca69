"""Which volumes `windlass failover enable` may share."""

import sqlite3
import tempfile
from contextlib import closing
from dataclasses import replace
from pathlib import Path

from stacks_fixture import Tables, service, volume
from windlass_stacks.keep import layer, sharing
from windlass_stacks.rendered import Server


def use(target, read_only=False, **facts):
    user = replace(service("web", mounts=[volume("shop_files", target, read_only=read_only)]), **facts)
    return user, user.compose.mounts[0]


class Sharing(Tables):
    def test_only_evident_uploads_are_shared(self):
        self.check(
            sharing.content_of,
            [
                ("named so", [use("/app/media")], False, "uploads"),
                ("two containers use it in a release", [use("/rails/storage", starts_first=True)], False, "uploads"),
                ("only its reader starts first", [use("/data"), use("/data", True, starts_first=True)], False, "unknown"),
                ("a search index", [use("/qdrant/storage")], False, "unknown"),
                ("SQLite among the uploads", [use("/app/media", starts_first=True)], True, "database"),
                ("a server without files yet", [use("/media", server=Server(engine="redis"))], False, "database"),
            ],
        )

    def test_a_database_is_found_by_its_content(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "a").mkdir()
        (folder / "a/Thumbs.db").write_text("a picture")
        self.assertFalse(layer.has_database(str(folder)))
        with closing(sqlite3.connect(folder / "a/cache")) as database:
            database.execute("CREATE TABLE t (a)")
        self.assertTrue(layer.has_database(str(folder)))
