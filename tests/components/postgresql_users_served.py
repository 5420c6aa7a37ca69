"""Users, privileges, passwords and sort orders in a real PostgreSQL. It needs root, and enters namespaces of its own."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import import_paths  # noqa: F401
from windlass_lib.errors import Failure
from windlass_pg_databases import server
from windlass_pg_databases.user_plan import Database, User
from windlass_postgresql import collations, node

COMPONENT = Path(server.__file__).parents[1]
HBA = """local all postgres peer
host all postgres 127.0.0.1/32 trust
host all +windlass_rotating 127.0.0.1/32 pam pamservice=windlass-postgresql
host all all 127.0.0.1/32 scram-sha-256
"""


def start_server(folder: Path) -> None:
    shutil.chown(folder, "postgres")
    shutil.copytree(COMPONENT / "windlass_pg_databases", folder / "windlass_pg_databases")
    pam = "\n".join(re.findall(r"\w+ required pam_.*", (COMPONENT / "component.yaml").read_text())) + "\n"
    (folder / "windlass-postgresql").write_text(re.sub("/usr/local/lib/windlass|/run/postgresql", str(folder), pam))
    subprocess.run(["mount", "--bind", folder, "/etc/pam.d"], check=True)
    shutil.copytree("/usr/lib/locale/C.utf8", folder / "locales/C.utf8")
    subprocess.run(["mount", "--bind", folder / "locales", "/usr/lib/locale"], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    as_postgres(folder, "initdb", "--no-sync", "--locale=C.UTF-8", "--auth=reject")
    (folder / "data/pg_hba.conf").write_text(HBA)
    as_postgres(folder, "pg_ctl", "start", "--log=log", f"--options=-F -k {folder}")
    os.environ.update(PGHOST="127.0.0.1", PGPORT="5432", PGUSER="postgres")
    # As in an update, the locale arrives while the server runs.
    unittest.TestCase().assertRaisesRegex(Failure, "component update postgresql", grant, database("early"))
    collations.provide_default()


def as_postgres(folder: Path, program: str, *words: str) -> None:
    path = max(Path("/usr/lib/postgresql").glob(f"*/bin/{program}"))
    subprocess.run([path, "-D", "data", *words], cwd=folder, user="postgres", env={}, stdout=subprocess.DEVNULL, check=True)


def database(name: str, password: str = "old", **users: str) -> Database:
    return Database(name, "", [], [User(user, name, access, password) for user, access in (users | {name: "owner"}).items()])


def grant(*databases: Database) -> None:
    with server.locked() as session:
        server.grant(session, list(databases))


def roll(*databases: Database) -> None:
    grant(*databases)
    with server.locked() as session:
        server.revoke(session, list(databases))


def sql(user: str, name: str, statement: str = "SELECT 1", password: str = "old") -> list:
    with server.connected("query", user=user, dbname=name, password=password) as session:
        return session.run(statement)


class Served(unittest.TestCase):
    def test_access_to_present_and_future_tables(self) -> None:
        roll(database("My-shop"))
        sql("My-shop", "My-shop", 'CREATE TABLE "100% ""a" (id serial)')
        roll(database("My-shop", reader="read-only", writer="read-write"), database("other"))
        sql("My-shop", "My-shop", "CREATE SCHEMA later; CREATE TABLE later.b (id serial)")
        for table in ('"100% ""a"', "later.b"):
            sql("writer", "My-shop", f"INSERT INTO {table} DEFAULT VALUES")
            self.assertEqual(sql("reader", "My-shop", f"TABLE {table}"), [(1,)])
            self.assertRaisesRegex(Failure, "denied", sql, "reader", "My-shop", f"DELETE FROM {table}")
        self.assertRaisesRegex(Failure, "denied", sql, "writer", "My-shop", "CREATE TABLE c ()")
        for user in ("reader", "My-shop"):
            self.assertRaisesRegex(Failure, "denied", sql, user, "other")
            self.assertRaisesRegex(Failure, "denied", sql, user, "postgres", "TABLE windlass.users")

        roll(database("My-shop", writer="read-only"), database("other", reader="read-only"))
        sql("My-shop", "My-shop", "CREATE TABLE c ()")
        for table in ("later.b", "c"):
            sql("writer", "My-shop", f"TABLE {table}")
            self.assertRaisesRegex(Failure, "denied", sql, "writer", "My-shop", f"DELETE FROM {table}")
        self.assertRaisesRegex(Failure, "denied", sql, "reader", "My-shop")

    def test_both_passwords_work_until_the_roll_ends(self) -> None:
        for new in ("it's \\ $(a) %s", "\u2168\u00ad\u00e4\u00a0", "\u2168\t", "x" * 500):
            with self.subTest(new):
                roll(database("blog"))
                grant(database("blog", new))
                sql("blog", "blog")
                sql("blog", "blog", password=new)
                self.assertRaisesRegex(Failure, "PAM authentication failed", sql, "blog", "blog", password="wrong")
                roll(database("blog", new))
                sql("blog", "blog", password=new)
                self.assertRaisesRegex(Failure, "password authentication failed", sql, "blog", "blog")

    def test_no_login_fails_while_a_password_comes_and_goes(self) -> None:
        def log_in() -> None:
            while not done.is_set():
                sql("busy", "busy")

        done = threading.Event()
        roll(database("busy"))
        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(log_in) for _ in range(2)]
            try:
                for _ in range(10):
                    grant(database("busy", "new"))
                    roll(database("busy"))
            finally:
                done.set()
        for client in clients:
            client.result()

    def test_removal_drops_nothing(self) -> None:
        wiki = replace(database("wiki"), locale="de-DE", extensions=["uuid-ossp", "earthdistance"])
        roll(wiki)
        sql("wiki", "wiki", """CREATE TABLE a AS SELECT 'a' < 'B'; COMMENT ON EXTENSION "uuid-ossp" IS 'mine'""")
        sql("wiki", "wiki", "ALTER DATABASE wiki SET default_transaction_read_only = on")
        roll(wiki)
        roll()
        self.assertRaisesRegex(Failure, "not permitted", sql, "wiki", "wiki")
        roll(database("wiki"))
        self.assertEqual(sql("wiki", "wiki", "SELECT *, earth() > 0 FROM a"), [(True, True)])

    def test_a_refusal_changes_nothing(self) -> None:
        roll(database("sorted"))
        sql("postgres", "postgres", "CREATE USER manual PASSWORD 'other'")
        for refused, words in (
            (database("manual"), "To adopt it"),
            (replace(database("sorted"), locale="en-US"), "cannot change"),
            (replace(database("new"), locale="xx-YY"), "unknown"),
            (replace(database("new"), extensions=["absent"]), "not installed"),
            (replace(database("new"), extensions=["vector"]), "only for PostgreSQL 17|postgresql-17-pgvector"),
        ):
            self.assertRaisesRegex(Failure, words, grant, database("first"), refused)
        self.assertRaisesRegex(Failure, "does not exist", sql, "postgres", "first")


class Sorting(unittest.TestCase):
    # In the order of glibc's en_US.utf8. ICU has another for the spaces and the punctuation, with any of its options.
    WORDS = "$1|+1|10|1-1|11|-5|~a|a b|a-b|a.b|a_b|ab|aB|Ab|a+c|apple|Dean|de la Cruz|Devon|ea|éa|Éa|eb|Obama|O'Brien|_x| z|Zebra"
    INDEXES = "SELECT relname, relfilenode FROM pg_class WHERE relkind = 'i' AND relnamespace = 'public'::regnamespace"

    def sorted_in(self, name: str) -> str:
        words = "|".join(sorted(self.WORDS.split("|"))).replace("'", "''")
        return sql(name, name, f"SELECT string_agg(w, '|' ORDER BY w) FROM string_to_table('{words}', '|') w")[0][0]

    def test_a_new_database_sorts_as_the_official_image_and_others_keep_their_order(self) -> None:
        sql("postgres", "postgres", "CREATE DATABASE earlier")
        for _ in range(2):
            roll(database("fresh"), database("earlier"), replace(database("plain"), locale="C"))
        self.assertEqual(self.sorted_in("fresh"), self.WORDS)
        self.assertEqual(sql("fresh", "fresh", "SELECT upper('é'), 'é' ~ '\\w'"), [("É", True)])
        for name in ("earlier", "plain"):
            self.assertEqual(self.sorted_in(name).split("|"), sorted(self.WORDS.split("|")))
        roll(replace(database("earlier"), locale="C"))

    def test_the_locale_is_compiled_again_only_for_another_glibc(self) -> None:
        trace = collations.DEFAULT_LOCALE / "trace"
        for version in (os.confstr("CS_GNU_LIBC_VERSION"), "glibc 2.0"):
            (collations.DEFAULT_LOCALE / "windlass").write_text(version)
            trace.touch()
            collations.provide_default()
            self.assertEqual(trace.exists(), version != "glibc 2.0")

    def reindexing(self, name: str, script: str, change: str) -> collations.Reindexing:
        """Fills a database in one order, and then gives it another, as a new library would."""
        sql("postgres", "postgres", f"CREATE DATABASE {name}")
        self.addCleanup(sql, "postgres", "postgres", f"DROP DATABASE {name}")
        sql("postgres", name, script)
        sql("postgres", name, change)
        self.enterContext(patch.object(node, "as_postgres", lambda: {"user": "postgres"}))
        return collations.Reindexing(sql("postgres", "postgres", "SHOW unix_socket_directories")[0][0])

    def test_indexes_follow_a_new_version_of_the_order(self) -> None:
        script = f"""
            CREATE TABLE words (id serial PRIMARY KEY, word text UNIQUE, EXCLUDE (word WITH =));
            INSERT INTO words (word) SELECT w || n FROM string_to_table($${self.WORDS}$$, '|') w, generate_series(100, 199) n;
            CREATE INDEX lowered ON words (lower(word)); CREATE INDEX bytewise ON words (word COLLATE "C");
            CREATE INDEX german ON words (word COLLATE "de-x-icu"); CREATE INDEX swedish ON words (word COLLATE "sv-x-icu")"""
        change = """
            UPDATE pg_database SET datcollate = 'en_US.utf8', datcollversion = '2.0' WHERE datname = 'upgraded';
            UPDATE pg_collation SET collversion = '1' WHERE collname = 'de-x-icu'"""
        reindexing = self.reindexing("upgraded", script, change)
        check = "CREATE EXTENSION IF NOT EXISTS amcheck; SELECT bt_index_check('words_word_key')"
        self.assertRaisesRegex(Failure, "invariant violated", sql, "postgres", "upgraded", check)
        before = sql("postgres", "upgraded", self.INDEXES)
        self.assertEqual((reindexing.attempt(), reindexing.is_complete), ([], True))
        sql("postgres", "upgraded", check)
        after = sql("postgres", "upgraded", self.INDEXES)
        self.assertEqual(sorted(name for name, _ in {*before} & {*after}), ["bytewise", "swedish", "words_pkey"])
        self.assertEqual(sql("postgres", "upgraded", collations.REFRESHES), [])

    def test_an_index_that_cannot_be_rebuilt_is_reported_until_it_can(self) -> None:
        script = "CREATE TABLE t (a text UNIQUE, b text); CREATE INDEX b ON t (b); INSERT INTO t VALUES ('private')"
        change = """
            UPDATE pg_database SET datcollate = 'en_US.utf8', datcollversion = '2.0' WHERE datname = 'doubled';
            UPDATE pg_index SET indisready = false WHERE indexrelid = 't_a_key'::regclass"""
        reindexing = self.reindexing("doubled", script, change)
        sql("postgres", "doubled", "INSERT INTO t VALUES ('private'); UPDATE pg_index SET indisready = true WHERE NOT indisready")
        (problem,) = reindexing.attempt()
        self.assertRegex(problem, r"^doubled: REINDEX .*t_a_key: +could not create unique index \S+$")
        indexes = dict(sql("postgres", "doubled", self.INDEXES))
        self.assertEqual((sorted(indexes), reindexing.is_complete), (["b", "t_a_key"], False))
        self.assertEqual(sql("postgres", "doubled", "SELECT 1 FROM pg_database WHERE datcollversion = 'reindexing'"), [(1,)])
        sql("postgres", "doubled", "DELETE FROM t")
        self.assertEqual(reindexing.attempt(), [])
        self.assertEqual(dict(sql("postgres", "doubled", self.INDEXES))["b"], indexes["b"])


if __name__ == "__main__":
    if sys.argv[1:] != ["isolated"]:
        os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, "-B", __file__, "isolated"])
    with tempfile.TemporaryDirectory() as scratch:
        start_server(Path(scratch))
        try:
            unittest.main(argv=sys.argv[:1], buffer=True)
        finally:
            as_postgres(Path(scratch), "pg_ctl", "stop", "--mode=immediate")
