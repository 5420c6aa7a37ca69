"""Plans a restore on the store: finds what a name means, and the backups of a stack's parts."""

import json
import math
import os
import sys
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from windlass_lib.errors import Failure, NotHere, printable

from .. import datasets
from ..errors import EXPECTED
from ..files import stream
from ..store import sandbox, store
from ..system import Json, read_json, reading, settings
from ..units import moment
from ..wal import pull as wal_pull
from . import choice, defined, migrations, plan as restore_plan, recovery
from .choice import Choice, History, NoLoss, Point, Refusal, Request
from .plan import Part
from .targets import Keyword, Kind, Target, by_any_name, parse_until

# No drill has started a database from its files, which are a last resort. Its dumps must have failed for this long.
STALE_DUMP = 24 * 3600


def tell(line: str) -> None:
    """Standard output is for the plan."""
    print(printable(line), file=sys.stderr)


def parts_of(stack: str) -> list[Target]:
    database = datasets.stacks()[stack]
    if database in defined.in_postgresql():
        tables = [defined.in_postgresql()[database]] if datasets.has_kind("postgresql") else []
    else:
        tables = [defined.in_galera()[database]] if database and datasets.has_kind("galera") else []
    return [*tables, *(Target(dataset.name) for dataset in datasets.of_stack(stack))]


def nodes_of(target: Target) -> list[str]:
    if target.kind is Kind.DATABASE:
        return datasets.postgresql_members()
    return list(settings()["galera"] if target.kind is Kind.TABLES else datasets.find(target.dataset).nodes)


def users_of(targets: list[Target]) -> list[str]:
    whole = {Target.of_database(target.database) if target.kind is Kind.TABLES else target for target in targets}
    return [stack for stack in datasets.stacks() if whole & {*parts_of(stack)}]


@dataclass(frozen=True)
class Search:
    until: Keyword | int
    # Only this member's backups of Galera count.
    node: str = ""
    # Later snapshots are those of rebuilt machines.
    before: float = math.inf

    @property
    def limit(self) -> int | None:
        return None if isinstance(self.until, Keyword) else self.until

    def refuse_dump(self) -> None:
        if self.until is Keyword.DUMP:
            raise Failure("`dump` is for a single database of Galera; name a time instead")

    def _request(self, target: Target) -> Request:
        return Request(target, self.until, self.node if target.kind is Kind.TABLES else "")

    def _histories(self, target: Target) -> list[History]:
        return [
            History(
                history.name,
                [snapshot for snapshot in history.snapshots if snapshot.time <= self.before],
                [loss for loss in history.losses if loss.after.time <= self.before],
            )
            for history in recovery.histories(self._request(target))
        ]

    def has_loss(self, target: Target) -> bool:
        return any(history.losses for history in self._histories(target))

    def points(self, target: Target) -> list[Point]:
        request = self._request(target)
        if self.until is Keyword.BEFORE_LOSS and not self.has_loss(target):
            request = replace(request, until=Keyword.LATEST)
        found = recovery.candidates(request, self._histories(target))
        return [point for point in found if self.limit is None or point.start <= self.limit]

    def has_only_later(self, target: Target) -> bool:
        return not self.points(target) and bool(replace(self, until=Keyword.LATEST).points(target))

    def backups(self, targets: list[Target]) -> dict[Target, list[Point]]:
        """A database in a container may have been backed up only as a volume at that time."""
        found = {target: self.points(target) for target in targets}
        for target in targets:
            if target.kind is Kind.DUMP:
                volume = datasets.volume_of(datasets.find(target.name))
                files = Target(volume.name)
                # The snapshots of a volume around the data folder contain that folder only while there are no dumps.
                inside = [folder for folder, name in volume.databases.items() if name == target.name]
                copies = _containing(replace(self, until=self.limit or Keyword.LATEST).points(files), inside)
                if _newest(copies) > _newest(found[target]) + STALE_DUMP:
                    tell(f"{target.name} has no recent dump. Its files are restored from {volume.name} instead.")
                    del found[target]
                    found[files] = _containing(self.points(files), inside)
        return found

    def matched(self, backups: dict[Target, list[Point]]) -> list[Part]:
        """Prints their moments."""
        parts = []
        for target, chosen in choice.match(backups, self.limit).items():
            label = f"database {target.name}" if target.kind is Kind.TABLES else target.name
            if target.kind is Kind.FILES and not any(stream.manifest(chosen.point.snapshot.path)):
                tell(f"    {label} did not exist then, and stays as it is")
                continue
            newest = max(point.as_of(self.limit) for point in backups[target])
            tell(f"    {moment(chosen.time)}  {label}" + (f" (backed up until {moment(newest)})" if newest > chosen.time else ""))
            parts.append(Part(target, nodes_of(target), chosen))
        return parts


