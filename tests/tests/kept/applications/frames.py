"""frames.py expand|restore: stores pgBackRest's zstd files uncompressed, so that the archive's own compression
finds the live database in them. Debian 12's libzstd makes the same bytes again, which a digest confirms."""

import ctypes
import hashlib
import json
import os
import sys
from pathlib import Path

FOLDERS = ["srv/backups/postgresql", "var/backups/windlass-postgresql"]
INDEX = Path("root/frames.json")
MAGIC = b"\x28\xb5\x2f\xfd"
LEVEL = 3
# More than a WAL segment, or any table of the recorded databases.
ROOM = 32 << 20

zstd = ctypes.CDLL("libzstd.so.1")
zstd.ZSTD_createCStream.restype = ctypes.c_void_p
room = ctypes.create_string_buffer(ROOM)


class Buffer(ctypes.Structure):
    _fields_ = [("data", ctypes.c_char_p), ("size", ctypes.c_size_t), ("position", ctypes.c_size_t)]


def compress(plain):
    """As a stream of unknown length, like pgBackRest."""
    stream = ctypes.c_void_p(zstd.ZSTD_createCStream())
    output = Buffer(ctypes.cast(room, ctypes.c_char_p), ROOM, 0)
    zstd.ZSTD_initCStream(stream, LEVEL)
    zstd.ZSTD_compressStream(stream, ctypes.byref(output), ctypes.byref(Buffer(plain, len(plain), 0)))
    zstd.ZSTD_endStream(stream, ctypes.byref(output))
    zstd.ZSTD_freeCStream(stream)
    return ctypes.string_at(room, output.position)


def decompress(data):
    while data:
        length = zstd.ZSTD_findFrameCompressedSize(data, ctypes.c_size_t(len(data)))
        size = zstd.ZSTD_decompress(room, ctypes.c_size_t(ROOM), data, ctypes.c_size_t(length))
        assert length > 0 and size >= 0, "not a sequence of zstd frames"
        yield ctypes.string_at(room, size)
        data = data[length:]


def rewrite(path, data):
    """In place, for the sake of hard links, and with its time."""
    before = path.stat()
    path.write_bytes(data)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def expand():
    index = {}
    for path in (path for folder in FOLDERS for path in Path(folder).rglob("*") if path.is_file()):
        data = path.read_bytes()
        if data.startswith(MAGIC):
            frames = list(decompress(data))
            if b"".join(map(compress, frames)) == data:
                index[str(path)] = [hashlib.sha256(data).hexdigest(), [len(frame) for frame in frames]]
                rewrite(path, b"".join(frames))
    INDEX.write_text(json.dumps(index))


def restore():
    for name, (digest, sizes) in json.loads(INDEX.read_text()).items():
        with open(name, "rb") as file:
            data = b"".join(compress(file.read(size)) for size in sizes)
        assert hashlib.sha256(data).hexdigest() == digest, f"{name} differs from the recorded file"
        rewrite(Path(name), data)


{"expand": expand, "restore": restore}[sys.argv[1]]()
