"""Decides which of the files that a container has written are data. No I/O.

A wrong refusal teaches the owner to accept without reading, so only good evidence counts.
"""

import posixpath
import re
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass
from enum import StrEnum, auto

from ..storage.plan import is_within

SQLITE_HEADER = b"SQLite format 3\0"
SMALLEST_PAGE = 512
# The endings of the files that belong to a database file.
JOURNALS = ("-wal", "-journal", ".wal")
# Of H2 and DuckDB.
DATABASE_ENDINGS = (".mv.db", ".duckdb")
# Entries that mark the folders of PostgreSQL, MariaDB and MySQL, MongoDB, LevelDB and RocksDB, and LMDB.
SERVER_MARKS = ({"PG_VERSION", "global"}, {"ibdata1"}, {"WiredTiger.wt"}, {"CURRENT", "LOCK", "LOG"}, {"data.mdb", "lock.mdb"})
# The same for the profiles of Chromium and Firefox, and for a folder that declares itself a cache.
SCRATCH_MARKS = {"Local State", "compatibility.ini", "CACHEDIR.TAG"}
SCRATCH_FOLDER = re.compile(
    r"^/(dev|proc|sys|run|var/run|usr/lib/sysimage|var/lib/(apt|dpkg|rpm|dnf|yum|apk|PackageKit|command-not-found)|nix)$"
    r"|/(te?mp|logs?|([^/]*[._-])?caches?|__pycache__|node_modules|(site|dist)-packages|vendor|nssdb|chromium|google-chrome"
    r"|[.](git|svn|next|nuxt|nx|npm|yarn|pnpm-store|bundle|gem|cargo|m2|gradle|composer|conda|pki|mozilla|gnupg|ipython)"
    r"|[.]config/(gcloud|libreoffice)|share/pnpm|storage/(framework|debugbar|clockwork)|livewire-tmp)$",
    re.IGNORECASE,
)
SCRATCH_DATABASE = re.compile(r"celery-?beat|(^|[._-])cache([._-]|$)|^(cert9|key4)[.]db$|^[.]coverage|^rpmdb", re.IGNORECASE)
UPLOAD_FOLDER = re.compile(r"/(storage/app|storage|([^/]*[_-])?uploads?|uploaded_files|media(_?files)?|attachments)(?=/|$)", re.I)
ASSET_FOLDER = re.compile(r"/([^/]*static[^/]*|assets|packs|dist|build|_next)/", re.IGNORECASE)
CODE = re.compile(r"[.](py|rb|php|[cm]?js|ts|jar|class|dll|so|exs?|beam|go|pl|sh|sql|prisma)$")
NO_UPLOAD = re.compile(
    r"^[.]|^index[.]html?$|[.](log([.].*)?|pid|lock|te?mp|part|cache|pyc|css|map|woff2?|ttf)$|-(wal|shm|journal)$"
)
SYSTEM_FOLDERS = ("/", "/etc", "/usr", "/usr/local", "/var", "/var/lib")
# Names of folders that programs choose, and visitors do not.
COMMON_FOLDER = re.compile(
    r"[.]?(app|attachments|config|data|databases?|db|files|home|instance|lib|media(_?files)?|mysql|opt|postgres(ql)?|private|public"
    r"|sqlite|srv|static|storage|tmp|uploaded_files|(user[_-])?uploads?|var|wp-content|www)",
    re.IGNORECASE,
)


class Evidence(StrEnum):
    DATABASE = auto()
    # A volume on its folder would hide the code of all later releases.
    FILE_AMONG_CODE = auto()
    UNNAMED_VOLUME = auto()
    UPLOADS = auto()


@dataclass(frozen=True, order=True)
class Finding:
    # In the container. It is a folder, except for a file among code.
    path: str
    evidence: Evidence

    @property
    def is_file(self) -> bool:
        return self.evidence is Evidence.FILE_AMONG_CODE


def is_server_folder(names: Collection[str]) -> bool:
    return any(all(name in names for name in marks) for marks in SERVER_MARKS)


def upload_folder(folder: str) -> str:
    """The outermost folder for uploads that contains this one, if there is any."""
    for found in UPLOAD_FOLDER.finditer(folder):
        # Bundlers write static/media, but only visitors write static/uploads.
        if not ASSET_FOLDER.search(folder[: found.end()]) or re.search("/(static|assets)/uploads$", folder[: found.end()]):
            return "" if ASSET_FOLDER.match(folder[found.end() :] + "/") else folder[: found.end()]
    return ""


def is_only_for_uploads(folder: str) -> bool:
    """Not `storage`, where servers also keep their indexes and queues."""
    return bool(upload_folder(folder)) and not folder.rstrip("/").endswith("/storage")


def is_upload(name: str) -> bool:
    return not (NO_UPLOAD.search(name) or CODE.search(name) or SCRATCH_DATABASE.search(name))


def of_database(path: str, working_folder: str, shipped: Iterable[str]) -> Finding:
    """`shipped` are the names of the image's files in and below the database's folder."""
    folder, database = posixpath.split(path)
    others = (name for name in shipped if not name.startswith((".", database)))
    # A compiled program has no ending.
    has_code = folder in SYSTEM_FOLDERS or any(is_within(working_folder, folder) or CODE.search(name) for name in others)
    return Finding(path, Evidence.FILE_AMONG_CODE) if has_code else Finding(folder, Evidence.DATABASE)


def public_folder(finding: Finding, is_shipped: Callable[[str], bool]) -> str:
    """The finding's folder, cut before the first name that a visitor may have chosen. `is_shipped`: the image has that path."""
    known = ""
    for name in filter(None, (posixpath.dirname(finding.path) if finding.is_file else finding.path).split("/")):
        if not (COMMON_FOLDER.fullmatch(name) or is_shipped(f"{known}/{name}")):
            return f"{known}/..."
        known += f"/{name}"
    return known or "/"


def outermost(found: Collection[Finding]) -> list[Finding]:
    """One finding for each volume that is needed. Uploads with a database among them count as a database."""
    paths = {finding.path for finding in found}
    result = []
    for path in sorted(path for path in paths if not any(is_within(path, other) for other in paths - {path})):
        kinds = {finding.evidence for finding in found if is_within(finding.path, path)}
        result.append(Finding(path, kinds.pop() if len(kinds) == 1 else Evidence.DATABASE))
    return result
