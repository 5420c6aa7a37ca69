"""Which updates are refused because they leave data behind, and which passwords they change."""

from dataclasses import replace

from stacks_fixture import Tables, bind, built, service, volume
from windlass_lib.docker import Json
from windlass_stacks.database import password_plan
from windlass_stacks.storage import plan as storage_plan, refusals
from windlass_stacks.storage.plan import Layout, name_of
from windlass_stacks.swarm import spec

PG, ABOVE = "/var/lib/postgresql/data", "/var/lib/postgresql"
DATA, TMPFS = volume("shop_data"), {"type": "tmpfs", "target": "/data"}
SHARED = volume("shop/data", type="shared")


def of(*mounts: Json, name: str = "shop db", node: str = "vps1", image: str = "app:1", **keys: object) -> Json:
    stack, own = name.split()
    return built(replace(service(own, nodes=[node], mounts=list(mounts), **keys), stack=stack), image)


def app(*mounts: Json, declared: str = "", **keys: object) -> Layout:
    return Layout(of(*mounts, **keys), declared=declared.split())


def postgres(target: str, pgdata: str = "", version: int = 17) -> Layout:
    wanted = of(volume("shop_data", target), environment={"PGDATA": pgdata} if pgdata else {})
    declared, data = (PG, PG) if version < 18 else (ABOVE, f"{ABOVE}/{version}/docker")
    return Layout(wanted, "postgres", pgdata or data, [declared], data)


def nfs(name: str, flags: str) -> Layout:
    return app(volume(name, options={"type": "nfs", "device": ":/export", "o": flags}))


