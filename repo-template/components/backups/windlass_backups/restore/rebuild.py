"""The store's side of `windlass rebuild` and `node replace`: which data the lost machines had, and which of it is back."""

import json
import sys
from contextlib import redirect_stdout
from dataclasses import dataclass
from pathlib import Path

from windlass_lib.errors import Failure

from .. import datasets, offsite
from ..datasets import Dataset
from ..store import dispatch, rebuilds, reports, store
from ..store.store import Series
from ..system import ETC, STATE, Json, read_json, reading, save, save_json, settings
from . import defined, migrations, plan as restore_plan, planner
from .plan import Step, Verb
from .planner import Search, nodes_of, parts_of, tell
from .targets import Kind, Target, parse_until

# For each part that is back, when its machine was found empty.
PROGRESS = STATE / "rebuilt.json"
# It has the time that the fetched off-site copies were chosen for.
FETCHED = STATE / "fetched-for-rebuild"
# The owner has confirmed that the backups are lost too, and not only unmounted.
STARTS_EMPTY = STATE / "starts-empty"
ANY_DATABASE = Target("*")
ANY_OF_POSTGRESQL = Target.of_postgresql("*")


@dataclass(frozen=True)
class Rebuild:
    # When each machine was found empty.
    lost: dict[str, int]

    @staticmethod
    def parse(words: tuple[str, ...]) -> "Rebuild":
        if not words:
            raise Failure("this task is a step of `windlass rebuild`")
        return Rebuild({name: int(since) for name, _, since in (word.partition("=") for word in words)})

    def _since(self, nodes: list[str]) -> int:
        """Zero if one of them still has its data."""
        return min((self.lost.get(node, 0) for node in nodes), default=0)

    @property
    def rejoining(self) -> list[str]:
        """The lost managers of a swarm that has survived. Its services refuse to start on their empty volumes."""
        managers = settings("restore")["managers"]
        return [] if self._since(managers) else [node for node in managers if node in self.lost]

    def datasets(self) -> list[Dataset]:
        """Without the Git repository, which the owner's checkout brings back."""
        return [dataset for dataset in datasets.defined() if self._since(dataset.nodes) and dataset.kind != "git"]

    def affects(self, targets: list[Target]) -> bool:
        return any(self._since(nodes_of(target)) for target in targets)

    def due(self, targets: list[Target]) -> list[Target]:
        done = _progress()
        return [target for target in targets if self._since(nodes_of(target)) not in (0, done.get(target.name))]

    def record(self, names: list[str]) -> None:
        save_json(PROGRESS, _progress() | {name: self._since(nodes_of(Target(name))) for name in names})

    def accept(self) -> None:
        """Where much less came back than was lost, the alert stays, and with it the earlier snapshots."""
        dispatch.pull_all("")
        FETCHED.unlink(missing_ok=True)
        STARTS_EMPTY.unlink(missing_ok=True)
        rebuilds.forget()
        for series in (Series(dataset.name) for dataset in self.datasets()):
            if any(loss.before.facts["size"] > 2 * series.snapshots()[-1].facts["size"] for loss in series.losses()):
                command = f"windlass run backup-store accept {series.name}"
                print(f"{series.name} has under half its earlier size. Check it, then run `{command}`.")
            else:
                reports.accept(series.name)


def _progress() -> Json:
    return read_json(PROGRESS) if PROGRESS.exists() else {}


def start_empty() -> None:
    STATE.mkdir(exist_ok=True)
    save(STARTS_EMPTY, [])
    print("Repeat the rebuild. Whatever has no backup then starts empty.")


def _require_backups(rebuild: Rebuild, search: Search) -> None:
    def has_backups() -> bool:
        of_data = (series for series in store.all_series() if series.name != datasets.GIT)
        return any(snapshot.time <= search.before for series in of_data for snapshot in series.snapshots())

    planner.defer_to_better_store(min(search.before, search.limit or search.before))
    is_fetched = FETCHED.exists() and FETCHED.read_text() == str(search.limit)
    if settings()["name"] in rebuild.lost and (ETC / "offsite.json").exists() and not is_fetched:
        tell("The store was lost too. Fetching the off-site copy.")
        with redirect_stdout(sys.stderr):
            offsite.fetch_before(search.before, search.limit)
        FETCHED.write_text(str(search.limit))
    # If the only store was on the replaced node, the rest of that node must still come back.
    was_only_store = rebuild.rejoining and all(name in rebuild.lost for name in settings("restore")["stores"])
    if rebuild.datasets() and not has_backups() and not was_only_store and not STARTS_EMPTY.exists():
        raise Failure(
            f"{store.root()} has no snapshot from before the loss. Mount its disk, start another store, "
            "or fetch an off-site copy. If the backups are lost too, run `windlass run backups start-empty`"
        )


