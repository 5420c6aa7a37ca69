"""What protects a stack's data, and what is kept for a rollback."""

from dataclasses import replace

from stacks_fixture import ALL, NODE, Tables, bind, built, service, shop, volume
from windlass_lib.docker import Json
from windlass_stacks.definitions import Service
from windlass_stacks.roll import retention
from windlass_stacks.storage import refusals, volume_plan
from windlass_stacks.storage.volume_plan import SHARED
from windlass_stacks.swarm import records

ROLL, ROLLBACK = False, True
UPLOADS = volume("shop/uploads", type="shared")


def db(mount: Json, node: str = "vps1", kind: str = "internal") -> Service:
    return service("db", kind, [node], mounts=[mount])


class Engines(Tables):
    def test_a_changed_engine_needs_consent(self) -> None:
        without = service("web", "published")
        mariadb = replace(without, writer="single")
        postgresql = replace(mariadb, postgresql="shop")
        rows = [
            ("to PostgreSQL", mariadb, postgresql, 1),
            ("to MariaDB", postgresql, mariadb, 1),
            ("unchanged", postgresql, postgresql, 0),
            ("a first database", without, postgresql, 0),
        ]
        self.check(lambda old, new: len(refusals.of_engine(built(old), built(new), NODE.db_hosts)), rows)


class Volumes(Tables):
    def test_locations(self) -> None:
        rows = [
            ("by name and by use", db(volume("shop_data")), {"shop_data": "vps1", "db:/data": "vps1"}),
            ("a folder", db(bind("/srv/db")), {"db:/data": "vps1"}),
            ("shared", db(UPLOADS), {"shop_uploads": SHARED, "db:/data": SHARED}),
            ("a read-only folder", db(bind("/srv/db", read_only=True)), {}),
            ("a socket", db(bind("/var/run/docker.sock")), {}),
            ("NFS", db(volume("shop_data", options={"type": "nfs"})), {}),
            ("anonymous", db(volume("")), {}),
            ("one on each node", service("web", "published", mounts=[volume("shop_cache")]), {}),
        ]
        self.check(lambda of: volume_plan.locations(shop(of)), rows)

    def test_deployed_locations(self) -> None:
        rows = [
            ("local", db(bind("/etc/filter"), "vps2"), {"db:/data": "vps2"}),
            ("shared", db(UPLOADS), {"db:/data": SHARED}),
            ("the node's own", db(bind("/var/lib/docker")), {}),
        ]
        self.check(lambda of: volume_plan.deployed_locations([built(of)]), rows)

    def test_owners(self) -> None:
        rows = [
            ("numbers", "5:6", "5:6"),
            ("an unlisted number", "5", "5:0"),
            ("a listed number", "1000", "1000:1001"),
            ("a name", "git", "1000:1001"),
            ("names", "git:www", "1000:33"),
            ("an unknown name", "-R", "0:0"),
        ]
        self.check(lambda user: volume_plan.owner(user, "root:x:0:0::/:\nbroken\ngit:x:1000:1001::/:\n", "www:x:33:\n"), rows)

    def test_a_new_machine_gets_no_marker(self) -> None:
        rows = [
            ("first use", db(volume("shop_data")), True, ["/var/lib/windlass-stacks/data-is-here/shop"]),
            ("any later use", db(volume("shop_data")), False, []),
            ("shared", db(UPLOADS), False, ["/srv/shared/shop/uploads"]),
            ("a folder to create", db(bind("/srv/db", create=True)), False, ["/srv/db"]),
            ("a folder that must exist", db(bind("/srv/db")), False, []),
        ]
        self.check(lambda of, is_first_use: volume_plan.folders(of, "/srv/shared", is_first_use), rows)

    def test_rivals(self) -> None:
        data, socket = volume("shop_data"), bind("/run/docker.sock")
        worker, web = service("worker", nodes=ALL, mounts=[UPLOADS]), db(UPLOADS, kind="published")
        rows = [
            ("a renamed database", db(data), db(data), True),
            ("the same name on another node", db(data), db(data, "vps2"), False),
            ("another volume", db(data), db(volume("shop_other")), False),
            ("a reader", db(data | {"read_only": True}), db(data), False),
            ("a socket", db(socket), db(socket), False),
            ("internal services on a shared volume", worker, db(UPLOADS, "vps2"), True),
            ("instances on a shared volume", web, web, False),
        ]
        self.check(lambda old, new: volume_plan.are_rivals(built(old), built(new)), rows)


class Retention(Tables):
    def test_history(self) -> None:
        def after(releases: list[list[str]], image: str | None, is_rollback: bool) -> list[list[str]] | None:
            stacks = [shop(service("web", image=image))] if image else []
            return retention.next_history({"shop": releases} if releases else {}, stacks, 2, is_rollback).get("shop")

        rows = [
            ("the first release", [], "1", ROLL, [["1"]]),
            ("the same images", [["2"], ["1"]], "2", ROLL, [["2"], ["1"]]),
            ("two earlier releases stay", [["3"], ["2"], ["1"]], "4", ROLL, [["4"], ["3"], ["2"]]),
            ("a failed release is dropped", [["bad"], ["2"], ["1"]], "2", ROLLBACK, [["2"], ["2"], ["1"]]),
            ("a removed stack ages", [[], ["2"], ["1"]], None, ROLL, [[], [], ["2"]]),
            ("and is forgotten", [[], [], ["2"]], None, ROLL, None),
        ]
        self.check(after, rows)

    def test_images(self) -> None:
        history = {"shop": [["shop:3"], ["shop:2"]], "blog": [["blog:1"]]}
        rows = [
            ("recent releases of all stacks", {"shop:3": "c", "shop:2": "b", "blog:1": "x"}, history, ROLL, []),
            ("an old release", {"shop:3": "c", "shop:1": "a"}, history, ROLL, ["shop:1"]),
            ("an old tag of a recent image", {"shop:3": "c", "shop:1": "c"}, history, ROLL, []),
            ("a rollback removes nothing", {"shop:1": "a"}, history, ROLLBACK, []),
        ]
        self.check(retention.unused_images, rows)

    def test_records(self) -> None:
        def outdated(owners: list[str], in_use: set[str]) -> list[str]:
            found = [{"Spec": {"Name": str(age), "Labels": {records.STACK: owner}}} for age, owner in enumerate(owners)]
            return [record["Spec"]["Name"] for record in retention.outdated_records(found, [shop()], in_use)]

        rows = [
            ("the oldest of too many", ["shop"] * 51, set(), ["50"]),
            ("unless it is in use", ["shop"] * 51, {"50"}, []),
            ("a removed stack's, counted apart", ["blog", *["shop"] * 50], set(), ["0"]),
            ("unless another stack uses it", ["blog"], {"0"}, []),
        ]
        self.check(outdated, rows)

    def test_networks(self) -> None:
        front, back = {"Name": "front"}, {"Name": "back"}
        rows = [
            ("one is in use", [front, back], [shop(service("web", networks=[{"name": "front"}]))], [back]),
            ("no stack is left", [front, back], [], [front, back]),
        ]
        self.check(retention.unused_networks, rows)
