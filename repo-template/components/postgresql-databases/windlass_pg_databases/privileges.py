"""The statements that give a further user its access, and the queries that find where it differs. No I/O."""

from windlass_lib.sql.postgresql import identifier

from .user_plan import User

READ_ONLY = {"DATABASE": ["CONNECT"], "SCHEMA": ["USAGE"], "TABLE": ["SELECT"], "SEQUENCE": ["SELECT"]}
FOR_WRITING = {"DATABASE": ["TEMPORARY"], "TABLE": ["INSERT", "UPDATE", "DELETE"], "SEQUENCE": ["USAGE", "UPDATE"]}

# Each object's kind, its quoted name, and the privileges that the user %s has on it. The name NULL stands for the
# objects that the owner creates later. What a privileged extension brought is left as its script made it.
HELD = """
WITH here AS (SELECT * FROM pg_database WHERE datname = current_database()),
schemas AS (SELECT * FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname <> 'information_schema'),
objects (kind, name, acl) AS (
    SELECT 'DATABASE', quote_ident(datname), datacl FROM here
    UNION ALL
    SELECT 'SCHEMA', quote_ident(nspname), nspacl FROM schemas, here WHERE pg_has_role(datdba, nspowner, 'USAGE')
    UNION ALL
    SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, quote_ident(nspname) || '.' || quote_ident(relname), relacl
    FROM pg_class JOIN schemas ON schemas.oid = relnamespace JOIN here ON datdba = relowner
    WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
    UNION ALL
    SELECT kind, NULL, defaclacl
    FROM (VALUES ('SCHEMA', 'n'), ('TABLE', 'r'), ('SEQUENCE', 'S')) kinds (kind, letter) CROSS JOIN here
    LEFT JOIN pg_default_acl ON defaclrole = datdba AND defaclnamespace = 0 AND defaclobjtype::text = letter
)
SELECT kind, name, ARRAY(
    SELECT privilege_type FROM aclexplode(nullif(acl, '{}')) JOIN pg_roles ON oid = grantee WHERE rolname = %s
) FROM objects ORDER BY name NULLS FIRST
"""

Held = tuple[str, str | None, list[str]]


def _statement(verb: str, privileges: set[str], target: Held, user: User) -> str:
    kind, name, _ = target
    action = f"{verb} {', '.join(sorted(privileges))}"
    whom = f"TO {identifier(user.name)}" if verb == "GRANT" else f"FROM {identifier(user.name)} CASCADE"
    if name is None:
        return f"ALTER DEFAULT PRIVILEGES FOR ROLE {identifier(user.database)} {action} ON {kind}S {whom}"
    return f"{action} ON {kind} {name} {whom}"


def _desired(user: User, kind: str) -> set[str]:
    return {*READ_ONLY[kind], *(FOR_WRITING.get(kind, []) if user.access == "read-write" else [])}


def grants(user: User, objects: list[Held]) -> list[str]:
    missing = [(_desired(user, held[0]).difference(held[2]), held) for held in objects]
    return [_statement("GRANT", privileges, held, user) for privileges, held in missing if privileges]


def revocations(user: User, objects: list[Held]) -> list[str]:
    surplus = [(set(held[2]) - _desired(user, held[0]), held) for held in objects]
    return [_statement("REVOKE", privileges, held, user) for privileges, held in surplus if privileges]
