"""Puts PostgreSQL's programs back into the restored snapshots, packed by the recorded release's own code."""

import gzip
import hashlib
import json
from pathlib import Path

try:
    from windlass_backups.files import stream
    from windlass_backups.wal import programs as wal_programs
except ImportError:
    # Up to 0.4.0 the package is flat.
    from windlass_backups import stream, wal_programs

major = int(Path("/var/lib/postgresql/windlass/data/PG_VERSION").read_text())
packed = b"".join(wal_programs.pack(major))
for programs in Path("/srv/backups/postgresql").rglob("programs.tar.gz"):
    programs.write_bytes(packed)
    snapshot = programs.parents[1]
    entries = list(stream.manifest(snapshot))
    for entry in entries:
        if entry["path"] == "./programs.tar.gz":
            entry["sha256"] = hashlib.sha256(packed).hexdigest()
    lines = "".join(json.dumps(entry) + "\n" for entry in entries)
    (snapshot / stream.MANIFEST).write_bytes(gzip.compress(lines.encode()))
