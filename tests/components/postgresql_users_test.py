"""Which passwords a user has after each half of a roll. `postgresql_users_served.py` has the real server."""

import unittest
from dataclasses import replace

import import_paths  # noqa: F401
from windlass_pg_databases.user_plan import Login, Obstacle, User, granted, obstacle, revoked

# The password and salt of RFC 7677's example.
NEW = "SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:"
OLD = NEW.replace("W22", "X22")
USER = User("reports", "shop", "read-only", "pencil")
SHOP, BLOG = frozenset({"shop"}), frozenset({"blog"})
DONE = Login((NEW,), SHOP)


class Logins(unittest.TestCase):
    def test_a_roll_first_adds_and_then_takes_away(self) -> None:
        for case, before, between in (
            ("new", None, DONE),
            ("unchanged", DONE, DONE),
            ("adopted", Login((NEW,)), DONE),
            ("rotated", Login((OLD,), SHOP), Login((OLD, NEW), SHOP)),
            ("rolled back", Login((NEW, OLD), SHOP), Login((NEW, OLD), SHOP)),
            ("defined again", Login((OLD,), SHOP, is_locked=True), DONE),
            ("moved", Login((NEW,), BLOG), Login((NEW,), SHOP | BLOG)),
        ):
            with self.subTest(case):
                self.assertEqual(granted(USER, before, NEW), between)
                self.assertEqual(revoked(USER, between), DONE)

    def test_only_managed_users_are_locked(self) -> None:
        self.assertTrue(revoked(None, DONE).is_locked)
        self.assertFalse(revoked(None, Login((NEW,))).is_locked)

    def test_outdated_files_take_no_password_away(self) -> None:
        self.assertEqual(revoked(USER, Login((OLD,), SHOP)).verifiers, (OLD,))

    def test_obstacles(self) -> None:
        for login, expected in (
            (Login((NEW,)), None),
            (Login((OLD,), SHOP), None),
            (Login((OLD,)), Obstacle.UNMANAGED),
            (Login(("md5abc",)), Obstacle.UNMANAGED),
            (Login((NEW,), is_locked=True), Obstacle.UNMANAGED),
            (Login((NEW,), is_privileged=True), Obstacle.PRIVILEGED),
            (replace(DONE, owns=BLOG), Obstacle.OWNS_DATABASE),
        ):
            with self.subTest(login):
                self.assertEqual(obstacle(USER, login), expected)
