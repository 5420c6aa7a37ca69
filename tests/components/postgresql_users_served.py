"""Users, privileges and two passwords at once, in a real PostgreSQL. It needs root, and enters namespaces of its own."""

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

import import_paths  # noqa: F401
from windlass_lib.errors import Failure
from windlass_pg_databases import server
from windlass_pg_databases.user_plan import Database, User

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
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    as_postgres(folder, "initdb", "--no-sync", "--locale=C.UTF-8", "--auth=reject")
    (folder / "data/pg_hba.conf").write_text(HBA)
    as_postgres(folder, "pg_ctl", "start", "--log=log", f"--options=-F -k {folder}")
    os.environ.update(PGHOST="127.0.0.1", PGPORT="5432", PGUSER="postgres")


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


if __name__ == "__main__":
    if sys.argv[1:] != ["isolated"]:
        os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, "-B", __file__, "isolated"])
    with tempfile.TemporaryDirectory() as scratch:
        start_server(Path(scratch))
        try:
            unittest.main(argv=sys.argv[:1], buffer=True)
        finally:
            as_postgres(Path(scratch), "pg_ctl", "stop", "--mode=immediate")
