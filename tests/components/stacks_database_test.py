"""When a stack may leave its own PostgreSQL for the cluster's, or return to it."""

from dataclasses import replace

from stacks_fixture import WEB, Tables, built, service, shop, volume
from windlass_stacks.database import plan
from windlass_stacks.errors import StepError
from windlass_stacks.move.plan import State

DB = service("db", nodes=["vps3"], mounts=[volume("shop_data", "/var/lib/postgresql/data")])
SECOND = replace(DB, compose=replace(DB.compose, name="second"))
BESIDE = replace(DB, postgresql="shop")
OLD, NEW, BOTH = shop(DB, WEB), shop(replace(WEB, postgresql="shop")), shop(BESIDE)
WANTED, FROZEN, COPIED, USED = (plan.DatabaseMove("shop", "db", "shop", state) for state in State)


class Guard(Tables):
    def test_review(self) -> None:
        def decide(stack, deployed, known):
            refusals, record = plan.review(stack, list(map(built, deployed)), known)
            return len(refusals), record

        client = service("dump", mounts=[volume("socket", "/var/run/postgresql")])
        rows = [
            ("a new stack", NEW, [], None, (0, None)),
            ("the server is replaced", NEW, [DB, WEB, client], None, (1, WANTED)),
            ("during the copy", NEW, [DB], FROZEN, (1, FROZEN)),
            ("after the copy", NEW, [DB], COPIED, (0, COPIED)),
            ("a copy in another database", NEW, [DB], replace(COPIED, database="other"), (1, WANTED)),
            ("a correction after a failed roll", NEW, [DB], USED, (0, USED)),
            ("the server stays", BOTH, [DB], COPIED, (1, None)),
            ("both have been running", BOTH, [BESIDE], None, (0, None)),
            ("the server is removed later", NEW, [BESIDE], None, (1, WANTED)),
            ("two servers", NEW, [DB, SECOND], None, (2, None)),
            ("the stack is renamed too", NEW, [replace(DB, stack="former")], None, (1, None)),
            ("a revert before the copy is used", OLD, [DB], COPIED, (0, None)),
            ("a revert after it", OLD, [], USED, (1, USED)),
            ("a revert under another name", shop(SECOND), [], USED, (1, USED)),
            ("on to an external database", shop(WEB), [], USED, (0, USED)),
        ]
        self.check(decide, rows)

    def test_start(self) -> None:
        rows = [
            ("a restart during the copy", OLD, FROZEN, WANTED),
            ("a restart outdates the copy", OLD, COPIED, WANTED),
            ("the switch", NEW, COPIED, USED),
            ("later releases", NEW, USED, USED),
            ("an accepted return", OLD, USED, None),
        ]
        self.check(plan.after_start, rows)
        for early in (WANTED, FROZEN):
            self.assertRaises(StepError, plan.after_start, NEW, early)

    def test_choice_of_the_database(self) -> None:
        two = {"a": True, "b": True}
        self.check(plan.choose, [("the only one", "", {"postgres": False, "a": True}, "a"), ("named", "b", two, "b")])
        for wanted, found in (("", two), ("typo", {"a": True}), ("", {"postgres": False}), ("c", two | {"c": False})):
            self.assertRaises(StepError, plan.choose, wanted, found)

    def test_a_used_copy_is_never_replaced(self) -> None:
        self.assertEqual(plan.steps(USED, OLD, "vps1", plan.Request()), {"groups": [{"run": [{"retry": True}]}]})