def _containing(points: list[Point], folders: list[str]) -> list[Point]:
    return [point for point in points if all((point.snapshot.files / folder).exists() for folder in folders)]


def _newest(points: list[Point]) -> int:
    return max((point.end for point in points), default=0)


def galera_databases(points: list[Point], limit: int | None) -> list[str]:
    """Also those that were created manually."""
    point = max(points, key=lambda point: (point.as_of(limit), point.start, point.snapshot.time), default=None)
    if not point or not point.chain:
        return []
    tell("Reading the list of Galera's databases in a scratch server.")
    return sandbox.databases(point.chain, limit)


def postgresql_databases(points: list[Point], limit: int | None) -> list[str]:
    point = max(points, key=lambda point: (point.as_of(limit), point.snapshot.time), default=None)
    return sandbox.postgresql_databases(point.snapshot, limit) if point else []


def _was_database(target: Target, search: Search) -> bool:
    """The checksums also know a database that has been dropped since."""
    points = search.points(target)
    for chain in {point.start: point.chain for point in points if point.chain}.values():
        if (path := chain.checksums()) and any(table.startswith(f"{target.database}.") for table in read_json(path)["tables"]):
            return True
    return target.database in galera_databases(points, search.limit)


def stack_named(target: Target, search: Search, options: str = "") -> str | None:
    """A name that could mean a database of Galera always does, so that no script replaces more than it used to."""
    name = target.name.removeprefix("stack/")
    if target.kind is Kind.STACK:
        if name not in datasets.stacks():
            raise Failure(f"there is no stack {name}. There are: {', '.join(datasets.stacks()) or 'none'}")
        return name
    if name not in datasets.stacks():
        return None
    # Also at other times and on other members, so that a mistake in these arguments never widens the restore.
    times = dict.fromkeys([Keyword.LATEST, Keyword.LATEST if search.until is Keyword.OMITTED else search.until])
    if target.database in settings("restore")["databases"] or any(_was_database(target, Search(time)) for time in times):
        tell(f"This restores only the Galera database {name}. For the whole stack: windlass backup restore stack/{name}{options}")
        return None
    return name


def postgresql_named(target: Target, options: str = "") -> Target | None:
    """A bare name means a database of PostgreSQL only if Git defines it so."""
    if target.kind is not Kind.TABLES or target.database in settings("restore")["databases"]:
        return target if target.kind is Kind.DATABASE else None
    found = by_any_name(defined.in_postgresql()).get(target.database)
    if found and target.table:
        raise Failure(f"PostgreSQL is restored by whole databases; name {target.database} alone")
    if found and target.name in datasets.stacks():
        tell(f"This restores only the database. For the whole stack: windlass backup restore stack/{target.name}{options}")
    return found


def _catch_up(targets: list[Target], search: Search) -> None:
    """Only for a time: without one, the newest logs would bring the damage with them."""
    if search.limit and any(target.kind is Kind.DATABASE for target in targets) and wal_pull.is_behind(search.limit):
        tell("Pulling PostgreSQL's newest logs.")
        try:
            wal_pull.pull_logs()
        except EXPECTED as error:
            tell(f"They cannot be pulled: {error}")


def moments_of(parts: list[Part], stacks: list[str]) -> dict[str, int]:
    """Of the stacks whose jobs must run."""
    found = {}
    for stack in stacks:
        own = [part for part in parts if part.target.kind is Kind.FILES or stack in users_of([part.target])]
        restored = [(part.target, migrations.FOREIGN if part.source else part.choice.time) for part in own]
        if (time := migrations.moment(stack, restored)) is not None:
            found[stack] = time
    return found


