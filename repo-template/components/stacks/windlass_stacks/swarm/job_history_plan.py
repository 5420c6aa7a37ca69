"""Decides whether a job belongs to an earlier release than the data has. No I/O: `job_history` keeps the history."""

import re

from ..definitions import Service

# The versions of a job in the order of their first start, each with the time of its first finish.
History = dict[str, int]
# In place of a time. Earlier releases stored only these two, as `false` and `true`.
UNFINISHED, UNDATED = 0, 1
LONGEST_HISTORY = 50
# The variables that say which database a job changes.
SERVERS = "DATABASE|DATASOURCE|DB|FLYWAY|JDBC|MARIADB|MONGO|MONGODB|MYSQL|PG|POSTGRES|POSTGRESQL|SQL|SQLITE"
PARTS = "DATABASE|DB|DSN|HOST|HOSTNAME|NAME|PATH|SERVER|URI|URL"
DATABASE_VARIABLE = re.compile(rf"(?i)(?!.*(CACHE|GEO|REDIS|VALKEY))((\w+_)?({SERVERS})_?({PARTS})?|ConnectionStrings__\w+)")
# A new login or option in an address does not make another database.
LOGIN_OR_OPTIONS = re.compile(r"(?i)\A.*@|\?.*|(password|pwd)=[^\s;]*")


def subject(job: Service) -> list[object]:
    """What has one history. Another command, or one on another database, begins a new history."""
    compose = job.compose
    variables = {name: value for name, value in compose.environment.items() if DATABASE_VARIABLE.fullmatch(name)}
    addresses = {name: LOGIN_OR_OPTIONS.sub("", job.expand(value)) for name, value in variables.items()}
    return [job.stack, job.name, compose.entrypoint, compose.command, addresses]


def version(job: Service, image: str) -> list[str]:
    """The job's code. A tool such as Flyway keeps its image, and gets the migrations as mounted files."""
    files = [] if job.is_main else [file.base64 or file.text for file in job.compose.files if not file.secret]
    # A build argument changes the image, but not the commit.
    return [job.commit or image, *files]


def newer_versions(history: History, version: str) -> list[str]:
    return list(history)[list(history).index(version) + 1 :] if version in history else []


def is_superseded(history: History, version: str) -> bool:
    """A version that never finished still has work to do. A newer one that failed may have changed half of the schema."""
    return bool(history.get(version) and newer_versions(history, version))


def after_run(history: History, version: str, finished: int) -> History:
    known = history.get(version, UNFINISHED)
    extended = history | {version: known if known > UNDATED else finished or known}
    return dict(list(extended.items())[-LONGEST_HISTORY:])


def as_of(history: History, version: str, moment: int) -> History:
    """For data that is restored to that moment. Older versions stay, because the running one does their work too."""
    newer = newer_versions(history, version)
    # The data has the work of each version before the last one that had finished.
    count = max((index + 1 for index, other in enumerate(newer) if UNDATED < history[other] < moment), default=0)
    kept = {other: finished for other, finished in history.items() if other not in newer[count:]}
    return {other: UNDATED if finished >= max(moment, UNDATED) else finished for other, finished in kept.items()}


def with_earlier_run(history: History, version: str) -> History:
    """Adds a version that finished before the history began."""
    return history if version in history or len(history) >= LONGEST_HISTORY else {version: UNDATED} | history