class Storage(Tables):
    def test_the_edits_that_keep_detached_data(self) -> None:
        def edits(old: Layout, new: Layout) -> list[str]:
            found = [refusals.of_detached(old, new, change) for change in storage_plan.detached(old, new)]
            self.assertTrue(all(len(refusals.sentence(refusal)) <= 300 for refusal in found))
            return [refusal.remedy.removeprefix("To keep it, ") for refusal in found]

        def named(target: str = "/data", name: str = "shop_data") -> list[str]:
            return [f"mount a volume with `name: {name}` at {target}"]

        def mariadb(*command: str) -> Layout:
            return Layout(of(volume("db", "/var/lib/mysql"), command=command), "mariadb")

        folder, bound = bind("/var/lib/windlass-stacks/data/shop/up"), volume("v", options={"o": "bind", "device": "/srv/a"})
        pair, swapped = app(DATA, volume("b", "/b")), app(volume("b"), volume("shop_data", "/b"))
        share = ["mount a volume with the former `driver_opts` at /data"]
        shared = ["mount the shared volume `data` at /data, in a stack named shop"]
        rows = [
            ("one more", app(DATA), pair, []),
            ("renamed", app(DATA), app(volume("shop_new")), named()),
            ("removed", app(DATA), app(), named()),
            ("unnamed", app(DATA), app(volume("")), named()),
            ("another path", app(DATA), app(volume("shop_data", "/srv")), named()),
            ("swapped", pair, swapped, named("/b", "b") + named()),
            ("partly hidden", app(DATA), app(DATA, volume("b", "/data/b")), ["remove the mount at /data/b"]),
            ("a read-only file inside", app(DATA), app(DATA, bind("/etc/a", target="/data/a", read_only=True)), []),
            (
                "hidden by the image",
                app(DATA),
                app(DATA, declared="/data/b"),
                ["keep the former image, which has no VOLUME /data/b"],
            ),
            ("a file in Git", app(folder), app(TMPFS), ["mount `./up` with no files in Git but .gitkeep"]),
            ("another folder", app(bind("/etc/a")), app(bind("/etc/b")), ["write `/etc/a:/data` in `volumes`"]),
            ("the same folder as a volume", app(bind("/srv/a")), app(bound), []),
            ("its parent instead", app(bind("/srv/a/b", target="/data/b")), app(bind("/srv/a")), []),
            ("a socket", app(bind("/run/docker.sock")), app(), []),
            ("only read", app(DATA | {"read_only": True}), app(), []),
            ("another server", nfs("a", "addr=nas"), nfs("a", "addr=new"), share),
            ("another name and option", nfs("a", "addr=nas"), nfs("b", "addr=nas,soft"), []),
            ("shared and renamed", app(SHARED), app(SHARED | {"source": "shop/new"}), shared),
            ("a move has its own guard", app(DATA), app(SHARED), []),
            ("a move under another name", app(DATA), app(DATA, name="new db", node="vps2"), ["write `x-node: vps1`"]),
            ("PGDATA is added", postgres(PG), postgres(PG, f"{PG}/a"), [f"set `PGDATA: {PG}`"]),
            ("PGDATA is removed", postgres(PG, f"{PG}/a"), postgres(PG), [f"set `PGDATA: {PG}/a`"]),
            ("PGDATA is spelt out", postgres(PG), postgres(PG, f"{PG}/"), []),
            ("PGDATA moves with its mount", postgres(PG), postgres("/pg", "/pg"), []),
            ("the image's PGDATA changes", postgres(PG), postgres(ABOVE, version=18), named(PG)),
            ("the mount never had the data", postgres(ABOVE), postgres(PG), []),
            ("--datadir", mariadb(), mariadb("--datadir=/var/lib/mysql/a"), ["leave its data folder at /var/lib/mysql"]),
        ]
        self.check(edits, rows)

    def test_a_data_folder_that_only_the_definition_tells(self) -> None:
        def server(data: str, image: str = "mariadb:11", config: str = "a") -> Json:
            wanted = of(volume("db", "/var/lib/mysql"), image=image)
            spec.container_of(wanted)["Configs"] = [{"ConfigName": config}]
            wanted["Labels"] |= {spec.DATA: data} if data else {}
            return wanted

        def is_refused(old: Json, new: Json) -> bool:
            layouts = [Layout(side, "mariadb", storage_plan.known_data(side, new, "mariadb")) for side in (old, new)]
            return bool(storage_plan.detached(*layouts))

        usual, inner = "/var/lib/mysql", "/var/lib/mysql/a"
        rows = [
            ("another maker", server(usual), server("/config/databases", "linuxserver/mariadb:11"), True),
            ("the same without a label", server(""), server("/config/databases", "linuxserver/mariadb:11"), True),
            ("a file moves it back", server(inner), server(usual, config="b"), True),
            ("a file moves it, without a label", server(""), server(inner, config="b"), True),
            ("another setting", server(""), server(usual, config="b"), False),
            ("another tag", server(""), server(inner, "mariadb:12"), False),
        ]
        self.check(is_refused, rows)

    def test_successors(self) -> None:
        def successor(wanted: list[Json]) -> list[str]:
            deployed = [of(DATA), of(name="blog web")]
            pairs = storage_plan.successions(deployed, wanted, {*map(name_of, wanted)})
            return [" ".join(name_of(new)) for old, new in pairs if old is deployed[0]]

        rows = [
            ("it stays", [of(), of(DATA, name="shop copy")], ["shop db"]),
            ("removed", [of(name="blog web")], []),
            ("renamed", [of(name="shop pg", image="app:2")], ["shop pg"]),
            ("renamed with another image", [of(volume("b"), name="shop pg", image="other:1")], ["shop pg"]),
            ("a renamed stack", [of(name="store web"), of(name="store db")], ["store db"]),
            ("the one with its storage", [of(name="shop a"), of(DATA, name="shop b")], ["shop b"]),
            ("an unrelated stack arrives", [of(volume("b"), name="mail smtp", image="other:1")], []),
            ("a job", [of(name="shop dump", kind="job")], []),
        ]
        self.check(successor, rows)

    def test_unmounted_volumes(self) -> None:
        web = of(DATA, name="shop web")
        rows = [
            ("an unknown image", app(declared="/data"), [], ["/data"]),
            ("mounted", app(DATA, declared="/data"), [], []),
            ("below a mount", app(DATA, declared="/data/db"), [], ["/data/db"]),
            ("above a mount", app(volume("a", "/data/a"), declared="/data"), [], ["/data"]),
            ("WordPress", app(volume("a", "/html/wp-content/uploads"), declared="/html"), [], []),
            ("declared disposable", app(volume(""), declared="/data"), [], []),
            ("in memory", app(TMPFS, declared="/data"), [], []),
            ("scratch", app(declared="/tmp /var/cache/nginx /app/logs"), [], []),
            ("a job", app(declared="/data", kind="job"), [], []),
            ("a worker", app(declared="/data", command=["work"]), [web], []),
            ("a second server", app(declared="/data"), [web], ["/data"]),
            ("a cache", Layout(of(), "redis", "/data", ["/data"]), [], []),
            ("beside the data", postgres(ABOVE), [], [PG]),
            ("PGDATA elsewhere", postgres("/pg", "/pg/data"), [], []),
            ("the same in an unknown image", replace(postgres("/pg", "/pg/data"), engine="", known_data=""), [], []),
            ("all in one", Layout(of(volume("a", PG)), "postgres", "", [PG, "/uploads"]), [], ["/uploads"]),
            ("18 at the former path", postgres(PG, version=18), [], [ABOVE]),
            ("MongoDB", Layout(of(volume("a", "/data/db")), "mongo", "/data/db", ["/data/configdb", "/data/db"]), [], []),
        ]
        self.check(storage_plan.unmounted, rows)

    def test_data_in_an_unnamed_volume(self) -> None:
        old = app(declared="/data")
        rows = [
            ("it gets a volume", old, app(DATA, declared="/data"), [], ["/data"]),
            ("it is declared disposable", old, app(volume(""), declared="/data"), [], []),
            ("it gets a name", app(volume("")), app(DATA), [], ["/data"]),
            ("a cache gets a volume", *(Layout(side, "redis", "/data", ["/data"]) for side in (of(), of(DATA))), [], ["/data"]),
            ("no VOLUME", *(Layout(side, "mariadb", "/data") for side in (of(), of(DATA))), [], ["/data"]),
            ("nothing changes", postgres(PG), postgres(PG), [], []),
            ("it has no container", replace(old, spec=spec.stopped(old.spec)), app(DATA), [], []),
            ("the mount is corrected", postgres(ABOVE), postgres(PG), [], [PG]),
        ]
        self.check(storage_plan.unsaved, rows)


