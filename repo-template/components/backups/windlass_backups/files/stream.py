"""Carries a folder between machines. The receiver distrusts the sender.

A stream is a JSON line as header, one for each entry, and an empty object. A file's line is followed by its content in
chunks with their lengths, and its SHA-256. The receiver creates only plain files and folders. Owners, modes and
symbolic links stay text in a manifest, so no path can lead out of the folder. Entries are sorted by `order.position`.
"""

import base64
import errno
import gzip
import hashlib
import json
import os
import shutil
import stat
import time
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from windlass_lib.errors import Failure

from ..system import CHUNK, Json, chunks, remove, require_room, save
from .order import Cursor, position, sorted_names

MANIFEST = "manifest.jsonl.gz"
# This bounds the memory that a sender can make the receiver use.
LONGEST_LINE = 1 << 18
LONGEST_PROBLEM = 500
# In place of a length: the receiver has this chunk.
KNOWN_CHUNK = b"\xff" * 4
KEPT_ATTRIBUTES = ("user.", "system.posix_acl_")
# What a restore keeps within a volume.
RESERVED = ".windlass-"
# A single file travels as a folder with only this name in it.
SINGLE_FILE = f"{RESERVED}file"
FIELDS = {
    "path": str,
    "type": str,
    "mode": int,
    "uid": int,
    "gid": int,
    "mtime": int,
    "version": str,
    "link": str,
    "xattrs": dict,
}

Item = tuple[Json, Iterable[bytes] | None]


class KnownChunk(bytes):
    """Content that counts for the checksum, but is not sent."""


@dataclass(frozen=True)
class OpenFile:
    """Its descriptors are valid until the walk goes on."""

    folder: int
    name: str
    handle: int
    entry: Json
    size: int

    def item(self) -> Item:
        return self.entry, _content(self.handle, self.size)


Copy = Callable[[OpenFile], Item | None]


def walk(
    root: Path, *, skip: tuple[str, ...] = (RESERVED,), omit: Container[str] = (), copy: Copy = OpenFile.item
) -> Iterator[Item]:
    """Without names that begin with any of `skip`, and the paths in `omit`. `copy` may replace a file or leave it out."""
    is_file = stat.S_ISREG(root.lstat().st_mode)
    parent = os.open(root.parent, os.O_RDONLY)
    try:
        if is_file:
            yield _entry(".", "folder", os.fstat(parent)), None
        yield from _walk(parent, root.name or ".", f"./{SINGLE_FILE}" if is_file else ".", skip, omit, copy)
    finally:
        os.close(parent)


def _walk(parent: int, name: str, path: str, skip: tuple[str, ...], omit: Container[str], copy: Copy) -> Iterator[Item]:
    """By descriptors, because a container may swap a folder for a link to the node's files meanwhile."""
    try:
        info = os.lstat(name, dir_fd=parent)
        if stat.S_ISLNK(info.st_mode):
            yield _entry(path, "link", info) | {"link": os.readlink(name, dir_fd=parent)}, None
        if not stat.S_ISREG(info.st_mode) and not stat.S_ISDIR(info.st_mode):
            return
        handle = os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=parent)
    except OSError as error:
        # Deleted meanwhile; GlusterFS reports that as a stale handle.
        if error.errno in (errno.ENOENT, errno.ESTALE) and path != ".":
            return
        raise
    try:
        info = os.fstat(handle)
        if stat.S_ISDIR(info.st_mode):
            yield _entry(path, "folder", info) | {"xattrs": _attributes(handle)}, None
            for child in sorted_names(handle):
                if not child.startswith(skip) and f"{path}/{child}" not in omit:
                    yield from _walk(handle, child, f"{path}/{child}", skip, omit, copy)
        elif stat.S_ISREG(info.st_mode):
            entry = _entry(path, "file", info) | {"xattrs": _attributes(handle)}
            if item := copy(OpenFile(parent, name, handle, entry, info.st_size)):
                yield item
    finally:
        os.close(handle)


def _content(handle: int, length: int) -> Iterator[bytes]:
    """No more than it had when it was opened: a log may grow faster than it is sent."""
    while chunk := os.read(handle, min(length, CHUNK)):
        length -= len(chunk)
        yield chunk


def _entry(path: str, kind: str, info: os.stat_result) -> Json:
    # A file that changed a moment ago may change again under the same time.
    version = f"{info.st_size} {info.st_mtime_ns} {info.st_ctime_ns}" if time.time() - info.st_ctime > 2 else ""
    values = (path, kind, stat.S_IMODE(info.st_mode), info.st_uid, info.st_gid, info.st_mtime_ns, version, "", dict[str, str]())
    return dict(zip(FIELDS, values, strict=True))


