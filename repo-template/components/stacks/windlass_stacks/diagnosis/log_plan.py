"""Finds the variable, host or volume whose lack a container's error reports. No I/O.

A log only suggests a name. It counts once the node has confirmed that the thing is missing.
"""

import posixpath
import re
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from ..definitions import Service
from ..status.log_plan import NOISE
from ..storage.plan import is_within
from .plan import Diagnosis, env_command, set_command, volume_command

# So many lines after an error may still belong to it.
ERROR_LINES = 25
MOST_VARIABLES = 5

UNSET = re.compile(
    r"(?i)\bnot (been )?(set|provided|configured|specified)\b|\b(unset|missing|required?s?|unbound variable|NotPresent)\b"
    r"|\bmust (be (set|provided|defined|specified)|not be empty|set|specify|provide|define)\b|key not found|resolve placeholder"
    r"|\bset the\b|\bplease (set|define|provide)\b"
)
OF_ENVIRONMENT = re.compile(r"(?i)\benv(iron(ment)?|[ _-]?vars?)?\b")
ABSENT = re.compile(r"(?i)not (found|defined|exist)|undefined|empty|invalid|could not (fetch|find)")
# These concern a name in the code.
PROGRAM_ERROR = re.compile(r"\b(Reference|Name|Attribute|Type|Syntax|Import)Error\b")
VARIABLE = re.compile(r"(?<![\w./\[-])[A-Z][A-Z0-9_]{2,63}(?![\w/\]-]|[.]\w)")
NO_VARIABLE = re.compile(r"(ERR|ER|ERROR)(_\w+)?|\w+_(NOT_FOUND|ERROR)|FATAL|CRITICAL|PANIC|ENV|URL|URI|API|JSON|HTTPS?|NOT|UTC")
PYTHON_KEY = re.compile(r"^KeyError: '([A-Z][A-Z0-9_]{2,63})'$", re.MULTILINE)
PYTHON_ENVIRONMENT = re.compile(r"\benviron\b|<frozen os>|/os\.py")
PYDANTIC_FIELD = re.compile(r"^([A-Za-z]\w{2,63})\n +[Ff]ield required", re.MULTILINE)
CONNECTION_VARIABLES = {"DATABASE_URL": "", "REDIS_URL": "redis"}

NAME = r"([A-Za-z][\w.-]{0,99}\w)"
# An error code must begin a word: ENOTFOUND is also in ModuleNotFoundError.
UNRESOLVED = re.compile(
    r"(?i)\bENOTFOUND|EAI_AGAIN|no such host|server misbehaving|name or service not known|failure in name resolution|getaddrinfo"
    r"|name does not resolve|(translate|resolve) host|unknown (mysql )?(server )?host|UnknownHost|host not found|bad address"
    r"|non-existing domain|failed to lookup address|can't reach database server|Errno -[235]\b"
)
HOST = re.compile(
    rf"(?:ENOTFOUND|EAI_AGAIN|dial tcp: lookup|getaddrinfo for|UnknownHostException:|connect(?:ion|ing) to|tcp connect) \(?{NAME}"
    rf"|(?i:host(?: name)?|upstream|server (?:on|at)|resolve|address) [\"'`]{NAME}"
)
REFUSED = re.compile(r"(?i)ECONNREFUSED|connection refused|can't reach database server")
LOCAL_HOSTS = ("localhost", "127.0.0.1", "::1")
# A variable's value: what precedes its host, the host, and what follows.
ADDRESS = re.compile(r"((?:[\w+:]+://)(?:[^/]*@)?)?([\w.-]+)((?::\d+)?(?:[/?].*)?)")
# The servers that `windlass app set` adds, with the words that give them away.
SERVERS = {
    "redis": r"redis|valkey|\b6379\b",
    "postgres": r"postgres|psycopg|asyncpg|\b5432\b",
    "mariadb": r"mysql|maria|\b3306\b",
}
DATABASE = re.compile(r"(?i)(^|_)(db|database|pghost)($|_)")

DENIED = re.compile(
    r"(?i)permission denied|\bE(ACCES|PERM)|AccessDenied|not permitted|not writ(e?able)|(can ?not|unable to) write"
)
SQLITE_DENIED = re.compile(r"(?i)unable to open (the )?database file|SQLITE_CANTOPEN|readonly database")
PATH = re.compile(r"[\w.-]*/[\w./-]*")


@dataclass(frozen=True)
class Volume:
    """A named volume to which only root can write, in a container with another user."""

    source: str
    target: str
    is_empty: bool


