"""Gives every member the same rows of a table, in InnoDB. An ALTER TABLE would convert only what each member has."""

import shlex
from concurrent.futures import ThreadPoolExecutor

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier

from . import convert_plan, members, rows, rows_plan, swap
from .convert_plan import Choice, Refusal, Request
from .rows_plan import Column, Content
from .server import Server
from .sql import Table

# As in unreplicated.sh.
UNREPLICATED = """engine NOT IN ('InnoDB', 'BLACKHOLE', 'FEDERATED', 'SPIDER', 'S3')
    AND NOT FIND_IN_SET(CONCAT('REPLICATE_', UPPER(engine)), @@wsrep_mode)
    AND table_schema NOT REGEXP '^windlass_(replaced|restore)_'"""


def _selected(local: Server, request: Request) -> list[Table]:
    """A table that is named in full may also be InnoDB."""
    if request.source and request.merge:
        raise Failure("give either `from` or `merge`")
    named = [table for table in local.tables() if not request.what or table.is_named_by(request.what)]
    if request.what and not named:
        raise Failure(f"there is no table {request.what}; write DATABASE.TABLE or DATABASE")
    if request.what and named[0].database != request.what:
        return named
    if request.key:
        raise Failure("`key` needs one table, as DATABASE.TABLE")
    return sorted({*named} & {*local.tables(UNREPLICATED)})


def _refuse_unsupported(local: Server, table: Table) -> None:
    if not local.tables(f"{table.condition()} AND table_type = 'BASE TABLE'"):
        raise Failure("a copy would lose the history of a versioned table, or the state of a sequence")
    for merged in local.tables("engine = 'MRG_MyISAM'"):
        parts = local.run(f"SHOW CREATE TABLE {merged.sql}")[0][1].rpartition(" UNION=")[2]
        if merged == table or (identifier(table.name) if merged.database == table.database else table.sql) in parts:
            raise Failure(f"the MERGE table {merged} works only with MyISAM; replace it with a view first")
    where = f"{table.condition('constraint_schema')} OR {table.condition('unique_constraint_schema', 'referenced_table_name')}"
    if keys := local.select("constraint_name", f"information_schema.referential_constraints WHERE {where}"):
        names = ", ".join(name for (name,) in keys)
        raise Failure(f"its foreign keys ({names}) would stay with the old table; drop them, and add them again afterwards")


def _contents(servers: dict[str, Server], table: Table, columns: list[Column]) -> dict[str, Content]:
    with ThreadPoolExecutor() as pool:
        return dict(zip(servers, pool.map(lambda server: rows.content(server, table, columns), servers.values()), strict=True))


def _choice(table: Table, contents: dict[str, Content], request: Request) -> Choice:
    choice = convert_plan.choose(contents, request)
    if isinstance(choice, Choice):
        return choice
    counts = ", ".join(f"{content} on {member}" for member, content in contents.items())
    if choice is Refusal.SOURCE_IS_EMPTY:
        raise Failure(f"{request.source} has none of its rows ({counts})")
    command = f"windlass run galera convert {shlex.quote(str(table))}"
    raise Failure(
        f"the members have different rows ({counts}). Choose:\n"
        f"  {command} from=NODE     takes one member's rows, and saves the others' in a separate database\n"
        f"  {command} merge=true    takes all rows, also those that one member has deleted; fails if keys collide"
    )


def _keep_counter(local: Server, servers: dict[str, Server], old: Table, new: Table) -> None:
    """The numbers of deleted rows must not be given out again."""
    source = f"information_schema.tables WHERE {old.condition()}"
    if counter := max(server.select("auto_increment", source)[0][0] or 0 for server in servers.values()):
        local.run(f"ALTER TABLE {new.sql} AUTO_INCREMENT = {int(counter)}")


