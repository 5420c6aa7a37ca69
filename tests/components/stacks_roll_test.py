"""What each step of a roll does, and whether and how a service is updated."""

from dataclasses import replace

from stacks_fixture import CACHE, MIGRATE, NIGHTLY, WEB, Tables, built, deployed, service, shop, volume
from windlass_stacks.definitions import Service, Stack
from windlass_stacks.handover import address_plan
from windlass_stacks.roll import plan as roll_plan, update_plan
from windlass_stacks.roll.plan import Chore, Deploy, DeployElsewhere, Provide, Switch, Verify
from windlass_stacks.roll.update_plan import Action, Change, Method, Update
from windlass_stacks.swarm import spec

ROLL, ROLLBACK = False, True
DB = service("db", "published", ["vps2"])
STORE = service("store", nodes=["vps2"])


def new(of: Service) -> Update:
    return Update(of, built(of), None)


def changed(of: Service) -> Update:
    return Update(of, built(of), deployed(of, digest="older"))


def unchanged(of: Service) -> Update:
    return Update(of, built(of), deployed(of))


class Prepare(Tables):
    def test_order(self) -> None:
        def steps(updates: list[Update], is_rollback: bool, strays: list[Service]) -> list[object]:
            stack = shop(*(update.service for update in updates))
            planned = [(stack, update) for update in updates]
            return list(roll_plan.prepare(planned, is_rollback, lambda: [deployed(stray) for stray in strays]))

        migrate, cache, db, mark = new(MIGRATE), new(CACHE), new(DB), Chore.MARK_IF_LAST_TO_ROLL_BACK
        rows = [
            ("dependencies first, instances later", [cache, migrate, changed(WEB)], ROLL, [], [Deploy(cache), Deploy(migrate)]),
            ("a stack on one node waits for its turn", [db, new(STORE)], ROLL, [], []),
            ("a new database starts before its clients", [db, migrate], ROLL, [], [Deploy(db), Deploy(migrate)]),
            ("a deployed database waits for its turn", [changed(DB), migrate], ROLL, [], [Deploy(migrate)]),
            ("a stray may hold its port", [db, cache], ROLL, [service("old", "published", ["vps2"])], [Deploy(cache, True)]),
            ("a stray on another node", [db, cache], ROLL, [service("old", "published", ["vps3"])], [Deploy(db), Deploy(cache)]),
            ("a stray without ports", [db, cache], ROLL, [STORE], [Deploy(db), Deploy(cache)]),
            ("a new service may need the first instance", [new(WEB), cache], ROLL, [], [Deploy(cache, verify_later=True)]),
            ("a deployed service is verified at once", [new(WEB), changed(CACHE)], ROLL, [], [Deploy(changed(CACHE))]),
            ("instances exist already", [changed(WEB), cache], ROLL, [], [Deploy(cache)]),
            ("a rollback starts nothing early and verifies at once", [db, cache], ROLLBACK, [], [Deploy(cache), mark]),
        ]
        self.check(steps, rows)

    def test_a_missing_instance_delays_no_other_stack(self) -> None:
        planned = [(Stack("blog", [WEB]), new(WEB)), (shop(CACHE), new(CACHE))]
        self.assertEqual(list(roll_plan.prepare(planned, ROLL, list)), [Deploy(new(CACHE))])

    def test_a_new_password_goes_first_and_to_all_instances(self) -> None:
        mounts = [volume("data", "/var/lib/mysql")]
        old, db = (service("db", nodes=["vps2"], mounts=mounts, environment={"MYSQL_ROOT_PASSWORD": word}) for word in "ab")
        web, rekeyed, stack = changed(WEB), replace(changed(db), previous=[built(old)]), shop(WEB, db)
        steps = list(roll_plan.prepare([(stack, web), (stack, rekeyed)], ROLL, list))
        self.assertEqual(steps, [Deploy(rekeyed), Deploy(web), DeployElsewhere(web)])
        steps = roll_plan.switch([shop(STORE, db)], "vps2", ROLL, False, [db])
        self.assertEqual([step.service for step in steps if isinstance(step, Switch)], [db, STORE])

    def test_late_services_wait_for_the_last_node(self) -> None:
        job, worker = replace(MIGRATE, is_late=True), replace(CACHE, is_late=True)
        stack = shop(WEB, job, worker)
        planned = [(stack, changed(of)) for of in stack.services]
        self.assertEqual(list(roll_plan.prepare(planned, ROLL, list)), [])
        self.assertEqual(roll_plan.prune([stack], ROLL)[:2], [Switch(job), Switch(worker)])
        self.assertIn(Deploy(changed(worker)), list(roll_plan.prepare(planned, ROLLBACK, list)))

    def test_which_nodes_pull_first(self) -> None:
        rows = [
            ("pinned", Update(STORE, built(STORE), deployed(STORE, "shop:0")), ["vps2"]),
            ("anywhere", new(CACHE), ["vps1", "vps2", "vps3"]),
            ("the same image", changed(CACHE), []),
            ("a job that runs here", replace(new(MIGRATE), node_name="vps1"), []),
        ]
        self.check(lambda update: [name for name, _ in roll_plan.pulls([update], "vps1")], rows)

    def test_what_makes_the_roll_wait(self) -> None:
        rows = [
            ("an instance here", shop(WEB), WEB, "vps1", ROLL, True),
            ("an instance elsewhere", shop(WEB, DB), DB, "vps1", ROLL, False),
            ("an internal service elsewhere", shop(WEB, STORE), STORE, "vps1", ROLL, True),
            ("another node's stack", shop(STORE), STORE, "vps1", ROLL, False),
            ("this node's stack", shop(STORE), STORE, "vps2", ROLL, True),
            ("a rollback never waits", shop(WEB), WEB, "vps1", ROLLBACK, False),
        ]
        self.check(roll_plan.must_be_ready, rows)


