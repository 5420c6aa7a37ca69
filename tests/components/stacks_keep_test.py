"""Data that containers have outside of volumes: what counts as such, and where it is copied."""

import os
import tempfile
from dataclasses import replace
from pathlib import Path
from unittest import mock

from stacks_fixture import ALL, IMAGE, NODE, WEB, Tables, built, service, volume
from windlass_stacks.errors import OutdatedPeer, RetryLater, StepError
from windlass_stacks.keep import guard, layer, plan
from windlass_stacks.keep.evidence_plan import SQLITE_HEADER, Evidence, Finding
from windlass_stacks.move.plan import State
from windlass_stacks.roll.update_plan import Update
from windlass_stacks.storage.plan import Layout
from windlass_stacks.storage.refusals import sentence
from windlass_stacks.swarm import spec

DATABASE = Finding("/rails/storage", Evidence.DATABASE)
UPLOADS = Finding("/app/media", Evidence.UPLOADS)
FILE = Finding("/app/db.sqlite3", Evidence.FILE_AMONG_CODE)
CREATED = 1000


def instance(node, of=WEB):
    wanted = spec.build(of, IMAGE, node, spec.Context(NODE, [], []))
    return wanted | {"Labels": wanted["Labels"] | {spec.DIGEST: "same"}}


def source(finding, node="vps1"):
    return plan.Source(instance(node), node, f"on-{node}", finding)


def mounting(target, kind="volume", node="vps1", **keys):
    return built(service("web", "published", [node], mounts=[volume("shop_data", target, type=kind)], **keys))


class Layers(Tables):
    def layer(self, names):
        """`*` marks an SQLite file, and `~` a file that is older than the container."""
        root = self.enterContext(tempfile.TemporaryDirectory())
        for name in names.split():
            path = Path(root, name.strip("*~"))
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes((SQLITE_HEADER if "*" in name else b"").ljust(4096))
            if "~" in name:
                os.utime(path, (1, 1))
        return root

    def search(self, written, shipped=""):
        return layer.search([self.layer(written), self.layer(shipped)], CREATED, "/app")

    def test_data_is_found(self):
        rows = [
            ("Rails 8", "rails/storage/production.sqlite3* rails/storage/ab/cd/key", "rails/storage/.keep", [DATABASE]),
            ("only its uploads", "rails/storage/ab/cd/key", "", [replace(DATABASE, evidence=Evidence.UPLOADS)]),
            ("Django", "app/db.sqlite3* app/media/x.jpg", "app/manage.py", [FILE, UPLOADS]),
            ("a compiled program", "app/db.sqlite3*", "app/server", [FILE]),
            ("beside migrations", "app/db/data*", "app/db/migrate/1.rb", [replace(FILE, path="/app/db/data")]),
            ("the image's, changed", "app/db.sqlite3*", "app/db.sqlite3* app/a.py", [FILE]),
            ("changed only in its log", "app/db.sqlite3*~ app/db.sqlite3-wal", "app/a.py", [FILE]),
            ("in the root", "a.db*", "", [replace(FILE, path="/a.db")]),
            ("Strapi", "app/.tmp/data.db*", "app/a.js", [replace(DATABASE, path="/app/.tmp")]),
            ("PostgreSQL", "pg/PG_VERSION pg/global/1 pg/base/1/PG_VERSION", "", [replace(DATABASE, path="/pg")]),
            ("Laravel", "app/storage/app/public/x.jpg", "", [replace(UPLOADS, path="/app/storage/app")]),
            ("Flask", "app/static/uploads/x.jpg", "", [replace(UPLOADS, path="/app/static/uploads")]),
        ]
        self.check(self.search, rows)

    def test_other_files_are_no_evidence(self):
        names = """tmp/a.db* rails/tmp/storage/x app/log/a.db* app/storage/server.pid app/media/.keep app/media/CACHE/x.jpg
            app/static/media/x.png app/staticfiles/admin/media/x.png app/public/packs/media/x.png app/media/static/x.png
            app/storage/framework/sessions/x app/storage/logs/x app/.next/cache/a.db* app/celerybeat-schedule*
            root/.pki/nssdb/cert9.db* root/.config/chromium/Default/Cookies* var/lib/dnf/history.sqlite* app/.mypy_cache/a.db*
            app/storage/__pycache__/a.pyc app/storage/backend.py rails/storage/production_cache.sqlite3* app/not-sqlite.db
            app/media/chowned.jpg~ app/only-opened.db*~ app/node_modules/a/media/x.png data/dump.rdb"""
        self.check(self.search, [(name, name, []) for name in names.split()])

    def test_no_link_is_followed_and_no_pipe_is_opened(self):
        outside, root = self.layer("a.db* media/x.jpg"), self.layer("")
        os.symlink(outside, f"{root}/uploads")
        os.symlink(f"{outside}/a.db", f"{root}/a.db")
        os.mkfifo(f"{root}/b.db")
        self.assertEqual(layer.search([root], CREATED, "/"), [])

    def test_a_peer_that_cannot_report_blocks_only_a_copy(self):
        self.enterContext(mock.patch.object(guard, "containers", return_value={"id": "vps2"}))
        self.enterContext(mock.patch.object(guard, "node", return_value=NODE))
        for reply in (RetryLater("vps2 is down"), OutdatedPeer("vps2")):
            with self.subTest(reply), mock.patch.object(guard.build_peers, "ask", side_effect=[reply, reply]):
                with mock.patch.object(guard.progress, "step") as step:
                    self.assertEqual(list(guard.sources(instance("vps2"))), [])
                self.assertIn("because vps2 did not report", step.call_args.args[0])
                self.assertRaises(StepError, list, guard.sources({}, is_strict=True))

    def test_a_container_of_another_image_store_is_reported_as_unsearched(self):
        self.enterContext(mock.patch.object(guard, "containers", return_value={"id": NODE.name}))
        self.enterContext(mock.patch.object(guard, "node", return_value=NODE))
        inspected = {"Created": "2027-01-01T00:00:00Z", "Config": {"WorkingDir": ""}}
        for more, warnings in [({}, 1), ({"GraphDriver": {"Data": {"UpperDir": self.layer("")}}}, 0)]:
            self.enterContext(mock.patch.object(layer.docker, "call", return_value=inspected | more))
            with mock.patch.object(guard.progress, "step") as step:
                self.assertEqual(list(guard.sources(instance("vps1"))), [])
                self.assertEqual(step.call_count, warnings)


