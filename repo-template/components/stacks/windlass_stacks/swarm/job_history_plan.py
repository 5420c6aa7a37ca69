"""Decides whether a job belongs to an earlier release than the data has. No I/O: `jobs` keeps the history in the swarm."""

import re

from ..definitions import Service

# The versions of a job in the order of their first start, each with whether it has ever finished.
History = dict[str, bool]
LONGEST_HISTORY = 50
# The variables that say which database a job changes.
DATABASE_VARIABLE = re.compile(
    r"(\w+_)?(DATABASE|DB|POSTGRES|POSTGRESQL|PG|MYSQL|MARIADB|DATASOURCE)_?(URL|URI|DSN|HOST|NAME|DATABASE|DB|PATH)?", re.IGNORECASE
)
# The login of a URL, in which a new password does not make another database.
LOGIN = re.compile(r"(?<=://)[^/@]*@")


def subject(job: Service) -> list[object]:
    """What has one history. Another command, or one on other data, begins a new history."""
    compose = job.compose
    databases = {name: LOGIN.sub("", value) for name, value in compose.environment.items() if DATABASE_VARIABLE.fullmatch(name)}
    return [job.stack, job.name, compose.entrypoint, compose.command, databases]


def version(job: Service, image: str) -> list[str]:
    """The job's code. A tool such as Flyway keeps its image, and gets the migrations as mounted files."""
    files = [] if job.is_main else [file.base64 or file.text for file in job.compose.files if not file.secret]
    # A build argument changes the image, but not the commit.
    return [job.commit or image, *files]


def is_superseded(history: History, version: str) -> bool:
    """A newer version that failed may have changed half of the schema, but only matters if this one has nothing left to do."""
    if version not in history:
        return False
    newer = list(history.values())[list(history).index(version) + 1 :]
    return any(newer) or (history[version] and bool(newer))


def after_run(history: History, version: str, has_finished: bool) -> History:
    extended = history | {version: has_finished or history.get(version, False)}
    return dict(list(extended.items())[-LONGEST_HISTORY:])


def with_earlier_run(history: History, version: str) -> History:
    """Adds a version that finished before the history began."""
    return history if version in history or len(history) >= LONGEST_HISTORY else {version: True} | history
