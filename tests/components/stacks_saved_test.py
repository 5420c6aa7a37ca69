"""Data outside volumes: its alert, the copy that is saved when its container ends, and its way back into a volume."""

import os
import stat
import tempfile
from dataclasses import replace
from pathlib import Path
from unittest import mock

from stacks_fixture import NODE, WEB, Tables, built, service, shop, volume
from windlass_lib.leftovers.plan import Kind
from windlass_stacks.errors import StepError
from windlass_stacks.keep import alerts, evidence_plan, links, recover, recover_plan, saved, saved_plan
from windlass_stacks.keep.evidence_plan import SQLITE_HEADER, Evidence, Finding
from windlass_stacks.keep.recover_plan import Verb
from windlass_stacks.keep.saved_plan import Data, Stage
from windlass_stacks.move.plan import Location
from windlass_stacks.swarm import spec

DATABASE = Finding("/rails/storage", Evidence.DATABASE)
UPLOADS = Finding("/app/media", Evidence.UPLOADS)
FILE = Finding("/app/db.sqlite3", Evidence.FILE_AMONG_CODE)
SQLITE = SQLITE_HEADER.decode().ljust(512)


def copy_of(finding, name="a", lifetime=3600, node="vps1", stage=Stage.WAITING):
    return Data("shop", "web", node, f"id-{name}", "swarm-id", finding, "/app", [], stage, name, "2027-01-03 04:00 UTC", lifetime)


def mounting(target, kind="volume"):
    return built(service("web", "published", ["vps1"], mounts=[volume("shop_data", target, type=kind)]))


def files_in(folder):
    return {str(path.relative_to(folder)): path.read_text() for path in Path(folder).rglob("*") if path.is_file()}


class Folders(Tables):
    def folder(self, files):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()), "files")
        root.mkdir()
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        return root


class Alerts(Tables):
    def test_the_public_folder_has_no_name_of_a_visitor(self):
        def folder(path, evidence):
            return evidence_plan.public_folder(Finding(path, evidence), {"/app", "/rails", "/app/users"}.__contains__)

        rows = [
            ("a usual name", "/app/media", Evidence.UPLOADS, "/app/media"),
            ("the image's folder", "/rails/storage", Evidence.DATABASE, "/rails/storage"),
            ("a file", "/app/jane.doe.db", Evidence.FILE_AMONG_CODE, "/app"),
            ("in the root", "/jane.db", Evidence.FILE_AMONG_CODE, "/"),
            ("a folder for each user", "/app/users/jane/uploads", Evidence.UPLOADS, "/app/users/..."),
            ("a name before a usual ending", "/app/jane_uploads", Evidence.UPLOADS, "/app/..."),
        ]
        self.check(folder, rows)

    def test_only_the_remark_has_the_path(self):
        private = replace(copy_of(replace(FILE, path="/app/jane.db")), stage=Stage.LIVE)
        value, remark = saved_plan.alert_line([private, private, copy_of(UPLOADS)], is_spread=True).split(": ", 1)
        self.assertEqual(value, "/app of web")
        self.assertRegex(remark, r"`web-data:/data` and `x-node: vps1`.*/data/jane.db.*stacks move shop` \(1 more\)$")
        self.assertNotIn("jane", saved_plan.obstacle_to_restart([private]))

    def test_a_long_folder_leaves_room_for_the_service(self):
        data = replace(copy_of(UPLOADS), service="wordpress", public_folder="/var/www/html/wp-content/uploads")
        self.assertEqual(saved_plan.alert_line([data], False).split(": ")[0], ".../html/wp-content/uploads of wordpress")

    def test_a_search_is_repeated_after_a_thousand_times_its_cost(self):
        clock = mock.Mock(**{"thread_time.side_effect": [0, 0.5, 1, 1.5]})
        self.enterContext(mock.patch.multiple(alerts, time=clock, node=lambda: NODE, _searched={}))
        self.enterContext(mock.patch("windlass_stacks.definitions.node", return_value=NODE))
        self.enterContext(mock.patch.object(alerts.instances, "containers", return_value=[{"Id": "a"}]))
        self.enterContext(mock.patch.object(alerts.docker, "inspect"))
        search = self.enterContext(mock.patch.object(saved, "search", return_value=[copy_of(UPLOADS)]))
        for now, is_accepted, searches, found in [(0, False, 1, 1), (499, True, 1, 0), (501, False, 2, 1)]:
            clock.monotonic.return_value = now
            with mock.patch.object(saved, "is_accepted", return_value=is_accepted):
                self.assertEqual((len(alerts.live(shop(WEB))), search.call_count), (found, searches))