class Plans(Tables):
    def test_only_containers_that_go_are_examined(self):
        def nodes(of, exists, is_due):
            update = Update(of, built(of), {"Spec": built(of)} if exists else None, "vps1", [instance(name) for name in ALL])
            return [old["Labels"][spec.NODE] for old in plan.replaced(update, is_due)]

        rows = [
            ("a release", WEB, True, True, ALL),
            ("no change", WEB, True, False, []),
            ("a node joins", WEB, False, True, []),
            ("fewer nodes", service("web", "published", ALL[:2]), True, False, ["vps3"]),
            ("renamed", service("site", "published"), False, True, ALL),
        ]
        self.check(nodes, rows)

    def test_the_path_that_a_mount_takes(self):
        rows = [
            ("no mount", DATABASE, built(WEB), None),
            ("its folder", DATABASE, mounting("/rails/storage"), "/rails/storage"),
            ("a folder above", replace(UPLOADS, path="/a/storage/app"), mounting("/a/storage"), "/a/storage"),
            ("GlusterFS", DATABASE, mounting("/rails/storage", "shared"), None),
            ("the code's folder", FILE, mounting("/app"), None),
            ("as advised", FILE, mounting("/data"), FILE.path),
            ("an unrelated volume", FILE, mounting("/db"), None),
            ("named in a setting", FILE, mounting("/db", environment={"URL": "sqlite:////db/db.sqlite3"}), FILE.path),
        ]
        self.check(lambda finding, new: (keep := plan.keep_of(source(finding), new)) and keep.path, rows)

    def test_instances_with_different_data(self):
        def fates(finding, kind, node, is_used):
            new, sources = mounting(finding.path, kind, node), [source(finding, name) for name in ALL]
            copies = plan.copies([plan.keep_of(sources[0], new)], sources, [new] if is_used else [], ALL)
            return " ".join("adds" if entry.adds_to else "spare" if entry.is_spare else "fills" for entry in copies)

        rows = [
            ("`x-node` chooses the database", DATABASE, "volume", "vps2", False, "spare fills spare"),
            ("uploads are merged", UPLOADS, "shared", "vps1", False, "fills adds adds"),
            ("a volume in use is not replaced", UPLOADS, "shared", "vps1", True, "adds adds adds"),
            ("and takes no database", DATABASE, "volume", "vps1", True, "spare spare spare"),
        ]
        self.check(fates, rows)

    def test_the_former_release_runs_only_with_its_data(self):
        def former(finding, target, node):
            keep = replace(plan.keep_of(source(finding), mounting(target)), state=State.USED)
            result, may_run = plan.with_copies(instance(node), [keep], [])
            return list(Layout(result).mounts), may_run

        rows = [
            ("a folder", DATABASE, DATABASE.path, "vps1", ([DATABASE.path], True)),
            ("another node", DATABASE, DATABASE.path, "vps2", ([], False)),
            ("a file with a new path", FILE, "/data", "vps1", (["/data"], False)),
        ]
        self.check(former, rows)
        self.assertEqual(plan.released(plan.held(built(WEB), {"id": "vps1"})), built(WEB))

    def test_the_advice_fits_into_a_report(self):
        rows = [
            (DATABASE, "`web-storage:/rails/storage` and `x-node: vps1`"),
            (UPLOADS, "`app-media:/app/media` with `x-shared: true`"),
            (FILE, "`web-data:/data` and `x-node: vps1`, make it open /data/db.sqlite3"),
        ]
        for finding, advice in rows:
            text = sentence(plan.refusal_of(source(finding), built(WEB), is_spread=True))
            self.assertIn(advice, text)
            self.assertLess(len(text), 300)