def _restoring(stacks: list[str], targets: list[Target], search: Search, absent: set[Target], rejoining: list[str]) -> list[Json]:
    """A stack starts only after its progress is recorded, so a repetition never replaces what it has written since."""
    managers = settings("restore")["managers"]
    backups = search.backups([target for target in targets if target not in absent])
    # A store that was lost has only what it fetched, so it cannot tell that a part did not exist yet.
    if FETCHED.exists() and (too_new := [target.name for target in backups if search.has_only_later(target)]):
        raise Failure(
            f"{', '.join(too_new)} has only later backups. Name a later time, "
            "or get an older off-site copy with `windlass run backup-offsite fetch ID`"
        )
    if stacks and targets:
        tell(f"Stack {', '.join(stacks)}:")
    parts = search.matched({target: points for target, points in backups.items() if points})
    for target in targets:
        if target in absent or backups.get(target) == []:
            tell(f"    {target.name} has NO BACKUP, and stays empty")
    record = Step(Verb.RECORD, [target.name for target in targets]).on([settings()["name"]], "The progress was not recorded.")
    # The jobs of a stack that was created paused have not run at all.
    moments = dict.fromkeys(stacks, migrations.PRESENT) | planner.moments_of(parts, stacks)
    afterwards = [record, *restore_plan.resuming(stacks, moments, managers)]
    if not parts:
        # The owner decides whether a stack starts empty, or mounts the store's disk and repeats the command.
        return [] if rejoining and targets else [{"run": afterwards}]
    dumped = [part.target.name for part in parts if part.target.kind is Kind.DUMP]
    if not (rejoining and stacks):
        servers = [{"run": [Step(Verb.START_SERVERS, dumped).on(managers, "The database servers were not started.")]}]
        return [*(servers if dumped else []), *restore_plan.together(parts, stacks, managers, afterwards)]
    admit = Step(Verb.ADMIT, stacks).on(rejoining, "The stack cannot start on the new machine.", on_each=True)
    afterwards += restore_plan.awaiting(stacks, rejoining)
    # A dump needs its server first.
    if dumped:
        return [{"run": [admit]}, *restore_plan.together(parts, stacks, rejoining, afterwards)]
    return restore_plan.together(parts, stacks, rejoining, [admit, *afterwards])


def _pausing(rebuild: Rebuild, stacks: list[str], managers: list[str]) -> list[Json]:
    """An empty application must not take orders, or offer its installer."""
    failure, lost = "The stacks were not stopped.", [node for node in settings()["members"] if node in rebuild.lost]
    steps = [Step(Verb.REQUIRE_REBUILD, []).on(lost, failure), Step(Verb.PAUSE, stacks).on(managers, failure)]
    return [{"run": steps}] if stacks and managers else []


def _early(rebuild: Rebuild, search: Search) -> list[Json]:
    """The stacks of a swarm that has survived stop before their lost database is bootstrapped empty."""
    surviving = [node for node in settings("restore")["managers"] if node not in rebuild.lost]
    due = {stack: rebuild.due(parts_of(stack)) for stack in datasets.stacks()}
    stacks = [stack for stack, targets in due.items() if any(it.kind in (Kind.TABLES, Kind.DATABASE) for it in targets)]
    return [*_pausing(rebuild, stacks, surviving), *_folders(rebuild, search)]


def _folders(rebuild: Rebuild, search: Search) -> list[Json]:
    """Before the stacks start, which may need a registry's images. `_everything` retries a failure."""
    shared = settings()["shared_folder"]
    folders = [dataset for dataset in rebuild.datasets() if dataset.kind == "folder"]
    local = [Target(folder.name) for folder in folders if not (shared and Path(folder.source).is_relative_to(shared))]
    return [
        group | {"optional": True}
        for target in rebuild.due(local)
        for group in _restoring([], [target], search, set(), rebuild.rejoining)
    ]


def _everything(rebuild: Rebuild, search: Search) -> list[Json]:
    points = search.points(ANY_DATABASE) if rebuild.due([ANY_DATABASE]) else []
    databases = [Target.of_database(name) for name in planner.galera_databases(points, search.limit)]
    points = search.points(ANY_OF_POSTGRESQL) if rebuild.due([ANY_OF_POSTGRESQL]) else []
    databases += map(Target.of_postgresql, planner.postgresql_databases(points, search.limit))
    absent = {*defined.in_galera().values(), *defined.in_postgresql().values()} - {*databases}
    of_stacks = {stack: rebuild.due(parts_of(stack)) for stack in datasets.stacks() if rebuild.affects(parts_of(stack))}
    others = [*databases, *(Target(dataset.name) for dataset in rebuild.datasets() if dataset.kind == "folder")]
    managers = settings("restore")["managers"]
    # A new swarm has created them paused, but the owner may have started one since.
    groups = [] if rebuild.rejoining else _pausing(rebuild, [stack for stack, due in of_stacks.items() if due], managers)
    # First, because a stack may use them without naming them.
    for target in rebuild.due(others):
        if not any(target in targets for targets in of_stacks.values()):
            groups += _restoring([], [target], search, absent, rebuild.rejoining)
    if {*managers} & {*rebuild.lost} and (without_data := [stack for stack in datasets.stacks() if stack not in of_stacks]):
        groups.append({"run": [Step(Verb.START_HELD, without_data).on(managers, "The stacks without data were not started.")]})
    for stacks, targets in restore_plan.applications(of_stacks):
        groups += _restoring(stacks, targets, search, absent, rebuild.rejoining)
    return groups


def _preview(rebuild: Rebuild, search: Search) -> list[Json]:
    _everything(rebuild, search)
    for node in settings("restore")["registries"]:
        if node in rebuild.lost:
            tell(f"The registry on {node} is lost. Unless a folder above has its images, you must push them again.")
    return []


def _finishing(rebuild: Rebuild, _: Search) -> list[Json]:
    nodes = sorted({node for dataset in rebuild.datasets() for node in dataset.nodes})
    failure = "The data is restored, but not backed up again."
    stores = settings("restore").get("stores") or [settings()["name"]]
    dumps = [Step(Verb.DUMP, []).on(nodes, failure, on_each=True)] if nodes else []
    return [{"run": [*dumps, Step(Verb.ACCEPT, []).on(stores, failure, on_each=True)]}]


def plan(phase: str, until: str, *lost: str) -> None:
    rebuild = Rebuild.parse(lost)
    search = Search(parse_until(until), before=min(rebuild.lost.values()))
    search.refuse_dump()
    _require_backups(rebuild, search)
    phases = {"plan": _preview, "early": _early, "late": _everything, "finish": _finishing}
    with reading("store"):
        print(json.dumps({"groups": phases[phase](rebuild, search)}))