def generated(path: str, content: Iterable[bytes]) -> Item:
    """A file that is on no disk."""
    return {key: kind() for key, kind in FIELDS.items()} | {"path": path, "type": "file", "mode": 0o600}, content


def _attributes(handle: int) -> Json:
    with suppress(OSError):
        names = [name for name in os.listxattr(handle) if name.startswith(KEPT_ATTRIBUTES)]
        return {name: base64.b64encode(os.getxattr(handle, name)).decode() for name in names}
    return {}


def manifest(folder: Path) -> Iterator[Json]:
    with gzip.open(folder / MANIFEST) as lines:
        yield from map(json.loads, lines)


def stored(folder: Path, below: str = ".") -> Iterator[Item]:
    """What `receive` has left in the folder. Reading a file's content verifies it."""
    for entry in manifest(folder):
        if f"{entry['path']}/".startswith(f"{below}/"):
            content = _verified(folder / "files" / entry["path"], entry["sha256"]) if entry["type"] == "file" else None
            yield entry | {"path": "." + entry["path"].removeprefix(below)}, content


def _verified(path: Path, expected: str) -> Iterator[bytes]:
    digest = hashlib.sha256()
    with path.open("rb") as file:
        for chunk in chunks(file):
            digest.update(chunk)
            yield chunk
    if digest.hexdigest() != expected:
        raise Failure(f"{path} is damaged: its checksum has changed")


def _line(value: Json) -> bytes:
    return json.dumps(value).encode() + b"\n"


def send(out: IO[bytes], header: Json, items: Iterable[Item]) -> None:
    out.write(_line(header))
    out.flush()
    for entry, content in items:
        out.write(_line(entry | {"has_content": content is not None}))
        if content is not None:
            digest = hashlib.sha256()
            for chunk in content:
                digest.update(chunk)
                if isinstance(chunk, KnownChunk):
                    out.write(KNOWN_CHUNK)
                    # The receiver must see progress.
                    out.flush()
                else:
                    out.write(len(chunk).to_bytes(4) + chunk)
            out.write(bytes(4) + digest.digest())
    out.write(_line({}))
    out.flush()


def read_line(source: IO[bytes]) -> Json:
    line = source.readline(LONGEST_LINE)
    if not line.endswith(b"\n"):
        raise EOFError("the transfer is incomplete")
    return dict(json.loads(line))


def _read(source: IO[bytes], length: int) -> bytes:
    if length > CHUNK:
        raise Failure("the sender's data is malformed")
    if len(data := source.read(length)) < length:
        raise EOFError("the transfer is incomplete")
    return data


def _may_follow(last: Json | None, entry: Json) -> bool:
    """In sorted order no path comes twice, and an entry's folder is the last entry or lies above it."""
    if last is None:
        return bool(entry["path"] == "." and entry["type"] == "folder")
    parent, _, name = entry["path"].rpartition("/")
    is_in_folder = (last["path"] + ("/" if last["type"] == "folder" else "")).startswith(f"{parent}/")
    return is_in_folder and name not in ("", ".", "..") and position(last["path"]) < position(entry["path"])


def _checked(line: Json, last: Json | None) -> Json:
    entry = {key: line.get(key) for key in FIELDS}
    if any(type(entry[key]) is not kind for key, kind in FIELDS.items()) or line["type"] not in ("folder", "file", "link"):
        raise Failure("the sender's data is malformed")
    if not _may_follow(last, entry):
        raise Failure(f"the path {entry['path']!r} is refused")
    if last is None and isinstance(line.get("problem"), str):
        entry["problem"] = line["problem"][:LONGEST_PROBLEM]
    return entry | ({"consistent": True} if line.get("consistent") is True else {})


def _receive_content(source: IO[bytes], file: IO[bytes], folder: Path, reserve: int) -> str:
    digest = hashlib.sha256()
    while any(length := _read(source, 4)):
        if length == KNOWN_CHUNK:
            if not (chunk := file.read(CHUNK)):
                raise Failure("the sender's data is malformed")
        else:
            chunk = _read(source, int.from_bytes(length))
            require_room(folder, reserve)
            file.write(chunk)
        digest.update(chunk)
    if _read(source, digest.digest_size) != digest.digest():
        raise Failure(f"{Path(file.name).name!r} was altered in the transfer")
    file.truncate()
    os.fchmod(file.fileno(), 0o444)
    return digest.hexdigest()