def _create_empty(local: Server, old: Table, new: Table, key: str) -> None:
    changes = ["ENGINE = InnoDB ROW_FORMAT = DYNAMIC KEY_BLOCK_SIZE = 0 TRANSACTIONAL = DEFAULT PAGE_CHECKSUM = DEFAULT"]
    if local.tables(f"{old.condition()} AND engine = 'InnoDB'"):
        changes.clear()
    if key:
        changes.append(f"ADD {rows_plan.hidden_key(key)}")
    # Where InnoDB is enforced, the copy has that engine at once, but still the former engine's options.
    create = f"SET STATEMENT innodb_strict_mode = 0 FOR CREATE TABLE {new.sql} LIKE {old.sql}"
    local.run(create, f"ALTER TABLE {new.sql} {', '.join(changes)}")


def _replace(local: Server, servers: dict[str, Server], table: Table, kept: Table, request: Request) -> str:
    """Returns a report. The caller finishes the swap, also after a failure."""
    _refuse_unsupported(local, table)
    change = swap.begin(local, table, kept)
    _create_empty(local, table, change.new, request.key)
    members.allow_reading(local, table)
    members.allow_reading(local, change.new)
    change.refuse_writes(local, table)
    definition = local.run(f"SHOW CREATE TABLE {table.sql}")
    columns = rows.stored_columns(local, table)
    contents = _contents(servers, table, columns)
    if len({*contents.values()}) == 1 and not request.key and local.tables(f"{table.condition()} AND engine = 'InnoDB'"):
        return f"{table} is already InnoDB, with the same rows on all members."

    choice = _choice(table, contents, request)
    sources = [rows.read(servers[member], table, columns) for member in choice.sources]
    written = rows.write(local, change.new, columns, rows.union(sources))
    is_whole = len(choice.sources) != 1 or written == contents[choice.sources[0]]
    if not is_whole or {*_contents(servers, change.new, columns).values()} != {written}:
        raise Failure("the copy differs from the original")
    report = [f"{table} now has {written} on every member. The old table is {kept}."]
    for member in choice.overruled:
        saved = Table(kept.database, f"{member}_{kept.name}"[:64].rstrip())
        report.append(f"The {rows.save(servers[member], table, local, saved)} of {member}: {saved}.")
    _keep_counter(local, servers, table, change.new)
    if local.run(f"SHOW CREATE TABLE {table.sql}") != definition:
        raise Failure("it was altered meanwhile")
    change.commit(local)
    return "\n".join(report)


def _require_member(servers: dict[str, Server], request: Request) -> None:
    if request.source and request.source not in servers:
        raise Failure(f"{request.source} is not a member; there are {', '.join(servers)}")


def preview(local: Server, size: int, request: Request) -> None:
    swap.finish_all(local)
    tables = _selected(local, request)
    with members.connected(local, size) as servers:
        _require_member(servers, request)
        for table in tables:
            members.allow_reading(local, table)
            try:
                counts = ", ".join(f"{server.select('COUNT(*)', table.sql)[0][0]} on {name}" for name, server in servers.items())
            except Failure as failure:
                counts = str(failure)
            print(f"Rows of {table}: {counts}", flush=True)


def convert(local: Server, size: int, request: Request) -> None:
    """Goes on after a table that fails."""
    swap.finish_all(local)
    tables = _selected(local, request)
    if not tables:
        print("All tables are replicated.")
    stamp = rows.stamp()
    failures = []
    with members.connected(local, size) as servers:
        _require_member(servers, request)
        for table in tables:
            # Long names of databases may be cut to the same.
            while local.has(kept := Table(rows_plan.kept_database(stamp, table.database), table.name)):
                stamp = rows.stamp()
            try:
                report = _replace(local, servers, table, kept, request)
            except Failure as failure:
                failures.append(f"{table} is unchanged: {failure}")
                continue
            finally:
                swap.finish_all(local)
            print(report, flush=True)
    if failures:
        raise Failure("\n".join(failures))