def while_stopped(parts: list[Part], stacks: list[str], again: str = "") -> list[Json]:
    managers = settings("restore")["managers"]
    if stacks:
        tell(f"Stopped while the data is replaced: {', '.join(stacks)}.")
    moments = moments_of(parts, stacks)
    start = [*restore_plan.resuming(stacks, moments, managers), *restore_plan.awaiting(stacks, managers)]
    replacing, *rest = restore_plan.together(parts, stacks, managers, start, again)
    replacing["prepare"] += restore_plan.previewing(stacks, moments, managers)
    return [replacing | {"recover": restore_plan.undoing_pause(parts, stacks, managers)}, *rest]


def single_part(target: Target, search: Search) -> Part:
    if target.kind is not Kind.TABLES:
        search.refuse_dump()
    if target.kind is Kind.DATABASE and not nodes_of(target):
        raise Failure("no node has the role postgresql. A server in a container is named postgres/STACK_SERVICE")
    _catch_up([target], search)
    request = Request(target, search.until, search.node)
    found = recovery.candidates(request, recovery.histories(request))
    point = choice.choose_point(request, found)
    if isinstance(point, Refusal):
        raise Failure(str(point))
    recovery.name_newer_member(request, point, found)
    time = point.start if search.until is Keyword.DUMP else point.as_of(search.limit)
    return Part(target, nodes_of(target), Choice(point, time, search.limit))


def stack_parts(stack: str, targets: list[Target], search: Search, heading: str) -> list[Part]:
    """Prints their moments under the heading."""
    search.refuse_dump()
    _catch_up(targets, search)
    if search.until is Keyword.BEFORE_LOSS and not any(map(search.has_loss, targets)):
        raise Failure(str(NoLoss(Target(f"stack/{stack}"))))
    backups = search.backups(targets)
    if any(backups.values()):
        for target in [target for target in backups if target.kind is Kind.FILES and search.has_only_later(target)]:
            tell(f"{target.name} has only later backups, and stays as it is.")
            del backups[target]
    if missing := [target.name for target, points in backups.items() if not points]:
        raise Failure(f"{', '.join(missing)} had no backup at that time; see `windlass backup list`")
    if backups:
        tell(heading)
    if not (parts := search.matched(backups)):
        raise Failure(f"the stack {stack} has no data that is backed up")
    return parts


def _of_stack(stack: str, search: Search) -> list[Json]:
    targets = parts_of(stack)
    parts = stack_parts(stack, targets, search, f"The stack {stack} returns to these moments:")
    # With a time, because newer backups may have the half-restored data.
    time = moment(max(part.choice.time for part in parts))
    again = f'\nTo restore all: windlass backup restore stack/{stack} "{time}"'
    return while_stopped(parts, users_of(targets), again)


def defer_to_better_store(until: Keyword | float) -> None:
    """A store that is new, or was down, lacks snapshots that another may have."""
    if "WINDLASS_HAS_NEXT" not in os.environ:
        return
    times = [snapshot.time for series in store.all_series() for snapshot in series.snapshots()]
    if until is Keyword.BEFORE_LOSS:
        is_suitable = any(series.losses() for series in store.all_series())
    elif isinstance(until, Keyword):
        is_suitable = max(times, default=0) > datetime.now(UTC).timestamp() - settings("store")["max_age"]
    else:
        is_suitable = min(times, default=math.inf) <= until
    if not is_suitable:
        raise NotHere


def target_named(what: str) -> Target:
    if what == datasets.GIT:
        raise Failure("`windlass rebuild` brings the Git repository back; see `windlass help disaster-recovery`")
    return Target(what)


def plan(what: str, until: str, node: str) -> None:
    target, search = target_named(what), Search(parse_until(until), node)
    defer_to_better_store(search.until)
    with reading("store"):
        if database := postgresql_named(target):
            print(json.dumps({"groups": while_stopped([single_part(database, search)], users_of([database]))}))
            return
        if stack := stack_named(target, search):
            print(json.dumps({"groups": _of_stack(stack, search)}))
            return
        if target.kind is Kind.TABLES and not target.table and (stacks := users_of([target])):
            print(json.dumps({"groups": while_stopped([single_part(target, search)], stacks)}))
            return
    # No health check tells whether one restored table fits the others, so nothing calls its stacks healthy.
    stacks = [] if target.kind is Kind.TABLES else users_of([target])
    # Optional, because the stack may need a further restore before it works.
    waiting = {"run": restore_plan.awaiting(stacks, settings("restore")["managers"]), "optional": True}
    print(json.dumps({"plain": True, "groups": [waiting]}))