def _reopen(path: Path, reserve: int) -> IO[bytes]:
    """Opens a file that an interrupted transfer may have begun, whatever that left in its way."""
    with suppress(FileExistsError, FileNotFoundError, NotADirectoryError):
        return path.open("x+b")
    if not path.is_file():
        if (obstacle := next(above for above in (path, *path.parents) if above.exists())) == path or obstacle.is_file():
            remove(obstacle)
        path.parent.mkdir(parents=True, exist_ok=True)
        return path.open("x+b")
    # A snapshot shares it, and must not change.
    if path.stat().st_nlink > 1:
        require_room(path.parent, reserve + path.stat().st_size)
        with path.open("rb") as shared:
            path.unlink()
            with path.open("xb") as private:
                shutil.copyfileobj(shared, private)
    path.chmod(0o600)
    return path.open("r+b")


def receive(
    source: IO[bytes],
    folder: Path,
    reserve: int,
    previous: Path | None = None,
    *,
    partial: Path | None = None,
    max_entries: int | None = None,
) -> tuple[int, int]:
    """Reads what follows the header. Returns the number of files and bytes.

    Unchanged files become hard links to `previous`. Content arrives in `partial`, where it outlasts an interruption.
    """
    digests = Cursor((position(entry["path"]), entry.get("sha256", "")) for entry in (manifest(previous) if previous else ()))

    def receive_file(name: str, path: Path, has_content: bool) -> str:
        before = digests.get(position(name))
        if not has_content:
            if not previous or not before:
                raise Failure("the sender's data is malformed")
            os.link(f"{previous}/files/{name}", path)
            return before
        arrival = partial / name if partial else path
        with _reopen(arrival, reserve) if partial else path.open("x+b") as file:
            digest = _receive_content(source, file, folder, reserve)
        if digest == before:
            arrival.unlink()
            os.link(f"{previous}/files/{name}", arrival)
        if partial:
            os.link(arrival, path)
        return digest

    files, entry = folder / "files", None
    entries = count = total = 0
    with gzip.open(folder / MANIFEST, "wb", compresslevel=1) as lines:
        while line := read_line(source):
            if entries == max_entries:
                raise Failure(f"it has more than {max_entries} files and folders; raise `max_entries` of backup-store")
            require_room(folder, reserve)
            entry, entries = _checked(line, entry), entries + 1
            path = files / entry["path"]
            if entry["type"] == "folder":
                path.mkdir()
                path.chmod(0o755)
            elif entry["type"] == "file":
                entry["sha256"] = receive_file(entry["path"], path, line["has_content"])
                count, total = count + 1, total + path.stat().st_size
            lines.write(_line(entry))
    return count, total


def assemble(folder: Path, entries: Iterable[tuple[Path, Json]]) -> None:
    """Links what `receive` has left in other folders, as if it had all been received here."""
    with gzip.open(folder / MANIFEST, "wb", compresslevel=1) as lines:
        for source, entry in sorted(entries, key=lambda pair: position(pair[1]["path"])):
            name = f"files/{entry['path']}"
            if entry["type"] == "folder":
                (folder / name).mkdir()
                (folder / name).chmod(0o755)
            elif entry["type"] == "file":
                os.link(f"{source}/{name}", f"{folder}/{name}")
            lines.write(_line(entry))


def narrow(folder: Path, below: str) -> None:
    """Leaves only one of the top folders in the manifest."""
    kept = (entry for entry in manifest(folder) if entry["path"] == "." or f"{entry['path']}/".startswith(f"{below}/"))
    save(folder / MANIFEST, (gzip.compress(_line(entry)) for entry in kept))


def set_attributes(path: Path, entry: Json) -> None:
    os.chown(path, entry["uid"], entry["gid"], follow_symlinks=False)
    if entry["type"] != "link":
        for name, value in entry["xattrs"].items():
            if name.startswith(KEPT_ATTRIBUTES):
                os.setxattr(path, name, base64.b64decode(value))
        # A set-user-ID program would carry a break-in over to a rebuilt node.
        path.chmod(entry["mode"] & (0o3777 if entry["type"] == "folder" else 0o777))
    os.utime(path, ns=(entry["mtime"], entry["mtime"]), follow_symlinks=False)


def unpack(folder: Path) -> None:
    """Gives received files their links, owners, modes and times."""
    files = folder / "files"
    # First, because a new link changes its folder's time.
    for entry in manifest(folder):
        if entry["type"] == "link":
            (files / entry["path"]).symlink_to(entry["link"])
    for entry in manifest(folder):
        set_attributes(files / entry["path"], entry)
