"""What the component postgresql decides. Its suites have the real Patroni."""

import unittest
from dataclasses import replace
from unittest.mock import patch

import import_paths  # noqa: F401
from windlass_postgresql import config_plan
from windlass_postgresql.config_plan import MIB, Config
from windlass_postgresql.member_plan import (
    Role,
    Server,
    log_for_absent_standby,
    may_lead,
    next_lag_mark,
    next_restart,
    rank,
    role_of,
)
from windlass_postgresql.progress import Progress

CONFIG = Config("a", "10.8.0.1", "10.8.0.1", "1G", {}, {"a": "10.8.0.1"}, ["10.8.0.2"], "4G", 900, {})
DESIRED = config_plan.shared_settings(CONFIG)
PRIMARY = Server(in_recovery=False, streaming=False, needs_standby=True, synchronous=["b"], position=0, paused=False, settings={})
STANDBY = replace(PRIMARY, in_recovery=True, streaming=True, synchronous=[])


class Configuration(unittest.TestCase):
    def test_strictness_and_slots_follow_the_roster(self):
        shared = {"slots": {"owners": {"type": "physical"}}}
        for members, strict, slots in [
            ("a", False, "a owners"),
            ("a db-2", False, "a db_2 owners"),
            ("a db-2 c", True, "a c db_2 owners"),
            ("a c", False, "a c owners"),
        ]:
            shared = config_plan.with_settings(config_plan.with_roster(shared, set(members.split())), CONFIG)
            self.assertEqual((shared["synchronous_mode_strict"], sorted(shared["slots"])), (strict, slots.split()))

    def test_a_removed_shared_setting_returns_to_its_default(self):
        raised = config_plan.with_settings({}, replace(CONFIG, settings={"max_connections": 200}))
        self.assertEqual(raised["postgresql"]["parameters"]["max_connections"], "200")
        self.assertEqual(config_plan.with_settings(raised, CONFIG), config_plan.with_settings({}, CONFIG))

    def test_kept_log_fits_the_disk(self):
        for disk, free, kept in [(500, 400, 64), (20_000, 9000, 2000), (500_000, 9000, 4096), (500_000, 900, 64)]:
            self.assertEqual(log_for_absent_standby(4096 * MIB, disk * MIB, free * MIB), kept * MIB)

    def test_only_booleans_become_words(self):
        self.assertEqual(config_plan.as_text({"a": True, "b": 1, "c": 0}), {"a": "on", "b": "1", "c": "0"})


class Members(unittest.TestCase):
    def test_roles(self):
        for server, holds_lock, role in [
            (None, True, Role.STOPPED),
            (PRIMARY, True, Role.PRIMARY),
            (PRIMARY, False, Role.UNCONFIRMED),
            (replace(PRIMARY, synchronous=[]), True, Role.BLOCKED),
            (replace(PRIMARY, synchronous=[], needs_standby=False), True, Role.PRIMARY),
            (STANDBY, False, Role.STANDBY),
            (replace(STANDBY, streaming=False), False, Role.DETACHED),
        ]:
            self.assertEqual(role_of(server, holds_lock), role)

    def test_who_may_write_the_lock(self):
        sync = {"sync": '{"leader": "b", "sync_standby": "c"}'}
        for keys, allowed in [
            ({}, "abc"),
            (sync | {"leader": "b"}, "b"),
            (sync, "bc"),
            ({"sync": '{"leader": "b", "sync_standby": null}'}, "b"),
            (sync | {"failover": '{"member": "a"}'}, "abc"),
            (sync | {"failover": '{"member": "a", "leader": "b"}'}, "bc"),
        ]:
            self.assertEqual("".join(name for name in "abc" if may_lead(name, keys)), allowed, keys)

    def test_a_later_timeline_outranks_a_longer_log(self):
        ranks = [rank(2, "0/FFFFFFF0"), rank(2, "0/FFFFFFF8"), rank(2, "FFFF/0"), rank(3, "0/28")]
        self.assertEqual(ranks, sorted(set(ranks)))

    def test_order_of_restarts(self):
        for primary, standby, paused, first in [
            ("100", "100", False, None),
            ("50", "50", False, "standby"),
            ("50", "100", False, "primary"),
            ("200", "200", False, "primary"),
            ("100", "200", False, "standby"),
            ("200", "100", True, "standby"),
        ]:
            servers = {
                "primary": replace(PRIMARY, settings=DESIRED | {"max_connections": primary}),
                "standby": replace(STANDBY, settings=DESIRED | {"max_connections": standby}, paused=paused),
            }
            self.assertEqual(next_restart(servers, DESIRED), first)

    def test_only_lasting_lag_fails_and_then_until_it_is_gone(self):
        mark = None
        for now, primary, replayed, failing in [
            (0, 900, 0, False),
            (200, 2000, 900, False),
            (400, 3000, 1000, False),
            (600, 3000, 1500, True),
            (700, 3000, 2500, True),
            (800, 3001, 3000, False),
        ]:
            mark = next_lag_mark(mark, primary * MIB, replayed * MIB, now)
            self.assertEqual(mark.failing, failing, now)

    def test_repeated_attempts_are_no_progress(self):
        progress = Progress()
        for now, mark, idle in [(0, "a", 0), (900, "b", 0), (910, "a", 10), (920, "b", 20)]:
            with patch("time.monotonic", return_value=now):
                self.assertEqual(progress.idle_seconds({mark}), idle)