class SwitchAndPrune(Tables):
    def test_switch(self) -> None:
        def turn(provided: list[Service], switched: list[Service]) -> list[object]:
            before = [Chore.RECORD_RELEASE, *map(Provide, provided), Chore.REMOVE_STRAY_INSTANCES]
            return [*before, *map(Switch, switched), Chore.REOPEN_PORTS, Chore.RETAIN_IMAGES]

        spread, single = [shop(CACHE, DB, WEB)], [shop(STORE, DB)]
        rows = [
            ("all images are pulled before an instance stops", spread, "vps2", ROLL, False, turn([CACHE, DB, WEB], [DB, WEB])),
            ("only this node's instances", spread, "vps1", ROLL, False, turn([CACHE, WEB], [WEB])),
            ("all of a stack on one node", single, "vps2", ROLL, False, turn([STORE, DB], [STORE, DB])),
            ("nothing of another node's stack", single, "vps1", ROLL, False, turn([], [])),
            ("others still run the failed release", [], "vps1", ROLLBACK, False, turn([], [])),
            ("the last to roll back cleans up", [], "vps1", ROLLBACK, True, [*turn([], []), Chore.REMOVE_STRAYS]),
            ("a roll ignores an old mark", [], "vps1", ROLL, True, turn([], [])),
        ]
        self.check(roll_plan.switch, rows)

    def test_prune(self) -> None:
        cleanup = [Chore.REMOVE_STRAYS_IF_ALL_SWITCHED, Chore.FORGET_RECORDS]
        rows = [
            ("verifies before it removes", [shop(MIGRATE, WEB, CACHE, NIGHTLY)], ROLL, [Verify(CACHE), *cleanup]),
            ("a stack on one node was verified in its turn", [shop(STORE)], ROLL, cleanup),
            ("the last stack is gone", [], ROLL, cleanup),
            ("a rollback removes nothing", [shop(CACHE)], ROLLBACK, []),
        ]
        self.check(roll_plan.prune, rows)

    def test_which_node_keeps_strays_alive(self) -> None:
        rows = [("switched", "new", "new", False), ("skipped", "old", "new", True), ("never deployed", None, "new", False)]
        self.check(roll_plan.runs_another_release, rows)

    def test_which_nodes_download_ahead(self) -> None:
        rows = [
            ("a new tag", "new", {"vps1": "old", "vps2": "old"}, "vps1", ["vps2"]),
            ("a new cluster", "new", {"vps1": None, "vps2": None}, "vps1", ["vps2"]),
            ("a node that has switched", "new", {"vps1": "new", "vps2": None, "vps3": None}, "vps2", ["vps3"]),
        ]
        self.check(roll_plan.switching_later, rows)

    def test_last_to_roll_back(self) -> None:
        rows = [
            ("another node has the failed release", "bad", "good", ["bad", "bad", "good"], False),
            ("only this node has it", "bad", "good", ["bad", "good", "good"], True),
            ("it failed before any switch", "good", "good", ["good", "good", "good"], True),
            ("the first release failed before any switch", None, "empty", [], True),
        ]
        self.check(roll_plan.is_last_to_roll_back, rows)

    def test_strays(self) -> None:
        def names(stacks: list[Stack]) -> list[str]:
            return [stray["Spec"]["Name"] for stray in roll_plan.strays(stacks, [deployed(WEB), deployed(CACHE)])]

        rows = [
            ("all are defined", [shop(WEB, CACHE)], []),
            ("a removed service", [shop(WEB)], ["shop_cache"]),
            ("an instance that left its node", [shop(service("web", "published", ["vps2"]), CACHE)], ["shop_web_vps1"]),
            ("a removed stack", [], ["shop_web_vps1", "shop_cache"]),
        ]
        self.check(names, rows)

    def test_restart(self) -> None:
        rows = [
            ("each node its instance", WEB, "vps2", True),
            ("no instance here", DB, "vps1", False),
            ("Swarm's service from its first node", CACHE, "vps1", True),
            ("and not again", CACHE, "vps2", False),
            ("never a migration", MIGRATE, "vps1", False),
        ]
        self.check(roll_plan.restarts_here, rows)


