"""Carries a folder between machines. The receiver distrusts the sender.

A stream is a JSON line as header, one for each entry, and an empty object. A file's line is followed by its content in
chunks with their lengths, and its SHA-256. The receiver creates only plain files and folders. Owners, modes and
symbolic links stay text in a manifest, so no path can lead out of the folder.
"""

import base64
import errno
import gzip
import hashlib
import json
import os
import stat
import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import IO

from .errors import Failure
from .system import CHUNK, Json, chunks, require_room

MANIFEST = "manifest.jsonl.gz"
# These bound the memory that a sender can make the receiver use.
LONGEST_LINE = 1 << 18
LARGEST_MANIFEST = 1 << 29
KEPT_ATTRIBUTES = ("user.", "system.posix_acl_")
# What a restore keeps within a volume.
RESERVED = ".windlass-"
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


def walk(root: Path, known: Json | None = None, skip: str = RESERVED) -> Iterator[Item]:
    """Without the content of files whose version is `known`."""
    root.stat()
    yield from _walk(None, str(root), ".", known or {}, skip)


def _walk(parent: int | None, name: str, path: str, known: Json, skip: str) -> Iterator[Item]:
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
        if error.errno in (errno.ENOENT, errno.ESTALE) and parent is not None:
            return
        raise
    try:
        info = os.fstat(handle)
        if stat.S_ISDIR(info.st_mode):
            yield _entry(path, "folder", info) | {"xattrs": _attributes(handle)}, None
            for child in sorted(os.listdir(handle)):
                if not child.startswith(skip):
                    yield from _walk(handle, child, f"{path}/{child}", known, skip)
        elif stat.S_ISREG(info.st_mode):
            entry = _entry(path, "file", info) | {"xattrs": _attributes(handle)}
            is_known = entry["version"] and known.get(path) == entry["version"]
            yield entry, None if is_known else _content(handle, info.st_size)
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
    for entry, content in items:
        out.write(_line(entry | {"has_content": content is not None}))
        if content is not None:
            digest = hashlib.sha256()
            for chunk in content:
                digest.update(chunk)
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


def _checked(line: Json, is_folder: dict[str, bool]) -> Json:
    entry = {key: line.get(key) for key in FIELDS}
    if any(type(entry[key]) is not kind for key, kind in FIELDS.items()) or line["type"] not in ("folder", "file", "link"):
        raise Failure("the sender's data is malformed")
    path = line["path"]
    parent, _, name = path.rpartition("/")
    is_root = path == "." and line["type"] == "folder"
    if path in is_folder or not (is_root or (is_folder.get(parent) and name not in ("", ".", ".."))):
        raise Failure(f"the path {path!r} is refused")
    is_folder[path] = line["type"] == "folder"
    return entry


def _receive_file(source: IO[bytes], path: Path, reserve: int) -> str:
    digest = hashlib.sha256()
    with path.open("xb") as file:
        while chunk := _read(source, int.from_bytes(_read(source, 4))):
            require_room(path.parent, reserve)
            digest.update(chunk)
            file.write(chunk)
    if _read(source, digest.digest_size) != digest.digest():
        raise Failure(f"{path.name!r} was altered in the transfer")
    path.chmod(0o444)
    return digest.hexdigest()


def receive(source: IO[bytes], folder: Path, reserve: int, previous: Path | None = None) -> tuple[int, int]:
    """Reads what follows the header. Unchanged files become hard links to `previous`. Returns the number of files and bytes."""
    digests = {entry["path"]: entry.get("sha256") for entry in manifest(previous)} if previous else {}
    is_folder: dict[str, bool] = {}
    count = total = 0
    with gzip.open(folder / MANIFEST, "wb", compresslevel=1) as lines:
        while line := read_line(source):
            require_room(folder, reserve)
            entry = _checked(line, is_folder)
            path = folder / "files" / entry["path"]
            if entry["type"] == "folder":
                path.mkdir()
                path.chmod(0o755)
            elif entry["type"] == "file":
                before = digests.get(entry["path"])
                entry["sha256"] = _receive_file(source, path, reserve) if line["has_content"] else before
                if previous and before == entry["sha256"]:
                    path.unlink(missing_ok=True)
                    path.hardlink_to(previous / "files" / entry["path"])
                count, total = count + 1, total + path.stat().st_size
            lines.write(_line(entry))
            if lines.tell() > LARGEST_MANIFEST:
                raise Failure("it has too many files")
    return count, total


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
    for entry in reversed(list(manifest(folder))):
        path = folder / "files" / entry["path"]
        if entry["type"] == "link":
            path.symlink_to(entry["link"])
        set_attributes(path, entry)