class Links(Folders):
    def linked(self, finding, *layers):
        links.link(list(map(str, layers)), finding, target := self.folder({}) / "copy")
        return target

    def test_a_folder_is_saved_as_the_container_saw_it(self):
        written = self.folder({"app/media/a/new": "new", "app/media/both": "changed", "app/code": ""})
        shipped = self.folder({"app/media/both": "old", "app/media/a/seed": "seed", "app/media/deleted/x": ""})
        # It hides the lower layers, as the device does that marks a deleted file.
        os.mkfifo(written / "app/media/deleted")
        (written / "app/media/a").chmod(0o750)
        target = self.linked(UPLOADS, written, shipped)
        self.assertEqual(files_in(target), {"a/new": "new", "both": "changed", "a/seed": "seed"})
        self.assertEqual(stat.S_IMODE((target / "a").stat().st_mode), 0o750)
        self.assertTrue((target / "both").samefile(written / "app/media/both"))

    def test_a_file_is_saved_with_its_journal(self):
        written = self.folder({"app/db.sqlite3": "rows", "app/db.sqlite3-wal": "more", "app/db.sqlite3-shm": "", "app/a.py": ""})
        self.assertEqual(files_in(self.linked(FILE, written)), {"db.sqlite3": "rows", "db.sqlite3-wal": "more"})

    def test_no_link_is_followed(self):
        outside, written = self.folder({"media/secret": ""}), self.folder({"app/media/a": ""})
        (written / "app/media/out").symlink_to(outside)
        self.assertTrue((self.linked(UPLOADS, written) / "out").is_symlink())
        shipped = self.folder({})
        (shipped / "app").symlink_to(outside)
        self.assertEqual(os.listdir(self.linked(UPLOADS, self.folder({"app/media/a": ""}), shipped)), ["a"])


class Saving(Folders):
    def setUp(self):
        root = self.folder({})
        self.enterContext(mock.patch.multiple(saved, ROOT=root / "saved", LOCK=root / "lock", require=mock.DEFAULT))
        labels = {spec.STACK: "shop", spec.SERVICE: "web", saved.SWARM_SERVICE: "swarm-id"}
        self.container = {
            "Id": "c" * 64,
            "Created": "2020-01-01T00:00:00Z",
            "Config": {"Labels": labels, "WorkingDir": "/app"},
            "HostConfig": {},
            "State": {"Status": "exited", "StartedAt": "2020-01-01T00:00:00.123456789Z", "FinishedAt": "2020-01-08T00:00:00Z"},
            "GraphDriver": {"Data": {"UpperDir": str(self.folder({"rails/storage/a.db": SQLITE}))}},
        }
        self.container["GraphDriver"]["Data"]["LowerDir"] = str(self.folder({}))
        self.listed = {"Id": "c" * 64, "State": "exited", "Labels": labels}
        self.enterContext(mock.patch.object(saved, "_containers", return_value=[self.listed]))
        self.inspect = self.enterContext(mock.patch.object(saved.docker, "inspect", return_value=self.container))

    def sort_out(self, is_disposable):
        with mock.patch.object(saved, "is_disposable", return_value=is_disposable):
            saved.sort_out()
        return [data.stage for data in saved.copies()]

    def test_later_consent_deletes_no_copy(self):
        saved.save_ended()
        self.assertEqual(files_in(saved.folder_of(saved.copies()[0]) / saved.FILES), {"a.db": SQLITE})
        self.assertEqual(self.sort_out(is_disposable=False), [Stage.WAITING])
        self.assertEqual(self.sort_out(is_disposable=True), [Stage.WAITING])

    def test_disposable_data_is_deleted_for_good(self):
        saved.save_ended()
        self.assertEqual(self.sort_out(is_disposable=True), [])
        saved.save_ended()
        self.assertEqual(os.listdir(saved.ROOT), [saved.EXAMINED])

    def test_neither_a_running_container_nor_a_half_deleted_one_is_saved(self):
        self.listed["State"] = "running"
        saved.save_ended()
        self.listed["State"] = "exited"
        self.inspect.side_effect = [self.container, {"State": {"Status": "removing"}}]
        saved.save_ended()
        self.assertEqual(os.listdir(saved.ROOT), [saved.EXAMINED])

    def test_a_container_with_data_is_stopped_and_saved_before_docker_stops(self):
        self.listed["State"] = "running"
        with mock.patch.object(saved.docker, "request") as request:
            request.return_value.read.side_effect = lambda: self.listed.update(State="exited")
            saved.stop_and_save()
        self.assertEqual([data.finding for data in saved.copies()], [DATABASE])

    def test_a_failure_is_raised_and_tried_again(self):
        with mock.patch.object(os, "link", side_effect=OSError(28, "No space left", "jane.jpg")):
            self.assertRaisesRegex(StepError, "^shop: the data of web cannot be saved: No space left$", saved.save_ended)
        saved.save_ended()
        self.assertEqual(len(saved.copies()), 1)

    def test_a_crash_loop_displaces_only_its_own_databases(self):
        brief = [copy_of(FILE, str(seconds), seconds) for seconds in range(1, 13)]
        others = [copy_of(finding, lifetime=seconds) for finding, seconds in [(FILE, 601), (UPLOADS, 1)] * 12]
        self.assertEqual([data.name for data in saved_plan.surplus(brief + others)], ["2", "1"])

    def test_clean_offers_no_only_copy(self):
        rows = [
            ("waiting", Stage.WAITING, False, Kind.KEPT),
            ("not judged yet", Stage.NEW, False, Kind.KEPT),
            ("accepted", Stage.WAITING, True, Kind.REPLACED),
            ("recovered", Stage.RECOVERED, False, Kind.REPLACED),
        ]
        self.check(lambda stage, is_accepted: saved_plan.of_leftover(copy_of(FILE, stage=stage), is_accepted).kind, rows)


