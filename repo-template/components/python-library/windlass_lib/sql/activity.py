"""Queries a server for a database's blocked and most expensive queries. It changes no setting and no data.

Totals need a restart of the server, so samples of the running queries always come with them.
"""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ..errors import Failure
from . import activity_plan, mariadb
from .activity_plan import MOST_ROWS, Blocked, Total

# Runs a script, and returns its rows without a header. Raises Failure if a statement fails.
Sql = Callable[[str], str]
SAMPLES, SECONDS = 100, 5


@dataclass(frozen=True)
class Statements:
    """Each prints a JSON array for a row."""

    sample: str
    # The first that the server accepts is used.
    blocked: list[str]
    totals: str
    # Matches a value in a query.
    value: re.Pattern[str]


def of_postgresql(sql: Sql, database: str, advice: str) -> str:
    name = f"convert_from(decode('{database.encode().hex()}', 'hex'), 'UTF8')"
    sample = f"""
        SELECT json_build_array(query) FROM pg_stat_activity
        WHERE datname = {name} AND state = 'active' AND backend_type = 'client backend' AND pid != pg_backend_pid();
        SELECT pg_sleep({SECONDS / SAMPLES});"""
    blocked = f"""
        SELECT json_build_array(w.pid, extract(epoch FROM now() - w.query_start)::int, w.query,
            b.pid, extract(epoch FROM now() - b.xact_start)::int, CASE WHEN b.state = 'active' THEN b.query END)
        FROM pg_stat_activity w LEFT JOIN pg_stat_activity b ON b.pid = (pg_blocking_pids(w.pid))[1]
        WHERE w.datname = {name} AND w.wait_event_type = 'Lock';"""
    # The rollback removes the extension again.
    totals = f"""
        BEGIN; SET LOCAL client_min_messages = error; SET LOCAL search_path = public;
        CREATE EXTENSION IF NOT EXISTS pg_stat_statements;
        SELECT pg_catalog.json_build_array(total_exec_time / 1000, calls, query) FROM pg_stat_statements
        WHERE dbid = (SELECT oid FROM pg_database WHERE datname = {name})
            AND query !~ 'pg_stat_(activity|statements)|pg_sleep[(][$]1[)]$'
        ORDER BY total_exec_time DESC LIMIT {MOST_ROWS};
        ROLLBACK;"""
    return _report(sql, Statements(sample, [blocked], totals, activity_plan.POSTGRESQL_VALUE), advice)


def of_mariadb(sql: Sql, database: str, advice: str) -> str:
    name, sessions, transactions = mariadb.text(database), "information_schema.processlist", "information_schema.innodb_trx"
    sample = f"""
        SELECT JSON_ARRAY(LEFT(info, 2000)) FROM {sessions} WHERE db = {name} AND info IS NOT NULL AND id != CONNECTION_ID();
        DO SLEEP({SECONDS / SAMPLES});"""
    waiting = f"""
        FROM {sessions} w LEFT JOIN {transactions} t ON t.trx_mysql_thread_id = w.id {{joins}}
        WHERE w.db = {name} AND w.info IS NOT NULL AND (t.trx_state = 'LOCK WAIT' OR w.state LIKE 'Waiting for%lock%')"""
    blocker = "b.trx_mysql_thread_id, TIMESTAMPDIFF(SECOND, b.trx_started, NOW()), b.trx_query"
    # MySQL 8 has moved the table of waits. An account without PROCESS reads neither.
    joins = [
        "LEFT JOIN information_schema.innodb_lock_waits l ON l.requesting_trx_id = t.trx_id"
        f" LEFT JOIN {transactions} b ON b.trx_id = l.blocking_trx_id",
        "LEFT JOIN performance_schema.data_lock_waits l ON l.requesting_engine_transaction_id = t.trx_id"
        f" LEFT JOIN {transactions} b ON b.trx_id = l.blocking_engine_transaction_id",
    ]
    select = "SELECT DISTINCT JSON_ARRAY(w.id, w.time, LEFT(w.info, 2000),"
    blocked = [f"{select} {blocker}) {waiting.replace('{joins}', join, 1)};" for join in joins]
    blocked.append(f"{select} NULL, NULL, NULL) FROM {sessions} w WHERE db = {name} AND state LIKE 'Waiting for%lock%';")
    totals = f"""
        SELECT 'null' FROM DUAL WHERE NOT @@performance_schema;
        SELECT JSON_ARRAY(sum_timer_wait / 1e12, count_star, digest_text)
        FROM performance_schema.events_statements_summary_by_digest
        WHERE schema_name = {name} ORDER BY sum_timer_wait DESC LIMIT {MOST_ROWS};"""
    return _report(sql, Statements(sample, blocked, totals, activity_plan.MARIADB_VALUE), advice)


def _rows(sql: Sql, scripts: list[str], value: re.Pattern[str]) -> list[Any]:
    """Those of the first script that succeeds. Every text in them is a query."""
    try:
        rows = [json.loads(line) for line in sql(scripts[0]).split("\n") if line]
    except Failure:
        if len(scripts) == 1:
            raise
        return _rows(sql, scripts[1:], value)
    return [row and [activity_plan.normalized(cell, value) if isinstance(cell, str) else cell for cell in row] for row in rows]


def _totals(sql: Sql, statements: Statements) -> list[Total] | None:
    try:
        rows = _rows(sql, [statements.totals], statements.value)
    except Failure:
        return None
    return None if None in rows else [Total(float(seconds), calls, query or "") for seconds, calls, query in rows]


def _report(sql: Sql, statements: Statements, advice: str) -> str:
    sampled = [query for (query,) in _rows(sql, [statements.sample * SAMPLES], statements.value)]
    sections = [
        activity_plan.blocked_section([Blocked(*row) for row in _rows(sql, statements.blocked, statements.value)]),
        activity_plan.sampled_section(sampled, SAMPLES, SECONDS),
        activity_plan.totals_section(_totals(sql, statements), advice),
    ]
    return "\n\n".join(map("\n".join, sections))
