"""The number of rows and a digest for each table. CHECKSUM TABLE would differ between versions of MariaDB."""

from collections import defaultdict

from windlass_lib.sql.mariadb import identifier

from ..mariadb import Server, Table, within

# Conditions for information_schema.tables. The remaining engines store no rows themselves.
INNODB = "table_type != 'SEQUENCE' AND engine = 'InnoDB'"
WITHOUT_SNAPSHOT = "table_type != 'SEQUENCE' AND engine IN ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE')"
# MariaDB 11.8 takes the current rows of MariaDB 10 for history that ends in 2038.
CURRENT = " FOR SYSTEM_TIME AS OF TIMESTAMP NOW() + INTERVAL 1 MONTH"

Checksums = dict[Table, list[str]]


def queries(server: Server, tables: list[Table], database: str = "") -> list[str]:
    """Stored checksums depend on this formula."""
    columns = defaultdict(list)
    source = f"information_schema.columns WHERE {within(database)} AND is_generated = 'NEVER' ORDER BY ordinal_position"
    for schema, name, column, kind in server.select("table_schema, table_name, column_name, data_type", source):
        # These are the same bytes without a cast, which yields NULL above max_allowed_packet.
        value = identifier(column) if kind.endswith(("blob", "text")) else f"CAST({identifier(column)} AS BINARY)"
        columns[Table(schema, name)].append(f"IFNULL(CRC32({value}), '-')")
    by_transaction = server.find("columns", "generation_expression = 'ROW END' AND data_type = 'bigint'", database)
    by_time = {*server.find("tables", "table_type = 'SYSTEM VERSIONED'", database)} - {*by_transaction}
    sources = {table: identifier(*table) + (CURRENT if table in by_time else "") for table in tables}
    query = "SELECT COUNT(*), SUM(CAST(CONV(LEFT(MD5(CONCAT_WS(',', {})), 15), 16, 10) AS UNSIGNED)) FROM {}"
    return [query.format(", ".join(columns[table]) or "''", sources[table]) for table in tables]


def parse(tables: list[Table], lines: list[str]) -> Checksums:
    return {table: line.split() for table, line in zip(tables, lines, strict=True)}


def at_rest(server: Server, tables: list[Table], database: str = "") -> Checksums:
    """Of tables that nobody writes to."""
    return parse(tables, server.sql(*queries(server, tables, database)).splitlines())