class Recovery(Folders):
    def test_which_copy_goes_where(self):
        def plan(found, deployed, chosen=""):
            due, blocked = recover_plan.recoveries(found, [deployed], ["vps1", "vps2"], chosen)
            return [(it.data.name, it.verb, it.inside) for it in due] + [data.name for data in blocked]

        week, hour, own = copy_of(DATABASE, "week", 604800), copy_of(DATABASE, "hour"), mounting("/rails/storage")
        used, elsewhere = replace(hour, stage=Stage.RECOVERED), replace(week, node="vps2")
        uploads, shared = [copy_of(UPLOADS), copy_of(UPLOADS, "b", node="vps2")], mounting("/app/media", "shared")
        rows = [
            ("the longest life", [hour, week], own, [("week", Verb.REPLACE, ""), ("hour", Verb.PASS_OVER, "")]),
            ("the owner's choice", [used, week], own, "hour", [("hour", Verb.REPLACE, ""), ("week", Verb.PASS_OVER, "")]),
            ("nothing twice", [used], own, []),
            ("the volume's node", [hour, elsewhere], own, [("hour", Verb.REPLACE, ""), ("week", Verb.PASS_OVER, "")]),
            ("only on another node", [elsewhere], own, ["week"]),
            ("no volume", [week], built(WEB), ["week"]),
            ("below the mount", [week], mounting("/rails"), [("week", Verb.REPLACE, "storage")]),
            ("a file", [copy_of(FILE)], mounting("/data"), [("a", Verb.REPLACE, "db.sqlite3")]),
            ("not into a volume that it had", [replace(copy_of(FILE), mounts=["/data"])], mounting("/data"), ["a"]),
            ("no database in GlusterFS", [week], mounting("/rails/storage", "shared"), ["week"]),
            ("all uploads", uploads, shared, [("a", Verb.ADD, ""), ("b", Verb.ADD, "")]),
            ("those in reach", uploads, mounting("/app/media"), [("a", Verb.ADD, ""), "b"]),
        ]
        self.check(plan, rows)

    def put(self, finding, files, target, inside, verb):
        with (
            mock.patch.multiple(recover, _await_unused=mock.DEFAULT, tell=mock.DEFAULT, node=lambda: NODE),
            mock.patch.object(recover, "_files", return_value=self.folder(files)),
        ):
            recover._put(copy_of(finding), Location("vps1", str(target)), inside, verb)

    def test_a_database_is_set_aside_with_its_journals(self):
        target = self.folder({"db.sqlite3": "new", "db.sqlite3-wal": "new", "other": "stays"})
        self.put(FILE, {"db.sqlite3": "saved"}, target, "db.sqlite3", Verb.REPLACE)
        self.assertEqual(files_in(target), {"db.sqlite3": "saved", "other": "stays"})
        (kept,) = target.parent.glob("files.*")
        self.assertEqual(files_in(kept), {"db.sqlite3": "new", "db.sqlite3-wal": "new"})

    def test_uploads_replace_no_newer_file(self):
        target = self.folder({"a": "new"})
        self.put(UPLOADS, {"a": "saved", "b": "saved"}, target, "", Verb.ADD)
        self.assertEqual(files_in(target), {"a": "new", "b": "saved"})

    def test_a_link_in_the_volume_is_refused(self):
        (target := self.folder({})).joinpath("storage").symlink_to(self.folder({}))
        self.assertRaisesRegex(StepError, "symbolic link", self.put, DATABASE, {}, target, "storage", Verb.REPLACE)