@dataclass(frozen=True)
class Surroundings:
    environment: dict[str, str] = field(default_factory=dict, repr=False)
    # The services of its stack.
    siblings: list[Service] = field(default_factory=list)
    # The names that its networks resolve once everything runs.
    hosts: set[str] = field(default_factory=set)
    closed_volumes: list[Volume] = field(default_factory=list)
    working_folder: str = "/"


def diagnose(service: Service, lines: list[str], error: int, around: Surroundings) -> Diagnosis | None:
    """`error` is the index of the line that names the cause. Earlier lines may complain of what is optional."""
    heading = [line for line in lines[error - 1 : error] if line.endswith(":")]
    report = [*heading, lines[error], *(line for line in lines[error + 1 : error + ERROR_LINES] if not NOISE.search(line))]
    whole = "\n".join(lines)
    found = (
        _of_volume(service, report, around)
        or _of_host(service, report, whole, around)
        or _of_variables(service, report, whole, around)
    )
    # The image chose that name, and the owner's shell may have a credential of their own under it.
    if found and "--secret" in found.command.split():
        return replace(found, seen=f"{found.seen} (--secret takes the value from your shell if it is set there)")
    return found


def host_names(service: Service, everything: Iterable[Service]) -> set[str]:
    networks = {network.name for network in service.compose.networks}
    names = {entry.host for entry in service.compose.extra_hosts} | ({"db"} if service.writer else set())
    for other in everything:
        shared = [network for network in other.compose.networks if network.name in networks]
        if shared or other.stack == service.stack:
            names |= {other.name, *map(other.swarm_name, other.nodes), *(name for each in shared for name in each.aliases)}
    return {name.lower() for name in names}


def _of_volume(service: Service, report: list[str], around: Surroundings) -> Diagnosis | None:
    denied = [path for line in report if DENIED.search(line) for path in PATH.findall(line)]
    paths = [posixpath.normpath(posixpath.join(around.working_folder, path)) for path in denied]
    found = [volume for volume in around.closed_volumes if any(is_within(path, volume.target) for path in paths)]
    # SQLite does not name its file.
    if not found and any(map(SQLITE_DENIED.search, report)):
        found = around.closed_volumes
    if not found:
        return None
    seen = f"cannot write to its volume at {found[0].target}, which belongs to root"
    if not all(volume.is_empty for volume in found):
        return Diagnosis(f"{seen} and has files: `chown` {found[0].source} on the node", "", True, is_from_log=True)
    # The next start would fail at the next volume.
    empty = {each.target: each.source.removeprefix(f"{service.stack}_") for each in around.closed_volumes if each.is_empty}
    return Diagnosis(seen, volume_command(service, empty), True, is_from_log=True)


def _server(*texts: str) -> str:
    """The kind of server that the first telling text is about."""
    return next((kind for text in texts for kind, words in SERVERS.items() if re.search(words, text, re.IGNORECASE)), "")


def _own_server(service: Service, kind: str, around: Surroundings) -> str:
    """The host of the stack's Redis, or for any other kind of its database."""
    engines = ("redis",) if kind == "redis" else ("postgres", "mariadb", "mysql")
    names = [other.name for other in around.siblings if other.engine in engines]
    return "db" if service.writer and kind != "redis" else next(iter(names), "")


def _adding(service: Service, seen: str, kind: str, host: str = "") -> Diagnosis:
    options = ["--valkey" if host == "valkey" else "--redis"] if kind == "redis" else ["--database", kind or "postgres"]
    doubt = "" if kind else " (for MySQL, replace postgres by mariadb)"
    return Diagnosis(seen + doubt, set_command(service, *options), True, is_from_log=True)


def _missing_host(line: str, around: Surroundings) -> str:
    if REFUSED.search(line) and any(host in line for host in LOCAL_HOSTS) and _server(line):
        return "localhost"
    if not UNRESOLVED.search(line):
        return ""
    named = [(found[1] or found[2]).lower() for found in HOST.finditer(line)]
    # Some libraries do not name the host. A variable may, if only one has a short name that nothing answers to.
    given = {_host_in(name, value) for name, value in around.environment.items()} - {"", *LOCAL_HOSTS, *around.hosts}
    short = [host for host in given if "." not in host]
    host = next(iter(named or (short if len(short) == 1 else [])), "")
    return "" if host.removeprefix("tasks.") in around.hosts else host