class Updates(Tables):
    def test_action(self) -> None:
        other_image = Update(WEB, built(WEB), deployed(WEB, "shop:1@sha256:bbb"))
        other_environment = Update(WEB, built(WEB), deployed(service("web", "published", environment={"DEBUG": "1"})))
        rows = [
            ("new", new(WEB), False, ROLL, Action.CARRY_OUT),
            ("changed", changed(WEB), False, ROLL, Action.CARRY_OUT),
            ("unchanged", unchanged(WEB), False, ROLL, Action.VERIFY),
            ("stopped", Update(WEB, built(WEB), {"Spec": spec.stopped(built(WEB))}), False, ROLL, Action.CARRY_OUT),
            (
                "stopped, in a rollback",
                Update(WEB, built(WEB), {"Spec": spec.stopped(built(WEB))}),
                False,
                ROLLBACK,
                Action.LEAVE,
            ),
            ("image changed manually", other_image, False, ROLL, Action.CARRY_OUT),
            ("environment changed manually", other_environment, False, ROLL, Action.CARRY_OUT),
            ("a rollback restores", changed(WEB), False, ROLLBACK, Action.CARRY_OUT),
            ("a rollback leaves the unchanged", unchanged(WEB), False, ROLLBACK, Action.LEAVE),
            ("a new migration", new(MIGRATE), False, ROLL, Action.CARRY_OUT),
            ("an interrupted migration", unchanged(MIGRATE), False, ROLL, Action.CARRY_OUT),
            ("a finished migration", new(MIGRATE), True, ROLL, Action.VERIFY),
            ("a rollback runs no migration", new(MIGRATE), False, ROLLBACK, Action.LEAVE),
            ("a rollback restores a scheduled job", changed(NIGHTLY), False, ROLLBACK, Action.CARRY_OUT),
        ]
        self.check(update_plan.action, rows)

    def test_method(self) -> None:
        rows = [
            ("migration", MIGRATE, "vps1", Method.RUN_ONCE),
            ("scheduled job", NIGHTLY, "vps1", Method.SCHEDULE),
            ("instance here", WEB, "vps1", Method.DRAIN_AND_REPLACE),
            ("instance elsewhere", DB, "vps1", Method.APPLY_AND_AWAIT),
            ("internal service", CACHE, "vps1", Method.APPLY_AND_AWAIT),
        ]
        self.check(update_plan.method, rows)

    def test_change(self) -> None:
        slow = service("cache", stop_grace_period=51_000)
        rows = [
            ("ordinary", CACHE, CACHE, Change.UPDATE),
            ("another mode", CACHE, service("cache", **{"global": True}), Change.RECREATE),
            ("the old container stops slowly", slow, CACHE, Change.STOP_AND_UPDATE),
            ("as slowly as Swarm waits", service("cache", stop_grace_period=50_000), CACHE, Change.UPDATE),
            ("only the new container stops slowly", CACHE, slow, Change.UPDATE),
            ("replicas never stop together", slow, service("cache", replicas=2), Change.UPDATE),
        ]
        self.check(lambda old, wanted: update_plan.change(built(old), built(wanted)), rows)

    def test_timers_of_several_nodes_start_one_run(self) -> None:
        existing = {"Spec": {"Labels": {update_plan.SLOT: update_plan.timer_slot(600.2)}}}
        rows = [("a slow clock", 598.0, True), ("a late timer", 615.0, True), ("the next minute", 660.0, False)]
        self.check(lambda now: update_plan.has_started_in(update_plan.timer_slot(now), existing), rows)

    def test_who_follows_a_new_address(self) -> None:
        def reaction(renumbered: str) -> tuple[bool, bool]:
            peers = address_plan.renumbered_peers(web, {renumbered}, [shop(web, *others, CACHE)])
            return bool(peers), address_plan.may_need_restart(web, peers)

        on = {"networks": [{"name": "back"}]}
        web = replace(service("web", "published", **on), needs=["php"])
        others = [service("php", **on), service("db", nodes=["vps2"], **on), service("cron", "scheduled", **on)]
        rows = [
            ("a dependency", "shop_php", (True, True)),
            ("a neighbour", "shop_db_vps2", (True, False)),
            ("its own instance", "shop_web_vps2", (False, False)),
            ("a job", "shop_cron", (False, False)),
            ("another network", "shop_cache", (False, False)),
        ]
        self.check(reaction, rows)

    def test_started_jobs(self) -> None:
        rows = [("migration", MIGRATE, True), ("between runs", NIGHTLY, False), ("no job", CACHE, False)]
        self.check(lambda of: update_plan.is_started_job(built(of)), rows)
