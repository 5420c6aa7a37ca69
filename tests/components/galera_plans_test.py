"""What windlass-galera decides. The suite `galera-data` has the real MariaDB."""

import unittest
from pathlib import Path

import import_paths  # noqa: F401
from windlass_galera import convert_plan, defaults_plan, kept_plan  # noqa: E402
from windlass_galera.convert_plan import Choice, Refusal, Request  # noqa: E402
from windlass_galera.defaults_plan import Account, Behaviour  # noqa: E402
from windlass_galera.kept_plan import Verdict  # noqa: E402
from windlass_galera.rows_plan import Content  # noqa: E402


class Plans(unittest.TestCase):
    def test_whose_rows_count(self):
        for checksums, request, expected in [
            ((0, 0, 0), Request(source="a"), Choice([], [])),
            ((0, 7, 7), Request(), Choice(["b"], [])),
            ((0, 7, 8), Request(), Refusal.ROWS_DIFFER),
            ((7, 7, 8), Request(merge=True), Choice(["a", "c"], [])),
            ((7, 7, 8), Request(source="b"), Choice(["b"], ["c"])),
            ((0, 7, 0), Request(source="a"), Refusal.SOURCE_IS_EMPTY),
        ]:
            contents = {name: Content(min(checksum, 1), checksum) for name, checksum in zip("abc", checksums, strict=True)}
            self.assertEqual(convert_plan.choose(contents, request), expected)

    def test_when_a_copy_is_kept(self):
        for file, is_only_behind, has_room, expected in [
            ("mysql/db.MAD", False, True, Verdict.NO_TABLES),
            ("shop/t.frm", False, True, Verdict.KEEP),
            ("shop/t.frm", False, False, Verdict.NO_ROOM),
            ("shop/t.frm", True, True, Verdict.CLUSTER_HAS_ALL),
            ("shop/t.MYD", True, True, Verdict.KEEP),
            ("windlass_replaced_1/t.frm", True, True, Verdict.KEEP),
        ]:
            self.assertEqual(kept_plan.verdict(kept_plan.table_files([Path(file)]), is_only_behind, has_room), expected)

    def test_which_hosts_need_lookups(self):
        names = ["localhost", "%.example.org", "web_", "1.example.org"]
        accounts = [Account("shop", host, True) for host in ["", "%", "10.8.%", "10.0.0.0/255.0.0.0", "fd00::%", *names]]
        self.assertEqual([account.host for account in defaults_plan.needs_lookups(accounts)], names)

    def test_a_new_member_follows_the_writer(self):
        recorded = {"home": Behaviour("Asia/Tokyo", True), "vps": Behaviour()}
        self.assertEqual(defaults_plan.followed({}, ["new"]), Behaviour())
        self.assertEqual(defaults_plan.followed(recorded, ["new", "vps", "home"]), Behaviour("+00:00", True))
        self.assertEqual(defaults_plan.followed(recorded, ["new"]), recorded["home"])

    def test_where_the_defaults_give_way(self):
        ours = ["--skip-name-resolve", "--default_time_zone=+00:00", "--log_bin=x", "--binlog_expire_logs_seconds=1"]
        for behaviour, earlier, expected in [
            (Behaviour(), "--basedir=/usr --expire_logs_days=10", ""),
            (Behaviour("Asia/Tokyo", True), "", "default_time_zone=SYSTEM skip_name_resolve=OFF"),
            (Behaviour("Europe/Rome"), "", "default_time_zone=Europe/Rome"),
            (Behaviour(), "--log-bin=/srv/bin --expire_logs_days=10", "log-bin=/srv/bin expire_logs_days=10"),
            (Behaviour(), "--disable-log-bin --loose-default-time-zone=CET", "disable-log-bin loose-default-time-zone=CET"),
        ]:
            before, after = defaults_plan.around([*earlier.split(), *ours, "--later"], ours)
            self.assertEqual(after, ["--later"])
            self.assertEqual(defaults_plan.exceptions(behaviour, "Asia/Tokyo", before, ours, after), expected.split())
        with_own_log = defaults_plan.exceptions(Behaviour(), "", ["--expire_logs_days=10"], ours, ["--log_bin=mine"])
        self.assertEqual(with_own_log, ["expire_logs_days=10"])
