"""The library that the components share."""

import re
import socketserver
import tempfile
import threading
from pathlib import Path
from unittest.mock import patch

from import_paths import COMPONENTS, LIBRARY
from stacks_fixture import Tables
from windlass_lib import docker, locks, process
from windlass_lib.errors import Failure
from windlass_lib.image_name import ImageName
from windlass_lib.sql import mariadb, postgresql


def outcome(function, *arguments, **options):
    """The result, or the failure's message."""
    try:
        return function(*arguments, **options)
    except Failure as failure:
        return str(failure)


class Components(Tables):
    def test_each_imports_only_its_own_packages_and_the_library_that_it_declares(self) -> None:
        for folder in {*COMPONENTS.iterdir()} - {LIBRARY}:
            code = "".join(path.read_text(errors="replace") for path in folder.rglob("*") if path.is_file())
            foreign = {
                name for name in re.findall(r"(?m)^ *(?:from|import) (windlass_\w+)", code) if not (folder / name).is_dir()
            }
            definition = (folder / "component.yaml").read_text()
            with self.subTest(folder.name):
                self.assertLessEqual(foreign, {"windlass_lib"})
                for declaration in (r"(?m)^after: .*python-library", "python_imports:"):
                    self.assertEqual(bool(re.search(declaration, definition)), bool(foreign))


class Names(Tables):
    def test_parts(self) -> None:
        def parts(text: str) -> str:
            name = ImageName.parse(text)
            return f"{name.registry} {name.path} {name.short} {name.version} {name.stored}"

        rows = [
            ("redis", "docker.io redis redis latest redis:latest"),
            ("me/app:1.2", "docker.io me/app app:1.2 1.2 me/app:1.2"),
            ("r:5000/pg@sha256:ab", "r:5000 pg pg ab r:5000/pg@sha256:ab"),
            ("[::1]:5000/a/pg:17@sha256:ab", "[::1]:5000 a/pg pg:17 17 [::1]:5000/a/pg@sha256:ab"),
            ("localhost/app", "localhost app app latest localhost/app:latest"),
            ("localhost:5000", "docker.io localhost localhost:5000 5000 localhost:5000"),
        ]
        self.check(parts, [(text, text, expected) for text, expected in rows])

    def test_quoting(self) -> None:
        rows = [
            ("a value", mariadb.text, r"a\'b", r"'a\\''b'"),
            ("a table", mariadb.identifier, "a`b", "c.d", "`a``b`.`c.d`"),
            ("PostgreSQL", postgresql.identifier, 'a"b', '"a""b"'),
        ]
        self.check(outcome, rows)


class Processes(Tables):
    def test_results_and_failures_which_quote_no_argument(self) -> None:
        rows = [
            ("output", process.run, "cat", {"given": b"a\r\n\xff\n"}, "a\r\n\ufffd"),
            ("the telling line", process.run, "exec >&2; echo ERROR 1; echo bye; false", {"name": "db"}, "db failed: ERROR 1"),
            ("silence", process.run, "false", {"given": b"secret"}, "sh failed: no message"),
            ("success", process.require, "true", {}, None),
            ("a status", process.require, "exit 3", {}, "sh exited with status 3"),
            ("the caller's message", process.require, "false", {"problem": "no room"}, "no room"),
        ]
        self.check(lambda function, script, options: outcome(function, "sh", "-c", script, "secret", **options), rows)

    def test_an_attempt_may_fail(self) -> None:
        done = process.attempt("sh", "-c", r"cat; printf '\377' >&2; exit 2", given="ü")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (2, "ü", "\ufffd"))


class WithFolder(Tables):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))


class Locks(WithFolder):
    def test_who_gets_a_second_lock(self) -> None:
        def take_both(lock, path: Path, first: int, second: int) -> str:
            with lock(path, first), lock(path, second, busy="busy"):
                return "both"

        for place in ((locks.on_file, self.folder / "lock"), (locks.on_folder, self.folder)):
            rows = [
                ("readers", take_both, *place, locks.SHARED, locks.SHARED, "both"),
                ("a writer after a reader", take_both, *place, locks.SHARED, locks.EXCLUSIVE, "busy"),
                ("a reader after a writer", take_both, *place, locks.EXCLUSIVE, locks.SHARED, "busy"),
            ]
            self.check(outcome, rows)

    def test_a_file_is_private_and_keeps_its_content(self) -> None:
        path = self.folder / "lock"
        with locks.on_file(path) as file:
            file.write("owner")
            self.assertTrue(locks.is_held(path))
        self.assertFalse(locks.is_held(path))
        self.assertEqual((path.read_text(), path.stat().st_mode & 0o777), ("owner", 0o600))


class Docker(WithFolder):
    def serve(self, version):
        """Returns the list of the paths that are requested."""
        paths = []

        class Daemon(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                method, path, _ = self.rfile.readline().decode().split()
                paths.append(path)
                while self.rfile.readline().strip():
                    pass
                body = "" if method == "HEAD" else '{"DockerRootDir": "/data"}'
                self.wfile.write(f"HTTP/1.0 200 OK\r\nApi-Version: {version}\r\n\r\n{body}".encode())

        self.enterContext(patch.multiple(docker, SOCKET=str(self.folder / version), PID_FILE=self.folder / "pid"))
        server = self.enterContext(socketserver.UnixStreamServer(docker.SOCKET, Daemon))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.addCleanup(docker._version_prefix.cache_clear)
        return paths

    def test_only_a_patient_call_wakes_a_stopped_daemon(self) -> None:
        self.serve("1.45")
        self.assertRaisesRegex(Failure, "it is not running", docker.call, "GET", "/info")
        self.assertEqual(docker.root_folder(), Path("/data"))

    def test_a_newer_daemon_is_asked_in_the_version_of_debian_13(self) -> None:
        for version, expected in [("1.41", "/info"), ("1.45", "/info"), ("1.53", "/v1.45/info"), ("1.100", "/v1.45/info")]:
            paths = self.serve(version)
            docker._version_prefix.cache_clear()
            docker.root_folder()
            self.assertEqual(paths, ["/_ping", expected])