class Passwords(Tables):
    def test_changes(self) -> None:
        def with_variables(text: str, secret: str) -> Json:
            wanted = of(environment=dict(entry.split("=") for entry in text.split()))
            spec.container_of(wanted)["Secrets"] = [{"SecretID": "id", "SecretName": secret, "File": {"Name": "/secret"}}]
            return wanted

        def changes(engine: str, old: str, new: str) -> list[str]:
            found = password_plan.changes(engine, with_variables(old, "first"), with_variables(new, "second"))
            return [" ".join(value.text or value.name or "?" for value in (c.user, c.old, c.new)) for c in found]

        rows = [
            ("changed", "postgres", "POSTGRES_PASSWORD=a", "POSTGRES_PASSWORD=b", ["postgres a b"]),
            ("a client", "", "POSTGRES_PASSWORD=a", "POSTGRES_PASSWORD=b", []),
            ("another user", "postgres", "POSTGRES_PASSWORD=a", "POSTGRES_USER=u POSTGRES_PASSWORD=a", ["u a a"]),
            ("removed", "postgres", "POSTGRES_PASSWORD=a", "", []),
            ("a file", "mysql", *["MYSQL_ROOT_PASSWORD_FILE=/secret"] * 2, ["root first second"]),
            ("a file on the node", "mysql", "MYSQL_ROOT_PASSWORD=a", "MYSQL_ROOT_PASSWORD_FILE=/other", ["root a ?"]),
            ("the variable's other name", "mariadb", "MYSQL_ROOT_PASSWORD=a", "MARIADB_ROOT_PASSWORD=a", []),
            ("another engine", "neo4j", "NEO4J_AUTH=a", "NEO4J_AUTH=b", ["neo4j a b"]),
            ("no user", "mariadb", "MYSQL_PASSWORD=a", "MYSQL_PASSWORD=b", []),
        ]
        self.check(changes, rows)

    def test_no_password_is_an_argument(self) -> None:
        old, new = (of(environment={"POSTGRES_PASSWORD": word}, command=["-c", "port=5433"]) for word in ("secret1", "secret2"))
        client = password_plan.client("postgres", password_plan.changes("postgres", old, new)[0], new, "10.0.0.2", False)
        self.assertLessEqual({"OLD=secret1", "NEW=secret2", "PORT=5433"}, set(client.pop("Env")))
        self.assertNotRegex(str(client), "secret[12]")