def _host_in(name: str, value: str) -> str:
    found = ADDRESS.fullmatch(value)
    is_address = found and (found[1] or re.search(r"(HOST|_HOSTNAME|_SERVER|_ADDR(ESS)?)$", name))
    return found[2].lower() if found and is_address else ""


def _of_host(service: Service, report: list[str], whole: str, around: Surroundings) -> Diagnosis | None:
    line, host = next(((line, host) for line in report if (host := _missing_host(line, around))), ("", ""))
    if not host:
        return None
    aliases = LOCAL_HOSTS if host == "localhost" else (host,)
    given = {name: value for name, value in around.environment.items() if _host_in(name, value) in aliases}
    seen = f"asks for the host {host}, which does not exist"
    if host == "localhost":
        kind = _server(line)
        seen = f"looks for its {'Redis' if kind == 'redis' else 'database'} on localhost, where none runs"
        given = {
            name: value
            for name, value in given.items()
            if _server(f"{name} {value}") == kind or (kind != "redis" and DATABASE.search(name))
        }
    else:
        kind = _server(host, line, *(f"{name} {value}" for name, value in given.items()))
    is_database = any(map(DATABASE.search, (host, *given))) and not re.search("(?i)mongo", f"{host} {line} {given}")
    # A name with dots may be on the internet, whose DNS can fail for a while.
    if "." in host or not (kind or is_database):
        options = [word for name in given for word in ("--secret", name)]
        seen = f"cannot resolve the host {host}" if "." in host else seen
        return Diagnosis(seen, env_command(service, *options) if given else "", "." not in host, is_from_log=True)
    if not (own := _own_server(service, kind, around)):
        if kind != "redis" and given and "DATABASE_URL" not in given:
            seen += ". The command sets only DATABASE_URL: adapt its other variables, and see --database-password"
        return _adding(service, seen, kind or _server(whole).replace("redis", ""), host)
    options = [word for name, value in given.items() for word in _repointed(service, name, value, own)]
    return Diagnosis(f"{seen}. The stack's is at {own}", env_command(service, *options) if given else "", True, is_from_log=True)


def _repointed(service: Service, name: str, value: str, host: str) -> list[str]:
    """The options of `app env` that give a variable this host. One that may hold a credential is asked for."""
    if re.search("[@?]", value) or service.mask(value) != value:
        return ["--secret", name]
    return [f"{name}=" + ADDRESS.sub(lambda found: f"{found[1] or ''}{host}{found[3]}", value, count=1)]


def _asked_variables(report: list[str], whole: str) -> list[str]:
    text = "\n".join(report)
    if key := PYTHON_KEY.search(text):
        return [key[1]] if PYTHON_ENVIRONMENT.search(whole) else []
    if re.search(r"validation errors? for \w*(Settings|Config)", text):
        return [name.upper() for name in PYDANTIC_FIELD.findall(text)]
    names: list[str] = []
    is_in_list = False
    for line in (line for line in report if not PROGRAM_ERROR.search(line)):
        is_of_environment = bool(OF_ENVIRONMENT.search(line))
        is_complaint = bool(UNSET.search(line) or (is_of_environment and ABSENT.search(line)))
        found = [name for name in VARIABLE.findall(line) if not NO_VARIABLE.fullmatch(name)]
        if is_complaint or is_in_list:
            # Without an underscore, it may be any word in capitals.
            names += [name for name in found if "_" in name or is_of_environment or re.search(rf"{name}\W* (is|must)\b", line)]
        # A heading, such as "Missing environment variables:".
        is_in_list |= is_complaint and is_of_environment and not found
    return names


def _of_variables(service: Service, report: list[str], whole: str, around: Surroundings) -> Diagnosis | None:
    names = [name for name in dict.fromkeys(_asked_variables(report, whole)) if not around.environment.get(name)][:MOST_VARIABLES]
    if not names:
        return None
    seen = f"asks for the variable {names[0]}, which is not set"
    if len(names) > 1:
        seen = f"asks for the variables {', '.join(names)}, which are not set"
    for name, kind in CONNECTION_VARIABLES.items():
        if name in names and not _own_server(service, kind, around):
            return _adding(service, seen, kind or _server(whole).replace("redis", ""))
    known = {"HOST": "0.0.0.0"} | ({"PORT": str(service.compose.ports[0].target)} if service.compose.ports else {})
    # `--secret` asks for the value, whereas a placeholder could be pasted and become a key.
    options = [word for name in names for word in ([f"{name}={known[name]}"] if name in known else ["--secret", name])]
    return Diagnosis(seen, env_command(service, *options), True, is_from_log=True)
